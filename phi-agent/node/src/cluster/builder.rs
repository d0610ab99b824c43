//! Collects the options of a `Cluster`, and starts it.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::net::{Ipv4Addr, SocketAddr};
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use super::Cluster;
use super::address::{Address, HostName};
use crate::driver::{Options, Seed, clock, start_thread};
use crate::engine::Conditions;
use crate::error::Error;
use crate::ident::Name;
use crate::mailbox::{Mailbox, changed};
use crate::proto::{FORGET_EPHEMERAL, Profile};
use crate::wire::{Labels, Values};

/// The options of a member: the result of [`Cluster::builder`].
///
/// No method fails. [`start`](Self::start) reports the first illegal argument.
#[derive(Clone, Debug)]
#[must_use = "call `start` to run the member"]
pub struct Builder(Result<Draft, Refused>);

#[derive(Clone, Debug)]
struct Draft {
    options: Options,
    values: Values,
    /// Names whose addresses replace those in `options` at the start.
    bind_name: Option<HostName>,
    advertise_name: Option<HostName>,
    /// Whether the user has chosen the interval, so that a profile leaves it alone.
    has_interval: bool,
    forget_after: Option<Duration>,
    conditions: Conditions,
}

/// The error of an illegal argument, in a form that can be cloned.
#[derive(Clone, Debug)]
struct Refused {
    variant: fn(String) -> Error,
    text: String,
}

impl From<Error> for Refused {
    fn from(error: Error) -> Self {
        debug_assert!(matches!(error, Error::Invalid(_) | Error::NoRoom(_)), "{error}");
        let is_no_room = matches!(error, Error::NoRoom(_));
        let variant = if is_no_room { Error::NoRoom } else { Error::Invalid };
        Self { variant, text: error.to_string() }
    }
}

impl Builder {
    pub(super) fn new(cluster: &str, name: &str) -> Self {
        Self(Draft::new(cluster, name).map_err(Refused::from))
    }

    /// Sets the UDP address to listen on, such as `"0.0.0.0:16180"`. Any address other than
    /// loopback needs a [`key`](Self::key).
    ///
    /// A host name, as in `"localhost:0"`, is looked up once by [`start`](Self::start), which
    /// prefers IPv4. The default is a free port on `127.0.0.1`, which only this host can reach.
    pub fn bind(self, addr: impl Display) -> Self {
        self.edit(|draft| {
            draft.bind_name = None;
            match Address::parse("Builder::bind", &addr.to_string())? {
                Address::Ip(addr) => draft.options.bind = addr,
                Address::Name(name) => draft.bind_name = Some(name),
            }
            Ok(())
        })
    }

    /// Sets the address where others reach this member, if a port mapping makes it differ from the
    /// one that its datagrams come from.
    ///
    /// A host name is looked up once by [`start`](Self::start), which prefers the IP version of the
    /// bound address.
    pub fn advertise(self, addr: impl Display) -> Self {
        self.edit(|draft| {
            draft.advertise_name = None;
            match Address::parse("Builder::advertise", &addr.to_string())? {
                Address::Ip(addr) => draft.options.advertise = Some(addr),
                Address::Name(name) => draft.advertise_name = Some(name),
            }
            Ok(())
        })
    }

    /// Adds a key that encrypts all datagrams: the text from [`new_key`](crate::new_key), or of a
    /// file from `phi key new`. All members need the same key.
    ///
    /// To rotate keys, add several. All are accepted, and the last one encrypts.
    pub fn key(self, key: impl AsRef<str>) -> Self {
        // The error must not quote the argument, which may be a secret.
        let key = key.as_ref().trim().parse().map_err(|_| {
            Error::Invalid(
                "`Builder::key` got no valid key; pass the whole text from `phi_node::new_key` or \
                 of a key file, which begins with \"phikey1:\""
                    .into(),
            )
        });
        self.with(|it| key.map(|key| it.keys.push(key)))
    }

