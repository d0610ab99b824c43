//! What a [`Handle`] offers for services, findings, labels and the live members.

use std::time::Duration;

use phi_core::Timestamp;
use tokio::sync::watch;

use super::{Handle, Stopped};
use crate::driver::clients::findings::{FindingEvents, FindingSnapshot};
use crate::driver::clients::services::{LiveMember, ServiceSnapshot};
use crate::driver::runner::Runner;
use crate::driver::{clock, system};
use crate::engine::Input;
use crate::findings::Matrix;
use crate::ident::Name;
use crate::services::verdict::{Question, Verdict, Who};
use crate::services::{
    Beat, Declared, DeclaredJob, Reporter, ServiceError, ServiceObservation, ServiceReason, TakenAs,
};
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
        self.report_service(own(name, Some(every), ServiceReason::Alive)).await?;
        Ok(())
    }

    /// Reports that the service `name` has ended as planned. That raises no alarm.
    ///
    /// # Errors
    ///
    /// The same as for [`beat`](Self::beat).
    pub async fn end_service(&self, name: &Name) -> Result<(), ServiceError> {
        self.report_service(own(name, None, ServiceReason::Ended)).await?;
        Ok(())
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
        self.order(move |it| it.tell(Input::Labels(&labels))).await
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
        self.ask(Runner::watch).await
    }

    #[doc(hidden)]
    pub async fn report_service(&self, beat: Beat) -> Result<TakenAs, ServiceError> {
        let taken = self.ask(move |runner| {
            runner.request(Input::Beat { beat: &beat, runs })?;
            Ok(runner.engine.services().registry.taken_as(&beat.name))
        });
        taken.await.unwrap_or(Err(ServiceError::Stopped))
    }

    #[doc(hidden)]
    pub async fn remove_service(&self, name: Name, uid: u32) -> Result<(), ServiceError> {
        let removed = self.ask(move |it| it.request(Input::Remove { name: &name, uid })).await;
        removed.unwrap_or(Err(ServiceError::Stopped))
    }

    #[doc(hidden)]
    pub async fn maintain_service(
        &self,
        (name, uid): (Name, u32),
        time: Duration,
    ) -> Result<(), ServiceError> {
        let done = self.ask(move |it| it.request(Input::Maintain { name: &name, uid, time })).await;
        done.unwrap_or(Err(ServiceError::Stopped))
    }

    /// Replaces the servers that the agent checks itself, and the jobs that it waits for.
    #[doc(hidden)]
    pub async fn declare_services(
        &self,
        servers: Vec<Declared>,
        jobs: Vec<DeclaredJob>,
    ) -> Result<(), ServiceError> {
        let uid = system::user();
        let done =
            self.ask(move |it| it.request(Input::Declare { servers: &servers, jobs: &jobs, uid }));
        done.await.unwrap_or(Err(ServiceError::Stopped))
    }

    #[doc(hidden)]
    pub async fn service_snapshot(&self) -> Result<ServiceSnapshot, Stopped> {
        self.ask(Runner::services).await
    }

    /// Returns the answer about `who` or the majority, and its time.
    #[doc(hidden)]
    pub async fn verdict(
        &self,
        who: Option<Who>,
        question: Question,
    ) -> Result<(Verdict, Timestamp), Stopped> {
        self.ask(move |it| {
            it.tell(Input::Look {
                has_failed: who.as_ref().filter(|_| question == Question::Failure),
            });
            let now = clock::now();
            (it.engine.verdict(who.as_ref(), question, now), now)
        })
        .await
    }

    #[doc(hidden)]
    pub async fn findings(&self) -> Result<FindingSnapshot, Stopped> {
        self.ask(|it| FindingSnapshot::of(it.engine.findings(), clock::now())).await
    }

    #[doc(hidden)]
    pub async fn follow_findings(&self) -> Result<(FindingSnapshot, FindingEvents), Stopped> {
        self.ask(|it| {
            (FindingSnapshot::of(it.engine.findings(), clock::now()), it.outputs.of_findings.add())
        })
        .await
    }

    #[doc(hidden)]
    pub async fn link_matrices(&self) -> Result<Vec<Matrix>, Stopped> {
        self.ask(|it| it.engine.findings().matrices(it.engine.node(), clock::now())).await
    }
}

fn own(name: &Name, every: Option<Duration>, reason: ServiceReason) -> Beat {
    Beat { every, ..Beat::own(name.clone(), system::user(), reason) }
}

/// Returns whether the process of a reporter may still exist.
fn runs(reporter: Reporter) -> bool {
    reporter.pid.filter(|pid| *pid > 0).is_none_or(system::may_run)
}
