//! Delivers messages between nodes in the same process, without copying their payloads.

use raftcore::{Message, NodeId};

use crate::abi::failure::Failure;
use crate::abi::live_objects;
use crate::node::locked_node::Handle;
use crate::node::locked_node::raftcore_node;

/// The nodes that receive messages in this process, and the state of the delivery. Do not move it
/// after construction: the copy would stall on the stores that have just initialised it.
pub(crate) struct Delivery<'a> {
    nodes: &'a [*mut raftcore_node],
    rest: Option<Box<Rest<'a>>>,
}

/// State that most deliveries do not need.
#[derive(Default)]
struct Rest<'a> {
    /// Messages that are deferred until the sender's lock is released, and all messages after them.
    /// A thread must not hold one node's lock while it waits for another or runs a callback.
    late: Vec<(&'a Handle, Message)>,
    /// The first failure, which is the one that is reported.
    failure: Option<Failure>,
}

impl<'a> Delivery<'a> {
    /// # Safety
    /// As for [`crate::node::locked_node::of`], for each node that is not NULL, for `'a`.
    #[inline]
    pub(crate) const unsafe fn to(nodes: &'a [*mut raftcore_node]) -> Self {
        Self { nodes, rest: None }
    }

    /// Checks that no node was destroyed. Only a debug build can detect that.
    pub(crate) fn check(nodes: &[*mut raftcore_node]) -> Result<(), Failure> {
        if !cfg!(debug_assertions) {
            return Ok(());
        }
        let mut nodes = nodes.iter().filter(|node| !node.is_null());
        nodes.try_for_each(|node| live_objects::check(*node, "node"))
    }

    /// Returns the node with this member id.
    #[inline]
    pub(crate) fn find(&self, id: NodeId) -> Option<&'a Handle> {
        // SAFETY: guaranteed by the caller of `Delivery::to`.
        let mut living = self.nodes.iter().filter_map(|node| unsafe { node.as_ref() });
        living.find_map(|node| (node.handle.id == id).then_some(&node.handle))
    }

    /// Steps a message now, or defers it. A closure builds the message in place, to avoid a copy.
    #[inline]
    pub(crate) fn hand(&mut self, to: &'a Handle, message: impl FnOnce() -> Message) {
        if self.rest.is_none()
            && let Some(to) = to.try_lock()
        {
            if let Err(failure) = to.with_unheard(|to| to.step_shared(message)) {
                self.note(failure);
            }
        } else {
            self.hand_later(to, message());
        }
    }

    #[cold]
    fn hand_later(&mut self, to: &'a Handle, message: Message) {
        self.rest.get_or_insert_default().late.push((to, message));
    }

    #[cold]
    fn note(&mut self, failure: Failure) {
        self.rest.get_or_insert_default().failure.get_or_insert(failure);
    }

    /// Removes and delivers the messages whose receivers are among the nodes.
    #[inline]
    pub(crate) fn take_from(&mut self, messages: &mut Vec<Message>) {
        if !messages.is_empty() {
            self.take_some(messages);
        }
    }

    /// Moves each message once, straight from the list. `drain` would add a second copy, which
    /// stalls on the first.
    #[inline(never)]
    fn take_some(&mut self, messages: &mut Vec<Message>) {
        let count = messages.len();
        let mut kept = 0;
        // SAFETY: the list's length is zero while each message is moved out once. The messages that
        // stay are moved to the front, and the length is set to their number at the end.
        unsafe {
            messages.set_len(0);
            let first = messages.as_mut_ptr();
            for at in 0..count {
                let message = first.add(at);
                if let Some(to) = self.find((*message).to) {
                    self.hand(to, || message.read());
                } else {
                    first.add(kept).copy_from(message, 1);
                    kept += 1;
                }
            }
            messages.set_len(kept);
        }
    }

    /// Steps the deferred messages, and returns the first failure. The caller must hold no lock.
    #[inline]
    pub(crate) fn finish(&mut self) -> Result<(), Failure> {
        match self.rest.take() {
            None => Ok(()),
            Some(rest) => rest.finish(),
        }
    }
}

impl Rest<'_> {
    #[cold]
    fn finish(mut self) -> Result<(), Failure> {
        for (to, message) in std::mem::take(&mut self.late) {
            if let Err(failure) = to.call(|to| to.step_shared(|| message)) {
                self.failure.get_or_insert(failure);
            }
        }
        self.failure.map_or(Ok(()), Err)
    }
}