    /// Allows an address that other hosts can reach, without a key. Anyone on the network can then
    /// join, read the values, and forge heartbeats.
    pub fn insecure_plaintext(self) -> Self {
        self.options(|it| it.insecure_plaintext = true)
    }

    /// Adds the address of another member: `HOST:PORT`, or `HOST` for port 16180.
    ///
    /// One seed that answers is enough. A name can stand for many members, and is looked up again
    /// and again. All members can have the same seeds, even if one is the member itself.
    ///
    /// A member whose only seed is itself cannot tell whether its cluster is running already. So
    /// its first [tenure](Cluster::tenure) begins when the cluster finds it, or after 6 s alone.
    pub fn seed(self, seed: impl Display) -> Self {
        self.with(|it| parse_seed("Builder::seed", seed).map(|seed| it.seeds.push(seed)))
    }

    /// Adds each of `seeds` like [`seed`](Self::seed). [`Cluster::set_seeds`] changes them later.
    pub fn seeds(self, seeds: impl IntoIterator<Item = impl Display>) -> Self {
        self.with(|it| {
            for seed in seeds {
                it.seeds.push(parse_seed("Builder::seeds", seed)?);
            }
            Ok(())
        })
    }

    /// Publishes a value from the start on. See [`Cluster::set`].
    pub fn set(self, key: impl AsRef<str>, value: impl AsRef<str>) -> Self {
        self.edit(|draft| {
            let change = (key.as_ref(), Some(value.as_ref()));
            draft.values = changed("Builder::set", &draft.values, &[change])?;
            Ok(())
        })
    }

    /// Adds a label, such as the zone. `phi` filters and groups members by their labels.
    ///
    /// There is room for eight labels in 256 bytes. A member without a state directory needs one of
    /// them itself.
    pub fn label(self, key: impl AsRef<str>, value: impl AsRef<str>) -> Self {
        let key = key.as_ref();
        let invalid = |problem: &dyn Display| Error::invalid("Builder::label", key, problem);
        self.with(|it| {
            let old = it.labels.iter().map(|(key, value)| (key.clone(), value.to_owned()));
            let mut all: BTreeMap<Name, String> = old.collect();
            all.insert(key.parse().map_err(|it| invalid(&it))?, value.as_ref().to_owned());
            it.labels = Labels::new(all).map_err(|it| invalid(&it))?;
            Ok(())
        })
    }

    /// Chooses the kind of network, which sets the interval and how long a member may pause. Use
    /// the same one on all members. The default is [`Profile::Lan`].
    pub fn profile(self, profile: Profile) -> Self {
        self.edit(|Draft { options, has_interval, .. }| {
            if !*has_interval {
                options.interval = profile.interval();
            }
            let tolerated = profile.tolerated_intervals();
            options.detection = options.detection.with_tolerated_intervals(tolerated);
            Ok(())
        })
    }

    /// Sets the time between two heartbeats, 10 ms to 1 h, in place of that of the
    /// [`profile`](Self::profile). The default is one second.
    pub fn interval(self, interval: Duration) -> Self {
        self.edit(|draft| {
            draft.options.interval = interval;
            draft.has_interval = true;
            Ok(())
        })
    }

    /// Shortens the five minutes for which a dead ephemeral member counts against the majority.
    /// Use it if instances are often killed without [`leave`](Cluster::leave). Members with a
    /// [`state_dir`](Self::state_dir) are kept as before.
    ///
    /// **The pace that it allows:** the majority holds while fewer than half of the members die
    /// within `time` plus 10 s. With 20 s, a deploy may kill one of three members every 30 s, or
    /// two of five. With [`Profile::Wan`], allow 30 s in place of the 10. A faster deploy can lose
    /// the majority, and then no member expires: only [`Cluster::forget`] helps.
    ///
    /// **The price:** a member that is only cut off is forgotten too. If a partition takes away
    /// members at this pace, the rest keeps a majority of fewer and fewer, while those that it has
    /// forgotten may form one of their own. The shorter `time` is, the faster such a partition may
    /// move.
    ///
    /// **The shortest time of any member applies to the whole cluster.** The first member whose
    /// time is over makes all others forget the dead one, including the agents of `phi`. That also
    /// ends the alarm for a dead host: no member lists it as down or absent any more.
    ///
    /// `time` can be at most five minutes. It never counts as less than the time that all verdicts
    /// of a partition need: 13.25 s by default, and 42.75 s with [`Profile::Wan`].
    pub fn forget_after(self, time: Duration) -> Self {
        self.edit(|draft| {
            if time > FORGET_EPHEMERAL {
                let problem = "use at most five minutes; a member with `Builder::state_dir` is \
                               kept for longer";
                return Err(Error::invalid("Builder::forget_after", &format!("{time:?}"), problem));
            }
            draft.forget_after = Some(time);
            Ok(())
        })
    }

