//! The digest of a state machine's state: the first 128 bits of a SHA-256 hash.

use std::cell::RefCell;
use std::io::{self, Write};
use std::sync::Weak;

use aws_lc_rs::digest::{Context, SHA256};

use crate::engine::failure::{Failure, guarded};
use crate::types::codec::Take;
use crate::types::state_machine::{Frozen, StateMachine};

thread_local! {
    /// The `interest` of the order that this thread works on.
    static INTEREST: RefCell<Option<Weak<()>>> = const { RefCell::new(None) };
}

/// Whether this thread computes a digest that a close or a restore has made needless.
#[must_use]
pub fn is_digest_abandoned() -> bool {
    INTEREST.with_borrow(|interest| interest.as_ref().is_some_and(|it| it.strong_count() == 0))
}

/// Tells a job which digest it computes, and whether that is still wanted.
pub(crate) struct Order {
    pub(crate) entry: u64,
    pub(crate) interest: Weak<()>,
}

/// The result of an [`Order`]. A failure does not stop the member, because the computation does not
/// change the state.
pub(crate) struct Digested {
    pub(crate) entry: u64,
    pub(crate) value: Result<u128, Failure>,
}

/// Fails once the order is abandoned, so that a close or a restore need not wait for the rest.
struct Hasher<'a>(Context, &'a Weak<()>);

impl Write for Hasher<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.1.strong_count() == 0 {
            return Err(io::Error::other("`verify` does not need this digest any more"));
        }
        self.0.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Hashes the state machine's own digest if it has one, and otherwise the snapshot bytes that its
/// `save` method writes.
pub(super) fn of_machine(order: &Order, machine: &dyn StateMachine) -> Box<Digested> {
    of(order, |out| match machine.state_digest()? {
        Some(digest) => out.write_all(&digest),
        None => machine.save(out),
    })
}

/// Calls `freeze_digest`. A panic fails only the digest, as one in `state_digest` does.
pub(crate) fn freeze_digest(machine: &dyn StateMachine) -> Option<Frozen> {
    guarded(|| machine.freeze_digest())
        .unwrap_or_else(|panic| Some(Box::new(move |_| Err(io::Error::other(panic.to_string())))))
}

/// Hashes the bytes that `write` writes.
pub(crate) fn of(
    order: &Order,
    write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> Box<Digested> {
    let hash = || -> io::Result<u128> {
        let mut hasher = Hasher(Context::new(&SHA256), &order.interest);
        write(&mut hasher)?;
        Ok(Take(hasher.0.finish().as_ref()).u128().unwrap_or_default())
    };
    INTEREST.set(Some(order.interest.clone()));
    let value = guarded(hash).and_then(|made| Ok(made?));
    INTEREST.set(None);
    Box::new(Digested { entry: order.entry, value })
}
