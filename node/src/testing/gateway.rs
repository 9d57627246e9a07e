//! A UPnP gateway on loopback, which can misbehave.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::sync::Notify;
use tokio::task::JoinSet;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GatewayBehavior {
    Normal,
    /// The gateway refuses the requested port, as if it were mapped to another machine.
    Taken,
    /// The gateway supports only permanent port mappings, not leases.
    PermanentOnly,
    /// The gateway refuses all port mappings.
    Forbidding,
    /// The gateway reports a private IP address as its external one.
    PrivateAddress,
    /// The gateway sends a device description of several megabytes.
    HugeDescription,
    /// The gateway sends responses that never end.
    Endless,
    /// The gateway does not answer control requests.
    Silent,
    /// The gateway answers the discovery search with the address of another host.
    ForeignLocation,
    /// The gateway's device description directs control requests to another host.
    ForeignControl,
    /// The gateway answers with an HTTP redirect to another host.
    Redirecting,
    /// The gateway's device description has deeply nested XML elements without end tags.
    NestedDescription,
    /// The gateway answers the discovery search with meaningless bytes.
    Garbage,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mapping {
    pub port: u16,
    pub to: SocketAddr,
    /// The port mapping's lease time in seconds, or 0 if it is permanent.
    pub lease: u32,
}

#[derive(Clone, Debug, Default)]
pub struct GatewayState {
    pub mappings: Vec<Mapping>,
    /// Ports whose mapping was removed.
    pub removed: Vec<u16>,
}

/// A fake UPnP gateway on loopback, which runs until it is dropped.
pub struct TestGateway {
    /// The UDP address at which the fake gateway receives discovery searches.
    pub search: SocketAddr,
    pub state: Arc<Mutex<GatewayState>>,
    /// Notified each time the fake gateway leaves a request unanswered.
    pub unanswered: Arc<Notify>,
    behavior: Arc<Mutex<GatewayBehavior>>,
    _tasks: JoinSet<()>,
}

impl TestGateway {
    pub async fn start(behavior: GatewayBehavior) -> Self {
        let udp = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let tcp = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (search, http) = (udp.local_addr().unwrap(), tcp.local_addr().unwrap());
        let state = Arc::<Mutex<GatewayState>>::default();
        let behavior = Arc::new(Mutex::new(behavior));
        let search_behavior = Arc::clone(&behavior);
        let request_behavior = Arc::clone(&behavior);
        let mut tasks = JoinSet::new();
        tasks.spawn(async move {
            let mut buffer = [0; 2_048];
            loop {
                let Ok((length, from)) = udp.recv_from(&mut buffer).await else { continue };
                assert!(buffer[..length].starts_with(b"M-SEARCH * HTTP/1.1\r\n"));
                let behavior = *search_behavior.lock().unwrap();
                let location = match behavior {
                    GatewayBehavior::ForeignLocation => "http://127.0.0.2:80/root.xml".to_owned(),
                    _ => format!("http://{http}/root.xml"),
                };
                let answer = match behavior {
                    GatewayBehavior::Garbage => vec![0xff; 1_400],
                    _ => format!(
                        "HTTP/1.1 200 OK\r\nEXT:\r\nLOCATION: {location}\r\nST: \
                         upnp:rootdevice\r\n\r\n"
                    )
                    .into_bytes(),
                };
                let _ = udp.send_to(&answer, from).await;
            }
        });
        let shared = Arc::clone(&state);
        let unanswered = Arc::new(Notify::new());
        let notify = Arc::clone(&unanswered);
        tasks.spawn(async move {
            while let Ok((stream, _)) = tcp.accept().await {
                let behavior = *request_behavior.lock().unwrap();
                tokio::spawn(serve(stream, behavior, Arc::clone(&shared), Arc::clone(&notify)));
            }
        });
        Self { search, state, unanswered, behavior, _tasks: tasks }
    }

    pub fn set_behavior(&self, behavior: GatewayBehavior) {
        *self.behavior.lock().unwrap() = behavior;
    }
}

async fn serve(
    mut stream: TcpStream,
    behavior: GatewayBehavior,
    state: Arc<Mutex<GatewayState>>,
    unanswered: Arc<Notify>,
) {
    let Some((head, body)) = request(&mut stream).await else { return };
    let path = head.split(' ').nth(1).unwrap_or_default();
    let (status, text) = match path {
        "/root.xml" => match behavior {
            GatewayBehavior::HugeDescription => {
                ("200 OK", format!("<root>{}</root>", "<a>x</a>".repeat(400_000)))
            }
            GatewayBehavior::NestedDescription => ("200 OK", "<a>".repeat(100_000)),
            GatewayBehavior::Redirecting => {
                ("302 Found\r\nLocation: http://127.0.0.2:80/root.xml", String::new())
            }
            GatewayBehavior::ForeignControl => {
                ("200 OK", description("http://127.0.0.2:80/control"))
            }
            _ => ("200 OK", description("/control")),
        },
        "/actions.xml" => ("200 OK", actions()),
        _ => match behavior {
            GatewayBehavior::Silent => {
                unanswered.notify_one();
                return std::future::pending().await;
            }
            GatewayBehavior::Endless => return endless(stream).await,
            _ => answer(&head, &body, behavior, &mut state.lock().unwrap()),
        },
    };
    let length = text.len();
    let answer = format!(
        "HTTP/1.1 {status}\r\nContent-Type: text/xml\r\nContent-Length: {length}\r\nConnection: \
         close\r\n\r\n{text}"
    );
    let _ = stream.write_all(answer.as_bytes()).await;
}

async fn endless(mut stream: TcpStream) {
    let mut chunk = "HTTP/1.1 200 OK\r\nContent-Type: text/xml\r\n\r\n<a>".to_owned();
    while stream.write_all(chunk.as_bytes()).await.is_ok() {
        chunk = "<b>endless</b>".repeat(1_000);
    }
}

/// Reads an HTTP request, and returns its head and body.
async fn request(stream: &mut TcpStream) -> Option<(String, String)> {
    let mut bytes = Vec::new();
    let end = loop {
        if let Some(at) = bytes.windows(4).position(|window| window == b"\r\n\r\n") {
            break at + 4;
        }
        if bytes.len() > 16_384 || stream.read_buf(&mut bytes).await.ok()? == 0 {
            return None;
        }
    };
    let head = String::from_utf8_lossy(&bytes[..end]).into_owned();
    let length = head.lines().find_map(|line| {
        let (name, value) = line.split_once(':')?;
        name.eq_ignore_ascii_case("content-length").then(|| value.trim().parse::<usize>().ok())?
    });
    while bytes.len() < end + length.unwrap_or(0).min(16_384) {
        if stream.read_buf(&mut bytes).await.ok()? == 0 {
            return None;
        }
    }
    Some((head, String::from_utf8_lossy(&bytes[end..]).into_owned()))
}

fn description(control: &str) -> String {
    let service = format!(
        "<serviceList><service><serviceType>urn:schemas-upnp-org:service:WANIPConnection:1</\
         serviceType><controlURL>{control}</controlURL><SCPDURL>/actions.xml</SCPDURL></service></\
         serviceList>"
    );
    format!(
        "<?xml version=\"1.0\"?><root><device><deviceList><device>{service}</device></\
         deviceList></device></root>"
    )
}

fn actions() -> String {
    let action = |name: &str, arguments: &[&str]| {
        let arguments: String = arguments
            .iter()
            .map(|name| {
                format!("<argument><name>{name}</name><direction>in</direction></argument>")
            })
            .collect();
        format!("<action><name>{name}</name><argumentList>{arguments}</argumentList></action>")
    };
    let port_arguments = ["NewRemoteHost", "NewExternalPort", "NewProtocol"];
    let mapping_arguments = [
        "NewRemoteHost",
        "NewExternalPort",
        "NewProtocol",
        "NewInternalPort",
        "NewInternalClient",
        "NewEnabled",
        "NewPortMappingDescription",
        "NewLeaseDuration",
    ];
    let all = action("AddPortMapping", &mapping_arguments)
        + &action("DeletePortMapping", &port_arguments);
    format!("<?xml version=\"1.0\"?><scpd><actionList>{all}</actionList></scpd>")
}

/// Returns the text between the tags of the first XML element with this name, or an empty string.
fn element<'a>(body: &'a str, name: &str) -> &'a str {
    let (open, close) = (format!("<{name}>"), format!("</{name}>"));
    let rest = body.split_once(&open).map_or("", |(_, rest)| rest);
    rest.split_once(&close).map_or("", |(text, _)| text)
}

