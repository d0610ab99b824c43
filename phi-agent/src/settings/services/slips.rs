//! Advice for the usual mistakes in the shape of `[services.NAME]`.

use toml::de::{DeTable, DeValue};

/// The keys of a service.
pub(in crate::settings) const KEYS: [&str; 9] =
    ["port", "address", "http", "headers", "status", "every", "limit", "grace", "user"];

/// A mistake, and its offset in the file.
#[derive(Debug)]
pub(in crate::settings) struct Slip {
    pub(in crate::settings) offset: usize,
    pub(in crate::settings) advice: String,
}

/// Returns the first mistake in the value of the key `services`, which is at `offset`.
pub(in crate::settings) fn first(
    services: &DeValue<'_>,
    offset: usize,
    is_agent_setting: impl Fn(&str) -> bool,
) -> Option<Slip> {
    let Some(services) = services.as_table() else {
        let advice = "declare each service as a table [services.NAME], such as [services.web]";
        return Some(Slip { offset, advice: advice.to_owned() });
    };
    let of_service = |(name, value): (&toml::Spanned<_>, &toml::Spanned<DeValue<'_>>)| {
        if value.get_ref().is_array() {
            let advice = "write [services.NAME] with single brackets, once for each service";
            return Some(Slip { offset: name.span().start, advice: advice.to_owned() });
        }
        unknown_key(value.get_ref().as_table()?, &is_agent_setting)
    };
    services.iter().filter_map(of_service).min_by_key(|it| it.offset)
}

fn unknown_key(service: &DeTable<'_>, is_agent_setting: impl Fn(&str) -> bool) -> Option<Slip> {
    let unknown = service.keys().filter(|key| !KEYS.contains(&key.get_ref().as_ref()));
    let key = unknown.min_by_key(|key| key.span().start)?;
    let name: &str = key.get_ref();
    let move_up = "move it above the first [services.NAME]";
    let advice = match (meant(name), is_agent_setting(name)) {
        _ if name == "name" => format!(
            "a service has its name in its heading, as in [services.web]; if this is the name of \
             the agent, {move_up}"
        ),
        (Some(meant), true) => format!(
            "a service has no `{name}`; did you mean `{meant}`? Only if this is about the agent \
             itself, {move_up}"
        ),
        (None, true) => format!("`{name}` is a setting of the agent; {move_up}"),
        (Some(meant), false) => format!("a service has no `{name}`; did you mean `{meant}`?"),
        // The key is not repeated, because it may be a whole header with its secret.
        (None, false) => format!("a service has no such key, only `{}`", KEYS.join("`, `")),
    };
    Some(Slip { offset: key.span().start, advice })
}

/// Returns the key that `name` probably means. Some are the words of Consul and Kubernetes.
fn meant(name: &str) -> Option<&'static str> {
    let name = name.to_ascii_lowercase().replace('_', "-");
    match name.as_str() {
        "interval" | "period" | "periodseconds" => Some("every"),
        "timeout" | "timeoutseconds" => Some("limit"),
        "path" | "url" | "https" => Some("http"),
        "host" | "ip" | "bind" => Some("address"),
        "statuses" | "codes" => Some("status"),
        "authorization" => Some("headers"),
        "tcp" => Some("port"),
        "uid" | "owner" => Some("user"),
        _ => KEYS.into_iter().find(|key| name.len() < 10 && strsim::osa_distance(key, &name) <= 1),
    }
}
