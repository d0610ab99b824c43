//! Members of phi, with a key and the default options.

use anyhow::{Context, Result};
use phi_node::testing::Network;
use phi_node::{Cluster, new_key};

use super::{Members, OnValue, Values};

pub(crate) struct Clusters {
    network: Network,
    all: Vec<Cluster>,
}

impl Clusters {
    fn get(&self, member: usize) -> Result<&Cluster> {
        self.all.get(member).context("no such member")
    }
}

#[expect(clippy::unused_async_trait_impl, reason = "the rivals have to wait in these methods")]
impl Members for Clusters {
    async fn start(values: Vec<Values>) -> Result<Self> {
        let (network, key) = (Network::new(1), new_key()?);
        let all = values.into_iter().enumerate().map(|(number, values)| {
            let builder = Cluster::builder("bench", format!("m{number}")).key(&key).seed("m0");
            network.start(values.into_iter().fold(builder, |it, (key, value)| it.set(key, value)))
        });
        Ok(Self { all: all.collect::<Result<_, _>>()?, network })
    }

    async fn set(&self, member: usize, key: &str, value: &str) -> Result<()> {
        Ok(self.get(member)?.set(key, value)?)
    }

    async fn watch(&self, member: usize, key: &'static str, on_value: OnValue) -> Result<()> {
        let mut events = self.get(member)?.events();
        tokio::spawn(async move {
            while let Some(event) = events.next().await {
                on_value(event.member().get(key).unwrap_or_default());
            }
        });
        Ok(())
    }

    async fn count(&self, member: usize) -> Result<usize> {
        Ok(self.get(member)?.members().len())
    }

    fn traffic(&self) -> (u64, u64) {
        self.network.traffic()
    }
}
