//! Goal: the documents list what the code has.
//!
//! Method: write each list again from the code, and compare it with the committed file. To accept a
//! change, run this test with `PHI_ACCEPT_DOCUMENTS=1`, and commit the files.
#![expect(clippy::expect_used, reason = "the documents are there to be read")]

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use clap_complete::{Shell, generate};
use phi_agent::cli;
use phi_agent::settings::{Key, Sources, keys};
use phi_node::internal::driver::Control;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;

use super::agents;

/// Returns all settings, with help for readers of a document, who see no flags.
fn settings() -> impl Iterator<Item = Key> {
    keys().into_iter().map(|key| {
        let help = key.help.replace("; repeat the flag for more", "");
        Key { help, ..key }
    })
}

fn path_of(document: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(document)
}

/// Compares a whole file.
fn check_file(file: &str, expected: &[u8]) {
    let path = path_of(file);
    if std::env::var_os("PHI_ACCEPT_DOCUMENTS").is_some() {
        return fs::write(&path, expected).expect("writable");
    }
    let found = fs::read(&path).unwrap_or_default();
    assert!(found == expected, "{file} differs; accept it with PHI_ACCEPT_DOCUMENTS=1");
}

/// Compares the text between the marks `<!-- NAME -->` and `<!-- end of NAME -->` of a document.
fn check(document: &str, name: &str, expected: &str) {
    let path = path_of(document);
    let text = fs::read_to_string(&path).expect("a document");
    let [begin, end] = [format!("<!-- {name} -->\n"), format!("<!-- end of {name} -->")];
    let (before, rest) = text.split_once(&begin).expect("the first mark");
    let (found, after) = rest.split_once(&end).expect("the last mark");
    if std::env::var_os("PHI_ACCEPT_DOCUMENTS").is_some() {
        let text = format!("{before}{begin}{expected}{end}{after}");
        return fs::write(&path, text).expect("writable");
    }
    assert_eq!(found, expected, "{document} differs; accept it with PHI_ACCEPT_DOCUMENTS=1");
}

/// Returns the settings under each heading of the help, which says on which hosts they belong.
fn settings_by_scope() -> Vec<(String, Vec<Key>)> {
    let command = cli::command();
    let run = command.find_subcommand("run").expect("a command");
    let mut scopes: Vec<(String, Vec<Key>)> = Vec::new();
    for key in settings() {
        let flag = run.get_arguments().find(|flag| flag.get_long() == key.flag.strip_prefix("--"));
        let heading = flag.expect("a flag").get_help_heading().expect("each setting has a scope");
        match scopes.iter_mut().find(|(known, _)| known.as_str() == heading) {
            Some((_, group)) => group.push(key),
            None => scopes.push((heading.to_owned(), vec![key])),
        }
    }
    scopes
}

#[test]
fn the_table_of_settings_is_complete() {
    let row = |key: Key| {
        let Key { name, flag, help, default, .. } = key;
        // Most flags have the name of the key.
        let flag = if flag == format!("--{name}") { String::new() } else { format!(" (`{flag}`)") };
        let default = default.unwrap_or_else(|| "none".to_owned());
        format!("| `{name}`{flag} | {help} | {default} |\n")
    };
    let mut tables = String::new();
    for (scope, group) in settings_by_scope() {
        let rows: String = group.into_iter().map(row).collect();
        writeln!(tables, "### {scope}\n\n| key | meaning | default |\n|---|---|---|\n{rows}")
            .expect("text");
    }
    check("docs/reference/settings.md", "settings", &tables);
}

/// Checks that the tables under a heading have one row for each of the `names`, and no other.
fn check_rows(document: &str, heading: &str, mut names: Vec<String>) {
    let text = fs::read_to_string(path_of(document)).expect("a document");
    let (_, rest) = text.split_once(&format!("\n## {heading}\n")).expect("the heading");
    let section = rest.lines().take_while(|line| !line.starts_with("## "));
    let mut rows: Vec<&str> =
        section.filter_map(|line| line.strip_prefix("| `")?.split('`').next()).collect();
    assert!(!rows.is_empty(), "{document} has no table under {heading}");
    rows.sort_unstable();
    names.sort_unstable();
    assert_eq!(rows, names, "{document}: {heading}");
}

