//! The advice as text for people. The answer comes first, unless a file may be misread.

use std::time::Duration;

use super::Advice;
use super::link::PARTS;
use super::simulation::{MEMBERS, WARNED};
use crate::output::three_digits;

/// The agent's default config file.
const CONFIG_FILE: &str = "/etc/phi/phi.toml";

/// The most outages that are listed.
const OUTAGES_MAX: usize = 10;

/// Shorter delays (s) and lower rates of loss explain no false verdict.
const NOTABLE_DELAY_S: f64 = 0.25;
const NOTABLE_LOSS: f64 = 0.05;

pub(super) fn in_words(advice: &Advice) -> String {
    let mut parts = advice.doubts.clone();
    if advice.too_coarse.is_some() {
        // This comes even before the doubts: settling them would not make the recording finer.
        parts.insert(0, answer(advice));
        parts.extend(outages(advice));
    } else {
        parts.push(answer(advice));
        parts.extend(outages(advice));
        parts.extend([agent(advice), routing(advice)]);
    }
    parts.extend([peers(advice), library(advice)]);
    parts.join("\n\n")
}

pub(super) fn too_coarse(name: &str, period_s: f64, patience: Duration) -> String {
    format!(
        "{name} is too coarse to judge the agent's defaults.\nIt has one probe every {} s, but the \
         agent suspects a host after {} s of silence.\nRecord one probe per second instead:\n\n{}",
        three_digits(period_s),
        patience.as_secs_f64(),
        indented("ping -D -w 3600 HOST > ping.log")
    )
}

/// Formats a length of time in words: `7m 20s`, `30days`.
pub(super) fn span(seconds: f64) -> String {
    humantime::format_duration(Duration::from_secs(seconds.round() as u64)).to_string()
}

/// Says what was simulated. The length of the worst parts alone would suggest too high a rate.
fn simulated(advice: &Advice) -> String {
    let simulated_s = advice.agent.simulated_s;
    if simulated_s < 0.9 * advice.length_s && advice.length_s > 3_600.0 {
        format!("the {} worst five-minute parts of {}", 2 * PARTS, span(advice.length_s))
    } else {
        span(simulated_s)
    }
}

/// Names the setting that the agent needs, if it needs one.
pub(super) fn change(advice: &Advice) -> Option<String> {
    let pause_s = advice.agent.advised.as_ref()?.tolerate_pause_s;
    Some(format!("A change is needed. Set {}.", pause_setting(pause_s)))
}

fn pause_setting(pause_s: f64) -> String {
    format!("tolerate-pause = \"{pause_s}s\" in {CONFIG_FILE} on all hosts")
}

pub(super) fn answer(advice: &Advice) -> String {
    if let Some(reason) = &advice.too_coarse {
        return format!(
            "{reason}\n\nThe rest holds only for a program that sends a heartbeat every {} s.",
            three_digits(advice.period_s)
        );
    }
    let defaults = &advice.agent.defaults;
    let apart = if advice.outages.is_empty() { "" } else { ", apart from the outages" };
    let plain = plain_timeout(advice).unwrap_or_default();
    let (patience, silence) = (defaults.patience_s, three_digits(advice.ordinary_silence_s));
    if defaults.false_verdicts > 0 {
        let what = change(advice);
        let what = match &what {
            Some(change) => change,
            None if advice.agent.is_learnt => "The agent learns this link.",
            None => "This network is too bad for any tolerate-pause up to a minute.",
        };
        let times = times(defaults.false_verdicts);
        return format!(
            "{what}\nWith its defaults, the agent would have declared a live host down\n\
             {times} in {}{apart}. The longest silence was {silence} s.{}{}{plain}",
            span(advice.length_s),
            other_causes(advice),
            learning(advice).unwrap_or_default()
        );
    }
    let why = if advice.ordinary_silence_s < patience {
        format!("The default ({patience} s) covers every recorded silence, up to {silence} s")
    } else {
        format!("Its probes and its quorum bridge the recorded silences, up to {silence} s")
    };
    let what = if advice.doubts.is_empty() {
        &changes_beyond_the_agent(advice)
    } else {
        "Settle this doubt before you rely on the rest, which is for the rows as they were read."
    };
    format!(
        "{what}\nWith its defaults, the agent would have declared no live host down.\n\
         {why}{apart}.{plain}"
    )
}

