//! Files and JSON documents that commands write, and the digits of numbers in them.

use std::fs;
use std::io::Write;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail};
use serde::Serialize;

/// Writes `contents` to `path`. Missing folders are created.
pub(crate) fn write_file(path: &Path, contents: impl AsRef<[u8]>) -> Result<()> {
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)
            .with_context(|| format!("{}: cannot create this folder", folder.display()))?;
    }
    fs::write(path, contents).with_context(|| format!("{}: cannot write this file", path.display()))
}

/// Refuses to write to `out` if that is one of `inputs`, under any name.
pub(crate) fn keep_inputs<'a>(
    out: &Path,
    inputs: impl IntoIterator<Item = &'a PathBuf>,
) -> Result<()> {
    let id = |path: &Path| {
        fs::metadata(path).ok().filter(fs::Metadata::is_file).map(|file| (file.dev(), file.ino()))
    };
    // Missing folders are created later, and then `new/../x` is `x`.
    let mut target = PathBuf::from(".");
    for part in out {
        if part == ".." && !target.exists() {
            target.pop();
        } else {
            target.push(part);
        }
    }
    let target = id(&target);
    if let Some(input) = inputs.into_iter().find(|input| target.is_some() && id(input) == target) {
        bail!("{}: this input would be overwritten. Choose another output file", input.display());
    }
    Ok(())
}

/// Prints `document` as JSON, in one line.
pub(crate) fn print_json(output: &mut impl Write, document: &impl Serialize) -> Result<()> {
    serde_json::to_writer(&mut *output, document)?;
    writeln!(output)?;
    Ok(())
}

/// Returns `value` rounded to six significant digits. The last bits of a sum mean nothing, and
/// without them the files of two machines can be compared.
pub(crate) fn six_digits(value: f64) -> f64 {
    format!("{value:.5e}").parse().unwrap_or(value)
}

/// Returns `value` as text with three significant digits.
pub(crate) fn three_digits(value: f64) -> String {
    if value.abs() < 1e-9 {
        return "0".to_owned();
    }
    let decimals = (2 - value.abs().log10().floor() as i32).clamp(0, 9) as usize;
    format!("{value:.decimals$}")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: six digits remain at any magnitude, and shorter numbers do not change.
    #[test]
    fn six_significant_digits_remain() {
        let cases = [(1.234_567_89, 1.23457), (9.999_999_9e-7, 1e-6), (123_456_789.0, 123_457e3)];
        for (value, rounded) in cases {
            assert_eq!(six_digits(value), rounded);
        }
        assert_eq!(six_digits(0.1), 0.1);
        assert_eq!(six_digits(0.0), 0.0);
    }

    /// Goal: numbers have three digits at any magnitude.
    #[test]
    fn text_has_three_digits() {
        for (value, text) in [(0.012_345, "0.0123"), (1.0, "1.00"), (344.4, "344"), (0.0, "0")] {
            assert_eq!(three_digits(value), text);
        }
        assert_eq!(three_digits(f64::INFINITY), "inf");
    }

    /// Goal: missing folders are created, and an error names the path.
    #[test]
    fn write_errors_name_the_path() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let file = folder.path().join("a/b.csv");
        write_file(&file, "x\n").expect("writable");
        assert_eq!(fs::read_to_string(&file).expect("written"), "x\n");
        let error = write_file(&file.join("below a file"), "x").expect_err("no folder");
        assert!(format!("{error:#}").contains("b.csv"), "{error:#}");
    }
}
