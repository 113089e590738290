//! `deliver-msgs`: delivers or drops messages.

use raftcore::{Body, Error, MessageKind, Refusal};

use super::directive::{Failure, Outcome, parsed};
use super::env::{Content, Env, Parcel};
use super::error;
use super::parser::Directive;

/// Whether to deliver or to drop the messages for one node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Recipient {
    pub(crate) id: u64,
    /// Drop the messages, except for storage responses and messages from the node to itself.
    pub(crate) drop: bool,
}

impl Env {
    /// `deliver-msgs ID… [drop=(ID,…)] [type=T]`
    pub(crate) fn deliver_msgs(&mut self, directive: &Directive) -> Outcome {
        let mut kind = None;
        let mut recipients: Vec<Recipient> = Vec::new();
        for arg in &directive.args {
            if arg.values.is_empty() {
                recipients.push(Recipient { id: parsed(&arg.key)?, drop: false });
            }
            for value in &arg.values {
                match arg.key.as_str() {
                    "drop" => {
                        let id = parsed(value)?;
                        if recipients.iter().any(|recipient| recipient.id == id) {
                            let problem = format!(
                                "messages for node {id} cannot be both delivered and dropped"
                            );
                            return Err(Failure::broken(problem));
                        }
                        recipients.push(Recipient { id, drop: true });
                    }
                    "type" => kind = Some(kind_of(value)?),
                    _ => {}
                }
            }
        }
        let mut handled = 0;
        for recipient in recipients {
            handled += self.deliver(recipient, kind)?;
        }
        if handled == 0 {
            self.out.line("no messages");
        }
        Ok(())
    }

    /// Delivers or drops the queued messages for `recipient`, oldest first. If `kind` is given,
    /// only messages of that kind are affected. Returns the number of messages handled.
    pub(crate) fn deliver(
        &mut self,
        recipient: Recipient,
        kind: Option<MessageKind>,
    ) -> Result<usize, Failure> {
        let is_meant = |parcel: &mut Parcel| {
            parcel.flat.to == recipient.id
                && !(recipient.drop && parcel.is_local())
                && kind.is_none_or(|kind| parcel.flat.kind == kind as i32)
        };
        let parcels: Vec<Parcel> = self.queue.extract_if(.., is_meant).collect();
        let count = parcels.len();
        for parcel in parcels {
            if recipient.drop {
                self.out.line(&format!("dropped: {}", parcel.describe()));
            } else {
                self.out.line(&parcel.describe());
                self.step(parcel)?;
            }
        }
        Ok(count)
    }

    /// Delivers a message, and prints the error if it is refused.
    fn step(&mut self, parcel: Parcel) -> Outcome {
        let node = self.node(parcel.flat.to)?.up()?;
        let (is_proposal, result) = match parcel.content {
            Content::Peer(message) => {
                (matches!(message.body, Body::Propose(_)), node.step(message))
            }
            Content::Local(response) => {
                // A node addresses some responses to itself. In etcd, a node that was removed from
                // the group refuses these responses, because their sender is no longer a member.
                // raftcore's core returns no error in this case, so imitate etcd's error.
                let own = node.id();
                let is_stranger = !node.status().membership.contains(own);
                let refused = parcel.flat.from == own.get() && is_stranger;
                let result = node.storage_response(response);
                (false, if refused { Err(Refusal::NotAMember(own).into()) } else { result })
            }
        };
        match result {
            // Only a dropped proposal is reported. Other dropped requests print nothing.
            Err(Error::Dropped(_)) if !is_proposal => {}
            Err(error) => self.out.line(&error::text(&error)),
            Ok(_) => {}
        }
        Ok(())
    }
}

/// The message kind with this name.
fn kind_of(name: &str) -> Result<MessageKind, Failure> {
    (0..MessageKind::COUNT as i32)
        .filter_map(MessageKind::from_number)
        .find(|kind| kind.wire_name() == name)
        .ok_or_else(|| Failure::broken(format!("there is no message type {name}")))
}
