//! The two text formats of metrics, and which one a client gets.

use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};

/// An exposition format.
#[derive(Clone, Copy, Debug)]
pub(super) enum Format {
    Prometheus,
    OpenMetrics,
}

impl Format {
    /// Returns the format that `Accept` prefers. Every scraper reads that of Prometheus.
    pub(super) fn accepted(headers: &HeaderMap) -> Self {
        let open = quality(headers, "application/openmetrics-text");
        if open > 0.0 && open >= quality(headers, "text/plain") {
            Self::OpenMetrics
        } else {
            Self::Prometheus
        }
    }

    /// Responds with `page`, which is OpenMetrics, in this format.
    pub(super) fn respond(self, page: String) -> Response {
        let (kind, page) = match self {
            Self::Prometheus => ("text/plain; version=0.0.4; charset=utf-8", classic(&page)),
            Self::OpenMetrics => {
                ("application/openmetrics-text; version=1.0.0; charset=utf-8", page)
            }
        };
        ([(header::CONTENT_TYPE, kind), (header::VARY, "accept")], page).into_response()
    }
}

/// Returns the highest weight that `Accept` gives to this media type by name.
fn quality(headers: &HeaderMap, wanted: &str) -> f32 {
    let values = headers.get_all(header::ACCEPT).iter().filter_map(|value| value.to_str().ok());
    let weights = values.flat_map(|value| value.split(',')).filter_map(|range| {
        let mut parts = range.split(';').map(str::trim);
        parts.next().filter(|kind| kind.eq_ignore_ascii_case(wanted))?;
        parts.find_map(|part| part.strip_prefix("q=")).unwrap_or("1").parse().ok()
    });
    weights.fold(0.0, f32::max)
}

/// In the format of Prometheus, `HELP` and `TYPE` name a counter with its suffix. The other lines
/// that only OpenMetrics knows are comments there.
fn classic(page: &str) -> String {
    let types = page.lines().filter_map(|line| line.strip_prefix("# TYPE "));
    let counters: Vec<&str> = types.filter_map(|line| line.strip_suffix(" counter")).collect();
    let convert = |line: &str| match line.strip_prefix("# ").and_then(|it| it.split(' ').nth(1)) {
        Some(name) if counters.contains(&name) => line.replacen(name, &format!("{name}_total"), 1),
        _ => line.to_owned(),
    };
    page.split_inclusive('\n').map(convert).collect()
}
