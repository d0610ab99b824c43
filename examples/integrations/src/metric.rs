//! φ of each peer as a Prometheus metric. So you can see how close an alarm was, and choose a
//! threshold.

use std::sync::atomic::AtomicU64;

use phi_core::Peers;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;

/// φ by the name of the peer.
pub type Phi = Family<[(&'static str, String); 1], Gauge<f64, AtomicU64>>;

/// Updates the metric. Call this before each scrape. `names` are the peers to export, up or down.
pub fn update<'a>(
    metric: &Phi,
    peers: &Peers<String>,
    names: impl IntoIterator<Item = &'a String>,
) {
    for name in names {
        let label = [("peer", name.clone())];
        match peers.phi(name) {
            Some(phi) => drop(metric.get_or_create(&label).set(phi.value())),
            None => drop(metric.remove(&label)), // it was forgotten
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use prometheus_client::encoding::text::encode;
    use prometheus_client::registry::Registry;

    use super::*;

    /// Goal: φ of a silent peer rises in the exported text.
    #[tokio::test(start_paused = true)]
    async fn phi_is_exported() {
        let (metric, mut registry) = (Phi::default(), Registry::default());
        registry.register("phi", "Suspicion that a peer is down", metric.clone());
        let mut peers = Peers::new(Duration::from_secs(1));
        peers.heartbeat("db-1".to_owned());
        let names = ["db-1".to_owned(), "db-2".to_owned()];
        let exported = || {
            update(&metric, &peers, &names);
            let mut text = String::new();
            encode(&mut text, &registry).expect("written");
            let line = text.lines().find(|line| line.starts_with("phi{")).expect("a peer");
            line.strip_prefix("phi{peer=\"db-1\"} ")
                .expect("db-1")
                .parse::<f64>()
                .expect("a number")
        };
        let before = exported();
        tokio::time::advance(Duration::from_secs(10)).await;
        assert!(exported() > before + 1.0);
    }
}
