//! Passes what observers answer on to the tasks that asked.

use tokio::sync::mpsc;

use crate::ident::{Name, NodeId};
use crate::wire::Sight;

/// The most tasks that wait at a time. It is also the most connections of one user.
const TASKS_MAX: usize = 32;

/// The most answers that wait for one task. A member has fewer observers.
const ANSWERS_MAX: usize = 32;

/// What one observer knows about a member.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Testimony {
    /// The name of the observer.
    pub by: Name,
    /// What it knows. `None` if it has never watched the member.
    pub sight: Option<Sight>,
}

/// The tasks that wait for answers, each with the member that it asked about.
#[derive(Debug, Default)]
pub(crate) struct Inquiries(Vec<(NodeId, mpsc::Sender<Testimony>)>);

impl Inquiries {
    /// Returns the answers about `subject` from now on. There are none if too many tasks wait.
    pub(crate) fn add(&mut self, subject: NodeId) -> mpsc::Receiver<Testimony> {
        self.0.retain(|(_, task)| !task.is_closed());
        let (task, answers) = mpsc::channel(ANSWERS_MAX);
        if self.0.len() < TASKS_MAX {
            self.0.push((subject, task));
        }
        answers
    }

    /// Passes an answer about `subject` to the tasks that wait for it.
    pub(crate) fn answer(&mut self, subject: NodeId, testimony: &Testimony) {
        // A task that has left, or does not read, gets no more answers.
        self.0.retain(|(id, task)| *id != subject || task.try_send(testimony.clone()).is_ok());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a task gets the answers about its own member, and the number of tasks is bounded.
    #[test]
    fn answers_reach_the_task_that_asked() {
        let [one, two] = [1, 2].map(NodeId::from_bits);
        let testimony = Testimony { by: "a".parse().expect("a name"), sight: None };
        let mut inquiries = Inquiries::default();
        let (mut about_one, mut about_two) = (inquiries.add(one), inquiries.add(two));
        inquiries.answer(one, &testimony);
        assert_eq!(about_one.try_recv(), Ok(testimony));
        assert!(about_two.try_recv().is_err());
        let waiting: Vec<_> = (0..100).map(|_| inquiries.add(one)).collect();
        assert_eq!(inquiries.0.len(), TASKS_MAX);
        drop(waiting);
        let _again = inquiries.add(two);
        assert_eq!(inquiries.0.len(), 3, "tasks that left make room");
    }
}
