//! The record on the disk.

use std::fs;

use super::*;
use crate::outages::files::{BYTES_MAX, FINAL, OPEN};

fn files() -> (tempfile::TempDir, Files) {
    let dir = tempfile::tempdir().unwrap();
    let files = Files { dir: dir.path().to_owned() };
    (dir, files)
}

fn row(from: i64) -> Row {
    let (host, reason) = (Some("db".parse().unwrap()), "silent".to_owned());
    Row { host, reason, ..Unseen::Lost.row(at(from), at(from + 5)) }
}

fn read(files: &Files) -> Vec<Row> {
    let mut rows = Vec::new();
    files.read(FINAL, |_| true, |row| rows.push(row)).unwrap();
    rows
}

#[test]
fn version_1_is_read_also_with_unknown_fields_and_other_line_ends() {
    let (_dir, files) = files();
    let text = concat!(
        "{\"version\":1}\r\n",
        r#"{"host":"db","from":"2027-01-15T08:00:10.000Z","from_is_bound":true,"#,
        r#""until":"2027-01-15T08:01:00.000Z","until_is_bound":true,"count":2,"length_s":30.5,"#,
        r#""planned":false,"reason":"silent","why":"…","services":["pg"],"later":1}"#,
        "\r\n\r\n",
    );
    fs::write(files.dir.join(FINAL), text).unwrap();
    let rows: Vec<String> = read(&files).iter().map(describe).collect();
    assert_eq!(rows, ["db silent <10-60> 2x 30s +pg"]);
}

#[test]
fn a_later_version_is_an_error() {
    for name in [FINAL, OPEN] {
        let (_dir, files) = files();
        fs::write(files.dir.join(name), "{\"version\":2}\n").unwrap();
        assert!(files.load().unwrap_err().to_string().contains("unknown version 2"));
    }
}

#[test]
fn a_write_that_is_torn_anywhere_loses_only_its_line() {
    let (_dir, files) = files();
    files.append(&[row(0), row(100)]).unwrap();
    let whole = fs::read_to_string(files.dir.join(FINAL)).unwrap();
    for length in (0..whole.len()).step_by(7) {
        fs::write(files.dir.join(FINAL), &whole[..length]).unwrap();
        files.append(&[row(200)]).unwrap();
        let complete = whole[..length].matches('}').count().saturating_sub(1);
        assert_eq!(read(&files), [&[row(0), row(100)][..complete], &[row(200)]].concat());
    }
}

#[test]
fn a_row_counts_once_if_it_is_in_both_files_or_also_in_memory() {
    let (_dir, files) = files();
    let end = Row { ongoing: true, ..Unseen::Lost.row(at(200), at(200)) };
    files.save_checkpoint(&[end.clone(), row(0), row(100)]).unwrap();
    files.append(&[row(0)]).unwrap();
    assert_eq!(files.load().unwrap(), [end, row(100)]);
    assert_eq!(answer(Some(&files), &[row(0)], None, (0, 300), 300).outages, [row(0)]);
}

#[test]
fn without_a_checkpoint_the_time_since_the_last_row_is_unseen() {
    let (_dir, files) = files();
    files.append(&[row(0)]).unwrap();
    fs::write(files.dir.join(OPEN), vec![0xff; 100_000]).unwrap();
    assert_eq!(describe(&files.load().unwrap()[0]), "not-recorded 5-5… 0s");
}

#[test]
fn the_time_of_a_deleted_file_is_unseen() {
    let (_dir, files) = files();
    let unseen = || describe(&answer(Some(&files), &[], None, (0, 300), 300).unseen[0]);
    assert_eq!(unseen(), "not-recorded <0-300 300s");
    files.append(&[row(200)]).unwrap();
    assert_eq!(unseen(), "not-recorded <0-200 200s");
}

#[test]
fn a_full_file_loses_its_oldest_rows_and_their_time_is_unseen() {
    let (_dir, files) = files();
    let long = |number: i64| Row { why: "x".repeat(50_000), ..row(number * 100) };
    for number in 0..170 {
        files.append(&[long(number)]).unwrap();
        assert!(fs::metadata(files.dir.join(FINAL)).unwrap().len() <= BYTES_MAX);
    }
    let view = answer(Some(&files), &[], None, (0, 17_000), 17_000);
    assert_eq!(view.outages, (22..170).map(long).collect::<Vec<_>>());
    assert_eq!(
        view.unseen.iter().map(describe).collect::<Vec<_>>(),
        ["not-recorded <0-2105 2105s"]
    );
}
