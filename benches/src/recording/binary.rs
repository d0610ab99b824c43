//! Recognises files that are not text, and says how to get text out of them.

use memchr::memmem;

use super::names::quoted;

/// How many bytes at the start show whether a file is text.
const SAMPLE_BYTES: usize = 1_024;

/// Returns why the file `source` is refused, if its `start` has the signature of a binary format.
pub(super) fn known_format(start: &[u8], source: &str) -> Option<String> {
    let file = quoted(source);
    let packed = |what: &str, command: &str| {
        format!("this is {what}. Unpack it with: {command} {file} > unpacked.txt")
    };
    let has = |part: &str| memmem::find(start, part.as_bytes()).is_some();
    let workbook = || "this is a workbook. Save the table as CSV".to_owned();
    let unmarked_utf_16 = |encoding: &str| {
        format!(
            "this is UTF-16 without a BOM. Convert it with: iconv -f {encoding} -t UTF-8 {file} \
             > utf-8.txt"
        )
    };
    Some(match start {
        [0xd4, 0xc3, 0xb2, 0xa1, ..]
        | [0x4d, 0x3c, 0xb2, 0xa1, ..]
        | [0xa1, 0xb2, 0xc3 | 0x3c, ..]
        | [0x0a, 0x0d, 0x0d, 0x0a, _, _, _, _, 0x4d | 0x1a, ..] => format!(
            "this is a packet capture. Convert its ping replies with: tshark -r '{}' \
             -Y 'icmp.type == 0' -T fields -E header=y -e frame.time_epoch -e icmp.seq -e ip.src \
             > replies.tsv",
            source.replace('\'', r"'\''")
        ),
        [0xd0, 0xcf, 0x11, 0xe0, ..] => workbook(),
        [b'P', b'K', 3, 4, ..] if ["xl/", "[Content_Types]", "mimetype"].into_iter().any(has) => {
            workbook()
        }
        [b'P', b'K', 3, 4, ..] => packed("a zip archive", "unzip -p"),
        [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => packed("compressed with xz", "xz -dc"),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => packed("compressed with zstd", "zstd -dc"),
        [b'B', b'Z', b'h', _, b'1', b'A', b'Y', ..] => packed("compressed with bzip2", "bzip2 -dc"),
        [0x04, 0x22, 0x4d, 0x18, ..] => packed("compressed with lz4", "lz4 -dc"),
        // One layer of gzip has been removed before.
        [0x1f, 0x8b, ..] => packed("compressed twice", "gzip -dc <"),
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => {
            format!("this is UTF-32. Convert it with: iconv -f UTF-32 -t UTF-8 {file} > utf-8.txt")
        }
        [1..=127, 0, 1..=127, 0, ..] => unmarked_utf_16("UTF-16LE"),
        [0, 1..=127, 0, 1..=127, ..] => unmarked_utf_16("UTF-16BE"),
        _ if start.get(257..262) == Some(b"ustar") && start.contains(&0) => {
            packed("a tar archive", "tar -xOf")
        }
        _ if start.starts_with(b"SQLite format 3\0") => format!(
            "this is an SQLite database. List its tables with: sqlite3 {file} .tables\n\
             Then export one with: sqlite3 -csv -header {file} 'select * from TABLE' > table.csv"
        ),
        _ if start.starts_with(b"PAR1\x15") => {
            "this is a Parquet file. Export the table as CSV".to_owned()
        }
        _ if start.starts_with(b"%PDF-") => unknown_format(source),
        _ => return None,
    })
}

/// Returns whether `start` has more control characters than any text.
pub(super) fn is_binary(start: &[u8]) -> bool {
    let start = start.get(..SAMPLE_BYTES).unwrap_or(start);
    // Logs have colour codes, and a crash can leave a run of zeros in them.
    let is_odd = |byte: &&u8| matches!(byte, 1..=6 | 0x0e..=0x1a | 0x1c..=0x1f);
    let is_blank = !start.is_empty() && start.iter().all(|byte| *byte == 0);
    is_blank || start.iter().filter(is_odd).count() * 50 > start.len().max(100)
}

pub(super) fn unknown_format(source: &str) -> String {
    format!(
        "this is not a text file. Export its times as CSV. To see what it is, run: file {}",
        quoted(source)
    )
}
