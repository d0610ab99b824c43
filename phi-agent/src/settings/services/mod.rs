//! Services that the config file declares, each as a table `[services.NAME]`.

mod http;
pub(super) mod slips;
mod user;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::num::NonZeroU16;
use std::sync::Arc;
use std::time::Duration;

use http::{Headers, Statuses, Target};
use phi_node::ident::Name;
use phi_node::internal::driver::LocalAddr;
use phi_node::internal::services::{
    Declared, DeclaredJob, EVERY, HttpCheck, JOB_EVERY_MIN, SERVICES_MAX, TIME_MAX,
};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use user::User;

use super::HumanDuration;
use super::value::MONTH;

/// The servers that the agent checks itself, and the jobs whose runs it waits for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Services(#[serde(deserialize_with = "all")] BTreeMap<Name, Service>);

/// Each value is checked while it is read, so that an error has the line of that value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table such as [services.web] with a port")]
struct Service {
    /// A server has a port, …
    #[serde(default, deserialize_with = "port", skip_serializing_if = "Option::is_none")]
    port: Option<NonZeroU16>,
    /// … and a job has a user.
    #[serde(default, deserialize_with = "user::parse", skip_serializing_if = "Option::is_none")]
    user: Option<User>,
    #[serde(default, deserialize_with = "address", skip_serializing_if = "Option::is_none")]
    address: Option<IpAddr>,
    #[serde(skip_serializing_if = "Option::is_none")]
    http: Option<Target>,
    #[serde(skip_serializing_if = "Option::is_none")]
    headers: Option<Headers>,
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<Statuses>,
    #[serde(default, deserialize_with = "interval", skip_serializing_if = "Option::is_none")]
    every: Option<HumanDuration>,
    #[serde(default, deserialize_with = "interval", skip_serializing_if = "Option::is_none")]
    limit: Option<HumanDuration>,
    #[serde(default, deserialize_with = "grace", skip_serializing_if = "Option::is_none")]
    grace: Option<HumanDuration>,
}

impl Services {
    /// Returns the servers, with the defaults of `phi beat`.
    #[must_use]
    pub fn declared(&self) -> Vec<Declared> {
        self.0.iter().filter_map(|(name, service)| service.as_server(name)).collect()
    }

    /// Returns the jobs. This looks up their users, which can take a while.
    pub(super) fn jobs(&self) -> Vec<DeclaredJob> {
        self.0.iter().filter_map(|(name, service)| service.as_job(name)).collect()
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &Name> {
        self.0.keys()
    }

    /// Adds the services of another file, none of which may be here yet.
    pub(super) fn append(&mut self, mut other: Self) {
        debug_assert!(other.names().all(|name| !self.0.contains_key(name)));
        self.0.append(&mut other.0);
    }

    pub(super) fn have_secrets(&self) -> bool {
        self.0.values().filter_map(|it| it.headers.as_ref()).any(|it| !it.0.is_empty())
    }

    /// Returns what is legal, but would make the agent misjudge a service on a host with these
    /// addresses.
    pub(super) fn warnings(&self, here: &[LocalAddr]) -> Vec<(&Name, String)> {
        let mut warnings = Vec::new();
        for (name, service) in &self.0 {
            let texts = [
                service.foreign_address(here),
                service.implied_port(),
                service.ignored_url_address(here),
                service.user.as_ref().and_then(User::warning),
            ];
            warnings.extend(
                texts.into_iter().flatten().chain(service.months()).map(|text| (name, text)),
            );
        }
        warnings
    }
}

impl Service {
    fn as_server(&self, name: &Name) -> Option<Declared> {
        Some(Declared {
            name: name.clone(),
            port: self.port?,
            address: self.address,
            http: self.request().map(Arc::new),
            every: self.every.map_or(Duration::from_secs(1), |time| time.0),
            limit: self.limit.map_or(Duration::from_secs(5), |time| time.0),
            grace: self.grace.map(|time| time.0),
        })
    }

    fn as_job(&self, name: &Name) -> Option<DeclaredJob> {
        Some(DeclaredJob {
            name: name.clone(),
            uid: self.user.as_ref()?.uid_or_root(),
            every: self.every?.0,
            grace: self.grace?.0,
        })
    }

    /// Returns which keys do not fit together, if any.
    fn mismatch(&self) -> Option<&'static str> {
        let needs_http = self.headers.is_some() || self.status.is_some();
        let has_check = needs_http || self.http.is_some() || self.address.is_some();
        match (self.port, &self.user) {
            // Servers have `every` and `grace` too, so a forgotten port must not make a job.
            (None, None) => Some("a server needs `port`, and a job needs `user`"),
            (Some(_), Some(_)) => {
                Some("`port` is for a server, and `user` for a job; give only one")
            }
            (Some(_), None) => (needs_http && self.http.is_none())
                .then_some("`headers` and `status` need `http`, such as `http = \"/healthz\"`"),
            (None, Some(_)) if has_check || self.limit.is_some() => {
                Some("a job has no health check, but only `user`, `every` and `grace`")
            }
            (None, Some(_)) => match self.every.zip(self.grace) {
                None => Some("a job needs `every` and `grace`, such as \"24h\" and \"2h\""),
                Some((every, _)) => {
                    (every.0 < JOB_EVERY_MIN).then_some("`every` of a job must be 10 s or more")
                }
            },
        }
    }