    /// Lets this member have a [tenure](Cluster::tenure) only while `count` members with different
    /// names are up, itself included. The tenure still needs the majority too.
    ///
    /// Set this on every member that owns work. Without it, members that restart while they are cut
    /// off take themselves for a new cluster, and get tenures.
    ///
    /// **Choose more than half of the most members that can run**, such as 3 for up to five. Count
    /// the agents of `phi` in the same cluster, the extra pods of a deploy, and those that were
    /// replaced while their host was only cut off. A member that has ended counts for another 15 s,
    /// unless its successor has its name. Before you add members, raise the quorum with
    /// [`Cluster::set_quorum`].
    ///
    /// **The price:** fewer than `count` members do no work, even after graceful leaves.
    ///
    /// The others must have answered this member directly, within the last 9.25 s by default. Up to
    /// a quorum of 5, the heartbeats show that. Beyond it, each member probes about `count` others
    /// every three intervals. [`Cluster::majority`] and the lists do not depend on the quorum.
    pub fn quorum(self, count: usize) -> Self {
        self.edit(|draft| {
            draft.conditions.quorum = Some(parse_quorum("Builder::quorum", count)?);
            Ok(())
        })
    }

    /// Lets this member have a [tenure](Cluster::tenure) only while its own `service` is up. Call
    /// it again to add another service.
    ///
    /// The member keeps running while your loop hangs, so it would keep its tenure and its work.
    /// With this, the tenure ends before [`Member::is_serving`](crate::Member::is_serving) turns
    /// false on any other member, and the others may take the work then. Each tenure begins a
    /// second later than without this, so that the others can see the service first.
    ///
    /// **Call [`beat`](Cluster::beat) also while there is no tenure**, or none ever begins.
    /// [`Cluster::has_quorum`] says when to offer the service. The piece of work in which the loop
    /// hung still finishes, so fence its writes.
    pub fn tenure_needs(self, service: impl AsRef<str>) -> Self {
        let service = service.as_ref();
        self.edit(|draft| {
            let invalid = |problem| Error::invalid("Builder::tenure_needs", service, problem);
            draft.conditions.services.insert(service.parse().map_err(invalid)?);
            Ok(())
        })
    }

    /// Keeps the identity of this member in `dir`, so that it is the same member after a restart.
    /// While it is down, it counts against the majority for at least three days.
    ///
    /// Without a state directory, the member is *ephemeral*: each start is a new member. If it ends
    /// without a graceful leave, it counts against the majority until a member with its name or
    /// address takes its place, or until it [expires](Self::forget_after).
    ///
    /// Members of both kinds expire only while the others hold a majority. Without one, they stay
    /// until a member calls [`Cluster::forget`].
    pub fn state_dir(self, dir: impl Into<PathBuf>) -> Self {
        self.options(|it| it.state_dir = Some(dir.into()))
    }

    /// Sets how many other members may share one IP address, except loopback. The default is 8,
    /// so that one host cannot fill the table. Set it on all members.
    pub fn members_per_address(self, count: usize) -> Self {
        self.options(|it| it.members_per_address = count)
    }

