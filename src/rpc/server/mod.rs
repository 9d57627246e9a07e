//! The RPC server: accepts connections up to a limit, and answers JSON-RPC 2.0 over HTTP and
//! WebSocket.
//!
//! `access` checks the host, the origin and the token of each request, and serves `/health`,
//! `/ready` and the Prometheus `metrics`. `binding` lets the server leave its port to a node that
//! needs it.

pub(super) mod access;
mod binding;
mod client_stream;
pub(super) mod connections;
mod json_rpc;
pub(super) mod metrics;
pub(super) mod websocket;

pub use access::Access;
pub(crate) use binding::request_move;
pub use json_rpc::{Caller, answer};

use super::limits::{ACCEPT_RETRY, BODY, DELETION_CHECK, HEADERS, REQUEST_BYTES};
use super::methods::Methods;
use super::{RpcContext, RpcDirectory, TOKEN_VARIABLE};
use crate::local::token_variable;
use crate::output::write_stderr;
use crate::timer;
use access::{AccessControl, Response, allow_origin, response};
use binding::{Binding, MOVE};
use client_stream::ClientStream;
use connections::{ConnectionSlot, Connections, max_connections};
use http::header::{CONTENT_TYPE, HeaderValue, ORIGIN, SEC_WEBSOCKET_VERSION, UPGRADE};
use http::{Method, Request, StatusCode};
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use rumormill_node::net::limits::ACCEPT_RECOVERY;
use rumormill_node::util::lock;
use std::io;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_tungstenite::tungstenite::handshake::server::create_response_with_body;

/// The component name under which the node reports failures of its RPC server.
const COMPONENT: &str = "rpc";

/// A handle to a running RPC server.
pub struct RpcServer {
    address: SocketAddr,
    stop: watch::Sender<bool>,
    binding: Arc<Binding>,
    token: String,
}

impl RpcServer {
    /// Starts a server in the current runtime, and writes its address to `directory`.
    ///
    /// `node` is the address of the node, if there is a single one. The server also starts if the
    /// files cannot be written, as on a full disk. It reports that, and writes them once it can.
    pub fn start(
        listener: TcpListener,
        node: Option<SocketAddr>,
        mut directory: RpcDirectory,
        context: RpcContext,
    ) -> io::Result<Self> {
        let address = listener.local_addr()?;
        let is_cluster = context.commands.is_some();
        let token = directory.choose_token()?;
        let context = Arc::new(context);
        let binding = Arc::new(Binding::new(node, directory, Arc::clone(&context)));
        if let Some(error) = binding.publish(address)
            && is_cluster
        {
            // Print the warning directly, because a cluster without a dashboard doesn't print its
            // own log.
            write_stderr(format_args!(
                "warning: {error}. Commands may not find the cluster until that works"
            ));
        }

        let (stop, stopped) = watch::channel(false);
        let service = Service {
            context: Arc::clone(&context),
            access_control: AccessControl::new(address, &token, Arc::clone(&context)),
            methods: Arc::new(Methods::new(context)),
            stop: stopped,
            binding: Arc::clone(&binding),
        };
        tokio::spawn(serve(listener, Arc::new(service)));
        Ok(Self { address, stop, binding, token })
    }

    /// Sets the port that the server should have, and reports a failure if it listens on a
    /// different one. With `can_move`, the server gives up its port when one of this user's nodes
    /// needs it.
    pub(crate) fn set_wanted_port(&self, port: u16, can_move: bool) {
        self.binding.set_wanted(self.address, port, can_move);
    }

    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns a sentence that tells the user the server's URL, and where to find its token.
    pub(crate) fn describe(&self) -> String {
        match lock(&self.binding.directory).as_ref().and_then(RpcDirectory::token_file) {
            Some(file) => {
                format!("JSON-RPC on http://{}, with the token in {}", self.address, file.display())
            }
            None if token_variable().is_some() => {
                format!("JSON-RPC on http://{}, with the token in {TOKEN_VARIABLE}", self.address)
            }
            // Print the token itself, because nobody could know it otherwise.
            None => format!(
                "JSON-RPC on http://{}, with the token {}, which cannot be stored",
                self.address, self.token
            ),
        }
    }

    /// Returns a callback that gives the server's current directory in the list of running servers.
    pub(crate) fn listing(&self) -> Box<dyn Fn() -> Option<PathBuf> + Send> {
        let binding = Arc::downgrade(&self.binding);
        Box::new(move || Some(lock(&binding.upgrade()?.directory).as_ref()?.listed()?.to_owned()))
    }

    /// Removes the files in which clients find the server.
    pub(crate) fn withdraw(&self) {
        *lock(&self.binding.directory) = None;
    }

    /// Closes all connections, but keeps the files by which commands find this process.
    pub(crate) fn close(&self) {
        self.stop.send_replace(true);
    }

    /// Stops the server: closes all connections, and removes the files that publish its address.
    pub fn stop(self) {
        self.close();
        self.withdraw();
    }
}