#[test]
#[cfg_attr(not(feature = "sim"), ignore = "one command needs the simulator")]
fn the_reference_lists_every_command() {
    let program = cli::command();
    let mut names = Vec::new();
    for command in program.get_subcommands().filter(|command| !command.is_hide_set()) {
        let name = format!("phi {}", command.get_name());
        names.extend(command.get_subcommands().map(|inner| format!("{name} {}", inner.get_name())));
        names.push(name);
    }
    check_rows("docs/reference/commands.md", "All commands", names);
}

#[test]
fn the_reference_lists_every_route() {
    let document = include_str!("../../openapi/phi.json");
    let document: serde_json::Value = serde_json::from_str(document).expect("JSON");
    let mut routes = Vec::new();
    for (path, item) in document["paths"].as_object().expect("the paths") {
        let methods = item.as_object().expect("a path").keys().filter(|key| *key != "parameters");
        routes.extend(methods.map(|method| format!("{} {path}", method.to_uppercase())));
    }
    check_rows("docs/reference/api.md", "All routes", routes);
}

/// Returns the names of an enum's variants in kebab case, as the API writes them.
fn variants(file: &str, opening: &str) -> Vec<String> {
    let source = fs::read_to_string(path_of(file)).expect("a source file");
    let (_, rest) = source.split_once(opening).expect("the enum");
    let body = rest.lines().map(str::trim).take_while(|line| *line != "}");
    let mut names = Vec::new();
    for line in body.filter(|line| line.starts_with(char::is_uppercase)) {
        let mut name = String::new();
        for letter in line.chars().take_while(char::is_ascii_alphabetic) {
            if letter.is_ascii_uppercase() && !name.is_empty() {
                name.push('-');
            }
            name.push(letter.to_ascii_lowercase());
        }
        names.push(name);
    }
    names
}

/// Method: read the enums as text, because a test cannot iterate over their variants.
#[test]
fn the_reference_lists_every_reason() {
    let page = "docs/reference/states.md";
    check_rows(page, "Reasons of a member", variants("src/views/terms.rs", " Reason {"));
    let of_services = variants("node/src/wire/service.rs", "pub enum ServiceReason {");
    check_rows(page, "Reasons of a service", of_services);
}

/// Method: read the descriptions that a running agent gives to Prometheus.
#[tokio::test]
#[cfg_attr(any(not(target_os = "linux"), phi_portable), ignore = "one metric needs Linux")]
async fn the_table_of_metrics_is_complete() {
    let agent = agents::start("one", None);
    let _two = agents::start("two", Some(agent.handle().local_addr()));
    agents::until_up(&Control::of(&agent), 1).await;
    let dir = tempfile::tempdir().expect("a directory");
    let (socket, _stop) = agents::serve(&agent, dir.path());
    let mut stream = UnixStream::connect(socket).await.expect("it is served");
    stream.write_all(b"GET /metrics HTTP/1.1\r\nhost: x\r\n\r\n").await.expect("it reads");
    let mut page = String::new();
    stream.read_to_string(&mut page).await.expect("text");
    let helps = page.lines().filter_map(|line| line.strip_prefix("# HELP ")?.split_once(' '));
    let kind_of = |name: &str| {
        let kind = page.lines().find_map(|line| line.strip_prefix(&format!("# TYPE {name} ")));
        kind.expect("each metric has a type")
    };
    let row = |(name, help): (&str, &str)| {
        let kind = kind_of(name);

        format!("| `{name}` | {kind} | {help} |\n")
    };
    let rows: String = helps.map(row).collect();
    assert!(rows.lines().count() > 10, "{page}");
    let table = format!("| metric | kind | meaning |\n|---|---|---|\n{rows}");
    check("docs/reference/metrics.md", "metrics", &table);
}

