//! The config file: TOML, with errors that name the line and column.

use std::collections::BTreeMap;
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use phi_node::internal::services::SERVICES_MAX;
use thiserror::Error;
use toml::de::DeTable;

use super::services::{self, slips};
use super::{Layer, Services, file_bytes, keys, services_dir, suggest};
use crate::api::visible::without_controls;

/// The maximum length of a config file (bytes).
const FILE_BYTES_MAX: u64 = 1 << 20;
/// Each of these can begin a table or a value, for which the parser needs up to a kilobyte.
const SEPARATORS: [char; 4] = ['{', '[', '.', ','];
/// The most of them in a file. 64 services with all their headers need about 2,000.
const SEPARATORS_MAX: usize = 50_000;

/// Why a config file could not be used.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ReadError {
    /// The file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// The reason that the kernel gives.
        source: io::Error,
    },
    /// The file is longer than a megabyte.
    #[error("{} is too long; a settings file has at most {FILE_BYTES_MAX} bytes", path.display())]
    TooLong {
        /// The file.
        path: PathBuf,
    },
    /// The file is not TOML, or it has an unknown key or an illegal value.
    // The message can quote any key or value of the file.
    #[error("{}:{line}:{column}: {}", path.display(), without_controls(message))]
    Illegal {
        /// The file.
        path: PathBuf,
        /// The line, from 1.
        line: usize,
        /// The column in characters, from 1.
        column: usize,
        /// What is wrong there.
        message: String,
    },
}

/// The places of all keys in a config file.
#[derive(Clone, Debug, Default)]
pub(super) struct KeyPositions {
    path: PathBuf,
    /// Line and column of each key, both from 1.
    keys: BTreeMap<String, (usize, usize)>,
    /// Settings that follow the line `[labels]`, and therefore are labels.
    misplaced: Vec<(String, (usize, usize))>,
    /// The file and the place of each service. The file may be one of `services.d`.
    services: BTreeMap<String, (PathBuf, (usize, usize))>,
    /// The files with secrets that all users can read.
    exposed: Vec<PathBuf>,
    /// The files in `services.d` that are not read.
    skipped: Vec<PathBuf>,
}

impl KeyPositions {
    /// Returns the file, and the line and column of `key` in it.
    pub(super) fn of(&self, key: &str) -> Option<(&Path, (usize, usize))> {
        let own = self.keys.get(key).map(|place| (self.path.as_path(), *place));
        // All services may be in `services.d`.
        own.or_else(|| self.of_service(self.services.keys().next().filter(|_| key == "services")?))
    }

    /// Returns the file that declares the service `name`, and the line and column in it.
    pub(super) fn of_service(&self, name: &str) -> Option<(&Path, (usize, usize))> {
        self.services.get(name).map(|(path, place)| (path.as_path(), *place))
    }

    /// Returns a warning for each setting that has become a label, each skipped file, and each
    /// exposed secret.
    pub(super) fn warnings(&self) -> impl Iterator<Item = String> {
        let labels = self.misplaced.iter().map(|(key, (line, column))| {
            format!("{}:{line}:{column}: {}", self.path.display(), became_label(key))
        });
        let skipped = self.skipped.iter().map(|path| {
            format!("{}: this is skipped, because only files *.toml count", path.display())
        });
        labels.chain(skipped).chain(self.exposed.iter().map(|path| {
            format!(
                "{}: all users can read the headers in this file; give it the group of the \
             agent, and mode 0640",
                path.display()
            )
        }))
    }
}

/// Returns the settings of the file at `path` and of the directory `services.d` next to it, and the
/// places of their keys.
pub(super) fn read(path: &Path) -> Result<(Layer, KeyPositions), ReadError> {
    let (mut layer, mut places) = read_one(path)?;
    add_dir(path, &mut layer, &mut places)?;
    Ok((layer, places))
}