/// Accepts connections until the server stops.
async fn serve(mut listener: TcpListener, service: Arc<Service>) {
    let connections = Arc::new(Connections::new(max_connections()));
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(HEADERS);
    // Clients such as `nc -N` close their side once they have sent the request.
    http.half_close(true);

    let mut stop = service.stop.clone();
    let mut failure = FailureReporter::new(Arc::clone(&service.context));
    let mut deletion_check = timer::every(DELETION_CHECK, Instant::now());
    let mut has_lost_files = false;

    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            () = stopped(&mut stop) => return,
            () = service.binding.moves.notified() => {
                match service.binding.move_from(&listener).await {
                    Ok(moved) => listener = moved,
                    Err(error) => failure.begin(format!(
                        "the RPC server cannot leave its port to another node: {error}"
                    )),
                }
                continue;
            }
            () = service.binding.retry_due() => {
                service.publish(&listener);
                continue;
            }
            _ = deletion_check.tick() => {
                // Deleted files are written again one tick later, so that whoever is deleting
                // them can finish.
                if has_lost_files {
                    service.publish(&listener);
                }
                has_lost_files = service.binding.forget_deleted();
                continue;
            }
            () = failure.wait_for_end() => continue,
        };

        let stream = match accepted {
            Ok((stream, _)) => stream,
            Err(error) if has_client_left(&error) => continue,
            Err(error) => {
                // Most likely there are no free file descriptors. They are freed as connections
                // end.
                failure.begin(format!("the RPC server cannot accept connections: {error}"));
                tokio::time::sleep(ACCEPT_RETRY).await;
                continue;
            }
        };
        let Some(slot) = connections.add().map(Arc::new) else {
            failure.begin(
                "the RPC server refuses connections: there are too many, and all are in use"
                    .to_owned(),
            );
            continue;
        };
        spawn_connection(&http, stream, slot, Arc::clone(&service));
    }
}

/// Returns whether `accept` has failed only because the client had already closed the connection,
/// as macOS reports it.
fn has_client_left(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::ConnectionAborted | ErrorKind::InvalidInput)
}

/// Serves a connection in a task of its own, until it ends, loses its slot, or the server stops.
fn spawn_connection(
    http: &http1::Builder,
    stream: TcpStream,
    slot: Arc<ConnectionSlot>,
    service: Arc<Service>,
) {
    // This fails if the client has disconnected, which the first read reports too.
    let _ = stream.set_nodelay(true);

    let respond_slot = Arc::clone(&slot);
    let mut stop = service.stop.clone();
    let respond = service_fn(move |request| {
        let service = Arc::clone(&service);
        let slot = Arc::clone(&respond_slot);
        async move { Ok::<_, !>(service.respond(request, slot).await) }
    });
    let stream = TokioIo::new(ClientStream(stream));
    let connection = http.serve_connection(stream, respond).with_upgrades();

    tokio::spawn(async move {
        let mut connection = pin!(connection);
        let result = tokio::select! {
            result = connection.as_mut() => result,
            () = slot.closed() => return,
            () = stopped(&mut stop) => {
                connection.as_mut().graceful_shutdown();
                connection.await
            }
        };
        if let Err(error) = result {
            tracing::debug!(%error, "connection to the RPC server failed");
        }
    });
}

/// Debounces the reports of an RPC server's failures. Clients can cause one again and again, so it
/// is reported once, and counts as over after a while without a repeat.
struct FailureReporter {
    context: Arc<RpcContext>,
    ends: Option<Instant>,
}

impl FailureReporter {
    fn new(context: Arc<RpcContext>) -> Self {
        Self { context, ends: None }
    }

    /// Reports a failure, unless one is already in progress. Either way, it lasts another
    /// [`ACCEPT_RECOVERY`].
    fn begin(&mut self, error: String) {
        let is_new = self.ends.is_none();
        self.ends = Some(Instant::now() + ACCEPT_RECOVERY);
        if is_new {
            self.context.report(COMPONENT, Some(error));
        }
    }

    /// Waits until the current failure counts as over, and then reports the recovery. Never
    /// completes if there is no failure.
    async fn wait_for_end(&mut self) {
        let Some(ends) = self.ends else { return std::future::pending().await };
        tokio::time::sleep_until(ends).await;
        self.ends = None;
        self.context.report(COMPONENT, None);
    }
}

/// Waits until the server stops.
pub(super) async fn stopped(stop: &mut watch::Receiver<bool>) {
    // Fails if the server has ended already.
    let _ = stop.wait_for(|stopped| *stopped).await;
}

struct Service {
    context: Arc<RpcContext>,
    access_control: AccessControl,
    methods: Arc<Methods>,
    stop: watch::Receiver<bool>,
    binding: Arc<Binding>,
}