/// Says if the library gains nothing here. This timeout is no setting of the agent.
fn plain_timeout(advice: &Advice) -> Option<String> {
    advice.peers.plain_timeout_is_as_good.then(|| {
        format!(
            "\nFor the library only: on this recording, a plain timeout of {} s is as good as \
             phi's presets.",
            three_digits(advice.peers.plain_timeout.timeout_mean_s)
        )
    })
}

/// Returns the first sentence for a network on which the agent's own settings can stay.
fn changes_beyond_the_agent(advice: &Advice) -> String {
    let routing = match advice.agent.defaults.lowest_below {
        Some(WARNED) => None,
        Some(level) => Some(format!("routing needs --below {level}")),
        None => Some("routing drops a live host at any --below".to_owned()),
    };
    let peers = &advice.peers;
    let [responsive, _] = &peers.presets;
    let library = match peers.shortest_silence_s {
        Some(_) => Some("the library needs other limits".to_owned()),
        None if peers.take == responsive.name => None,
        None => Some(format!("the library needs {}", peers.take)),
    };
    let changes: Vec<String> = routing.into_iter().chain(library).collect();
    if changes.is_empty() {
        return "No change is needed.".to_owned();
    }
    format!("The agent can keep its defaults, but {}.", changes.join(", and "))
}

/// Says what the agent learns with its defaults, and what that costs.
fn learning(advice: &Advice) -> Option<String> {
    let slowest_s = advice.agent.defaults.detection_max_s.filter(|_| advice.agent.is_learnt)?;
    let alternative = advice.agent.alternative_pause_s.map(|pause_s| {
        format!(
            "\nTo avoid even the first false verdicts, set {},\nwhich delays the verdict about \
             every host.",
            pause_setting(pause_s)
        )
    });
    Some(format!(
        "\nFrom then on, it waits longer for this host, and knows of its death after up to \
         {slowest_s:.1} s.\nIt must learn again after a restart of the agents, or a calm hour.{}",
        alternative.unwrap_or_default()
    ))
}

fn times(count: usize) -> String {
    if count == 1 { "once".to_owned() } else { format!("{count} times") }
}

/// Names what takes a live host down besides silences: its probes can be late or lost.
fn other_causes(advice: &Advice) -> String {
    let delay = (advice.longest_delay_s >= NOTABLE_DELAY_S).then(|| {
        format!(
            "\nMessages were delayed by up to {} s, so answers to probes can come too late.",
            three_digits(advice.longest_delay_s)
        )
    });
    let loss = (advice.highest_loss >= NOTABLE_LOSS).then(|| {
        format!("\nUp to {:.0} % of the messages were lost at random.", advice.highest_loss * 100.0)
    });
    delay.into_iter().chain(loss).collect()
}

fn outages(advice: &Advice) -> Option<String> {
    let count = Some(advice.outages.len()).filter(|count| *count > 0)?;
    let title = format!(
        "Outages: {count}. Blackouts of more than {} count as real failures (see --outage).",
        advice.outage_limit
    );
    let lines = advice.outages.iter().take(OUTAGES_MAX).map(|it| {
        format!("  {} long, {} into {}", span(it.length_s), span(it.start_s), it.recording)
    });
    let more = (count > OUTAGES_MAX).then(|| "  --json lists all".to_owned());
    Some([title].into_iter().chain(lines).chain(more).collect::<Vec<_>>().join("\n"))
}

