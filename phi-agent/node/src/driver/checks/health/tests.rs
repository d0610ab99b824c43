//! Checks against real sockets on loopback.
#![expect(clippy::excessive_nesting, reason = "each test has its server inside")]

use std::assert_matches;
use std::io::{Read, Write};
use std::net::{IpAddr, Ipv4Addr, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use phi_core::Timestamp;

use super::*;
use crate::services::{Declared, Registry};

const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
/// It stands for the member's address. Only Linux has more than one address of 127.0.0.0/8.
#[cfg(target_os = "linux")]
const MEMBER: IpAddr = IpAddr::V4(Ipv4Addr::new(127, 0, 0, 2));
const LONG: Duration = Duration::from_mins(1);

fn listen(ip: IpAddr) -> (TcpListener, NonZeroU16) {
    let listener = TcpListener::bind((ip, 0)).unwrap();
    let port = listener.local_addr().unwrap().port().try_into().unwrap();
    (listener, port)
}

fn get(path: &str) -> HttpCheck {
    HttpCheck { server: None, path: path.into(), headers: Vec::new(), statuses: Vec::new() }
}

#[cfg(any(target_os = "linux", feature = "tls"))]
fn url(is_tls: bool, host: &str, port: NonZeroU16) -> HttpCheck {
    let authority = format!("{host}:{port}");
    let server = crate::services::HttpServer { is_tls, host: host.into(), port, authority };
    HttpCheck { server: Some(server), ..get("/") }
}

/// Makes the first check of a declaration on a host whose member has the address `ip`.
async fn first_check(
    ip: IpAddr,
    port: NonZeroU16,
    http: Option<HttpCheck>,
    limit: Duration,
) -> (Checked, Option<Rest>) {
    check(&declare(port, http, limit).take_checks()[0], &HostAddresses::of_one(ip)).await
}

fn declare(port: NonZeroU16, http: Option<HttpCheck>, limit: Duration) -> Registry {
    let name = "a".parse().unwrap();
    let declared = Declared {
        name,
        port,
        address: None,
        http: http.map(Arc::new),
        every: LONG,
        limit,
        grace: None,
    };
    let mut registry = Registry::default();
    registry.declare(&[declared], &[], 0, Timestamp::ORIGIN).unwrap();
    registry.judge(Timestamp::ORIGIN);
    registry
}

fn read_request(client: &mut impl Read) -> String {
    let mut request = Vec::new();
    while !request.ends_with(b"\r\n\r\n") {
        let mut byte = [0];
        client.read_exact(&mut byte).unwrap();
        request.extend(byte);
    }
    String::from_utf8(request).unwrap()
}

/// Serves one request. Returns what `answer` makes of the client and its request.
fn serve<T: Send + 'static>(
    listener: TcpListener,
    answer: impl FnOnce(TcpStream, String) -> T + Send + 'static,
) -> JoinHandle<T> {
    thread::spawn(move || {
        let mut client = listener.accept().unwrap().0;
        let request = read_request(&mut client);
        answer(client, request)
    })
}

/// Checks a server that reads one request, sends `first`, and then `again` until it is left.
async fn against(first: &'static str, again: &'static str, limit: Duration) -> CheckResult {
    let (listener, port) = listen(LOOPBACK);
    serve(listener, move |mut client, request| {
        assert!(request.starts_with("GET /a?b HTTP/1.1\r\n"));
        client.write_all(first.as_bytes()).unwrap();
        while !again.is_empty() && client.write_all(again.as_bytes()).is_ok() {}
        if first.is_empty() {
            let _hangs_until_it_is_left = client.read(&mut [0]);
        }
    });
    first_check(LOOPBACK, port, Some(get("/a?b")), limit).await.0.result
}