impl Service {
    fn publish(&self, listener: &TcpListener) {
        // More may have been deleted since the last check.
        self.binding.forget_deleted();
        if let Ok(address) = listener.local_addr() {
            self.binding.publish(address);
        }
    }

    async fn respond(&self, request: Request<Incoming>, slot: Arc<ConnectionSlot>) -> Response {
        let _busy = slot.busy();
        let path = request.uri().path();
        let is_monitoring = matches!(path, "/health" | "/ready" | "/metrics");
        if is_monitoring && matches!(*request.method(), Method::GET | Method::HEAD) {
            return self.access_control.monitoring(path).await;
        }

        let origin = request.headers().get(ORIGIN).cloned();
        if *request.method() == Method::OPTIONS {
            // This is the CORS preflight, which a browser sends before the request with the token.
            return allow_origin(response(StatusCode::NO_CONTENT, String::new()), origin);
        }

        let access = match self.access_control.check(&request) {
            Ok(access) => access,
            // Refusals get CORS headers too, so that a page can read the reason.
            Err((status, reason)) => {
                return allow_origin(self.binding.identify(response(status, reason)), origin);
            }
        };

        if request.uri().path() == MOVE {
            let moves = access == Access::Write && self.binding.request_move();
            return response(
                if moves { StatusCode::OK } else { StatusCode::FORBIDDEN },
                String::new(),
            );
        }

        let caller = Caller::new(Arc::clone(&self.methods), access);
        if offers_websocket(&request) {
            return self.binding.identify(self.upgrade(request, caller, Arc::clone(&slot)));
        }
        allow_origin(post(request, &caller).await, origin)
    }

    /// Answers the handshake of a WebSocket, which then runs in a task.
    fn upgrade(
        &self,
        request: Request<Incoming>,
        caller: Caller,
        slot: Arc<ConnectionSlot>,
    ) -> Response {
        let answer = match create_response_with_body(&request, Full::default) {
            Ok(answer) => answer,
            Err(error) => {
                let mut refusal = response(
                    StatusCode::BAD_REQUEST,
                    format!("invalid WebSocket handshake: {error}\n"),
                );
                refusal.headers_mut().insert(SEC_WEBSOCKET_VERSION, HeaderValue::from_static("13"));
                return refusal;
            }
        };
        let stop = self.stop.clone();
        tokio::spawn(async move {
            match hyper::upgrade::on(request).await {
                Ok(upgraded) => websocket::serve(upgraded, caller, slot, stop).await,
                Err(error) => tracing::debug!(%error, "connection to the RPC server failed"),
            }
        });
        answer
    }
}

/// Executes the requests in the body of an HTTP request.
async fn post(request: Request<Incoming>, caller: &Caller) -> Response {
    if request.method() != Method::POST {
        return response(
            StatusCode::METHOD_NOT_ALLOWED,
            "send JSON-RPC requests with POST, or over a WebSocket\n".to_owned(),
        );
    }
    if !has_json_body(&request) {
        let reason = "send the header \"Content-Type: application/json\"\n".to_owned();
        return response(StatusCode::UNSUPPORTED_MEDIA_TYPE, reason);
    }

    let body = Limited::new(request.into_body(), REQUEST_BYTES).collect();
    let body = match tokio::time::timeout(BODY, body).await {
        Ok(Ok(body)) => body.to_bytes(),
        Ok(Err(error)) if error.is::<LengthLimitError>() => {
            let reason = format!("the request has more than {REQUEST_BYTES} bytes\n");
            return response(StatusCode::PAYLOAD_TOO_LARGE, reason);
        }
        Ok(Err(error)) => return response(StatusCode::BAD_REQUEST, format!("{error}\n")),
        Err(_) => {
            let reason =
                format!("the rest of the request did not arrive within {} s\n", BODY.as_secs());
            return response(StatusCode::REQUEST_TIMEOUT, reason);
        }
    };

    // Notifications get no answer.
    let Some(answer) = answer(caller, &body).await else {
        return response(StatusCode::NO_CONTENT, String::new());
    };
    let mut response = Response::new(Full::new(Bytes::from(answer)));
    response
        .headers_mut()
        .insert(CONTENT_TYPE, HeaderValue::from_static("application/json; charset=utf-8"));
    response
}

fn has_json_body(request: &Request<Incoming>) -> bool {
    let content_type = request.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let media_type = content_type.unwrap_or_default().split(';').next();
    media_type.is_some_and(|kind| kind.trim().eq_ignore_ascii_case("application/json"))
}

/// Returns whether a request asks to upgrade to a WebSocket. Clients also offer other protocols,
/// such as h2c, which a server that doesn't have them ignores (RFC 9110, 7.8).
fn offers_websocket(request: &Request<Incoming>) -> bool {
    let lines = request.headers().get_all(UPGRADE).iter();
    let mut offers = lines.flat_map(|value| value.as_bytes().split(|byte| *byte == b','));
    offers.any(|offer| offer.trim_ascii().eq_ignore_ascii_case(b"websocket"))
}
