//! The client's side of the routes for services, verdicts, findings and outages.

use std::time::Duration;

use hyper::Request;
use hyper::http::request::Builder;
use phi_node::ident::Name;
use phi_node::internal::services::TakenAs;
use phi_node::internal::services::verdict::{Question, Who};
use serde::de::{DeserializeOwned, IgnoredAny};

use super::ask_error::AskError;
use super::client::{ApiClient, Lines, escape};
use crate::views::available::AvailableView;
use crate::views::findings::{FindingsView, LinksView};
use crate::views::outages::{OutagesView, WallTime};
use crate::views::services::{BeatAnswer, BeatRequest, ServicesView, VerdictView};

impl ApiClient {
    pub(crate) async fn services(&self, history: bool) -> Result<ServicesView, AskError> {
        self.get(&format!("/v1/services?history={history}")).await
    }

    /// Sends `GET /v1/available` with this `query`.
    pub(crate) async fn available(&self, query: &str) -> Result<AvailableView, AskError> {
        self.get(&format!("/v1/available?{query}")).await
    }

    pub(crate) async fn follow_available<T>(&self, query: &str) -> Result<Lines<T>, AskError> {
        let request = Request::get(format!("/v1/available?follow=true&{query}"));
        self.lines(request).await
    }

    pub(crate) async fn findings(&self, history: bool) -> Result<FindingsView, AskError> {
        self.get(&format!("/v1/findings?history={history}")).await
    }

    /// Without `since`, the period is a day, or begins with the record.
    pub(crate) async fn outages(
        &self,
        who: Option<&Who>,
        since: Option<WallTime>,
        until: WallTime,
    ) -> Result<OutagesView, AskError> {
        let since = since.map_or_default(|since| format!("&since={}", String::from(since)));
        let who = who.map_or_default(|who| format!("&who={who}"));
        self.get(&format!("/v1/outages?until={}{since}{who}", String::from(until))).await
    }

    /// Returns the worst figures that match `search` in the last `length`, each with its timeline.
    pub(crate) async fn timelines(
        &self,
        length: Duration,
        search: &str,
    ) -> Result<OutagesView, AskError> {
        let (seconds, search) = (length.as_secs(), escape(search));
        self.get(&format!("/v1/outages?since={seconds}s&timeline=true&search={search}")).await
    }

    pub(crate) async fn links(&self) -> Result<LinksView, AskError> {
        self.get("/v1/links").await
    }

    pub(crate) async fn service_events<T>(&self) -> Result<Lines<T>, AskError> {
        self.lines(Request::get("/v1/service-events")).await
    }

    pub(crate) async fn finding_events<T>(&self) -> Result<Lines<T>, AskError> {
        self.lines(Request::get("/v1/finding-events")).await
    }

    pub(crate) async fn beat(&self, name: &Name, beat: &BeatRequest) -> Result<TakenAs, AskError> {
        let body = serde_json::to_vec(beat).unwrap_or_default();
        let query =
            beat.running_for.map_or_default(|time| format!("?running_s={}", time.as_secs()));
        let request = Request::put(format!("/v1/services/{name}{query}"));
        let BeatAnswer { job } = self.change_service(name, request, body).await?;
        Ok(if job { TakenAs::Job } else { TakenAs::Service })
    }

    pub(crate) async fn remove_service(&self, name: &Name) -> Result<(), AskError> {
        let request = Request::delete(format!("/v1/services/{name}"));
        self.change_service(name, request, Vec::new()).await.map(|IgnoredAny| ())
    }

    /// Status 404 can mean that the agent knows no services at all, or only not this one.
    async fn change_service<T: DeserializeOwned>(
        &self,
        name: &Name,
        request: Builder,
        body: Vec<u8>,
    ) -> Result<T, AskError> {
        let mut answer = self.fetch(request, body).await;
        if let Err(AskError::Refused { status: 404, detail, .. }) = &mut answer {
            let all: ServicesView = self.get("/v1/services").await?;
            let own = self.own().await?.id;
            let names = all.services.iter().filter(|it| it.id == own).map(|it| it.service.as_str());
            if let Some(nearest) = names.min_by_key(|it| strsim::osa_distance(it, name.as_str())) {
                *detail = format!("this host has no such service; did you mean {nearest:?}?");
            }
        }
        answer
    }

    pub(crate) async fn verdict(
        &self,
        who: Option<&Who>,
        question: Question,
    ) -> Result<VerdictView, AskError> {
        let failed = if question == Question::Failure { "&failed=true" } else { "" };
        let query = who.map_or_default(|who| format!("?who={who}{failed}"));
        self.get(&format!("/v1/verdict{query}")).await
    }
}
