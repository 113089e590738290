//! Executes each `Call` on a node and storage of one library version, and collects the results.

use std::collections::VecDeque;
use std::sync::mpsc::{Receiver, channel};

use bytes::Bytes;

use super::library::{
    AppliedConfChange, Entry, Error, HardState, LocalResponse, Node, Peer, Ready, Reply,
    SnapshotStatus, StorageAppend, wire,
};
use super::store::{self, Store};
use super::values::{self, common, node_id, own, text};
use crate::call::{Answer, Call, NOTHING_TO_DO, NodeCall, Setting, Subject};

pub struct Member<S: Store> {
    /// The disk and the storage. A running node works on its own clone of the storage, so the
    /// storage in this field may then be out of date.
    storage: Option<(S::Disk, S)>,
    running: Option<Running<S>>,
}

struct Running<S: Store> {
    node: Node<S>,
    events: Receiver<String>,
    ready: Option<Ready>,
    /// The latest hard state: the node's at its start, then that of the Readies.
    hard_state: HardState,
    /// Whether `ready` repeats that hard state for a membership change. It is not written again, so
    /// that the nth `Persist` writes the same in every version.
    is_repeated: bool,
    to_append: VecDeque<StorageAppend>,
    appended: VecDeque<LocalResponse>,
    applied: VecDeque<LocalResponse>,
    last_response: Option<LocalResponse>,
}

impl<S: Store> Member<S> {
    pub fn new() -> Self {
        Self { storage: None, running: None }
    }

    fn storage(&mut self) -> &mut S {
        match &mut self.running {
            Some(running) => running.node.storage_mut(),
            None => &mut self.storage.as_mut().expect("NewStorage comes first").1,
        }
    }

    fn start(&mut self, id: u64, seed: u64, options: &[Setting]) -> Result<(), Error> {
        let mut node = Node::new(&values::config(id, seed, options), self.storage().clone())?;
        let (sender, events) = channel();
        node.set_observer(Some(Box::new(move |event| drop(sender.send(text(event))))));
        let [appended, applied] = Default::default();
        let (to_append, ready, last_response) = Default::default();
        let hard_state = node.hard_state();
        self.running = Some(Running {
            node,
            events,
            ready,
            hard_state,
            is_repeated: false,
            to_append,
            appended,
            applied,
            last_response,
        });
        Ok(())
    }

    fn stop(&mut self) {
        let storage = self.storage().clone();
        self.running = None;
        let disk = self.storage.take().map(|(disk, _)| disk).expect("NewStorage comes first");
        let storage = storage.reopen(&disk);
        self.storage = Some((disk, storage));
    }
}

impl<S: Store> Subject for Member<S> {
    fn call(&mut self, call: &Call) -> Answer {
        let mut answer = Answer::default();
        match call {
            Call::NewStorage(members) => {
                *self = Self { storage: Some(S::create(own::members(members))), running: None };
            }
            Call::Start { id, seed, options } => {
                answer.result = text(self.start(*id, *seed, options));
            }
            Call::Stop => self.stop(),
            Call::Storage(call) => answer.result = store::call(self.storage(), call, &mut answer),
            Call::Node(call) => {
                if let Some(running) = &mut self.running {
                    answer.result = running.call(call, &mut answer);
                }
            }
        }
        if let Some(running) = &self.running {
            answer.events = running.events.try_iter().collect();
            answer.status = Some(values::status(&running.node));
        }
        if matches!(call, Call::Node(NodeCall::Persist)) || !matches!(call, Call::Node(_)) {
            answer.stored = Some(values::stored(self.storage()));
        }
        answer
    }
}

