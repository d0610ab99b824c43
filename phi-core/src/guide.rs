//! The exact guarantees of [`Peers`], and how to test a program that uses it.
//!
//! # When a peer is down
//!
//! A peer is down when it has been silent for 3 to 30 intervals. In between, its history and the
//! [preset](crate#presets) decide. [`Config`] changes these limits.
//!
//! - **New peers.** A peer that you have not heard before is up from its first heartbeat on.
//! - **Expected peers.** [`expect`](Peers::expect) a peer that should be there. If it never speaks,
//!   it is down after 4.4 intervals, or after 28 with [`new`](Peers::new).
//! - **Restarts.** If you pass [heartbeat numbers](Peers::heartbeat_seq), late and repeated
//!   heartbeats do not revive a dead peer, unless they look like a peer that counts from the
//!   beginning again.
//! - **Other evidence.** If your program knows more, call [`mark_down`](Peers::mark_down) or
//!   [`mark_restarted`](Peers::mark_restarted).
//! - **Busy peers.** Messages without a number that are less than half an interval apart end the
//!   silence, but are learnt as one heartbeat per interval. So bursts do not shorten the timeout.
//! - **Peers that are gone.** A peer is forgotten after 100 times the longest silence, or when a
//!   new one [needs its room](Config::with_max_peers), unless you expect it. If it comes back, it
//!   is a new peer.
//!
//! # Restarts of a peer
//!
//! A [heartbeat number](Peers::heartbeat_seq) that looks like a restart (0, 1, or 32 below the
//! highest) begins a new silence for a peer that is up, and so do rising numbers after it. A peer
//! that is down must prove its restart with three rising numbers, in one of two ways:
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
//! heartbeat with an ordinary time follows and corrects it. One peer's wrong clock does not
//! move the time at which other peers are judged.
//!
//! A heartbeat is *stale* if it was older than the longest silence when your program last
//! [listened](#when-your-program-is-slow). **A stale heartbeat brings no peer up, and takes none
//! down.** Its time still counts as the last heartbeat.
//!
//! | the peer is | after a stale heartbeat |
//! |---|---|
//! | up | It stays up while they keep coming, so your own backlog raises no alarm. |
//! | down | It stays down. |
//! | new | It is up at its first recent heartbeat, and down if it falls silent before that. |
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
//! # Outages and crash loops
//!
//! A silence is an *outage* if it takes the peer down and lasts more than 10 intervals. Outages are
//! [not learnt](Config::with_outage_learning), so they do not delay the next `Down`.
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
//! # When your program is slow
//!
//! Your program *listens* while it calls [`poll`](Peers::poll), [`heartbeat`](Peers::heartbeat) or
//! [`heartbeat_seq`](Peers::heartbeat_seq) at least once per interval, or has no peer to watch.
//! Waiting for [`changed`](Peers::changed) is enough. A longer gap between these calls is a
//! *pause*, and so is the time from a change to the next call.
//!
//! **A pause counts as silence only after your program has listened for 3 more intervals. Once a
//! peer is overdue, `poll` reports it within 3.1 intervals of listening.**
//!
//! A program that hardly listens must still find its dead peers. So two more times count as
//! listening:
//!
//! - The last part of a long gap, as far as needed for 1.5 intervals since the previous long gap.
//! - Whenever `poll` returns `None`, a tenth of the time for the changes before, at most 1.5
//!   intervals.
//!
//! | your program | a punctual peer | a dead peer |
//! |---|---|---|
//! | stops once, for any time | stays up | is down 3 intervals later, if it is overdue |
//! | stops twice, and then reads all that waits | stays up | the same |
//! | stops three times before it reads | can be down | is down |
//! | reads all that waits in rounds | stays up | is down within two rounds after the overdue one |
//! | always handles changes | can be down if you lag 20 intervals | is down 30 intervals late |
//!
//! The intervals are those of the fastest peer. With a [shortest silence](Config::with_silence) of
//! your own, that silence replaces the 3 intervals, and the other times change with it.
//!
//! ## Questions during a pause
//!
//! After a pause, [`is_available`](Peers::is_available), [`up`](Peers::up),
//! [`status`](Peers::status) and [`phi`](Peers::phi) answer as they did before it. If you keep
//! asking, but neither poll nor pass on heartbeats, that ends after 30 intervals.
//!
//! A program that has never polled has less protection. A time without heartbeats only counts as
//! its pause if at least two peers were alive when it began. It counts for up to 30 intervals, or
//! until you have kept asking for one interval. So two peers that die together are still up at your
//! first question 25 intervals later, while a single peer is down after such a pause.
//!
//! Without polls, a pause shows only in the times of arrival, so a time in the future can hide one,
//! or look like one. In a full table, a new peer with such a time can also replace a live one. And
//! if most peers have such times, [`up`](Peers::up) and `phi` judge all peers at the latest one. If
//! you pass on times from other clocks, poll regularly.
//!
//! # Sharing `Peers` between tasks
//!
//! `shared.lock().await.changed().await` holds the lock while it waits, so no task can pass on
//! a heartbeat, and living peers go down. Give `Peers` one owner, and feed it through a
//! channel.
//!
#![cfg_attr(feature = "tokio", doc = "```")]
#![cfg_attr(not(feature = "tokio"), doc = "```ignore")]
//! # use std::{sync::Arc, time::Duration};
//! # use phi_core::{Change, Peers};
//! # use tokio::{sync::{Mutex, mpsc}, time::sleep};
//! # #[tokio::main(flavor = "current_thread", start_paused = true)]
//! # async fn main() {
//! # let second = Duration::from_secs(1);
//! // Wrong: the peer speaks every second, but its task waits for the lock.
//! let shared = Arc::new(Mutex::new(Peers::responsive(second)));
//! shared.lock().await.heartbeat("db-1");
//! let reader = Arc::clone(&shared);
//! tokio::spawn(async move {
//!     loop {
//!         sleep(second).await;
//!         reader.lock().await.heartbeat("db-1");
//!     }
//! });
//! assert_eq!(shared.lock().await.changed().await, Change::Up("db-1"));
//! assert_eq!(shared.lock().await.changed().await, Change::Down("db-1"));
//!
//! // Right: the peer stays up for as long as it speaks.
//! let (sender, mut heard) = mpsc::channel(1_024);
//! let speaker = tokio::spawn(async move {
//!     for _ in 0..60 {
//!         sender.send("db-1").await.unwrap();
//!         sleep(second).await;
//!     }
//! });
//! let mut peers = Peers::responsive(second);
//! loop {
//!     tokio::select! {
//!         Some(peer) = heard.recv() => peers.heartbeat(peer),
//!         change = peers.changed() => if change == Change::Down("db-1") { break },
//!     }
//! }
//! assert!(speaker.is_finished());
//! # }
//! ```
//!
//! # Testing
//!
//! A test that advances its clock and asks once looks like a program that has stalled. Turn [pause
//! detection](Config::with_pause_detection) off to get the verdict at once:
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
//! If a test has its own times and never polls, pass the time to [`up_at`](Peers::up_at) or
//! [`status`](Peers::status). [`is_available`](Peers::is_available) reads the real clock.
//! [`up`](Peers::up) and [`phi`](Peers::phi) do so too, unless most peers are ahead of it.
//!
//! With tokio, a test that sleeps on paused time sees no `Down` afterwards, for the same reason.
//! Turn pause detection off, or wait for the change:
//!
#![cfg_attr(feature = "tokio", doc = "```")]
#![cfg_attr(not(feature = "tokio"), doc = "```ignore")]
//! # use std::time::Duration;
//! # use phi_core::{Change, Peers};
//! # use tokio::time::{Instant, sleep, timeout};
//! # #[tokio::main(flavor = "current_thread", start_paused = true)]
//! # async fn main() {
//! let hour = Duration::from_hours(1);
//! let mut peers = Peers::responsive(Duration::from_secs(1));
//! peers.expect("db-1");
//!
//! sleep(hour).await; // wrong: nothing listens in this hour
//! assert_eq!(peers.poll(Instant::now()), None);
//!
//! assert_eq!(timeout(hour, peers.changed()).await, Ok(Change::Down("db-1"))); // right
//! # }
//! ```

#[cfg(doc)]
use crate::{Config, Peers};
