//! φ of each peer as a Prometheus metric. So you can see how close an alarm was, and choose a
//! threshold.

use std::sync::atomic::AtomicU64;

use phi_core::Peers;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;

/// φ by the name of the peer.
pub type Phi = Family<[(&'static str, String); 1], Gauge<f64, AtomicU64>>;

/// The highest φ to export. That of a dead peer is about 1.8e308, which would flatten any graph.
const PHI_MAX: f64 = 10.0;

/// Updates the metric for all peers, up or down. Call this before each scrape.
pub fn update(metric: &Phi, peers: &Peers<String>) {
    metric.clear(); // peers may have been forgotten
    for name in peers.keys() {
        let phi = peers.phi(name).map_or(0.0, |phi| phi.value().min(PHI_MAX));
        metric.get_or_create(&[("peer", name.clone())]).set(phi);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use prometheus_client::encoding::text::encode;
    use prometheus_client::registry::Registry;

    use super::*;

    /// Goal: φ of a silent peer rises in the exported text, up to its cap.
    #[tokio::test(start_paused = true)]
    async fn phi_is_exported() {
        let (metric, mut registry) = (Phi::default(), Registry::default());
        registry.register("phi", "Suspicion that a peer is down", metric.clone());
        let mut peers = Peers::new(Duration::from_secs(1));
        peers.heartbeat("db-1".to_owned());
        let exported = || {
            update(&metric, &peers);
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
        tokio::time::advance(Duration::from_mins(5)).await;
        assert!((exported() - PHI_MAX).abs() < 1e-9);
    }
}