fn agent(advice: &Advice) -> String {
    let chosen = advice.agent.chosen();
    let which = match advice.agent.advised {
        Some(_) => &format!(
            "Agent: with these lines in {CONFIG_FILE} on all hosts, no live host is declared \
             down.\nPut them above any [table], and restart the agents one at a time."
        ),
        None if advice.agent.is_learnt => "Agent: you can keep the defaults.",
        None => "Agent: these are the defaults.",
    };
    let detection = chosen.detection_mean_s.zip(chosen.detection_max_s).map(|(mean, max)| {
        format!(
            "All members know of a dead host after {mean:.1} s on average ({max:.1} s at most).\n"
        )
    });
    format!(
        "{which}\n\n{}\n\n{}Simulated: {MEMBERS} members, one of them behind the recorded link, \
         for {}.",
        indented(&advice.settings),
        detection.unwrap_or_default(),
        simulated(advice),
    )
}

fn routing(advice: &Advice) -> String {
    let chosen = advice.agent.chosen();
    let remedy = match chosen.lowest_below {
        Some(WARNED) => {
            return "Routing: there was no false warning, so you can use --below 2.".to_owned();
        }
        Some(level) => format!("The lowest level that avoids this is --below {level}."),
        // The suspicion does not wait for a host with lapses, but the state `suspect` does.
        None if advice.agent.is_learnt => {
            "No --below avoids them all.\nWithout --below, the host stays in the list once the \
             agent has learnt the link."
                .to_owned()
        }
        None => "No --below avoids them all, because the host also became suspect.".to_owned(),
    };
    format!(
        "Routing: with these settings and `phi available --below 2`, false warnings would have \
         dropped\nthe live host {} in {}. {remedy}",
        times(chosen.false_warnings),
        simulated(advice)
    )
}

fn peers(advice: &Advice) -> String {
    let peers = &advice.peers;
    let lines = peers.trials().map(|it| {
        format!(
            "  {:<17}  false alarms: {}{}. A silent peer is down after {} s on average, \
             {} s at the end.",
            it.name,
            it.false_alarms,
            missed(advice, it.outages_missed),
            three_digits(it.timeout_mean_s),
            three_digits(it.timeout_end_s)
        )
    });
    let take = match peers.shortest_silence_s {
        None => format!("take {}.", peers.take),
        Some(seconds) => format!(
            "both presets make mistakes here. Take {}, and let it wait\nat least {} s, which \
             covers every recorded silence that is no outage.",
            peers.take,
            three_digits(seconds)
        ),
    };
    format!(
        "Library: {take} It has no probes and no quorum. On this recording:\n\n{}\n\n{}",
        lines.collect::<Vec<_>>().join("\n"),
        indented(&peers.rust)
    )
}

fn missed(advice: &Advice, count: u64) -> String {
    if advice.outages.is_empty() { String::new() } else { format!(", outages missed: {count}") }
}

fn library(advice: &Advice) -> String {
    let library = &advice.library;
    let beyond = if library.promised_per_s < library.alarms_per_s {
        format!(
            "\nOne in {} cannot be promised: the model does not remember so many heartbeats. For\n\
             rarer alarms, set a longer shortest silence with Config::with_silence.",
            span(library.alarms_per_s)
        )
    } else {
        String::new()
    };
    let limit = library.limit_s.map(|limit| {
        format!(
            "\nThe code takes any silence of {} s for an outage. Without that limit, the detector \
             would\nwait {} s at the end, because it learns from outages, too.",
            three_digits(limit),
            three_digits(library.timeout_without_limit_s)
        )
    });
    format!(
        "For a Detector of your own: φ = {} raises at most one false alarm in {} about each peer\n\
         on average, if the network stays as it is ({} in the recording{}).{beyond}\n\n{}\n\n\
         It suspects a silent peer after {} s on average, and after {} s at the end of the \
         recording.{}",
        library.phi,
        span(library.promised_per_s),
        library.false_alarms_recorded,
        missed(advice, library.outages_missed),
        indented(&library.rust),
        three_digits(library.timeout_mean_s),
        three_digits(library.timeout_s),
        limit.unwrap_or_default(),
    )
}

fn indented(text: &str) -> String {
    text.lines().map(|line| format!("    {line}")).collect::<Vec<_>>().join("\n")
}