fn answer(
    head: &str,
    body: &str,
    behavior: GatewayBehavior,
    state: &mut GatewayState,
) -> (&'static str, String) {
    let refuse = |code: u16| {
        let error = format!(
            "<UPnPError><errorCode>{code}</errorCode><errorDescription>no</errorDescription></\
             UPnPError>"
        );
        (
            "500 Internal Server Error",
            envelope(&format!("<s:Fault><detail>{error}</detail></s:Fault>")),
        )
    };
    let respond = |name: &str, content: &str| {
        ("200 OK", envelope(&format!("<u:{name} xmlns:u=\"urn:x\">{content}</u:{name}>")))
    };
    if head.contains("#GetExternalIPAddress") {
        let external =
            if behavior == GatewayBehavior::PrivateAddress { "192.168.178.2" } else { "8.8.4.4" };
        return respond(
            "GetExternalIPAddressResponse",
            &format!("<NewExternalIPAddress>{external}</NewExternalIPAddress>"),
        );
    }
    let port: u16 = element(body, "NewExternalPort").parse().unwrap();
    assert_eq!(element(body, "NewProtocol"), "TCP");
    if head.contains("#DeletePortMapping") {
        state.mappings.retain(|mapping| mapping.port != port);
        state.removed.push(port);
        return respond("DeletePortMappingResponse", "");
    }
    let to = format!("{}:{}", element(body, "NewInternalClient"), element(body, "NewInternalPort"));
    let mapping = Mapping {
        port,
        to: to.parse().unwrap(),
        lease: element(body, "NewLeaseDuration").parse().unwrap(),
    };
    match behavior {
        GatewayBehavior::Forbidding => refuse(606),
        GatewayBehavior::Taken if port == mapping.to.port() => refuse(718),
        GatewayBehavior::PermanentOnly if mapping.lease > 0 => refuse(725),
        _ => {
            state.mappings.retain(|other| other.port != port);
            state.mappings.push(mapping);
            respond("AddPortMappingResponse", "")
        }
    }
}

fn envelope(body: &str) -> String {
    format!(
        "<?xml version=\"1.0\"?>\
         <s:Envelope xmlns:s=\"http://schemas.xmlsoap.org/soap/envelope/\">\
         <s:Body>{body}</s:Body></s:Envelope>"
    )
}