impl<S: Store> Running<S> {
    fn call(&mut self, call: &NodeCall, answer: &mut Answer) -> String {
        let node = &mut self.node;
        let change_in = |entry| {
            let change = wire::decode_conf_change(&own::entry(entry));
            change.ok().flatten().expect("the entry must contain a membership change")
        };
        match call {
            NodeCall::Bootstrap(ids) => {
                let peer = |&id| Peer { id: node_id(id), context: Bytes::new() };
                text(node.bootstrap(&ids.iter().map(peer).collect::<Vec<_>>()))
            }
            NodeCall::Tick => text(node.tick()),
            NodeCall::TickQuiesced => {
                node.tick_quiesced();
                text(())
            }
            NodeCall::Campaign => text(node.campaign()),
            NodeCall::Step(message) => text(node.step_encoded(message.0.clone())),
            NodeCall::Propose(data) => text(node.propose(data.clone())),
            NodeCall::ProposeMany(payloads) => text(node.propose_many(payloads.clone())),
            NodeCall::ProposeChange(entry) => text(node.propose_conf_change(&change_in(entry))),
            NodeCall::ProposeEncodedChange(entry) => {
                text(super::encoded::propose(node, own::entry(entry)))
            }
            NodeCall::ApplyChange(entry) => {
                changed(node.apply_conf_change(&change_in(entry).into()), answer)
            }
            NodeCall::ApplyChangeEntry(entry) => {
                changed(node.apply_conf_change_entry(&own::entry(entry)), answer)
            }
            NodeCall::ReadIndex(context) => text(node.read_index(context.clone())),
            NodeCall::TransferLeader(to) => text(node.transfer_leader(node_id(*to))),
            NodeCall::ForgetLeader => text(node.forget_leader()),
            NodeCall::ReportUnreachable(id) => text(node.report_unreachable(node_id(*id))),
            NodeCall::ReportSnapshot { to, has_failed } => {
                let status =
                    if *has_failed { SnapshotStatus::Failed } else { SnapshotStatus::Finished };
                text(node.report_snapshot(node_id(*to), status))
            }
            NodeCall::Ready => self.take_ready(answer),
            NodeCall::Persist => self.persist(answer),
            NodeCall::Advance => text(node.advance(self.ready.clone().unwrap_or_default())),
            NodeCall::Appended => self.respond(|running| running.appended.pop_front()),
            NodeCall::Applied => self.respond(|running| running.applied.pop_front()),
            NodeCall::RepeatResponse => self.respond(|running| running.last_response.take()),
            NodeCall::Later(call) => text(super::later::call(node, call)),
        }
    }

    fn take_ready(&mut self, answer: &mut Answer) -> String {
        let ready = match self.node.ready() {
            Ok(Some(ready)) => ready,
            other => return text(other.map(|_| None::<()>)),
        };
        answer.ready = Some(values::ready(&ready));
        answer.sent.extend(ready.messages.iter().map(|message| values::sent(message, false)));
        answer.sent.extend(ready.messages_after_sync.iter().map(|late| values::sent(late, true)));
        // A failed `advance` returns the same Ready again.
        if self.ready.as_ref().is_none_or(|last| last.number() != ready.number()) {
            self.is_repeated = ready.hard_state == Some(self.hard_state)
                && ready.committed.iter().any(Entry::is_conf_change);
            self.hard_state = ready.hard_state.unwrap_or(self.hard_state);
        }
        let mut append = ready.append.clone();
        if self.is_repeated {
            append = append.filter(|work| !work.entries.is_empty() || !work.replies.is_empty());
            append.iter_mut().for_each(|work| work.hard_state = None);
        }
        self.to_append.extend(append);
        self.applied.extend(ready.apply.as_ref().map(|work| work.reply.clone()));
        self.ready = Some(ready);
        "Ok(Some)".into()
    }

    fn persist(&mut self, answer: &mut Answer) -> String {
        let storage = self.node.storage_mut();
        let Some(work) = self.to_append.pop_front() else {
            let Some(mut ready) = self.ready.clone() else { return NOTHING_TO_DO.into() };
            if self.is_repeated {
                ready.hard_state = None;
                ready.append.take_if(|work| work.entries.is_empty() && work.replies.is_empty());
            }
            if ready.append.is_some() {
                return NOTHING_TO_DO.into();
            }
            return storage.write_ready(&ready);
        };
        let result = storage.write_work(&work);
        for reply in work.replies {
            match reply {
                Reply::Peer(message) => answer.sent.push(values::sent(&message, true)),
                Reply::Local(response) => self.appended.push_back(response),
            }
        }
        result
    }

    fn respond(&mut self, take: impl FnOnce(&mut Self) -> Option<LocalResponse>) -> String {
        let Some(response) = take(self) else { return NOTHING_TO_DO.into() };
        self.last_response = Some(response.clone());
        text(self.node.storage_response(response))
    }
}

fn changed(result: Result<AppliedConfChange, Error>, answer: &mut Answer) -> String {
    answer.members = result.as_ref().ok().map(|applied| common::members(&applied.conf_state));
    text(result.map(|applied| (applied.overtaken, applied.skipped)))
}