    /// Changes the low-level options, such as those of the detector.
    pub fn options(self, change: impl FnOnce(&mut Options)) -> Self {
        self.edit(|draft| {
            let Options { bind, advertise, interval, .. } = draft.options;
            change(&mut draft.options);
            // The later call wins.
            draft.bind_name.take_if(|_| draft.options.bind != bind);
            draft.advertise_name.take_if(|_| draft.options.advertise != advertise);
            draft.has_interval |= draft.options.interval != interval;
            Ok(())
        })
    }

    /// Binds the address, and starts the node on a thread of its own. Needs no async runtime, and
    /// does not wait for other members.
    ///
    /// # Errors
    ///
    /// [`Error::Invalid`] or [`Error::NoRoom`] for the first argument that was refused, or when a
    /// key is missing. [`Error::Io`] when a name cannot be resolved, or when the address or the
    /// state directory cannot be used.
    pub fn start(self) -> Result<Cluster, Error> {
        let mut draft = self.into_draft()?;
        if let Some(name) = &draft.bind_name {
            draft.options.bind = name.resolve(SocketAddr::is_ipv4)?;
        }
        if let Some(name) = &draft.advertise_name {
            let is_ipv4 = draft.options.bind.is_ipv4();
            draft.options.advertise = Some(name.resolve(|it| it.is_ipv4() == is_ipv4)?);
        }
        let (options, mailbox) = draft.finish()?;
        let local_addr = start_thread(options, Arc::clone(&mailbox))?;
        Cluster::new(mailbox, local_addr, Box::new(clock::now))
    }

    /// Returns what the in-memory network needs. A name to bind stands for loopback there.
    #[cfg(feature = "testing")]
    pub(crate) fn finish_without_dns(self) -> Result<(Options, Arc<Mailbox>), Error> {
        let mut draft = self.into_draft()?;
        if let Some(name) = &draft.bind_name {
            draft.options.bind = (Ipv4Addr::LOCALHOST, name.port).into();
        }
        draft.finish()
    }

    fn into_draft(self) -> Result<Draft, Error> {
        self.0.map_err(|Refused { variant, text }| variant(text))
    }

    fn with(self, change: impl FnOnce(&mut Options) -> Result<(), Error>) -> Self {
        self.edit(|draft| change(&mut draft.options))
    }

    fn edit(self, change: impl FnOnce(&mut Draft) -> Result<(), Error>) -> Self {
        Self(self.0.and_then(|mut draft| {
            change(&mut draft)?;
            Ok(draft)
        }))
    }
}

impl Draft {
    fn new(cluster: &str, name: &str) -> Result<Self, Error> {
        let invalid = |text| move |it| Error::invalid("Cluster::builder", text, it);
        let cluster = cluster.parse().map_err(invalid(cluster))?;
        let name = Name::of_host(name).map_err(invalid(name))?;
        // The default port may belong to the agent of this host.
        let bind = (Ipv4Addr::LOCALHOST, 0).into();
        Ok(Self {
            options: Options { bind, ..Options::new(name, cluster) },
            values: Values::default(),
            bind_name: None,
            advertise_name: None,
            has_interval: false,
            forget_after: None,
            conditions: Conditions::default(),
        })
    }

    /// Returns what a driver needs.
    fn finish(self) -> Result<(Options, Arc<Mailbox>), Error> {
        let mut options = self.options;
        if options.state_dir.is_none() {
            options.labels = options.labels.ephemeral().map_err(|it| {
                Error::Invalid(format!("`Builder::label`: with the label phi.ephemeral, {it}"))
            })?;
        }
        Ok((options, Mailbox::new(self.values, self.forget_after, self.conditions)))
    }
}

/// Checks a quorum. An error names `method`.
pub(super) fn parse_quorum(method: &str, count: usize) -> Result<NonZeroUsize, Error> {
    let problem = "use more than half of the most members that can run";
    NonZeroUsize::new(count).ok_or_else(|| Error::invalid(method, "0", problem))
}

/// Reads an argument of `method`.
pub(super) fn parse_seed(method: &str, seed: impl Display) -> Result<Seed, Error> {
    let text = seed.to_string();
    text.parse().map_err(|it| Error::invalid(method, &text, it))
}
