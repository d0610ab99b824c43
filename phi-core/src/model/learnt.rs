//! What a model must offer, so that a snapshot can hold its knowledge.

use super::Model;

/// A model whose knowledge can be saved and restored.
///
/// Parameters are not part of the knowledge. A restored model keeps its own parameters.
pub trait Learnt: Model + Sized {
    /// The kind of the numbers. Models with the same kind can read the numbers of each other.
    const KIND: &'static str;

    /// Another kind whose numbers this model can read.
    const ALSO_READS: Option<&'static str> = None;

    /// Returns what the model has learnt.
    fn numbers(&self) -> impl Iterator<Item = u64>;

    /// Replaces what the model has learnt by `numbers`.
    ///
    /// # Errors
    ///
    /// Returns `Unlearnable` if the numbers cannot be read, or if no model can have learnt them.
    fn recall<E>(
        self,
        numbers: impl FnMut() -> Result<Option<u64>, E>,
    ) -> Result<Self, Unlearnable<E>>;
}

/// The reason why a model cannot take over some numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Unlearnable<E> {
    /// The numbers could not be read.
    Unreadable(E),
    /// No model can have learnt these numbers. The text says which numbers are valid.
    Impossible(&'static str),
}

impl<E> From<E> for Unlearnable<E> {
    fn from(error: E) -> Self {
        Self::Unreadable(error)
    }
}
