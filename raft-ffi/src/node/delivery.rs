//! Delivers messages between nodes in the same process, without copying their payloads.

use raftcore::{Message, NodeId};

use crate::abi::failure::Failure;
use crate::abi::live_objects;
use crate::node::locked_node::Handle;
use crate::node::locked_node::raftcore_node;

/// Delivers messages to a list of nodes in this process. For speed, do not move this struct after
/// constructing it. A move reads the fields right after they were written, which stalls the CPU.
pub(crate) struct Delivery<'a> {
    nodes: &'a [*mut raftcore_node],
    rest: Option<Box<Rest<'a>>>,
}

/// The rarely needed part of a `Delivery`: deferred messages and the first error.
#[derive(Default)]
struct Rest<'a> {
    /// Messages that are deferred until the sender's lock is released. A thread must not hold one
    /// node's lock while it waits for another node's lock or runs a callback. Once one message is
    /// deferred, all later messages are deferred too.
    late: Vec<(&'a Handle, Message)>,
    /// The first failure, which is the one that is reported.
    failure: Option<Failure>,
}

impl<'a> Delivery<'a> {
    /// # Safety
    /// Each non-NULL pointer in `nodes` must meet the safety requirements of
    /// [`crate::node::locked_node::of`] for the lifetime `'a`.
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

    /// Delivers a message to the node `to`, either now or later in `finish`. Delivery is deferred
    /// if the node is locked, has storage callbacks, or must notify a listener such as a waiting
    /// thread. It is also deferred if an earlier delivery was deferred or has failed.
    #[inline]
    pub(crate) fn hand(&mut self, to: &'a Handle, message: &Message) {
        if self.rest.is_none()
            && let Some(to) = to.try_lock()
        {
            if let Err(failure) = to.with_unheard(|to| to.step_shared(message.clone())) {
                self.note(failure);
            }
        } else {
            self.hand_later(to, message.clone());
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

    /// Delivers the messages that are addressed to one of `self.nodes`, and removes them from
    /// `messages`.
    #[inline]
    pub(crate) fn take_from(&mut self, messages: &mut Vec<Message>) {
        messages.retain(|message| {
            let Some(to) = self.find(message.to) else { return true };
            self.hand(to, message);
            false
        });
    }

    /// Delivers the deferred messages, and returns the first failure. The caller must hold no lock.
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
            if let Err(failure) = to.call(|to| to.step_shared(message)) {
                self.failure.get_or_insert(failure);
            }
        }
        self.failure.map_or(Ok(()), Err)
    }
}
