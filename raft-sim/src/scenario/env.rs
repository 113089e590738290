//! The cluster of a scenario: its nodes, the messages in flight, and the output.
//!
//! The scenario commands are implemented in the other files of the `scenario` module, with related
//! commands in the same file.

use raftcore::wire::schema;
use raftcore::{LocalResponse, Message, Reply, describe};

use super::directive::{Failure, Outcome};
use super::node::TestNode;
use super::output::Output;

/// The state of a scenario.
#[derive(Default)]
pub(crate) struct Env {
    /// The nodes; node 1 is at index 0.
    pub(crate) nodes: Vec<TestNode>,
    /// The messages that are not delivered yet, for all receivers, oldest first.
    pub(crate) queue: Vec<Parcel>,
    /// The output of the current command.
    pub(crate) out: Output,
}

/// A message in flight to a node.
pub(crate) struct Parcel {
    /// The message in etcd's protobuf form (one struct for all message kinds), for printing.
    pub(crate) flat: schema::Message,
    pub(crate) content: Content,
}

/// A queued message. Its origin (a peer or local storage) determines which `Node` method receives
/// it.
pub(crate) enum Content {
    /// A message from another member.
    Peer(Message),
    /// A response from a storage thread of the receiver.
    Local(LocalResponse),
}

impl Parcel {
    /// Whether the message is local to its node, so that the network cannot drop it.
    pub(crate) fn is_local(&self) -> bool {
        matches!(self.content, Content::Local(_)) || self.flat.from == self.flat.to
    }

    /// Formats the message for the scenario's output.
    pub(crate) fn describe(&self) -> String {
        describe::message(&self.flat)
    }
}

impl From<Message> for Parcel {
    fn from(message: Message) -> Self {
        Self { flat: (&message).into(), content: Content::Peer(message) }
    }
}

impl From<Reply> for Parcel {
    fn from(reply: Reply) -> Self {
        match reply {
            Reply::Peer(message) => message.into(),
            Reply::Local(response) => {
                Self { flat: response.to_flat(), content: Content::Local(response) }
            }
        }
    }
}

impl Env {
    /// The node with this number.
    pub(crate) fn node(&mut self, id: u64) -> Result<&mut TestNode, Failure> {
        let place = id.checked_sub(1).and_then(|place| usize::try_from(place).ok());
        place
            .and_then(|place| self.nodes.get_mut(place))
            .ok_or_else(|| Failure::broken(format!("there is no node {id}")))
    }

    /// Runs `command` for each node in `ids`. If there are several nodes, each node's output gets a
    /// heading and is indented.
    pub(crate) fn for_each(
        &mut self,
        ids: &[u64],
        heading: &str,
        mut command: impl FnMut(&mut Self, u64) -> Outcome,
    ) -> Outcome {
        for id in ids {
            if ids.len() > 1 {
                self.under_heading(*id, heading, |env| command(env, *id))?;
            } else {
                command(self, *id)?;
            }
        }
        Ok(())
    }

    /// Runs a command with a heading and indented output.
    pub(crate) fn under_heading<T>(
        &mut self,
        id: u64,
        heading: &str,
        command: impl FnOnce(&mut Self) -> T,
    ) -> T {
        self.out.line(&format!("> {id} {heading}"));
        self.indented(command)
    }

    /// Runs a command and indents its output.
    pub(crate) fn indented<T>(&mut self, command: impl FnOnce(&mut Self) -> T) -> T {
        let mark = self.out.mark();
        let result = command(self);
        self.out.indent_from(mark);
        result
    }
}
