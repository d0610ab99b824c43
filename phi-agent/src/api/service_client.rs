//! The client's side of the routes for services and verdicts.

use hyper::Request;
use serde::de::IgnoredAny;

use super::ask_error::AskError;
use super::client::{ApiClient, Lines};
use crate::ident::Name;
use crate::services::verdict::{Question, Who};
use crate::views::services::{BeatRequest, ServicesView, VerdictView};

impl ApiClient {
    /// Sends `GET /v1/services`. An agent that lacks this route has no services.
    pub(crate) async fn services(&self, history: bool) -> Result<ServicesView, AskError> {
        match self.get(&format!("/v1/services?history={history}")).await {
            Err(AskError::Refused { status: 404, .. }) => Ok(ServicesView::default()),
            answer => answer,
        }
    }

    pub(crate) async fn service_events<T>(&self) -> Result<Lines<T>, AskError> {
        self.lines(Request::get("/v1/service-events")).await.map_err(too_old)
    }

    pub(crate) async fn beat(&self, name: &Name, beat: &BeatRequest) -> Result<(), AskError> {
        let body = serde_json::to_vec(beat).unwrap_or_default();
        let answer = self.fetch(Request::put(format!("/v1/services/{name}")), body).await;
        answer.map(|IgnoredAny| ()).map_err(too_old)
    }

    pub(crate) async fn remove_service(&self, name: &Name) -> Result<(), AskError> {
        let request = Request::delete(format!("/v1/services/{name}"));
        self.fetch(request, Vec::new()).await.map(|IgnoredAny| ())
    }

    pub(crate) async fn verdict(
        &self,
        who: Option<&Who>,
        question: Question,
    ) -> Result<VerdictView, AskError> {
        let failed = if question == Question::Failure { "&failed=true" } else { "" };
        let query = who.map(|who| format!("?who={who}{failed}")).unwrap_or_default();
        self.get(&format!("/v1/verdict{query}")).await.map_err(|mut error| {
            if let AskError::Refused { status: status @ 400, .. } = &mut error {
                *status = 404; // it does not know the question
            }
            too_old(error)
        })
    }
}

/// Explains why an agent does not know a route.
fn too_old(mut error: AskError) -> AskError {
    if let AskError::Refused { status: 404, detail, .. } = &mut error {
        "the running agent is older than this program; restart the agent".clone_into(detail);
    }
    error
}
