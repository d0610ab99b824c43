//! The record on the disk, also that of version 0.15.0.

use std::fs;

use super::*;
use crate::outages::files::{BYTES_MAX, FINAL, Files, OPEN};
use crate::outages::line::{Change, State, Status, Subject};

fn files() -> (tempfile::TempDir, Files) {
    let dir = tempfile::tempdir().unwrap();
    let files = Files { dir: dir.path().to_owned() };
    (dir, files)
}

fn change(at_s: i64, host: &str, status: Status) -> Line {
    let subject = Subject { host: Some(name(host)), service: None };
    Line::Change(Change::grouped([(at(at_s), subject, status)]).next().unwrap())
}

fn up(at_s: i64, host: &str) -> Line {
    change(at_s, host, Status::plain(State::Up))
}

fn down(at_s: i64, host: &str) -> Line {
    change(at_s, host, Status::new(State::Down, "silent", "silent"))
}

fn clear(at_s: i64) -> Line {
    Line::View(View { own: Some(name("me")), ..View::blind(Sight::All, at(at_s)) })
}

fn end(at_s: i64) -> Line {
    Line::View(View::blind(Sight::AgentLost, at(at_s)))
}

/// Returns a row as version 0.15.0 wrote it.
fn old(from: i64, until: i64) -> Row {
    Row {
        host: Some(name("db")),
        from: at(from),
        until: at(until),
        count: 1,
        length: at(until) - at(from),
        reason: "silent".to_owned(),
        services: [name("pg")].into(),
        ..Row::default()
    }
}

fn read(files: &Files) -> Vec<Line> {
    let mut lines = Vec::new();
    files.reader(FINAL).unwrap().read(&|_| true, &mut |line| lines.push(line)).unwrap();
    lines
}

/// Returns the answer of a process that has started, and has then written `more`.
fn reopen(files: &Files, more: &[Line], now_s: i64) -> OutagesView {
    let recent = [&files.load().unwrap().open, more].concat();
    let source = Source { file: files.reader(FINAL).unwrap(), recent, now: at(now_s) };
    answer(&source, &question("", 0, now_s))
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
        r#"{"at":"2027-01-15T08:01:20.000Z","sight":"all","own":"me","later":1}"#,
        "\r\n",
        r#"{"at":"2027-01-15T08:01:20.000Z","host":"db","services":["pg","web"],"state":"up"}"#,
        "\r\n",
        r#"{"at":"2027-01-15T08:01:30.000Z","host":"db","services":[],"state":"ended","later":1}"#,
    );
    fs::write(files.dir.join(FINAL), text).unwrap();
    files.save_open(&[end(100)]).unwrap();
    let view = reopen(&files, &[], 100);
    assert_eq!(describe(&view.outages[0]), "db silent <10-60> 2x 30s +pg");
    let [pg, web] = ["db/pg", "db/web"].map(|who| describe_figure(figure(&view, who)));
    assert_eq!(pg, "10 to 59 %, 3x: up 10, unplanned 40.5, unknown 49.5");
    assert_eq!(web, "10 to 90 %, 1x: up 10, unplanned 10, unknown 80");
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
    let lines = [clear(0), down(100, "db"), up(200, "db")];
    files.append(&lines[..2]).unwrap();
    let whole = fs::read_to_string(files.dir.join(FINAL)).unwrap();
    for length in (0..whole.len()).step_by(7) {
        fs::write(files.dir.join(FINAL), &whole[..length]).unwrap();
        files.append(&lines[2..]).unwrap();
        let complete = whole[..length].matches('}').count().saturating_sub(1);
        assert_eq!(read(&files), [&lines[..complete], &lines[2..]].concat());
    }
}

#[test]
fn a_line_counts_once_if_it_is_in_both_files() {
    let (_dir, files) = files();
    let lines = [clear(0), up(0, "db"), down(10, "db"), up(30, "db"), down(40, "db"), end(50)];
    files.save_open(&lines).unwrap();
    files.append(&lines[..4]).unwrap();
    let view = reopen(&files, &[], 100);
    assert_eq!(rows(&view), ["db silent 10-50>… 2x 30s", "agent-lost 50-100… 50s"]);
    assert_eq!(
        describe_figure(figure(&view, "db")),
        "20 to 70 %, 2x: up 20, unplanned 30, unknown 50"
    );
}

#[test]
fn without_the_open_lines_the_time_since_the_last_final_one_is_unseen() {
    let (_dir, files) = files();
    files.append(&[clear(0), up(0, "db"), up(0, "old"), clear(20)]).unwrap();
    fs::write(files.dir.join(OPEN), vec![0xff; 100_000]).unwrap();
    let view = reopen(&files, &[clear(90), up(90, "db")], 100);
    assert_eq!(rows(&view), ["not-recorded 20-90 70s"]);
    assert_eq!(describe_figure(figure(&view, "db")), "30 to 100 %, 0x: up 30, unknown 70");
    assert_eq!(describe_figure(figure(&view, "old")), "100 %, 0x: up 20, absent 80");
}

