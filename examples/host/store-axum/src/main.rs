//! A replicated key-value store with an HTTP interface.
//!
//! Run `store-axum 1`, `store-axum 2` and `store-axum 3` in the same directory to form the group.
//! Member N serves HTTP on port 8100 + N, and every member answers every request:
//!
//! | request | answer |
//! |---|---|
//! | `PUT /keys/KEY` | the command index of the write; the header `Time-To-Live` sets the key's lifetime in seconds |
//! | `DELETE /keys/KEY` | the command index of the deletion |
//! | `GET /keys/KEY` | the value; with the header `Min-Index`, read locally once that command is applied |
//! | `GET /readyz`, `GET /metrics` | whether this member is ready; metrics for Prometheus |
//!
//! A PUT or DELETE with the header `Idempotency-Key` is applied once, however often it is sent.
//!
//! For several machines, see `settings.rs`, and the files for systemd and Kubernetes in
//! `examples/deploy`.

mod settings;
mod store;

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use raftcore_host::typed::{self, Group};
use raftcore_host::{ErrorKind, Host};
use tokio::net::TcpListener;

use crate::settings::Settings;
use crate::store::{Command, NoSuchKey, Store};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let Settings { folder, options, http } = Settings::read()?;
    let stop = stop_signal()?;

    // ANCHOR: open
    let host = Host::open_async(folder, &options).await?;
    let store = host.typed_group_async(1, Store::default()).await?;
    // ANCHOR_END: open

    let host = Arc::new(host);
    let observed = Arc::clone(&host);
    let routes = Router::new()
        .route("/keys/{key}", get(read).put(put).delete(delete))
        .route("/readyz", get(ready))
        .route("/metrics", get(async move || observed.metrics().to_string()))
        .with_state(store.clone());
    let server = axum::serve(TcpListener::bind(http).await?, routes).with_graceful_shutdown(stop);
    let result = tokio::select! {
        served = server => served.map_err(Into::into),
        reason = removal(&store) => Err(reason.into()),
    };
    host.close_async().await?;
    result
}

/// Waits until this host learns that it was removed. It can join again only after a restart, so the
/// program then exits with a failure code for its supervisor. After any other stop of the group,
/// the program keeps running, so that an operator can inspect it.
async fn removal(store: &Group<Store>) -> String {
    loop {
        match store.status().stopped {
            // These words come from raft-host/src/engine/failure.rs.
            Some(reason) if reason.starts_with("this host was removed") => return reason,
            _ => tokio::time::sleep(Duration::from_millis(500)).await,
        }
    }
}

/// Returns a future that completes on Ctrl-C or on SIGTERM, which systemd and Kubernetes send to
/// stop a process.
#[cfg(unix)]
fn stop_signal() -> std::io::Result<impl Future<Output = ()>> {
    use tokio::signal::unix::{SignalKind, signal};
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    Ok(async move {
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
    })
}

#[cfg(windows)]
fn stop_signal() -> std::io::Result<impl Future<Output = ()>> {
    let mut interrupt = tokio::signal::windows::ctrl_c()?;
    Ok(async move { _ = interrupt.recv().await })
}

// ANCHOR: read
async fn read(
    State(store): State<Group<Store>>,
    Path(key): Path<String>,
    headers: HeaderMap,
) -> Result<String, Failure> {
    let store = match number(&headers, "min-index")? {
        Some(index) => store.local(index),
        None => store,
    };
    let value = store.read_async(move |store| store.get(&key)).await?;
    Ok(value.ok_or(NoSuchKey)?)
}
// ANCHOR_END: read

async fn put(
    State(store): State<Group<Store>>,
    Path(key): Path<String>,
    headers: HeaderMap,
    value: String,
) -> Result<String, Failure> {
    let time_to_live = number(&headers, "time-to-live")?.map(Duration::from_secs);
    change(&store, &headers, Command::Put { key, value, time_to_live }).await
}

async fn delete(
    State(store): State<Group<Store>>,
    Path(key): Path<String>,
    headers: HeaderMap,
) -> Result<String, Failure> {
    change(&store, &headers, Command::Delete { key }).await
}

// ANCHOR: change
async fn change(
    store: &Group<Store>,
    headers: &HeaderMap,
    command: Command,
) -> Result<String, Failure> {
    let index = match headers.get("idempotency-key") {
        Some(id) => store.propose_once_async(id.as_bytes(), &command).await?,
        None => store.propose_async(&command).await?,
    };
    Ok(index.to_string())
}
// ANCHOR_END: change

async fn ready(State(store): State<Group<Store>>) -> (StatusCode, String) {
    let status = store.status();
    let code = if status.is_ready { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    (code, status.to_json())
}

/// The value of a header that holds a number.
fn number(headers: &HeaderMap, name: &str) -> Result<Option<u64>, Failure> {
    let Some(value) = headers.get(name) else { return Ok(None) };
    let number = value.to_str().ok().and_then(|text| text.parse().ok());
    number.map(Some).ok_or_else(|| Failure(StatusCode::BAD_REQUEST, format!("{name} is no number")))
}

/// An error as the client sees it.
struct Failure(StatusCode, String);

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        (self.0, self.1).into_response()
    }
}

impl From<NoSuchKey> for Failure {
    fn from(_: NoSuchKey) -> Self {
        Self(StatusCode::NOT_FOUND, "no such key".to_owned())
    }
}

impl From<raftcore_host::Error> for Failure {
    fn from(error: raftcore_host::Error) -> Self {
        Self(status_code(error.kind), error.to_string())
    }
}

impl From<typed::Error<NoSuchKey>> for Failure {
    fn from(error: typed::Error<NoSuchKey>) -> Self {
        match error {
            typed::Error::Rejected(rejection) => rejection.into(),
            error => Self(status_code(error.kind()), error.to_string()),
        }
    }
}

const fn status_code(kind: ErrorKind) -> StatusCode {
    match kind {
        ErrorKind::Misuse => StatusCode::BAD_REQUEST,
        // The write may have been applied, so the client may retry it only with the same
        // `Idempotency-Key`.
        ErrorKind::OutcomeUnknown => StatusCode::GATEWAY_TIMEOUT,
        _ => StatusCode::SERVICE_UNAVAILABLE,
    }
}
