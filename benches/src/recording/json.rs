//! Recognises JSON, and writes the `jq` command that turns this file into a table.

use std::path::Path;

use serde_json::{Deserializer, Value, json};

use super::cells::is_time;
use super::names::{ARRIVAL, SENT, TIME, is_in, key, quoted};

/// The most columns that the command selects.
const COLUMNS_MAX: usize = 16;

/// A value within a record.
struct Column {
    /// Where it is, for `jq`: `.probe.rtt`.
    path: String,
    name: String,
    is_time: bool,
}

/// Returns why the file `source` is refused, if it begins with JSON.
pub(super) fn refusal(start: &str, source: &str) -> Option<String> {
    let start = start.trim_start_matches(['\u{feff}', ' ', '\t', '\r', '\n']);
    let file = quoted(source);
    if !start.starts_with(['{', '[']) {
        return None;
    }
    let Some(documents) = documents(start) else {
        // Many logs have a time stamp in square brackets.
        let is_json = start.starts_with('{') || start.lines().next().map(str::trim) == Some("[");
        return is_json
            .then(|| format!("this looks like JSON, but is not valid. See why with: jq . {file}"));
    };
    let Some(filter) = filter(&documents) else {
        return Some("this is JSON, and its first values have no time stamp".to_owned());
    };
    let filter = quoted(&format!("{filter} | @csv"));
    let command = if Path::new(source).extension().is_some_and(|it| it == "gz") {
        format!("gzip -dc {file} | jq -rn {filter}")
    } else {
        format!("jq -rn {filter} {file}")
    };
    Some(format!("this is JSON. Convert it with: {command} > table.csv"))
}

/// Parses the start of a file, which can end in the middle of a document.
fn documents(start: &str) -> Option<Vec<Value>> {
    let parse = |text: &str| -> Result<Vec<Value>, _> {
        Deserializer::from_str(text).into_iter().collect()
    };
    match parse(start) {
        Err(error) if error.is_eof() => parse(&closed(start)?).ok(),
        parsed => parsed.ok(),
    }
}

/// Cuts `text` after its last whole value, and closes the brackets that are open there.
fn closed(text: &str) -> Option<String> {
    let (mut closers, mut cut) = (String::new(), None);
    let (mut is_in_string, mut is_escaped) = (false, false);
    for (place, sign) in text.char_indices() {
        match sign {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = true,
            '"' => is_in_string = !is_in_string,
            _ if is_in_string => {}
            '{' => closers.insert(0, '}'),
            '[' => closers.insert(0, ']'),
            '}' | ']' if !closers.is_empty() => {
                closers.remove(0);
                cut = Some((place + 1, closers.clone()));
            }
            ',' => cut = Some((place, closers.clone())),
            _ => {}
        }
    }
    let (end, closers) = cut?;
    Some(format!("{}{closers}", text.get(..end)?))
}

/// Returns a filter that prints a header, and then a row for each record.
fn filter(documents: &[Value]) -> Option<String> {
    if let Some(filter) = documents.first().and_then(side_by_side) {
        return Some(filter);
    }
    let mut lists = vec![("inputs".to_owned(), documents)];
    for document in documents.iter().take(1) {
        find_lists(document, "", &mut lists);
    }
    // The records are the longest list with times. Of equal ones, this takes the innermost.
    let tables = lists.iter().map(|(path, records)| (path, records, columns(records)));
    let timed = tables.filter(|(.., columns)| columns.iter().any(|column| column.is_time));
    let (path, _, columns) = timed.max_by_key(|(_, records, _)| records.len())?;
    let names: Vec<&str> = columns.iter().map(|column| column.name.as_str()).collect();
    let paths: Vec<&str> = columns.iter().map(|column| column.path.as_str()).collect();
    Some(format!("{}, ({path} | [{}])", json!(names), paths.join(", ")))
}

/// Returns the filter for an object with one list for each column.
fn side_by_side(document: &Value) -> Option<String> {
    let is_column = |(name, value): (&String, &Value)| {
        is_time_name(name) && value.get(0).is_some_and(|it| it.is_number() || it.is_string())
    };
    let filter = "input | map_values(arrays) | keys_unsorted, ([.[]] | transpose[])";
    document.as_object()?.iter().any(is_column).then(|| filter.to_owned())
}

fn find_lists<'a>(value: &'a Value, path: &str, lists: &mut Vec<(String, &'a [Value])>) {
    match value {
        Value::Array(items) => {
            lists.push((format!("inputs | {}[]", rooted(path)), items));
            // Later items are other series, or more of the same records.
            items.iter().take(1).for_each(|item| find_lists(item, &format!("{path}[0]"), lists));
        }
        Value::Object(fields) => {
            fields.iter().for_each(|(name, it)| find_lists(it, &child(path, name), lists));
        }
        _ => {}
    }
}

/// Returns the values that any of the `records` has. Those besides the time can mark losses.
fn columns(records: &[Value]) -> Vec<Column> {
    let mut columns = Vec::new();
    for record in records {
        find_columns(record, "", "value", &mut columns);
    }
    columns.sort_by_key(|column| !column.is_time);
    columns.truncate(COLUMNS_MAX);
    let is_named = columns.iter().any(|column| column.is_time && is_time_name(&column.name));
    if let Some(first) = columns.first_mut().filter(|_| !is_named) {
        "time".clone_into(&mut first.name);
    }
    columns
}

fn find_columns(value: &Value, path: &str, name: &str, columns: &mut Vec<Column>) {
    match value {
        Value::Object(fields) => {
            fields
                .iter()
                .for_each(|(name, it)| find_columns(it, &child(path, name), name, columns));
        }
        Value::Array(items) if path.is_empty() => {
            for (place, item) in items.iter().enumerate().take(COLUMNS_MAX) {
                find_columns(item, &format!("[{place}]"), name, columns);
            }
        }
        // A list within a record fits into no cell.
        Value::Array(_) => {}
        _ if columns.iter().any(|column| column.path == rooted(path)) => {}
        _ => {
            let (path, name) = (rooted(path), name.to_owned());
            // Times that count from the start of the recording show only by their name.
            let is_time = is_time_value(value) || (value.is_number() && is_time_name(&name));
            columns.push(Column { path, name, is_time });
        }
    }
}

fn is_time_name(name: &str) -> bool {
    [TIME, ARRIVAL, SENT].iter().any(|list| is_in(list, &key(name).0))
}

fn is_time_value(value: &Value) -> bool {
    value.as_str().map_or_else(|| value.is_number() && is_time(&value.to_string()), is_time)
}

fn child(path: &str, name: &str) -> String {
    let is_word = name.starts_with(|sign: char| sign.is_ascii_alphabetic())
        && name.chars().all(|sign| sign.is_ascii_alphanumeric() || sign == '_');
    if is_word { format!("{path}.{name}") } else { format!("{path}[{}]", json!(name)) }
}

/// Starts a path with the dot that `jq` needs.
fn rooted(path: &str) -> String {
    if path.starts_with('.') { path.to_owned() } else { format!(".{path}") }
}
