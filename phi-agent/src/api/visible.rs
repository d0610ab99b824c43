//! Shows characters that a reader could not see.
//!
//! Some text comes from other hosts, such as the values of labels. Marks that have no width or
//! change the direction of text could make it look like other text. Everything that the agent and
//! its commands write goes through [`visible`], so no output is forgotten.

use std::borrow::Cow;
use std::fmt::Write;

use unicode_properties::{GeneralCategoryGroup, UnicodeGeneralCategory as _};

/// Returns `text` with all hidden characters escaped as in JSON: `\u202e`.
///
/// This does not change the meaning of a JSON document, because such characters occur only inside
/// its strings. ASCII stays as it is.
pub(crate) fn visible(text: &str) -> Cow<'_, str> {
    if text.is_ascii() || !text.contains(is_hidden) {
        return Cow::Borrowed(text);
    }
    let mut visible = String::with_capacity(text.len());
    for c in text.chars() {
        if is_hidden(c) {
            for unit in c.encode_utf16(&mut [0; 2]) {
                let _infallible = write!(visible, "\\u{unit:04x}");
            }
        } else {
            visible.push(c);
        }
    }
    Cow::Owned(visible)
}

/// Returns `text` in quotes and on one line, like `{:?}`, which would also escape vowel marks.
pub(crate) fn quoted(text: &str) -> String {
    let mut quoted = String::from('"');
    for c in text.chars() {
        if c.is_control() || is_hidden(c) || matches!(c, '"' | '\\') {
            quoted.extend(c.escape_default());
        } else {
            quoted.push(c);
        }
    }
    quoted + "\""
}

/// Returns `text` on one line, with its control characters escaped as in [`quoted`].
pub(crate) fn without_controls(text: &str) -> String {
    let escape =
        |c: char| if c.is_control() { c.escape_default().collect() } else { c.to_string() };
    text.chars().map(escape).collect()
}

fn is_hidden(c: char) -> bool {
    !c.is_ascii() && (!is_printable(c) || is_blank(c))
}

/// The group "other" has control and format characters, and private and unassigned code points.
fn is_printable(c: char) -> bool {
    let group = c.general_category_group();
    !matches!(group, GeneralCategoryGroup::Other | GeneralCategoryGroup::Separator)
}

/// Returns whether `c` is a letter or a mark that shows nothing.
///
/// Source: the Unicode property `Default_Ignorable_Code_Point`.
const fn is_blank(c: char) -> bool {
    let is_filler = matches!(c, '\u{115f}' | '\u{1160}' | '\u{3164}' | '\u{ffa0}');
    let is_variation_selector =
        matches!(c, '\u{180b}'..='\u{180f}' | '\u{fe00}'..='\u{fe0f}' | '\u{e0100}'..='\u{e01ef}');
    is_filler || is_variation_selector || matches!(c, '\u{34f}' | '\u{17b4}' | '\u{17b5}')
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: no character is left that changes the direction of text or has no width. Other text
    /// stays as it is, and so does the meaning of JSON.
    #[test]
    fn hidden_characters_are_escaped() {
        assert_eq!(visible("a\u{202e}b\u{200b}"), "a\\u202eb\\u200b");
        for plain in
            ["", "มุมไบ \u{308}", "plain \u{1b}[1m\n", "Zürich 東京 🦀", "φ −1 µs ±2 ██·· 2⁶⁴ → …"]
        {
            assert_eq!(visible(plain), plain);
        }
        let directions = ('\u{202a}'..='\u{202e}').chain('\u{2066}'..='\u{2069}');
        let others = "\u{61c}\u{200b}\u{200c}\u{200d}\u{200e}\u{200f}\u{2028}\u{2060}\u{feff}\
            \u{ad}\u{9b}\u{fe0f}\u{3164}\u{e0041}\u{34f}\u{17b4}\u{180b}\u{e0100}";
        for hidden in directions.chain(others.chars()) {
            let text = hidden.to_string();
            let json = format!("\"{}\"", visible(&text));
            assert!(json.is_ascii(), "{json}");
            assert_eq!(serde_json::from_str::<String>(&json).expect("JSON"), text);
        }
    }
}