#[test]
fn man_pages_and_completions_are_current() {
    let pages = tempfile::tempdir().expect("a directory");
    clap_mangen::generate_to(cli::command(), pages.path()).expect("writable");
    for page in fs::read_dir(pages.path()).expect("a directory") {
        let page = page.expect("readable");
        let text = fs::read(page.path()).expect("a page");
        check_file(&format!("man/{}", page.file_name().display()), &text);
    }
    for (shell, file) in
        [(Shell::Bash, "phi.bash"), (Shell::Zsh, "_phi"), (Shell::Fish, "phi.fish")]
    {
        let mut script = Vec::new();
        generate(shell, &mut cli::command(), "phi", &mut script);
        check_file(&format!("completions/{file}"), &script);
    }
}

/// Values for the sample file.
const EXAMPLES: &[(&str, &str)] = &[
    ("bind", "\"10.0.0.0/24\""),
    ("advertise", "\"203.0.113.7\""),
    ("seeds", "[\"db1\", \"db2\"]"),
    ("name", "\"db1\""),
    ("cluster", "\"phi\""),
    ("labels", "{ rack = \"a\", role = \"db\" }"),
    ("keys", "\"/etc/phi/keys.d\""),
    ("state-dir", "\"/var/lib/phi\""),
    ("socket", "\"/run/phi/phi.sock\""),
    ("socket-group", "\"adm\""),
    ("metrics", "\"0.0.0.0:16181\""),
    ("profile", "\"lan\""),
    ("interval", "\"1s\""),
    ("model", "\"calibrated\""),
    ("threshold", "2"),
    ("false-alarms-per-day", "1"),
    ("tolerate-pause", "\"2s\""),
    ("window", "1000"),
    ("min-std-dev", "\"250ms\""),
    ("acceptable-pause", "\"2s\""),
    ("observers", "4"),
    ("members-max", "10000"),
    ("members-per-address", "8"),
    ("ephemeral", "false"),
    ("away-on-stop", "\"5m\""),
    ("forget-after", "\"3days\""),
    ("host-check", "true"),
    ("trust-refusals", "true"),
    ("normal-loss", "\"0.1%\""),
    ("roving-probes", "true"),
    ("insecure-plaintext", "false"),
    ("log", "\"info\""),
    ("log-format", "\"text\""),
];

const SAMPLE_HEAD: &str = "\
# Settings of phi. All hosts can share this file.
#
# Remove the # before a setting to change it. Then run:
#   sudo -u phi phi check-config   explains mistakes, and finds files that the agent cannot read
#   sudo systemctl restart phi     or `reload`, if only `seeds`, `labels` or `log` has changed
";

/// Goal: the sample has each setting with its meaning and its default, and each line is legal.
#[test]
fn the_sample_of_the_config_file_is_complete() {
    let mut sample = SAMPLE_HEAD.to_owned();
    for (scope, group) in settings_by_scope() {
        writeln!(sample, "\n# ---- {scope} ----").expect("text");
        for Key { name, help, default, .. } in group {
            let example = EXAMPLES.iter().find(|(known, _)| *known == name);
            let line = format!("{name} = {}", example.expect("an example").1);
            let file = tempfile::NamedTempFile::new().expect("a temporary file");
            fs::write(file.path(), &line).expect("writable");
            Sources::default().over_file(file.path()).expect("a legal example");
            let default = default.map_or_default(|default| format!("# Default: {default}\n"));
            write!(sample, "\n# {help}\n{default}#{line}\n").expect("text");
        }
    }
    sample.push_str(
        "\n# A service that the agent checks itself. Such tables must follow all other settings\n\
         #[services.web]\n#port = 8080\n#http = \"/healthz\"\n\n\
         # A periodic job of this user. It is down if a run fails, or if none succeeds in time\n\
         #[services.backup]\n#user = \"backup\"\n#every = \"24h\"\n#grace = \"2h\"\n",
    );
    check_file("config/phi.toml", sample.as_bytes());
}
