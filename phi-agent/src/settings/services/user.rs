//! The key `user` of a job.

use nix::unistd::User as Account;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

const ROOT: u32 = 0;
/// System calls take this id to mean no user.
const NO_USER: u32 = u32::MAX;

/// The user who runs a job, as the config file names it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum User {
    Id(u32),
    Name(String),
}

impl User {
    /// Returns the user's id, or else that of root. A job is monitored even before its user exists.
    pub(super) fn uid_or_root(&self) -> u32 {
        self.uid().unwrap_or(ROOT)
    }

    /// Returns a warning if this host does not know the user.
    pub(super) fn warning(&self) -> Option<String> {
        let Self::Name(name) = self else { return None };
        self.uid().is_none().then(|| {
            format!(
                "this host has no user {name:?}, so only root can report the job; create the user \
                 and reload, or give its uid"
            )
        })
    }

    /// Looks the user up. As for `chown`, a number in quotes is an id, unless a user has that name.
    fn uid(&self) -> Option<u32> {
        match self {
            Self::Id(uid) => Some(*uid),
            Self::Name(name) => match Account::from_name(name) {
                Ok(Some(account)) => Some(account.uid.as_raw()),
                Ok(None) | Err(_) => name.parse().ok().filter(|uid| *uid != NO_USER),
            },
        }
    }

    fn is_legal(&self) -> bool {
        match self {
            Self::Id(uid) => *uid != NO_USER,
            Self::Name(name) => !name.is_empty() && !name.contains(char::is_control),
        }
    }
}

pub(super) fn parse<'de, D: Deserializer<'de>>(value: D) -> Result<Option<User>, D::Error> {
    let wrong = || D::Error::custom("`user` must be the name of a user, in quotes, or a uid");
    User::deserialize(value).ok().filter(User::is_legal).map(Some).ok_or_else(wrong)
}
