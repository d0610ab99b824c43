//! What a [`Handle`] offers for services, findings, labels and the live members.

use std::time::Duration;

use phi_core::Timestamp;
use tokio::sync::{oneshot, watch};

use super::agent::{Handle, Stopped};
use super::findings::{self, FindingEvents, FindingSnapshot};
use super::runner::Command;
use super::services::{LiveMember, Request, ServiceEvents, ServiceSnapshot};
use super::system;
use crate::findings::Matrix;
use crate::ident::Name;
use crate::services::verdict::{Question, Verdict, Who};
use crate::services::{Beat, ServiceError, ServiceObservation, ServiceReason};
use crate::wire::Labels;

impl Handle {
    /// Reports that the service `name` works, and promises the next call within `every`.
    ///
    /// The first call registers the service. It is down when the calls stop.
    ///
    /// # Errors
    ///
    /// [`ServiceError`] when the host is full, the name is another user's, or the agent has ended.
    pub async fn beat(&self, name: &Name, every: Duration) -> Result<(), ServiceError> {
        self.report_service(own(name, Some(every), ServiceReason::Alive)).await
    }

    /// Reports that the service `name` has ended as planned. That raises no alarm.
    ///
    /// # Errors
    ///
    /// The same as for [`beat`](Self::beat).
    pub async fn end_service(&self, name: &Name) -> Result<(), ServiceError> {
        self.report_service(own(name, None, ServiceReason::Ended)).await
    }

    /// Returns the services of all members, sorted by member and name.
    ///
    /// # Errors
    ///
    /// [`Stopped`] when the agent has ended.
    pub async fn services(&self) -> Result<Vec<ServiceObservation>, Stopped> {
        Ok(self.service_snapshot().await?.sorted())
    }

    /// Returns whether there is evidence of a failure, as `phi wait … failed` does, or `None` if
    /// this agent cannot tell. Failed is not fenced.
    ///
    /// Without a `service`, the answer is about the host of `member`. Without a `member`, it is
    /// about the instance that was up last.
    ///
    /// # Errors
    ///
    /// [`Stopped`] when the agent has ended.
    pub async fn has_failed(
        &self,
        member: Option<&Name>,
        service: Option<&Name>,
    ) -> Result<Option<bool>, Stopped> {
        let who = Who { host: member.cloned(), service: service.cloned() };
        Ok(self.verdict(Some(who), Question::Failure).await?.0.failed())
    }

    /// Replaces the labels of this member. Agents without records keep those that they saw first.
    ///
    /// # Errors
    ///
    /// [`Stopped`] when the agent has ended.
    pub async fn set_labels(&self, labels: Labels) -> Result<(), Stopped> {
        let command = Command::Services(Request::SetLabels(labels));
        self.commands.send(command).await.map_err(|_| Stopped)
    }

    /// Returns the live members, sorted by name, and keeps that list current.
    ///
    /// ```no_run
    /// # use std::time::Duration;
    /// # use phi_node::driver::{Agent, Options};
    /// # use phi_node::wire::Labels;
    /// #[tokio::main(flavor = "current_thread")]
    /// async fn main() -> Result<(), Box<dyn std::error::Error>> {
    ///     let agent = Agent::start(Options::new("web1".parse()?, "shop".parse()?))?;
    ///     let (phi, service) = (agent.handle(), "cart".parse()?);
    ///     phi.set_labels(Labels::new([("zone".parse()?, "a".into())].into())?).await?;
    ///     let mut live = phi.watch().await?;
    ///     let mut ticks = tokio::time::interval(Duration::from_secs(1));
    ///     loop {
    ///         tokio::select! {
    ///             _ = ticks.tick() => phi.beat(&service, ticks.period()).await?,
    ///             Ok(()) = live.changed() => println!("{:?}", *live.borrow()),
    ///         }
    ///     }
    /// }
    /// ```
    ///
    /// Keep each borrow short, because the agent waits for its end before it changes the list.
    ///
    /// # Errors
    ///
    /// [`Stopped`] when the agent has ended.
    pub async fn watch(&self) -> Result<watch::Receiver<Vec<LiveMember>>, Stopped> {
        self.request(Request::Watch).await
    }

    #[doc(hidden)]
    pub async fn report_service(&self, beat: Beat) -> Result<(), ServiceError> {
        self.request(|to| Request::Beat(beat, to)).await.unwrap_or(Err(ServiceError::Stopped))
    }

    #[doc(hidden)]
    pub async fn remove_service(&self, name: Name, uid: u32) -> Result<(), ServiceError> {
        let removed = self.request(|to| Request::Remove(name, uid, to)).await;
        removed.unwrap_or(Err(ServiceError::Stopped))
    }

    #[doc(hidden)]
    pub async fn maintain_service(
        &self,
        (name, uid): (Name, u32),
        back_within: Duration,
    ) -> Result<(), ServiceError> {
        let done = self.request(|to| Request::Maintain(name, uid, back_within, to)).await;
        done.unwrap_or(Err(ServiceError::Stopped))
    }

    /// Leaves for some time, in which the services of this host raise no alarm.
    #[doc(hidden)]
    pub async fn leave_for_maintenance(&self, back_within: Duration) -> Result<(), Stopped> {
        self.commands.send(Command::LeaveForMaintenance(back_within)).await.map_err(|_| Stopped)?;
        self.commands.closed().await;
        Ok(())
    }

    #[doc(hidden)]
    pub async fn service_snapshot(&self) -> Result<ServiceSnapshot, Stopped> {
        self.request(Request::List).await
    }

    #[doc(hidden)]
    pub async fn follow_services(&self) -> Result<(ServiceSnapshot, ServiceEvents), Stopped> {
        self.request(Request::Subscribe).await
    }

    /// Returns the answer about `who` or the majority, and its time.
    #[doc(hidden)]
    pub async fn verdict(
        &self,
        who: Option<Who>,
        question: Question,
    ) -> Result<(Verdict, Timestamp), Stopped> {
        self.request(|to| Request::Verdict(who, question, to)).await
    }

    #[doc(hidden)]
    pub async fn findings(&self) -> Result<FindingSnapshot, Stopped> {
        self.ask(|to| Command::Findings(findings::Request::List(to))).await
    }

    #[doc(hidden)]
    pub async fn follow_findings(&self) -> Result<(FindingSnapshot, FindingEvents), Stopped> {
        self.ask(|to| Command::Findings(findings::Request::Subscribe(to))).await
    }

    #[doc(hidden)]
    pub async fn link_matrices(&self) -> Result<Vec<Matrix>, Stopped> {
        self.ask(|to| Command::Findings(findings::Request::Matrices(to))).await
    }

    async fn request<T>(
        &self,
        request: impl FnOnce(oneshot::Sender<T>) -> Request,
    ) -> Result<T, Stopped> {
        self.ask(|to| Command::Services(request(to))).await
    }
}

fn own(name: &Name, every: Option<Duration>, reason: ServiceReason) -> Beat {
    Beat { every, ..Beat::own(name.clone(), system::user(), reason) }
}