    fn foreign_address(&self, here: &[LocalAddr]) -> Option<String> {
        let ip = self.address.filter(|ip| is_foreign(*ip, here))?;
        Some(format!("this host does not have the address {ip}; the service is down until it has"))
    }

    fn implied_port(&self) -> Option<String> {
        let port = self.port?;
        let implied = self.http.as_ref()?.implied_port().filter(|implied| *implied != port)?;
        Some(format!(
            "the URL names no port, so the check goes to port {implied}, not {port}; write the \
             port into the URL"
        ))
    }

    fn ignored_url_address(&self, here: &[LocalAddr]) -> Option<String> {
        let ip = self.http.as_ref()?.server.as_ref()?.host.parse::<IpAddr>().ok()?.to_canonical();
        if ip.is_loopback() || ip.is_unspecified() || self.address == Some(ip) {
            return None;
        }
        if is_foreign(ip, here) {
            return Some(format!(
                "the check goes to this host, and not to {ip} in the URL; watch a device without \
                 an agent with `phi beat NAME --while COMMAND`"
            ));
        }
        // Checks prefer IPv4, so most hosts have no other choice.
        let is_alternative = |other: IpAddr| other != ip && !other.is_loopback() && other.is_ipv4();
        let may_differ =
            self.address.is_some() || here.iter().any(|local| is_alternative(local.ip));
        may_differ.then(|| {
            format!("{ip} in the URL does not direct the check; for that, set `address = \"{ip}\"`")
        })
    }

    fn months(&self) -> impl Iterator<Item = String> {
        let times = [("every", self.every), ("limit", self.limit), ("grace", self.grace)];
        // Two months are illegal.
        let months = times.into_iter().filter(|(_, time)| time.is_some_and(|time| time.0 == MONTH));
        months.map(|(key, _)| {
            format!("`{key}` is a month: M means months; write m for minutes, or use days")
        })
    }

    fn request(&self) -> Option<HttpCheck> {
        let target = self.http.as_ref()?;
        Some(HttpCheck {
            server: target.server.clone(),
            path: target.path.clone(),
            headers: self.headers.clone().map_or_default(|it| it.0),
            statuses: self.status.clone().map_or_default(|it| it.0),
        })
    }
}

/// A service whose keys fit together.
#[derive(Deserialize)]
#[serde(try_from = "Service")]
struct Consistent(Service);

impl TryFrom<Service> for Consistent {
    type Error = &'static str;

    fn try_from(service: Service) -> Result<Self, Self::Error> {
        service.mismatch().map_or(Ok(Self(service)), Err)
    }
}

fn is_foreign(ip: IpAddr, here: &[LocalAddr]) -> bool {
    !ip.is_loopback() && here.iter().all(|local| local.ip != ip)
}

pub(super) fn too_many() -> String {
    format!("a host can have {SERVICES_MAX} services at most")
}

fn all<'de, D: Deserializer<'de>>(value: D) -> Result<BTreeMap<Name, Service>, D::Error> {
    let all = BTreeMap::<Name, Consistent>::deserialize(value)?;
    if all.len() > SERVICES_MAX {
        return Err(D::Error::custom(too_many()));
    }
    Ok(all.into_iter().map(|(name, service)| (name, service.0)).collect())
}

fn port<'de, D: Deserializer<'de>>(value: D) -> Result<Option<NonZeroU16>, D::Error> {
    let wrong = |_| D::Error::custom("the port must be a number from 1 to 65535, without quotes");
    NonZeroU16::deserialize(value).map(Some).map_err(wrong)
}

fn address<'de, D: Deserializer<'de>>(value: D) -> Result<Option<IpAddr>, D::Error> {
    let is_of_one_host = |ip: &IpAddr| match ip {
        _ if ip.is_unspecified() || ip.is_multicast() => false,
        IpAddr::V4(ip) => !ip.is_broadcast(),
        // A link-local address would need its interface.
        IpAddr::V6(ip) => !ip.is_unicast_link_local(),
    };
    let wrong = "`address` must be one IP address of this host, without a port, and not \
     link-local; \
                 leave it out for a server that listens on all";
    let ip = String::deserialize(value).ok().and_then(|text| text.parse::<IpAddr>().ok());
    let ip = ip.map(|ip| ip.to_canonical()).filter(is_of_one_host);
    ip.map(Some).ok_or_else(|| D::Error::custom(wrong))
}

fn interval<'de, D: Deserializer<'de>>(value: D) -> Result<Option<HumanDuration>, D::Error> {
    let time = time(value)?;
    let wrong = || D::Error::custom("this time must be 10 ms to 32 days");
    EVERY.contains(&time.0).then_some(Some(time)).ok_or_else(wrong)
}

fn grace<'de, D: Deserializer<'de>>(value: D) -> Result<Option<HumanDuration>, D::Error> {
    let time = time(value)?;
    let wrong = || D::Error::custom("this time must be 32 days at most");
    (time.0 <= TIME_MAX).then_some(Some(time)).ok_or_else(wrong)
}

fn time<'de, D: Deserializer<'de>>(value: D) -> Result<HumanDuration, D::Error> {
    let no_text = |_| D::Error::custom("a time needs quotes and a unit");
    String::deserialize(value).map_err(no_text)?.parse().map_err(D::Error::custom)
}
