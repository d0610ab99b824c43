//! Wakes the tasks that follow the list that programs route by.

use tokio::sync::watch;

use crate::driver::clock;
use crate::engine::{Engine, Stale};
use crate::proto::Majority;

/// The list can only change together with this, or while a level rises.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ListInputs {
    of_node: u64,
    of_services: u64,
    majority: Option<Majority>,
    stale: Option<Stale>,
}

#[derive(Debug, Default)]
pub(crate) struct Followers(watch::Sender<ListInputs>);

impl Followers {
    pub(crate) fn add(&self) -> watch::Receiver<ListInputs> {
        self.0.subscribe()
    }

    pub(crate) fn update(&self, engine: &Engine) {
        if self.0.is_closed() {
            return;
        }
        let inputs = ListInputs {
            of_node: engine.node().generation(),
            of_services: engine.services().board.generation,
            majority: Some(engine.node().majority()),
            stale: engine.readiness(clock::now()).for_lists().err(),
        };
        self.0.send_if_modified(|known| std::mem::replace(known, inputs) != inputs);
    }
}
