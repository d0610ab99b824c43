//! Warnings about settings that are legal, but probably not what the operator meant.

use std::path::Path;

use super::key_dir::ignored_file;
use super::value::MONTH;
use super::{Label, Layer, Settings};
use crate::api::visible::quoted;

/// The name of a setting, and what is doubtful about its value.
type Warning = (&'static str, String);

/// Returns all warnings. `set` has the values that a source has set, without defaults.
pub(super) fn all(set: &Layer, settings: &Settings) -> Vec<Warning> {
    let name = &settings.options.name;
    let name = (!name.is_host_name() && !name.is_short_form()).then(|| {
        let text = "cannot serve as the name of a remote host, so advice shows the address instead";
        ("name", format!("`{name}` {text}; choose another name"))
    });
    let single = [name, no_keys(set, settings)].into_iter().flatten();
    single.chain(months(set)).chain(tildes(set)).chain(seeds(set)).chain(labels(set)).collect()
}

fn no_keys(set: &Layer, settings: &Settings) -> Option<Warning> {
    let dir = settings.values.keys.as_ref().filter(|_| settings.options.keys.is_empty())?;
    let cause = match ignored_file(dir) {
        Some(file) => format!("{} is ignored: only valid files *.key count", file.display()),
        None if set.keys.is_none() || settings.options.insecure_plaintext => return None,
        None if dir.exists() => format!("the folder {} is empty", dir.display()),
        None => format!("the folder {} does not exist", dir.display()),
    };
    Some(("keys", format!("the agent has no key, because {cause}")))
}

fn months(set: &Layer) -> impl Iterator<Item = Warning> {
    // Members may well be kept for 90 days, but only `M` gives a whole number of months.
    let forget_after = set.forget_after.filter(|it| it.0.as_secs().is_multiple_of(MONTH.as_secs()));
    let lengths = [("tolerate-pause", set.tolerate_pause), ("forget-after", forget_after)];
    lengths.into_iter().filter_map(|(key, length)| {
        let length = length.filter(|length| length.0 >= MONTH)?;
        Some((key, format!("this is {length}: M means months; write m for minutes, or use days")))
    })
}

fn tildes(set: &Layer) -> impl Iterator<Item = Warning> {
    let paths = [("keys", &set.keys), ("state-dir", &set.state_dir), ("socket", &set.socket)];
    paths.into_iter().filter_map(|(key, path)| {
        let parts = path.as_deref().map(Path::iter)?;
        let part = parts.filter_map(|it| it.to_str()).find(|it| it.starts_with(['~', '$']))?;
        Some((key, format!("`{part}` is not expanded, so it names a folder; write the full path")))
    })
}

fn seeds(set: &Layer) -> impl Iterator<Item = Warning> {
    let names = set.seeds.iter().flatten().filter(|seed| seed.addr().is_none());
    let is_numeric = |seed: &String| seed.chars().all(|c| c.is_ascii_digit() || ".:".contains(c));
    names.map(ToString::to_string).filter(is_numeric).map(|seed| {
        ("seeds", format!("{seed} is not a valid IP address, so it is looked up as a host name"))
    })
}

fn labels(set: &Layer) -> impl Iterator<Item = Warning> {
    let has_more = |it: &&Label| it.value.split(',').skip(1).any(|it| it.parse::<Label>().is_ok());
    set.labels.iter().flatten().filter(has_more).map(|Label { key, value }| {
        let value = quoted(value);
        ("labels", format!("this is one label, {key} = {value}; repeat --label for two labels"))
    })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use phi_node::internal::driver::LocalAddr;

    use crate::settings::{Sources, Surroundings};

    fn warnings(text: &str) -> Vec<String> {
        let file = tempfile::NamedTempFile::new().expect("a file");
        fs::write(file.path(), text).expect("writable");
        let state_dir = Some("/s".into());
        let local = |last| LocalAddr { interface: "eth0".into(), ip: [192, 0, 2, last].into() };
        let addrs = vec![local(1), local(2)];
        let here =
            Surroundings { hostname: "a".into(), state_dir, addrs, ..Surroundings::default() };
        let sources = Sources::default().over_file(file.path()).expect("legal");
        sources.resolve(&here).expect("legal").warnings
    }

    #[test]
    fn doubtful_values_are_accepted_with_one_warning() {
        let dir = tempfile::tempdir().expect("a folder");
        fs::write(dir.path().join("cluster-key"), "").expect("writable");
        let misnamed = format!("keys = '{}'", dir.path().display());
        for (text, cause) in [
            (misnamed.as_str(), "cluster-key is ignored: only valid files *.key"),
            ("keys = 'no-such-folder'", "no-such-folder does not exist"),
            ("tolerate-pause = '1M'", ":1:1: tolerate-pause: this is 1month: M means months"),
            ("forget-after = '30M'", "M means months"),
            ("[labels]\nzone = 'a'\n\ntolerate-pause = '10s'", ":4:1: `tolerate-pause` is a label"),
            ("state-dir = '~/phi'", "`~` is not expanded"),
            ("socket = '/run/$USER/phi'", "`$USER` is not expanded"),
            ("name = '-V'", "`-V` cannot serve"),
            ("seeds = ['127.0.0.256']", "127.0.0.256:16180 is not a valid IP address"),
            ("labels.a = 'b,c=d'", "repeat --label"),
            ("services.a = { port = 80, every = '1M' }", "services.a: `every` is a month"),
            ("services.a = { user = 'no one', every = '1h', grace = '0s' }", "only root can"),
            ("services.a = { port = 80, grace = '1M' }", "`grace` is a month"),
            ("services.a = { port = 80, http = 'http://192.0.2.9/' }", "phi beat NAME --while"),
            ("services.a = { port = 80, http = 'http://[2001:db8::9]/' }", "not to 2001:db8::9"),
            ("services.a = { port = 80, http = 'http://192.0.2.2/' }", "address = \"192.0.2.2\""),
        ] {
            let found = warnings(text);
            assert!(found.len() == 1 && found[0].contains(cause), "{text}: {found:?}");
        }
    }

    #[test]
    fn ordinary_values_get_no_warning() {
        let text = "forget-after = '90days'\ntolerate-pause = '1m'\nseeds = ['db1', '127.0.0.2']\n\
            services.a = { port = 80, http = 'http://127.0.0.1/', every = '31days' }\n\
            services.b = { port = 80, http = 'http://192.0.2.2/', address = '192.0.2.2' }\n\
            services.c = { user = 'root', every = '10s', grace = '0s' }\n\
            services.d = { user = '54321', every = '1h', grace = '1h' }\n\
            services.e = { user = 54321, every = '1h', grace = '1h' }\n\
            labels = { cluster = 'a', roles = 'db,web' }";
        assert_eq!(warnings(text), [""; 0]);
    }
}
