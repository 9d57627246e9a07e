use super::{Gateway, MapError, MappingTask};
use crate::net::limits::{
    GATEWAY_REQUEST, GATEWAY_SEARCH, MAPPING_LEASE, MAPPING_RETRY, UNMAP_TIMEOUT,
};
use crate::proto::Input;
use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::time::{Instant, timeout};

const PORT: u16 = 8_080;
const EXTERNAL: &str = "8.8.4.4";
const LOST: &str = "lost";

#[derive(Clone, Debug, PartialEq, Eq)]
enum Request {
    Find,
    Map(u16, Duration),
    MapAny(Duration),
    Unmap(u16),
}

/// When a gateway does not answer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Silent {
    Never,
    OnceFound,
    Always,
}

/// A gateway with answers that the test sets.
#[derive(Clone)]
struct Script {
    requests: Arc<Mutex<Vec<(Instant, Request)>>>,
    external: Arc<Mutex<&'static str>>,
    finds: Arc<Mutex<VecDeque<MapError>>>,
    maps: Arc<Mutex<VecDeque<MapError>>>,
    silent: Silent,
}

impl Script {
    fn new() -> Self {
        Self {
            requests: Arc::default(),
            external: Arc::new(Mutex::new(EXTERNAL)),
            finds: Arc::default(),
            maps: Arc::default(),
            silent: Silent::Never,
        }
    }

    async fn note(&self, request: Request) {
        let silent = match self.silent {
            Silent::Never => false,
            Silent::OnceFound => request != Request::Find,
            Silent::Always => true,
        };
        self.requests.lock().unwrap().push((Instant::now(), request));
        if silent {
            std::future::pending::<()>().await;
        }
    }

    fn all(&self) -> Vec<Request> {
        self.requests.lock().unwrap().iter().map(|(_, request)| request.clone()).collect()
    }
}

impl Gateway for Script {
    async fn find(&mut self) -> Result<(), MapError> {
        self.note(Request::Find).await;
        self.finds.lock().unwrap().pop_front().map_or(Ok(()), Err)
    }

    async fn external_ip(&mut self) -> Result<IpAddr, MapError> {
        Ok(self.external.lock().unwrap().parse().unwrap())
    }

    async fn map(&mut self, port: u16, local_port: u16, lease: Duration) -> Result<(), MapError> {
        assert_eq!(local_port, PORT);
        self.note(Request::Map(port, lease)).await;
        self.maps.lock().unwrap().pop_front().map_or(Ok(()), Err)
    }

    async fn map_any(&mut self, local_port: u16, lease: Duration) -> Result<u16, MapError> {
        assert_eq!(local_port, PORT);
        self.note(Request::MapAny(lease)).await;
        self.maps.lock().unwrap().pop_front().map_or(Ok(40_000), Err)
    }

    async fn unmap(&mut self, port: u16) -> Result<(), MapError> {
        self.note(Request::Unmap(port)).await;
        Ok(())
    }
}

/// Receives what a mapping reports: its address, [`LOST`] or an error message.
fn reporter() -> (impl Fn(Input) + Send, UnboundedReceiver<String>) {
    let (sender, events) = unbounded_channel();
    let report = move |input| {
        let event = match input {
            Input::Mapped { address } => address.to_string(),
            Input::Unmapped => LOST.to_owned(),
            Input::MappingFailed(error) => error,
            _ => panic!("this does not concern the mapping"),
        };
        let _ = sender.send(event);
    };
    (report, events)
}

/// Keeps a mapping for this time, then removes it. Returns the events.
async fn run(script: &Script, time: Duration) -> UnboundedReceiver<String> {
    let (report, events) = reporter();
    let mut task = MappingTask::new(script.clone(), PORT, report);
    assert!(timeout(time, task.run()).await.is_err());
    task.release().await;
    events
}

fn drain(mut events: UnboundedReceiver<String>) -> Vec<String> {
    std::iter::from_fn(|| events.try_recv().ok()).collect()
}

fn mapped(port: u16) -> String {
    format!("{EXTERNAL}:{port}")
}