/// Adds the services of the directory next to the config file at `path`, which need not exist.
pub(super) fn add_dir(
    path: &Path,
    layer: &mut Layer,
    places: &mut KeyPositions,
) -> Result<(), ReadError> {
    let dir = services_dir::next_to(path);
    let files = services_dir::files(&dir);
    let files = files.map_err(|source| ReadError::Io { path: dir, source })?;
    places.skipped = files.skipped;
    for path in files.toml {
        let (more, more_places) = read_one(&path)?;
        let illegal = |(line, column), message| ReadError::Illegal {
            path: path.clone(),
            line,
            column,
            message,
        };
        if let Some((key, place)) = more_places.keys.iter().find(|(key, _)| *key != "services") {
            let message = format!(
                "`{key}` belongs into the settings file; a file in services.d has only tables \
                 [services.NAME]"
            );
            return Err(illegal(*place, message));
        }
        for (name, (_, place)) in more_places.services {
            if let Some((first, _)) = places.of_service(&name) {
                return Err(illegal(
                    place,
                    format!(
                        "{} declares the service {name} too; remove one of them",
                        first.display()
                    ),
                ));
            }
            if places.services.len() == SERVICES_MAX {
                return Err(illegal(place, services::too_many()));
            }
            places.services.insert(name, (path.clone(), place));
        }
        places.exposed.extend(more_places.exposed);
        if let Some(services) = more.services {
            layer.services.get_or_insert_default().append(services);
        }
    }
    Ok(())
}

fn read_one(path: &Path) -> Result<(Layer, KeyPositions), ReadError> {
    let (text, is_lossy) = read_text(path)?;
    let illegal = |(line, column), message| ReadError::Illegal {
        path: path.to_owned(),
        line,
        column,
        message,
    };
    let wrong = |error: toml::de::Error, misplaced: &[(String, (usize, usize))]| {
        let place = position(&text, error.span().map_or(0, |span| span.start));
        let label = misplaced.iter().find(|(_, (line, _))| *line == place.0);
        let message = match (label, suggest::line(&text, place.0)) {
            (Some((key, _)), _) => became_label(key),
            (None, Some(line)) => format!("{}; did you mean `{line}`?", error.message()),
            (None, None) => error.message().to_owned(),
        };
        illegal(place, message)
    };
    let table = DeTable::parse(&text).map_err(|error| wrong(error, &[]))?.into_inner();
    let known = keys();
    let is_known = |name: &str| known.iter().any(|key| key.name == name);
    // A position takes a pass over the text, so only a bounded number of keys gets one.
    let place = |(name, offset): (&str, usize)| (name.to_owned(), position(&text, offset));
    let first_unknown =
        offsets(&table).filter(|it| !is_known(it.0) && it.0 != "services").min_by_key(|it| it.1);
    if let Some((name, place)) = first_unknown.map(place) {
        let is_bare_service = services_dir::contains(path) && slips::KEYS.contains(&name.as_str());
        let advice = if is_bare_service {
            format!("`{name}` needs a heading such as [services.web] above it")
        } else {
            unknown(&name)
        };
        return Err(illegal(place, advice));
    }
    let services = table.iter().find(|(key, _)| key.get_ref() == "services");
    let slip =
        services.and_then(|(key, value)| slips::first(value.get_ref(), key.span().start, is_known));
    if let Some(slip) = slip {
        return Err(illegal(position(&text, slip.offset), slip.advice));
    }
    let is_section = |start: usize| text.as_bytes().get(start) == Some(&b'[');
    let labels = table.get("labels").filter(|labels| is_section(labels.span().start));
    let labels = labels.and_then(|labels| labels.get_ref().as_table()).into_iter();
    let misplaced: Vec<_> =
        labels.flat_map(offsets).filter(|it| is_known(it.0)).map(place).collect();
    let keys: BTreeMap<_, _> = offsets(&table).map(place).collect();
    let layer = parse(&text).map_err(|error| wrong(error, &misplaced))?;
    // Another encoding does no harm in a comment, but would change a value.
    if is_lossy && let Some(place) = garbled_key(&layer).and_then(|key| keys.get(&key)) {
        return Err(illegal(*place, "this value is not UTF-8; save the file as UTF-8".to_owned()));
    }
    // There are few services by now, because the layer has been read.
    let services =
        services.and_then(|(_, value)| value.get_ref().as_table()).into_iter().flat_map(offsets);
    let services =
        services.map(place).map(|(name, place)| (name, (path.to_owned(), place))).collect();
    let has_secrets = layer.services.as_ref().is_some_and(Services::have_secrets);
    let exposed = (has_secrets && is_public(path)).then(|| path.to_owned()).into_iter().collect();
    Ok((
        layer,
        KeyPositions {
            path: path.to_owned(),
            keys,
            misplaced,
            services,
            exposed,
            skipped: Vec::new(),
        },
    ))
}

