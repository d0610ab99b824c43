//! What the engine decides only for a program that embeds a `Cluster`. The agent uses none of it.
//!
//! [`roster`] lists the [members](member), [`headcount`] follows the majority and those that are
//! [`absent`], and [`levels`] follows the suspicion of each member.

pub(super) mod absent;
pub(super) mod headcount;
pub(super) mod levels;
pub(super) mod member;
pub(super) mod roster;
