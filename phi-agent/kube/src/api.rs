//! Requests to the API server: throttling, paged lists and conflicts.

use std::fmt::Debug;
use std::time::Duration;

use hyper::Response;
use hyper::header::RETRY_AFTER;
use kube::api::ListParams;
use kube::client::ClientBuilder;
use kube::{Api, Client, Config, Error, Result};
use serde::de::DeserializeOwned;
use tokio::sync::watch;
use tokio::time::Instant;
use tower::util::MapResponseLayer;

/// The most objects in one page of a list.
const PAGE_MAX: u32 = 500;

/// The longest pause that a server can ask for (s).
const PAUSE_S_MAX: u64 = 60;

/// Returns a client, and the time until which the server wants no more requests.
///
/// The client repeats no request: after a pause, the Node may be back.
pub(crate) fn connect(mut config: Config) -> Result<(Client, watch::Receiver<Instant>)> {
    config.default_retry = false;
    let (pause, paused_until) = watch::channel(Instant::now());
    let note = MapResponseLayer::new(move |response: Response<_>| {
        let header = response.headers().get(RETRY_AFTER);
        if let Some(seconds) = header.and_then(|it| it.to_str().ok()?.parse().ok()) {
            let end = Instant::now() + Duration::from_secs(PAUSE_S_MAX.min(seconds));
            pause.send_modify(|until| *until = end.max(*until));
        }
        response
    });
    Ok((ClientBuilder::try_from(config)?.with_layer(&note).build(), paused_until))
}

/// Returns all pages of a list. If its token expires, this fails, and the next round starts again.
pub(crate) async fn list<K>(api: Api<K>, params: ListParams) -> Result<Vec<K>>
where
    K: Clone + Debug + DeserializeOwned,
{
    let (mut all, mut params) = (Vec::new(), params.limit(PAGE_MAX));
    loop {
        let page = api.list(&params).await?;
        all.extend(page.items);
        params.continue_token = page.metadata.continue_.filter(|token| !token.is_empty());
        if params.continue_token.is_none() {
            return Ok(all);
        }
    }
}

/// Returns false if the object was changed or deleted after it was read, as by a second leader.
pub(crate) fn is_written<K>(result: Result<K>) -> Result<bool> {
    match result {
        Err(Error::Api(status)) if matches!(status.code, 404 | 409) => Ok(false),
        result => result.map(|_| true),
    }
}