#[tokio::test]
async fn only_a_final_status_of_2xx_passes() {
    use CheckResult::{Denied, Failed, Misfit, Passed};
    let why = |why| format!("GET /a: {why}");
    for (first, again, expected) in [
        ("HTTP/1.1 200 OK\r\n\r\n", "", Passed),
        ("HTTP/1.0 204\n\n", "", Passed),
        ("HTTP/1.1 103 Hints\r\nLink: a\r\n\r\nHTTP/1.1 200 OK\r\n\r\n", "", Passed),
        ("HTTP/1.1 200 OK\r\n\r\n", "endless body", Passed),
        ("HTTP/1.1 200 OK\r\n", "Endless: headers\r\n", Passed),
        ("HTTP/1.1 302 Found\r\nLocation: /\r\n\r\n", "", Misfit(why("status 302"))),
        ("HTTP/1.1 401 Who\r\n\r\n", "", Denied(why("status 401"))),
        ("HTTP/1.1 403 No\r\n\r\n", "", Denied(why("status 403"))),
        ("HTTP/1.1 503 Busy\r\n\r\n", "", Failed(why("status 503"))),
        ("HTTP/1.1 2000 OK\r\n\r\n", "", Misfit(why("the response is not HTTP"))),
        ("SSH-2.0\r\n", "", Misfit(why("the response is not HTTP"))),
        ("HTTP/1.1 2", "", Misfit(why("the response has no status"))),
        ("\r\n", "HTTP/1.1 100 Continue\r\n\r\n", Misfit(why("the response has no status"))),
    ] {
        assert_eq!(against(first, again, LONG).await, expected, "{first}");
    }
    assert_eq!(against("", "", Duration::from_millis(300)).await, CheckResult::TimedOut);
}

#[tokio::test]
async fn the_verdict_comes_with_the_status_and_a_long_page_is_still_read_to_its_end() {
    let body = vec![b'x'; 3 << 20];
    // The second server ignores `Connection: close`.
    for is_length_stated in [false, true] {
        let (listener, port) = listen(LOOPBACK);
        let (go_on, may_go_on) = std::sync::mpsc::channel();
        let body = body.clone();
        let server = serve(listener, move |mut client, _| {
            client.write_all(b"HTTP/1.1 200 OK\r\n").unwrap();
            may_go_on.recv().unwrap();
            if is_length_stated {
                write!(client, "Content-Length: {}\r\n", body.len()).unwrap();
            }
            client.write_all(b"\r\n").and_then(|()| client.write_all(&body)).unwrap();
            if !is_length_stated {
                client.shutdown(std::net::Shutdown::Write).unwrap();
            }
            client.read(&mut [0]).expect("a close, and no reset")
        });
        let (checked, rest) = first_check(LOOPBACK, port, Some(get("/")), 100 * LONG).await;
        assert_eq!(checked.result, CheckResult::Passed);
        go_on.send(()).unwrap();
        tokio::time::timeout(LONG, rest.unwrap()).await.unwrap();
        assert_eq!(server.join().unwrap(), 0);
    }
}

#[tokio::test]
async fn the_last_chunk_ends_a_reply_whose_server_does_not_close() {
    for trailer in ["", "Took: 1\r\n"] {
        let (listener, port) = listen(LOOPBACK);
        let server = serve(listener, move |mut client, _| {
            write!(client, "HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip, Chunked\r\n\r\n").unwrap();
            for data in [1, 3, 50_000].map(|times| "\r\n0\r\n\r\n".repeat(times)) {
                write!(client, "{:x};a=b\r\n{data}\r\n", data.len()).unwrap();
            }
            write!(client, "0\r\n{trailer}\r\n").unwrap();
            client.read(&mut [0]).expect("a close, and no reset")
        });
        let rest = first_check(LOOPBACK, port, Some(get("/")), 100 * LONG).await.1;
        tokio::time::timeout(LONG, rest.unwrap()).await.unwrap();
        assert_eq!(server.join().unwrap(), 0);
    }
}

#[tokio::test]
async fn a_close_or_a_reset_is_no_reply() {
    for linger in [None, Some(Duration::ZERO)] {
        let (listener, port) = listen(LOOPBACK);
        serve(listener, move |client, _| socket2::SockRef::from(&client).set_linger(linger));
        let result = first_check(LOOPBACK, port, Some(get("/")), LONG).await.0.result;
        assert_matches!(result, CheckResult::NoReply(_));
    }
}

