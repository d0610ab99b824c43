//! The ciphers of the last sessions. Each takes longer to make than to use.

use std::fmt;

use aes_gcm_siv::Aes256GcmSiv;

use crate::ident::{KeyId, SessionId};

/// The most ciphers. In a quiet cluster, a process hears only its neighbours. While members join,
/// it hears many more.
const CIPHERS_MAX: usize = 128;

/// A key, and the session that seals with it.
pub(super) type Owner = (KeyId, SessionId);

/// The ciphers that were used last.
#[derive(Default)]
pub(super) struct Ciphers {
    recent: Vec<(Owner, Box<Aes256GcmSiv>)>,
    /// The place that makes room for the next one.
    oldest: usize,
}

impl Ciphers {
    /// Does `work` with the cipher of `owner`. A new cipher is kept only if that succeeds, so that
    /// unauthenticated peers cannot push out those of members.
    pub(super) fn with<T, E>(
        &mut self,
        owner: Owner,
        make: impl FnOnce() -> Aes256GcmSiv,
        work: impl FnOnce(&Aes256GcmSiv) -> Result<T, E>,
    ) -> Result<T, E> {
        if let Some((_, known)) = self.recent.iter().find(|(other, _)| *other == owner) {
            return work(known);
        }
        let made = make();
        let done = work(&made)?;
        self.keep(owner, Box::new(made));
        Ok(done)
    }

    /// Keeps the cipher of `owner`. The oldest one makes room.
    fn keep(&mut self, owner: Owner, cipher: Box<Aes256GcmSiv>) {
        if self.recent.len() < CIPHERS_MAX {
            return self.recent.push((owner, cipher));
        }
        self.oldest %= CIPHERS_MAX;
        if let Some(place) = self.recent.get_mut(self.oldest) {
            *place = (owner, cipher);
        }
        self.oldest += 1;
    }
}

impl fmt::Debug for Ciphers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Ciphers({}, ***)", self.recent.len())
    }
}

#[cfg(test)]
mod tests {
    use aes_gcm_siv::KeyInit;

    use super::*;

    /// Goal: the last ciphers are made once. An unauthenticated peer that fails costs no member its
    /// cipher.
    #[test]
    fn ciphers_are_made_once() {
        let owner = |number: u128| (KeyId::PLAINTEXT, SessionId::from_bits(number));
        let mut ciphers = Ciphers::default();
        let mut made = 0;
        let mut ask = |number, result: Result<(), ()>| {
            let make = || {
                made += 1;
                Aes256GcmSiv::new(&[0; 32].into())
            };
            assert_eq!(ciphers.with(owner(number), make, |_| result), result);
            made
        };
        assert_eq!([ask(1, Ok(())), ask(1, Ok(())), ask(1, Err(()))], [1; 3]);
        for peer in 100..200 {
            ask(peer, Err(()));
        }
        assert_eq!(ask(1, Ok(())), 101);
        for member in 2..140 {
            ask(member, Ok(()));
        }
        assert_eq!(ask(139, Ok(())), 239, "the newest are here");
        assert_eq!(ask(1, Ok(())), 240, "the oldest made room");
    }
}
