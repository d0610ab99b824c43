//! What new users type first: flags before the subcommand, and the words of Serf and Consul.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue};
use clap::{Command, Error, Parser};

/// Subcommands of other agents, and what to do instead.
const SUBCOMMANDS: [(&str, &str); 3] = [
    ("agent", "to start an agent, use 'phi run'"),
    ("join", "an agent joins through its seeds: 'phi run --seed HOST'"),
    ("reload", "send SIGHUP to the agent, or run 'systemctl reload phi'"),
];

/// Flags of other agents, and their names here.
const FLAGS: [(&str, &str); 5] = [
    ("--node", "name"),
    ("--tag", "label"),
    ("--join", "seed"),
    ("--retry-join", "seed"),
    ("--data-dir", "state-dir"),
];

/// Parses the command line of this process. Exits on a usage error.
pub(super) fn parse<P: Parser>() -> P {
    let mut words: Vec<OsString> = std::env::args_os().collect();
    if let Some((_program, args)) = words.split_first_mut() {
        put_subcommand_first(args);
    }
    P::try_parse_from(&words).unwrap_or_else(|mut error| {
        let mut root = P::command();
        root.build();
        match words.get(1).and_then(|word| root.find_subcommand_mut(word)) {
            Some(subcommand) => suggest_flag(&mut error, subcommand),
            None => suggest_subcommand(&mut error),
        }
        error.exit()
    })
}

/// Turns `--json members` into `members --json`. With clap's global flags, a subcommand that has no
/// use for such a flag would list it in its help, and ignore it.
fn put_subcommand_first(args: &mut [OsString]) {
    let mut position = 0;
    while let Some(word) = args.get(position) {
        match word.as_encoded_bytes() {
            b"--socket" => position += 2,
            flag if flag == b"--json" || flag.starts_with(b"--socket=") => position += 1,
            [b'-', ..] => return,
            _subcommand => break,
        }
    }
    if let Some(flags_and_subcommand) = args.get_mut(..=position) {
        flags_and_subcommand.rotate_right(1);
    }
}

fn suggest_subcommand(error: &mut Error) {
    let Some(tip) = look_up(error, ContextKind::InvalidSubcommand, &SUBCOMMANDS) else { return };
    error.remove(ContextKind::SuggestedSubcommand);
    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
}

fn suggest_flag(error: &mut Error, subcommand: &mut Command) {
    let Some(flag) = look_up(error, ContextKind::InvalidArg, &FLAGS) else { return };
    if subcommand.get_arguments().any(|arg| arg.get_long() == Some(flag)) {
        error.insert(ContextKind::SuggestedArg, ContextValue::String(format!("--{flag}")));
        // These two would repeat clap's own guess.
        error.remove(ContextKind::Suggested);
        error.insert(ContextKind::Usage, ContextValue::StyledStr(subcommand.render_usage()));
    }
}

/// Returns the entry of `table` for the word that clap has rejected.
fn look_up<'a>(error: &Error, kind: ContextKind, table: &[(&str, &'a str)]) -> Option<&'a str> {
    let rejected = error.get(kind)?.to_string();
    table.iter().find(|(word, _)| *word == rejected).map(|(_, entry)| *entry)
}