#[tokio::test]
async fn an_endless_page_is_left_after_its_limit_in_bytes() {
    let (listener, port) = listen(LOOPBACK);
    serve(listener, |mut client, _| {
        client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").unwrap();
        while client.write_all(&[b'x'; 9_999]).is_ok() {}
    });
    let rest = first_check(LOOPBACK, port, Some(get("/")), 100 * LONG).await.1;
    tokio::time::timeout(LONG, rest.unwrap()).await.unwrap();
}

#[tokio::test]
async fn without_a_path_the_port_must_accept() {
    let (listener, port) = listen(LOOPBACK);
    assert_eq!(first_check(LOOPBACK, port, None, LONG).await.0.result, CheckResult::Passed);
    drop(listener);
    let refused = CheckResult::Failed(format!("port {port} refuses connections"));
    assert_eq!(first_check(LOOPBACK, port, None, LONG).await.0.result, refused);
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_full_queue_has_the_whole_limit_and_only_a_blind_search_passes_it_over() {
    let (listener, port) = listen(MEMBER);
    socket2::SockRef::from(&listener).listen(0).unwrap();
    let _fills_the_queue = TcpStream::connect((MEMBER, port.get())).unwrap();
    let limit = Duration::from_millis(300);
    let whole_limit = Deadline::after(limit);
    assert_eq!(first_check(MEMBER, port, None, limit).await.0.result, CheckResult::TimedOut);
    assert!(whole_limit.has_passed());
    let _other = TcpListener::bind((LOOPBACK, port.get())).unwrap();
    let found = first_check(MEMBER, port, None, limit).await.0.sighting;
    assert_eq!(found.map(|seen| seen.at), cfg!(phi_portable).then_some(LOOPBACK));
}

#[cfg(all(target_os = "linux", not(phi_portable)))]
#[tokio::test]
async fn a_server_at_debians_host_name_is_found() {
    let ip = IpAddr::from([127, 0, 1, 1]);
    let (_listener, port) = listen(ip);
    assert_eq!(first_check(MEMBER, port, None, LONG).await.0.sighting.unwrap().at, ip);
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_health_page_does_not_cover_for_a_port_that_has_closed() {
    for has_accepted in [false, true] {
        let ((service, port), (health, health_port)) = (listen(MEMBER), listen(MEMBER));
        let mut service = has_accepted.then_some(service);
        let mut registry = declare(port, Some(url(false, "a", health_port)), LONG);
        for passes in [true, !has_accepted] {
            serve(health.try_clone().unwrap(), |mut client, _| {
                client.write_all(b"HTTP/1.1 200 OK\r\n\r\n")
            });
            let checked = check(&registry.take_checks()[0], &HostAddresses::of_one(MEMBER)).await.0;
            assert_eq!(checked.result == CheckResult::Passed, passes, "{checked:?}");
            registry.on_checked(&checked, Timestamp::ORIGIN);
            registry.judge(Timestamp::ORIGIN + LONG);
            drop(service.take());
        }
    }
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_url_directs_the_check_but_not_the_address_of_the_service() {
    use crate::services::HttpHeader;

    for (host, at) in [("shop.example", MEMBER), ("localhost", LOOPBACK), ("127.0.0.1", LOOPBACK)] {
        let (_service, port) = listen(MEMBER);
        let (health, health_port) = listen(at);
        let server = serve(health, |mut client, request| {
            client.write_all(b"HTTP/1.1 429 Slow\r\n\r\n").unwrap();
            request
        });
        let headers = vec![HttpHeader { name: "X-Key".into(), value: "k".to_owned().into() }];
        let http = HttpCheck { headers, statuses: vec![429], ..url(false, host, health_port) };
        let checked = first_check(MEMBER, port, Some(http), LONG).await.0;
        assert_eq!((checked.result, checked.sighting.unwrap().at), (CheckResult::Passed, MEMBER));
        let request = server.join().unwrap();
        assert!(request.contains(&format!("\r\nHost: {host}:{health_port}\r\n")), "{request}");
        assert!(request.ends_with("\r\nX-Key: k\r\n\r\n"), "{request}");
    }
}

#[cfg(feature = "tls")]
mod with_tls {
    use tokio_rustls::rustls::crypto::ring::kx_group::{SECP256R1, SECP384R1, X25519};
    use tokio_rustls::rustls::crypto::{CryptoProvider, ring};
    use tokio_rustls::rustls::pki_types::PrivatePkcs8KeyDer;
    use tokio_rustls::rustls::server::Acceptor;
    use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
    use tokio_rustls::rustls::version::{TLS12, TLS13};
    use tokio_rustls::rustls::{ServerConfig, StreamOwned};

    use super::*;

    /// An Ed25519 key in PKCS #8 is this, and then 32 bytes.
    const KEY_START: [u8; 16] = [48, 46, 2, 1, 0, 48, 5, 6, 3, 43, 101, 112, 4, 34, 4, 32];

    /// Goal: the check also offers the cheapest key exchange first, and passes with each one.
    #[tokio::test]
    async fn https_sends_the_name_and_verifies_no_certificate() {
        let servers = [X25519, SECP256R1, SECP384R1];
        for (version, group) in
            [&TLS12, &TLS13].into_iter().flat_map(|it| servers.map(|group| (it, group)))
        {
            let provider = CryptoProvider { kx_groups: vec![group], ..(*tls::provider()).clone() };
            let key = PrivatePkcs8KeyDer::from([&KEY_START[..], &[7; 32]].concat());
            let key = ring::sign::any_eddsa_type(&key).unwrap();
            let certified = CertifiedKey::new(vec![b"no certificate".to_vec().into()], key);
            let config = ServerConfig::builder_with_provider(Arc::new(provider))
                .with_protocol_versions(&[version])
                .unwrap()
                .with_no_client_auth()
                .with_cert_resolver(Arc::new(SingleCertAndKey::from(certified)));
            let (listener, port) = listen(LOOPBACK);
            let server = thread::spawn(move || {
                let (mut stream, mut acceptor) =
                    (listener.accept().unwrap().0, Acceptor::default());
                let mut read_hello = || {
                    acceptor.read_tls(&mut stream).unwrap();
                    acceptor.accept().unwrap()
                };
                let hello = (0..100).find_map(|_| read_hello()).unwrap();
                assert_eq!(hello.client_hello().named_groups().unwrap()[0], X25519.name());
                let session = hello.into_connection(Arc::new(config)).unwrap();
                let mut client = StreamOwned::new(session, stream);
                read_request(&mut client);
                client.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n").unwrap();
                assert_eq!(client.read(&mut [0]).expect("a clean end"), 0);
                let group = client.conn.negotiated_key_exchange_group().unwrap().name();
                (client.conn.server_name().unwrap().to_owned(), group)
            });
            let http = url(true, "shop.example", port);
            let (checked, rest) = first_check(LOOPBACK, port, Some(http), LONG).await;
            assert_eq!(checked.result, CheckResult::Passed);
            rest.unwrap().await;
            assert_eq!(server.join().unwrap(), ("shop.example".to_owned(), group.name()));
        }
    }

    #[tokio::test]
    async fn a_server_without_tls_is_a_misfit() {
        let (listener, port) = listen(LOOPBACK);
        thread::spawn(move || {
            let mut client = listener.accept()?.0;
            client.write_all(b"HTTP/1.1 400 Bad\r\n\r\n")?;
            client.read_to_end(&mut Vec::new())
        });
        let result = first_check(LOOPBACK, port, Some(url(true, "a", port)), LONG).await.0.result;
        assert_matches!(&result, CheckResult::Misfit(why) if why.contains("TLS"));
    }
}
