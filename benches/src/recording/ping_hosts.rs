//! Keeps a log of ping to one host. Its name can stand for another address in each run.

use anyhow::{Result, bail, ensure};

use super::log::Warnings;
use super::names::quoted;
use super::options::Options;
use super::ping_line::{Said, addresses, named_address, words};

/// Decides which lines of a log count.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts about the lines so far")]
pub(super) struct Hosts {
    /// The value of `--host`.
    wanted: Option<String>,
    /// The host whose replies count, at its latest address.
    taken: Option<Host>,
    /// The host in the banner of this run.
    banner: Option<Host>,
    has_moved: bool,
    /// Whether this run has replies of a host that was not chosen, and whether it is about one.
    pub(super) has_other_host: bool,
    pub(super) is_other_run: bool,
    /// The runs about other hosts since the last one about the chosen host, and before that one.
    other_runs: u64,
    other_runs_before: u64,
}

#[derive(Clone)]
struct Host {
    name: Option<String>,
    address: String,
    /// Whether the user gave this name to ping. The name in a reply comes from reverse DNS.
    is_from_banner: bool,
}

impl Hosts {
    pub(super) fn new(options: &Options) -> Result<Self> {
        ensure!(options.host.len() < 2, "a log of ping names no source. Give --host only once");
        Ok(Self { wanted: options.host.first().cloned(), ..Self::default() })
    }

    /// Returns whether a line is about the chosen host.
    ///
    /// # Errors
    ///
    /// When it names a second host, and none was chosen.
    pub(super) fn takes(
        &mut self,
        text: &str,
        said: &Said<'_>,
        warnings: &mut Warnings,
    ) -> Result<bool> {
        self.learn_wanted_address(text);
        match said {
            Said::Banner { .. } => {
                self.has_other_host = false;
                self.is_other_run =
                    self.wanted.is_some() && !words(text).any(|word| self.is_chosen(word));
                self.count_run();
                self.banner = named_address(text).map(|(name, address)| Host {
                    name: Some(name.to_owned()),
                    address: address.to_owned(),
                    is_from_banner: true,
                });
            }
            Said::Reply { host, .. }
            | Said::NoReply { host: Some(host), .. }
            | Said::Summary { host: Some(host), .. }
                if !text.ends_with("(dup!)") =>
            {
                if self.wanted.is_none() && !self.is_chosen(host) {
                    self.adopt(&self.host_at(host, text), warnings)?;
                }
                let is_taken = self.is_chosen(host);
                self.has_other_host |= !is_taken;
                self.is_other_run &= !is_taken;
                return Ok(is_taken);
            }
            Said::NotStarted => {
                // Most such errors name no host. But a loop goes through its hosts in one order.
                self.is_other_run = self.other_runs < self.other_runs_before;
                self.count_run();
                return Ok(!self.is_other_run);
            }
            Said::NoReply { .. } | Said::Summary { .. } | Said::NotSent => {
                return Ok(!self.is_other_run);
            }
            Said::Reply { .. } | Said::Other => {}
        }
        Ok(true)
    }

    const fn count_run(&mut self) {
        if self.is_other_run {
            self.other_runs += 1;
        } else {
            self.other_runs_before = self.other_runs;
            self.other_runs = 0;
        }
    }

    /// Ping prints the address after the name, and some replies have only the address.
    fn learn_wanted_address(&mut self, text: &str) {
        let Some(wanted) = &self.wanted else { return };
        let after = words(text).skip_while(|word| !word.eq_ignore_ascii_case(wanted)).skip(1);
        if let Some(address) = after.take(2).flat_map(addresses).next() {
            let address = address.to_owned();
            self.taken = Some(Host { name: None, address, is_from_banner: false });
        }
    }

    fn is_chosen(&self, word: &str) -> bool {
        let address = self.taken.as_ref().map(|host| &host.address);
        self.wanted.iter().chain(address).any(|chosen| word.eq_ignore_ascii_case(chosen))
    }

    /// Returns the host that has replied from `address` in the line `text`.
    fn host_at(&self, address: &str, text: &str) -> Host {
        self.banner.clone().filter(|banner| banner.address == address).unwrap_or_else(|| Host {
            name: named_address(text).map(|(name, _)| name.to_owned()),
            address: address.to_owned(),
            is_from_banner: false,
        })
    }

    /// Takes the first host of the file, or a new address of it.
    fn adopt(&mut self, new: &Host, warnings: &mut Warnings) -> Result<()> {
        let Some(old) = self.taken.replace(new.clone()) else { return Ok(()) };
        let addresses = format!("such as `{}` and `{}`", old.address, new.address);
        let Some(name) = old.name.as_ref().filter(|_| old.name == new.name) else {
            bail!(
                "the file has several hosts, such as `{}` and `{}`. Choose one, like --host {}",
                old.label(),
                new.label(),
                quoted(old.label())
            );
        };
        // Without a banner for each address, two pings may have written at the same time.
        ensure!(
            new.is_from_banner,
            "the file has several hosts with one name, {addresses}. If one took over from the \
             other, add --host {}. Otherwise, choose an address with --host",
            quoted(name)
        );
        if !self.has_moved {
            warnings.add(format_args!(
                "`{name}` has several addresses, {addresses}. They count as one host"
            ));
        }
        self.has_moved = true;
        Ok(())
    }
}

impl Host {
    /// Returns the value of `--host` that takes all runs about this host.
    fn label(&self) -> &str {
        self.name.as_deref().filter(|_| self.is_from_banner).unwrap_or(&self.address)
    }
}
