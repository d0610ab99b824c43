//! How the `phi` program stops its agent: it waits for a confirmation, and learns the result.

use std::time::Duration;

use super::{Handle, Stopped};
use crate::driver::clients::departure::Departure;
use crate::engine::Input;

impl Handle {
    /// Lets each later graceful leave wait up to six seconds for a member to confirm it.
    #[doc(hidden)]
    pub async fn require_confirmation(&self) -> Result<(), Stopped> {
        self.order(|runner| runner.tell(Input::RequireConfirmation)).await
    }

    /// Ends that wait, if the agent is leaving.
    #[doc(hidden)]
    pub async fn stop_waiting(&self) -> Result<(), Stopped> {
        self.order(|runner| runner.tell(Input::StopWaiting)).await
    }

    /// Leaves permanently, or for a `maintenance` in which the services of this host raise no
    /// alarm. Returns when the agent has ended.
    #[doc(hidden)]
    pub async fn depart(&self, maintenance: Option<Duration>) -> Result<Departure, Stopped> {
        let is_maintenance = maintenance.is_some();
        let order = self.ask(move |runner| {
            // Only the first order counts. If that was a signal, it has announced no maintenance.
            let is_too_late = is_maintenance && runner.engine.is_leaving();
            runner.tell(Input::Leave { back_within: maintenance, is_maintenance });
            (!is_too_late).then(|| runner.departure.subscribe())
        });
        let departure = order.await?.ok_or(Stopped)?;
        self.commands.closed().await;
        Ok(*departure.borrow())
    }
}
