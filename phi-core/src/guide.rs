//! How to use [`Peers`]: what your program must do, recipes, and the exact rules.
//!
//! # What your program must do
//!
//! 1. **Hear each peer regularly**, and give that interval to a [preset](crate#presets). If a peer
//!    only answers requests, [probe it](#pools).
//! 2. **Pass on each message** with [`heartbeat`](Peers::heartbeat). [`expect`](Peers::expect) the
//!    peers that should be there, so that you notice one that never speaks.
//! 3. **Ask** with [`is_available`](Peers::is_available), [`up`](Peers::up) or
//!    [`status`](Peers::status).
//! 4. **To hear of changes, poll.** Wait for [`changed`](Peers::changed), or call
//!    [`poll`](Peers::poll) at least once per interval. Each time, call it until it returns `None`.
//!
//! # When your program is slow
//!
//! While your program is paused, heartbeats wait in its socket, and all peers seem silent. Two
//! rules say what `Peers` makes of that.
//!
//! **Until your program polls, each answer depends only on the heartbeats and the time.** After a
//! pause, your peers are down until you have read their heartbeats, as with Akka's detector.
//!
//! **Once it polls, a gap between its calls is a pause.** The calls are `poll`, `heartbeat`,
//! `heartbeat_seq` and `heartbeat_ref`. Your program *listens* while it makes one in each interval
//! of the fastest peer, or has no peer to watch. The time for handling a change is a pause, too.
//! If your [shortest silence](Config::with_silence) is below 3 intervals, so is a shorter gap: at
//! 2 intervals, any gap of more than half an interval.
//!
//! - A pause counts as silence only after your program has listened for the shortest silence, which
//!   is 3 intervals by default. Use that time to read what waits.
//! - Once a peer is overdue, `poll` reports it within that time of listening, plus a thirtieth.
//! - A program that hardly listens still finds its dead peers, only later. So a live peer can be
//!   down if you stop three times before you read, or lag 20 intervals behind.
//!
//! A question such as `is_available` can come in the middle of a gap:
//!
//! - The start of the gap counts, until it is long enough for a pause. A peer that becomes overdue
//!   in that time stays unavailable until its next heartbeat, although `poll` reports it later.
//! - The rest of the gap is a pause. But after 30 intervals of the peer, or of the settings if
//!   those are shorter, the whole gap counts, because your program may have stopped polling.
//!
//! So poll before you ask if a pause can be longer than that. Such a poll makes peers available
//! again without a heartbeat. So can your first poll, if a pause came before it.
//!
//! Questions change no state. A method without a time reads the real clock, or the last poll if
//! that is later. With a clock of your own and no polls, use `status` and the methods that end in
//! `_at`.
//!
//! # Pools
//!
//! A backend that is down gets no requests, and so sends no responses. If responses were the only
//! heartbeats, one lull would take all backends down permanently. So probe each idle backend,
//! whether it is up or down:
//!
#![cfg_attr(feature = "tokio", doc = "```")]
#![cfg_attr(not(feature = "tokio"), doc = "```ignore")]
//! # use std::{cell::Cell, time::Duration};
//! # use phi_core::Peers;
//! # use tokio::{sync::mpsc, time::{Instant, interval, sleep}};
//! # #[tokio::main(flavor = "current_thread", start_paused = true)]
//! # async fn main() {
//! const INTERVAL: Duration = Duration::from_millis(200);
//! # // A request comes every 5 s. Backend "a" hangs from 1 to 12 s, and "b" from 13 s on.
//! # let (client, mut requests) = mpsc::channel(1);
//! # tokio::spawn(async move {
//! #     for _ in 0..4 { sleep(INTERVAL * 25).await; client.send("GET /").await.unwrap() }
//! # });
//! # let ((network, mut responses), start) = (mpsc::unbounded_channel(), Instant::now());
//! # let served = Cell::new(0);
//! # let send = |backend: &&'static str, request| {
//! #     let hangs = if *backend == "a" { 1..12 } else { 13..99 };
//! #     if !hangs.contains(&start.elapsed().as_secs()) {
//! #         network.send(*backend).unwrap();
//! #         served.set(served.get() + u32::from(request == "GET /"));
//! #     }
//! # };
//! # let reject = |_| panic!("one backend is always healthy");
//! let mut backends = Peers::responsive(INTERVAL);
//! backends.expect("a");
//! backends.expect("b");
//! let mut ticks = interval(INTERVAL);
//! loop {
//!     tokio::select! {
//!         // `send` does not wait. All responses arrive here, also those to probes.
//!         Some(backend) = responses.recv() => backends.heartbeat(backend),
//!         request = requests.recv() => match (request, backends.up().next()) {
//!             (Some(request), Some(backend)) => send(backend, request),
//!             (Some(request), None) => reject(request),
//!             (None, _) => break,
//!         },
//!         _ = ticks.tick() => for backend in backends.keys() {
//!             let now = Instant::now().into_std();
//!             let status = backends.status(backend, now);
//!             let heard = status.and_then(|status| status.last_heartbeat());
//!             if heard.is_none_or(|heard| now - heard >= INTERVAL / 2) {
//!                 send(backend, "GET /health");
//!             }
//!         },
//!         change = backends.changed() => println!("{change:?}"),
//!     }
//! }
//! # assert_eq!(served.get(), 4);
//! # }
//! ```
//!
//! # Servers with connections
//!
//! A server that closes the connection of a silent client pays for each false alarm. Three choices
//! let it learn which clients stall:
//!
//! - **Use the preset of [`new`](Peers::new), with a [longest silence](Config::with_silence).**
//!   [`responsive`](Peers::responsive) does not learn rare stalls.
//! - **Key by client, not by connection.** A client that reconnects has another port.
//! - **[`remove`](Peers::remove) a client only when it says that it leaves.** After `Down`, keep
//!   its history for its next connection. If it never returns, it is forgotten by itself.
//!
#![cfg_attr(feature = "tokio", doc = "```")]
#![cfg_attr(not(feature = "tokio"), doc = "```ignore")]
//! # use std::time::Duration;
//! # use phi_core::{Change, Config, Peers};
//! # use tokio::{sync::mpsc, time::sleep};
//! # #[tokio::main(flavor = "current_thread", start_paused = true)]
//! # async fn main() -> Result<(), phi_core::ConfigError> {
//! enum Message { Ping, Leave }
//!
//! let seconds = Duration::from_secs;
//! let config = Config::for_interval(seconds(1))?.with_silence(seconds(3), seconds(15))?;
//! let mut clients = Peers::with_config(config);
//!
//! // The task of each connection sends its client's name with each message.
//! let (sender, mut messages) = mpsc::channel(1_024);
//! # // For two hours, this client stalls for 6 s every three minutes.
//! # tokio::spawn(async move {
//! #     for beat in 1..=7_200 {
//! #         sender.send(("worker-1", Message::Ping)).await.unwrap();
//! #         sleep(seconds(if beat % 180 == 0 { 6 } else { 1 })).await;
//! #     }
//! #     sender.send(("worker-1", Message::Leave)).await.unwrap();
//! # });
//! # let mut closed = 0;
//! # let mut close_connection = |_| closed += 1;
//! loop {
//!     tokio::select! {
//!         message = messages.recv() => match message {
//!             Some((client, Message::Ping)) => clients.heartbeat(client),
//!             Some((client, Message::Leave)) => _ = clients.remove(&client),
//!             None => break,
//!         },
//!         change = clients.changed() => if let Change::Down(client) = change {
//!             close_connection(client); // and do not remove it
//!         },
//!     }
//! }
//! # assert_eq!((closed, clients.keys().count()), (0, 0));
//! # Ok(())
//! # }
//! ```
//!
//! # Sharing `Peers` between tasks
//!
//! Give `Peers` one owner, and feed it through a channel, as above. Other tasks can follow
//! [`live`](Peers::live). Do not write `shared.lock().await.changed().await`: that holds the lock
//! while it waits, so no task can pass on a heartbeat, and live peers go down.
//!
//! # Last-seen times from a database
//!
//! A monitor can read the last-seen times of its peers from Redis or a table. Pass on the rows that
//! have changed, and poll at least once per interval:
//!
//! ```
//! use std::collections::HashMap;
//! use std::time::{Duration, Instant, SystemTime};
//! use phi_core::{Change, Peers};
//!
//! let mut peers = Peers::responsive(Duration::from_secs(1));
//! let mut passed = HashMap::new();
//! # let read_rows = || [("worker-1", SystemTime::now())];
//! // In each round:
//! for (worker, last_seen) in read_rows() {
//!     let has_changed = passed.insert(worker, last_seen) != Some(last_seen);
//!     let age = last_seen.elapsed().unwrap_or_default();
//!     if let Some(at) = Instant::now().checked_sub(age).filter(|_| has_changed) {
//!         peers.heartbeat_at(worker, None, at);
//!     }
//! }
//! assert_eq!(peers.poll(Instant::now()), Some(Change::Up("worker-1")));
//! ```
//!
//! If you pass all rows instead, a dead peer still goes down after the usual timeout. A time
//! without a number is ignored if a poll has passed it, and it is within a thousandth of an
//! interval of the peer's last accepted time. That rule has limits:
//!
//! - **A time that moves further is a new heartbeat.** A step of the wall clock does that, and so
//!   does an age that was rounded to seconds, or cut to zero because it was negative.
//! - **A peer that was removed or forgotten is new again** when you pass its old time. It is
//!   reported as `Down` once more, and first as `Up` unless that time is stale.
//! - **A backlog of messages with the same time counts as one heartbeat.** If reading them takes
//!   longer than the timeout, the peer goes down.
//!
//! # Restarts of your program
//!
//! You can pass on saved last-seen times, up to four years old. Your downtime does not count as
//! silence: each peer has the usual timeout to speak, from when you created `Peers`. Until then, it
//! is up, unless its saved time is stale. If it stays silent, it goes down with its saved time. If
//! a peer has [its own interval](Peers::set_interval), set that first.
//!
//! ```
//! use std::time::{Duration, Instant};
//! use phi_core::{Change, Peers};
//!
//! let mut peers = Peers::responsive(Duration::from_secs(60));
//! // Some systems have no instant before their boot.
//! if let Some(last_seen) = Instant::now().checked_sub(Duration::from_hours(2)) {
//!     peers.heartbeat_at("sensor", None, last_seen);
//!     assert_eq!(peers.poll(Instant::now()), None); // neither up nor down yet
//!     peers.heartbeat("sensor");
//!     assert_eq!(peers.poll(Instant::now()), Some(Change::Up("sensor")));
//! }
//! ```
//!
//! # Testing
//!
//! A test that never polls can advance its clock and ask. One that polls after a jump looks like a
//! program that has paused. Wait for `changed` on tokio's paused clock, or turn [pause
//! detection](Config::with_pause_detection) off:
//!
//! ```
//! use std::time::{Duration, Instant};
//! use phi_core::{Change, Config, Peers};
//!
//! let config = Config::responsive(Duration::from_secs(1))?.with_pause_detection(false);
//! let mut peers = Peers::with_config(config);
//! let start = Instant::now();
//! peers.heartbeat_at("db-1", None, start);
//! assert_eq!(peers.poll(start), Some(Change::Up("db-1")));
//! assert_eq!(peers.poll(start + Duration::from_secs(60)), Some(Change::Down("db-1")));
//! # Ok::<(), phi_core::ConfigError>(())
//! ```
//!
//! # When a peer is down
//!
//! A peer is up from its first heartbeat on. It is down when it has been silent for 3 to 30
//! intervals. In between, its history and the [preset](crate#presets) decide. [`Config`] changes
//! these limits.
//!
//! - **Expected peers** that never speak are down after 4.4 intervals, or after 28 with
//!   [`new`](Peers::new).
//! - **Other evidence.** If your program knows more, call [`mark_down`](Peers::mark_down) or
//!   [`mark_restarted`](Peers::mark_restarted).
//! - **Busy peers.** Messages without a number that are less than half an interval apart end the
//!   silence, but are learnt as one heartbeat per interval. So bursts do not shorten the timeout.
//! - **Peers that are gone.** A peer is forgotten after 100 times the longest silence, or when a
//!   new one [needs its room](Config::with_max_peers), unless you expect it. If it comes back, it
//!   is a new peer.
//!
//! # Outages and crash loops
//!
//! A silence is an *outage* if it takes the peer down and lasts more than 10 intervals. Outages are
//! [not learnt](Config::with_outage_learning), so they do not delay the next `Down`.
//!
//! Two outages with only one heartbeat or burst between them look like a sender that has become
//! slow, so the second one is learnt. The timeout can then stay at 30 intervals for thousands of
//! heartbeats.
//!
//! All other silences are learnt, and can raise the timeout to 30 intervals. So three kinds of
//! crash loop go unreported, at once or after a few rounds:
//!
//! | crash loop | why it stays hidden |
//! |---|---|
//! | silences of at most 10 intervals | It looks like a busy peer. |
//! | only one heartbeat or burst in each life | It looks like a sender that has become slow. |
//! | silences below the current timeout | The peer is never down. `new` starts at 28 intervals. |
//!
//! To hear of every silence above some length, make that length the [longest
//! silence](Config::with_silence). A silence that ends with a known restart is never learnt, so it
//! also helps to number the heartbeats of each life from 0.
//!
//! # Restarts of a peer
//!
//! If you pass [heartbeat numbers](Peers::heartbeat_seq), late and repeated heartbeats are ignored.
//! But a number that looks like a restart (0, 1, or 32 below the highest) begins a new silence for
//! a peer that is up, and so do rising numbers after it. A peer that is down must prove its restart
//! with three rising numbers, in one of two ways:
//!
//! - They start at 0 or 1, and arrive half an interval to 10 intervals apart.
//! - They are all at least 32 below the highest one.
//!
//! Copies that arrive in such a pattern do revive a dead peer, until they stop.
//!
//! # Times of arrival
//!
//! [`heartbeat_at`](Peers::heartbeat_at) takes the time at which a heartbeat arrived. If the
//! heartbeat waited beyond a call of `poll`, the next silence starts at that call, because newer
//! heartbeats may still be waiting. A time in the future keeps the peer up until then, unless a
//! heartbeat with an ordinary time follows and corrects it. Other peers are not affected.
//!
//! A heartbeat is *stale* if it was older than the longest silence when your program last
//! [listened](#when-your-program-is-slow). Until it polls, that is when it created `Peers`. **A
//! stale heartbeat brings no peer up, and takes none down.** Its time still counts as the last
//! heartbeat.
//!
//! | the peer is | after a stale heartbeat |
//! |---|---|
//! | up | It stays up while they keep coming, so your own backlog raises no alarm. |
//! | down | It stays down. |
//! | new | It is up at its first recent heartbeat, and down if it falls silent before that. |

#[cfg(doc)]
use crate::{Config, Peers};