/// Returns the key of a value in which bytes that are not UTF-8 were replaced.
fn garbled_key(layer: &Layer) -> Option<String> {
    let is_garbled = |text: &str| text.contains('\u{fffd}');
    // Written settings hide the values of headers.
    let mut requests = layer.services.iter().flat_map(Services::declared).filter_map(|it| it.http);
    if requests.any(|it| it.headers.iter().any(|header| is_garbled(&header.value))) {
        return Some("services".to_owned());
    }
    let values = toml::Table::try_from(layer).unwrap_or_default();
    values.into_iter().find(|(_, value)| is_garbled(&value.to_string())).map(|(key, _)| key)
}

/// Returns whether the mode of a file lets all users read it.
fn is_public(path: &Path) -> bool {
    path.metadata().is_ok_and(|it| it.permissions().mode() & 0o004 != 0)
}

/// Returns the text of a TOML file, and whether bytes that are not UTF-8 were replaced.
pub(crate) fn read_text(path: &Path) -> Result<(String, bool), ReadError> {
    // Pipes and devices state no length.
    let bytes = file_bytes::read(path, FILE_BYTES_MAX + 1)
        .map_err(|source| ReadError::Io { path: path.to_owned(), source })?;
    let path = path.to_owned();
    if bytes.len() as u64 > FILE_BYTES_MAX {
        return Err(ReadError::TooLong { path });
    }
    if let [0xff, 0xfe, ..] | [0xfe, 0xff, ..] = bytes.as_slice() {
        let message = "the file is UTF-16; save it as UTF-8".to_owned();
        return Err(ReadError::Illegal { path, line: 1, column: 1, message });
    }
    let text = String::from_utf8_lossy(&bytes).into_owned();
    if let Some((offset, _)) = text.match_indices(SEPARATORS).nth(SEPARATORS_MAX) {
        let (line, column) = position(&text, offset);
        let message = format!(
            "the file has too many tables or values; it can have {SEPARATORS_MAX} dots, commas and \
             opening brackets at most"
        );
        return Err(ReadError::Illegal { path, line, column, message });
    }
    Ok((text, str::from_utf8(&bytes).is_err()))
}

pub(super) fn parse(text: &str) -> Result<Layer, toml::de::Error> {
    toml::from_str(text)
}

/// Returns each key of `table` with its offset in the file.
fn offsets<'a>(table: &'a DeTable<'_>) -> impl Iterator<Item = (&'a str, usize)> {
    table.keys().map(|key| (key.get_ref().as_ref(), key.span().start))
}

fn became_label(key: &str) -> String {
    format!(
        "`{key}` is a label here, because it follows [labels]; move the setting up, or write \
         labels as `labels = {{ … }}`"
    )
}

/// Returns the message for an unknown key.
fn unknown(name: &str) -> String {
    let hint = suggest::setting(name).map(|key| format!("did you mean `{key}`? "));
    let hint = hint.unwrap_or_default();
    format!("unknown setting `{name:.80}`; {hint}`phi run --help` lists all settings")
}

