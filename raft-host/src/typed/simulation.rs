//! Support for testing typed state machines in a `Simulation`.

use std::fmt::Debug;
use std::io;
use std::sync::{Arc, Mutex};

use super::codec;
use super::group::Group;
use super::machine::{Adapter, StateMachine};
use crate::testing::{Setup, Simulation, Subject};
use crate::types::error::Error;
use crate::types::lock;

impl<S> Simulation<Group<S>>
where
    S: StateMachine<Command: Debug, Output: Debug, Rejection: Debug>,
{
    /// Like [`Simulation::new`], but for a typed state machine. Command results are compared
    /// between members by their `Debug` form, and failure reports print that form.
    ///
    /// # Errors
    /// Fails with the same errors as [`Simulation::new`].
    pub fn typed(
        setup: &Setup<S>,
        mut make: impl FnMut(u64) -> S + Send + 'static,
    ) -> Result<Self, Error> {
        let digest = setup.digest;
        Self::of_subjects(setup, move |member| {
            let shared = Arc::new(Mutex::new(make(member)));
            let state = Arc::downgrade(&shared);
            let subject = Typed { adapter: Adapter(shared), digest };
            Ok((Box::new(subject), Box::new(|group| Group::new(group, state))))
        })
    }
}

struct Typed<S> {
    adapter: Adapter<S>,
    digest: Option<fn(&S) -> Vec<u8>>,
}

impl<S> Subject for Typed<S>
where
    S: StateMachine<Command: Debug, Output: Debug, Rejection: Debug>,
{
    fn machine(&self) -> &dyn crate::StateMachine {
        &self.adapter
    }

    fn machine_mut(&mut self) -> &mut dyn crate::StateMachine {
        &mut self.adapter
    }

    fn digest(&self) -> Option<io::Result<Vec<u8>>> {
        self.digest.map(|digest| Ok(digest(&lock(&self.adapter.0))))
    }

    fn has_own_digest(&self) -> bool {
        self.digest.is_some()
    }

    fn show_command(&self, command: &[u8]) -> Vec<u8> {
        show(codec::decode::<S::Command>(command), command)
    }

    fn show_result(&self, result: &[u8], is_rejection: bool) -> Vec<u8> {
        if is_rejection {
            show(codec::decode_answer::<S::Rejection>(result), result)
        } else {
            show(codec::decode_answer::<S::Output>(result), result)
        }
    }
}

/// The `Debug` form of a value, or its bytes if they cannot be decoded.
fn show(decoded: Result<impl Debug, String>, bytes: &[u8]) -> Vec<u8> {
    decoded.map_or_else(|_| bytes.to_vec(), |value| format!("{value:?}").into_bytes())
}