#[tokio::test(start_paused = true)]
async fn mapping_is_renewed_at_half_its_lease_and_removed_at_the_end() {
    let script = Script::new();
    let events = run(&script, MAPPING_LEASE * 2 + Duration::from_secs(1)).await;
    assert_eq!(drain(events), [mapped(PORT)]);
    let map = Request::Map(PORT, MAPPING_LEASE);
    assert_eq!(
        script.all(),
        [
            Request::Find,
            map.clone(),
            map.clone(),
            map.clone(),
            map.clone(),
            map,
            Request::Unmap(PORT)
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn failures_are_retried_with_growing_pauses_and_reported_once() {
    let script = Script::new();
    script.finds.lock().unwrap().extend(std::iter::repeat_n(MapError::NoGateway, 8));
    let events = run(&script, Duration::from_secs(3_600)).await;
    assert_eq!(drain(events), [MapError::NoGateway.to_string(), mapped(PORT)]);
    let requests = script.requests.lock().unwrap().clone();
    let finds: Vec<_> = requests
        .iter()
        .filter(|(_, request)| *request == Request::Find)
        .map(|(at, _)| *at)
        .collect();
    let pauses: Vec<_> = finds.windows(2).map(|pair| (pair[1] - pair[0]).as_secs()).collect();
    assert_eq!(pauses, [30, 60, 120, 240, 480, 600, 600, 600]);
    assert_eq!((MAPPING_RETRY.0.as_secs(), MAPPING_RETRY.1.as_secs()), (30, 600));
}

#[tokio::test(start_paused = true)]
async fn failed_renewal_is_retried() {
    let script = Script::new();
    let failing = script.clone();
    let fail = async {
        tokio::time::sleep(Duration::from_secs(10)).await;
        failing.maps.lock().unwrap().push_back(MapError::TimedOut);
    };
    let (events, ()) = tokio::join!(run(&script, MAPPING_LEASE), fail);
    assert_eq!(drain(events), [mapped(PORT), MapError::TimedOut.to_string(), mapped(PORT)]);
    assert_eq!(script.all().iter().filter(|request| **request == Request::Find).count(), 2);
}

/// Runs a mapping for this time. Returns the events, each with its second.
async fn timed_events(script: &Script, time: Duration) -> Vec<(u64, String)> {
    let (report, mut events) = reporter();
    let (script, began) = (script.clone(), Instant::now());
    let run = async move {
        let mut task = MappingTask::new(script, PORT, report);
        assert!(timeout(time, task.run()).await.is_err());
    };
    let collect = async {
        let mut all = Vec::new();
        while let Some(event) = events.recv().await {
            all.push((began.elapsed().as_secs(), event));
        }
        all
    };
    tokio::join!(run, collect).1
}

/// Only its answers may be lost, so the mapping counts until its lease ends.
#[tokio::test(start_paused = true)]
async fn mapping_of_a_silent_gateway_is_lost_when_its_lease_ends() {
    let script = Script::new();
    let failing = script.clone();
    let fail = async {
        tokio::time::sleep(Duration::from_secs(10)).await;
        failing.maps.lock().unwrap().push_back(MapError::TimedOut);
        failing.finds.lock().unwrap().extend(std::iter::repeat_n(MapError::NoGateway, 8));
    };
    let (events, ()) = tokio::join!(timed_events(&script, MAPPING_LEASE * 2), fail);
    let (timed_out, gone) = (MapError::TimedOut.to_string(), MapError::NoGateway.to_string());
    let half = MAPPING_LEASE.as_secs() / 2;
    let wanted = [
        (0, mapped(PORT)),
        (half, timed_out),
        (half + 30, gone),
        (2 * half, LOST.to_owned()),
        // The attempt after the eighth failure of the search, 30 s doubling to 600 s apart.
        (half + 30 + 60 + 120 + 240 + 480 + 4 * 600, mapped(PORT)),
    ];
    assert_eq!(events, wanted);
}

#[tokio::test(start_paused = true)]
async fn mapping_removed_by_the_gateway_is_lost_at_once() {
    let renewal = MAPPING_LEASE.as_secs() / 2;
    let private = "192.168.1.2";
    let script = Script::new();
    let failing = script.clone();
    let fail = async {
        tokio::time::sleep(Duration::from_secs(10)).await;
        *failing.external.lock().unwrap() = private;
    };
    let (events, ()) = tokio::join!(timed_events(&script, MAPPING_LEASE), fail);
    let second = MapError::SecondGateway(private.parse().unwrap()).to_string();
    assert_eq!(events, [(0, mapped(PORT)), (renewal, second), (renewal, LOST.to_owned())]);

    let script = Script::new();
    let failing = script.clone();
    let fail = async {
        tokio::time::sleep(Duration::from_secs(10)).await;
        failing.maps.lock().unwrap().push_back(MapError::NotAllowed);
    };
    let (events, ()) = tokio::join!(timed_events(&script, MAPPING_LEASE), fail);
    let refused = MapError::NotAllowed.to_string();
    assert_eq!(
        events,
        [
            (0, mapped(PORT)),
            (renewal, refused),
            (renewal, LOST.to_owned()),
            (renewal + 30, mapped(PORT))
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn another_port_is_mapped_if_the_first_is_taken() {
    let script = Script::new();
    script.maps.lock().unwrap().push_back(MapError::Taken);
    let events = run(&script, MAPPING_LEASE / 2 + Duration::from_secs(1)).await;
    assert_eq!(drain(events), [mapped(40_000)]);
    let (first, renewal) = (Request::Map(PORT, MAPPING_LEASE), Request::Map(40_000, MAPPING_LEASE));
    assert_eq!(
        script.all(),
        [Request::Find, first, Request::MapAny(MAPPING_LEASE), renewal, Request::Unmap(40_000)]
    );
}

#[tokio::test(start_paused = true)]
async fn permanent_mapping_is_used_if_the_gateway_has_no_leases() {
    let script = Script::new();
    script.maps.lock().unwrap().push_back(MapError::PermanentOnly);
    let events = run(&script, Duration::from_secs(1)).await;
    assert_eq!(drain(events), [mapped(PORT)]);
    let permanent = Request::Map(PORT, Duration::ZERO);
    assert_eq!(
        script.all(),
        [Request::Find, Request::Map(PORT, MAPPING_LEASE), permanent, Request::Unmap(PORT)]
    );
    // A gateway that accepts neither gets one request for each.
    let script = Script::new();
    script.maps.lock().unwrap().extend(vec![MapError::PermanentOnly; 2]);
    let events = run(&script, Duration::from_secs(1)).await;
    assert_eq!(drain(events), [MapError::PermanentOnly.to_string()]);
}

/// With the errors 402 and 501, gateways refuse a lease time or the port, without saying which.
#[tokio::test(start_paused = true)]
async fn refused_mapping_is_tried_without_a_lease_and_with_another_port() {
    let script = Script::new();
    script.maps.lock().unwrap().push_back(MapError::Refused);
    assert_eq!(drain(run(&script, Duration::from_secs(1)).await), [mapped(PORT)]);
    let script = Script::new();
    script.maps.lock().unwrap().extend(vec![MapError::Refused; 2]);
    assert_eq!(drain(run(&script, Duration::from_secs(1)).await), [mapped(40_000)]);
    let maps = [
        Request::Map(PORT, MAPPING_LEASE),
        Request::Map(PORT, Duration::ZERO),
        Request::MapAny(Duration::ZERO),
    ];
    assert_eq!(script.all()[1..4], maps);
}

#[tokio::test(start_paused = true)]
async fn nothing_is_mapped_behind_a_second_gateway() {
    for external in [
        "192.168.1.2",
        "10.0.0.1",
        "172.16.3.4",
        "100.64.0.1",
        "100.127.255.255",
        "169.254.1.1",
        "127.0.0.1",
        "0.0.0.0",
    ] {
        let script = Script::new();
        *script.external.lock().unwrap() = external;
        let events = drain(run(&script, Duration::from_secs(1)).await);
        let [reason] = &events[..] else { panic!("{external}: {events:?}") };
        assert!(reason.contains(external) && reason.contains("another gateway"), "{reason}");
        assert_eq!(script.all(), [Request::Find]);
    }
    for external in ["100.63.255.255", "100.128.0.1", "172.32.0.1", "8.8.8.8"] {
        let script = Script::new();
        *script.external.lock().unwrap() = external;
        let events = drain(run(&script, Duration::from_secs(1)).await);
        assert_eq!(events, [format!("{external}:{PORT}")]);
    }
}

#[tokio::test(start_paused = true)]
async fn requests_to_a_silent_gateway_time_out() {
    let script = Script { silent: Silent::Always, ..Script::new() };
    let events = run(&script, GATEWAY_SEARCH + Duration::from_millis(1)).await;
    assert_eq!(drain(events), [MapError::TimedOut.to_string()]);

    // A gateway that only answers the search may hold a mapping, so its removal is tried for a
    // second.
    let script = Script { silent: Silent::OnceFound, ..Script::new() };
    let (report, events) = reporter();
    let mut task = MappingTask::new(script.clone(), PORT, report);
    let began = Instant::now();
    let time = GATEWAY_REQUEST + Duration::from_millis(1);
    assert!(timeout(time, task.run()).await.is_err());
    task.release().await;
    assert_eq!(began.elapsed(), time + UNMAP_TIMEOUT);
    assert_eq!(drain(events), [MapError::TimedOut.to_string()]);
    assert_eq!(
        script.all(),
        [Request::Find, Request::Map(PORT, MAPPING_LEASE), Request::Unmap(PORT)]
    );
}
