//! Checks a service on this host: with a TCP connect, or with one HTTP request.
//!
//! ```text
//! connect_probe  connects to the addresses of a plan, side by side
//! exchange       sends the request, and reads the reply to its end
//! reply          finds the status and the end of a reply
//! tls            wraps a connection for `https`
//! ```
//!
//! The module `services` decides where to connect, and what each result means.

mod connect_probe;
mod deadline;
mod exchange;
mod reply;
#[cfg(feature = "tls")]
mod tls;

use std::net::SocketAddr;
use std::num::NonZeroU16;
use std::time::Duration;

use crate::driver::system;
use crate::services::{
    CheckResult, Checked, HostAddresses, HttpCheck, Listeners, OwnCheck, Plan, Sighting,
};
use connect_probe::{Purpose, Reached};
use deadline::Deadline;
pub(super) use exchange::Rest;
pub use reply::read_status;

/// The longest search for the address of a service whose check goes to another port.
const LOCATE_MAX: Duration = Duration::from_secs(1);

/// A check that is under way, and what it has found next to its result.
struct Attempt<'a> {
    check: &'a OwnCheck,
    host: &'a HostAddresses,
    sighting: Option<Sighting>,
    rest: Option<Rest>,
    listeners: Listeners,
}

/// Returns the sockets at `port`. Without the kernel's list, connects alone must find the service.
pub(in crate::driver) fn listeners(port: NonZeroU16) -> Listeners {
    Listeners(system::tcp_listeners(port).unwrap_or_default())
}

/// Makes a check. Returns what it has found, and the rest of the reply, which must still be read.
pub(super) async fn check(check: &OwnCheck, host: &HostAddresses) -> (Checked, Option<Rest>) {
    let mut attempt =
        Attempt { check, host, sighting: None, rest: None, listeners: Listeners::default() };
    let outcome = match &check.http {
        None => attempt.connect().await,
        Some(http) => attempt.request(http).await,
    };
    let has_bare_connect_failed = check.http.is_none() && outcome.is_err();
    let checked = Checked {
        id: check.id.clone(),
        port: check.port,
        result: outcome.unwrap_or_else(|early| early),
        sighting: attempt.sighting,
        agent: host.agent,
        listeners: attempt.listeners,
        has_udp_socket: has_bare_connect_failed
            && system::has_udp_socket(check.port).unwrap_or(false),
    };
    (checked, attempt.rest)
}

impl Attempt<'_> {
    async fn connect(&mut self) -> Result<CheckResult, CheckResult> {
        let OwnCheck { port, limit, .. } = *self.check;
        self.listeners = listeners(port);
        let plan = self.plan_among(&self.listeners)?;
        self.sighting =
            Some(connect_probe::reach(&plan, port, Purpose::Bare, limit).await?.sighting);
        Ok(CheckResult::Passed)
    }

    async fn request(&mut self, http: &HttpCheck) -> Result<CheckResult, CheckResult> {
        let OwnCheck { port: service_port, limit, .. } = *self.check;
        let port = http.server.as_ref().map_or(service_port, |it| it.port);
        let loopback = http.server.as_ref().and_then(|it| it.loopback(|| self.host.loopback()));
        // A URL directs only the check. The service's own port still shows where it listens.
        let is_redirected = port != service_port || loopback.is_some();
        if is_redirected {
            self.locate().await?;
        }
        let plan = match (loopback, &self.sighting) {
            (Some(addresses), _) => Plan::any_of(addresses),
            (None, Some(found)) => Plan::only(found.at),
            // The service is not at its address. What answers at another one is not the service.
            (None, None) if is_redirected && self.check.search.has_accepted() => {
                self.plan(service_port).map(|plan| plan.expected().map_or(plan, Plan::only))?
            }
            (None, None) => self.plan(port)?,
        };

        let deadline = Deadline::after(limit);
        let Reached { sighting, stream } =
            connect_probe::reach(&plan, port, Purpose::Request, limit).await?;
        let addr = SocketAddr::new(sighting.at, port.get());
        if !is_redirected {
            self.sighting = Some(sighting);
        }
        let asking = exchange::ask(stream, addr, http, deadline);
        let (status, rest) = deadline.limit(asking).await.unwrap_or(Err(CheckResult::TimedOut))?;
        self.rest = Some(rest);
        Ok(http.judge(status))
    }

    /// Finds the service's own port, for a request that goes elsewhere.
    async fn locate(&mut self) -> Result<(), CheckResult> {
        let OwnCheck { port, limit, .. } = *self.check;
        let Ok(plan) = self.plan(port) else { return Ok(()) };
        match connect_probe::reach(&plan, port, Purpose::Bare, limit.min(LOCATE_MAX)).await {
            Ok(found) => self.sighting = Some(found.sighting),
            // A health page can outlive its server. But a port that never accepted may be for UDP.
            Err(closed @ CheckResult::Failed(_)) if self.check.search.has_accepted() => {
                return Err(closed);
            }
            Err(_) => {}
        }
        Ok(())
    }

    fn plan(&self, port: NonZeroU16) -> Result<Plan, CheckResult> {
        self.plan_among(&listeners(port))
    }

    fn plan_among(&self, listeners: &Listeners) -> Result<Plan, CheckResult> {
        self.check.search.plan(self.host, listeners).map_err(|why| connect_probe::own_error(&why))
    }
}

#[cfg(test)]
mod tests;