#[test]
fn the_rows_of_0_15_keep_their_sums_through_an_upgrade_a_rollback_and_a_second_upgrade() {
    let (_dir, files) = files();
    let mark = |at_s| Row { host: None, ongoing: true, ..old(at_s, at_s) };
    let open = [old(10, 20), Row { ongoing: true, ..old(80, 100) }, mark(100)];
    files.append(&[Line::Old(old(10, 20))]).unwrap();
    files.save_open(&open.map(Line::Old)).unwrap();
    let upgrade = [clear(110), up(110, "db"), end(200)];
    files.append(&[&files.load().unwrap().open, &upgrade[..]].concat()).unwrap();
    // Version 0.15.0 dates an outage back to its verdict, which the other version has seen too.
    files.append(&[Line::Old(old(190, 250))]).unwrap();
    files.save_open(&[Line::Old(mark(300))]).unwrap();

    let view = reopen(&files, &[clear(310), up(310, "db")], 400);
    let outages: Vec<String> = view.outages.iter().map(describe).collect();
    let expected =
        ["db silent 10-20 10s +pg", "db silent 80-100> 20s +pg", "db silent 190-250 60s +pg"];
    assert_eq!(outages, expected);
    assert_eq!(
        describe_figure(figure(&view, "db")),
        "45 to 80 %, 3x: up 180, unplanned 80, unknown 140"
    );
    assert!(view.has_old_rows && figure(&view, "db").up_share.is_none());
}

#[test]
fn the_last_row_for_0_15_says_how_long_it_has_run() {
    let (_dir, files) = files();
    let mark = Row { host: None, ongoing: true, services: [].into(), ..old(100, 100) };
    files.save_open(&[mark, old(10, 20)].map(Line::Old)).unwrap();
    let open = files.load().unwrap().open;
    assert!(matches!(open.last(), Some(Line::Old(row)) if row.until == at(100) && !row.ongoing));
    assert!(reopen(&files, &[], 200).unseen.iter().all(|row| !row.length.is_zero()));
}

#[test]
fn an_outage_counts_once_through_all_versions_and_for_a_service_without_another_instance() {
    let pg = |at_s, host: &str, state| {
        let subject = Subject { host: Some(name(host)), service: Some(name("pg")) };
        let change = (at(at_s), subject, Status::new(state, "exited", "exited"));
        Line::Change(Change::grouped([change]).next().unwrap())
    };
    let open = |row| Line::Old(Row { until_is_bound: true, ..row });
    let mut recent = vec![open(old(50, 100)), clear(110), pg(110, "db", State::Down), end(200)];
    recent.push(open(Row { from_is_bound: true, ..old(210, 300) }));
    recent.extend([clear(310), pg(310, "db", State::Down)]);
    let ask = |recent: &[Line], who| {
        let source = Source { file: Reader::default(), recent: recent.to_vec(), now: at(400) };
        describe_figure(figure(&answer(&source, &question("", 0, 400)), who))
    };
    for who in ["db/pg", "/pg"] {
        assert_eq!(ask(&recent, who), "0 to 20 %, 1x: unplanned 320, unknown 80");
    }
    recent.push(pg(310, "other", State::Up));
    assert_eq!(ask(&recent, "/pg"), "22 to 77 %, 1x: up 90, unplanned 90, unknown 220");
}

#[test]
fn a_full_file_loses_its_oldest_lines_but_not_the_states_that_still_hold() {
    let (_dir, files) = files();
    files.append(&[clear(0), up(0, "web"), down(0, "dead")]).unwrap();
    let long = Status::new(State::Down, "silent", &"x".repeat(50_000));
    for second in (0..170).map(|number| number * 100) {
        files.append(&[change(second, "db", long.clone()), up(second + 5, "db")]).unwrap();
        assert!(fs::metadata(files.dir.join(FINAL)).unwrap().len() <= BYTES_MAX);
    }
    files.save_open(&[end(17_000)]).unwrap();
    let view = reopen(&files, &[], 17_000);
    assert_eq!(
        view.unseen.iter().map(describe).collect::<Vec<_>>(),
        ["not-recorded <0-2200 2200s"]
    );
    assert_eq!(describe_figure(figure(&view, "web")), "87.05 to 100 %, 0x: up 14800, unknown 2200");
    let dead = view.outages.iter().find(|row| row.ongoing).unwrap();
    assert_eq!(describe(dead), "dead silent <2200-17000… 14800s");
}

#[test]
fn the_files_that_0_15_has_written_open_whole() {
    let (_dir, files) = files();
    let released = [
        (FINAL, include_str!("../../../tests/released/b7207db/outages.jsonl")),
        (OPEN, include_str!("../../../tests/released/b7207db/outages-open.jsonl")),
    ];
    for (name, text) in released {
        fs::write(files.dir.join(name), text).unwrap();
    }
    let recent = files.load().unwrap().open;
    let source = Source { file: files.reader(FINAL).unwrap(), recent, now: at(0) };
    let view = answer(&source, &question("", -1_000_000, 0));
    let lengths = ["down", "expired", "own/closed", "own/failing"]
        .map(|who| figure(&view, who).unplanned_s.round().to_string());
    assert_eq!(lengths, ["35", "259254", "60", "30"]);
    assert_eq!(view.outages.iter().filter(|row| row.until_is_bound).count(), 4);
    assert!(view.unseen.iter().any(|row| row.reason == "agent-stopped"));
}