/// Returns the line and column of the byte at `offset`, both from 1.
fn position(text: &str, offset: usize) -> (usize, usize) {
    let before = text.get(..offset).unwrap_or(text);
    let line = before.matches('\n').count() + 1;
    let column = before.rsplit('\n').next().map_or(0, |line| line.chars().count()) + 1;
    (line, column)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::fs;

    use super::*;

    fn error_of(text: impl AsRef<[u8]>) -> String {
        let file = tempfile::NamedTempFile::new().expect("a temporary file");
        fs::write(file.path(), text).expect("writable");
        let error = read(file.path()).expect_err("illegal").to_string();
        let name = file.path().display().to_string();
        error.strip_prefix(&name).expect("the error starts with the file").to_owned()
    }

    /// Goal: an error names the line and column of the mistake.
    #[test]
    fn errors_name_the_place() {
        let unknown = error_of("name = \"a\"\n  treshold = 8\n");
        assert!(unknown.starts_with(":2:3: ") && unknown.contains("treshold"), "{unknown}");
        assert!(unknown.contains("`threshold`"), "it suggests the nearest key: {unknown}");
        let value = error_of("# ä\ninterval = \"soon\"\n");
        assert!(value.starts_with(":2:12: ") && value.contains("soon"), "{value}");
        let range = error_of("threshold = 0");
        assert!(range.starts_with(":1:13: "), "{range}");
        assert!(error_of("bind = ").starts_with(":1:"), "not TOML");
    }

    /// Goal: settings that are written to a file and read again are the same.
    #[test]
    fn settings_survive_a_file() {
        let text = r#"
            bind = "[::1]:7"
            advertise = "10.0.0.1"
            seeds = ["db1", "10.0.0.2:9"]
            name = "db2"
            labels = { rack = "a", "zone.1" = "" }
            profile = "wan"
            observers = 6
            state-dir = "/s"
            interval = "250ms"
            model = "normal"
            threshold = 12
            false-alarms-per-day = 0.5
            acceptable-pause = "1s 500ms"
            insecure-plaintext = true
        "#;
        let layer = parse(text).expect("legal");
        let written = toml::to_string(&layer).expect("writable");
        assert_eq!(parse(&written).expect("legal"), layer);
        assert_eq!(written.lines().filter(|line| line.contains(" = ")).count(), 15, "{written}");
    }

    #[test]
    fn errors_suggest_what_was_meant() {
        for (text, hint) in [
            ("INTERVAL = '2s'", "mean `interval`"),
            ("port = 16180", "mean `bind`"),
            ("colour = 1", "`colour`; `phi run --help`"),
            ("interval = 2", "`interval = \"2s\"`"),
            ("interval = 2s", "`interval = \"2s\"`"),
            ("metrics = ':16181'", "`metrics = \"0.0.0.0:16181\"`"),
            ("seeds = 'a, b'", "`seeds = [\"a\", \"b\"]`"),
            ("observers = '4'", "`observers = 4`"),
            ("[labels]\nobservers = 4", "follows [labels]"),
            ("[services.web]\nport = 80\nobservers = 4", "move it above the first [services."),
        ] {
            assert!(error_of(text).contains(hint), "{}", error_of(text));
        }
    }

    #[test]
    fn another_encoding_is_harmless_only_in_comments() {
        let file = tempfile::NamedTempFile::new().expect("a temporary file");
        fs::write(file.path(), b"# Z\xfcrich\ninterval = '2s'").expect("writable");
        assert_eq!(read(file.path()).expect("legal").0, parse("interval = '2s'").expect("legal"));
        assert!(error_of(b"\nlabels.a = 'Z\xfcrich'").starts_with(":2:1: this value is not UTF-8"));
        assert!(error_of(b"\xff\xfea\0").contains("UTF-16"));
    }

    #[test]
    fn no_key_or_value_of_a_file_controls_the_terminal() {
        for text in [r#""a\u001b[2J\n" = 1"#, r#"profile = "a\u001b[2J\n""#] {
            let error = error_of(text);
            assert!(error.contains(r"a\u{1b}[2J\n"), "{error:?}");
            assert!(!error.contains(char::is_control), "{error:?}");
        }
        assert!(error_of("'größe' = 1").contains("unknown setting `größe`"));
    }

    #[test]
    fn huge_files_are_refused() {
        assert_matches!(read(Path::new("/dev/zero")), Err(ReadError::TooLong { .. }));
        let many: Vec<String> = (1..=90_000).map(|n| format!("k{n}=1")).collect();
        assert!(error_of(many.join("\n")).starts_with(":1:1: unknown setting `k1`"));
    }

    #[test]
    fn a_file_whose_tables_would_fill_the_memory_is_not_parsed() {
        let text = format!("status = [{}]", "{a.a.a.a.a.a.a.a=1},".repeat(50_000));
        assert!(error_of(text).contains("too many tables"));
    }

    #[test]
    fn no_error_repeats_a_query() {
        for value in ["/a?token=secret", "'a?token=secret'", "'/a?token=secret b'"] {
            let error = error_of(format!("[services.a]\nport = 80\nhttp = {value}"));
            assert!(error.starts_with(":3:") && !error.contains("secret"), "{error}");
        }
    }

    #[test]
    fn a_skipped_file_gets_a_warning_unless_it_is_hidden() {
        let etc = tempfile::tempdir().expect("a folder");
        fs::create_dir(etc.path().join("services.d")).expect("writable");
        for name in ["phi.toml", "services.d/web.conf", "services.d/a.toml", "services.d/.a.swp"] {
            fs::write(etc.path().join(name), "").expect("writable");
        }
        let (_, places) = read(&etc.path().join("phi.toml")).expect("legal");
        let warnings: Vec<_> = places.warnings().collect();
        assert_matches!(&warnings[..], [one] if one.contains("web.conf: this is skipped"));
    }
}
