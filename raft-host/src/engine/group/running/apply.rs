//! Applies committed entries to the member table and the Raft configuration, and completes the
//! calls that proposed them. The commands in these entries have already been applied to the state
//! machine, by a job in `machine::apply`.

use raftcore::{Entry, Index};

use super::Running;
use crate::engine::commands::proposals::Proposal;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::formats::FormatVersion;
use crate::engine::formats::command::{Command, CommandKind, Part};
use crate::engine::formats::decision::Decision;
use crate::engine::formats::entry::Contents;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::ids::MemberId;
use crate::engine::machine::apply::Application;
use crate::engine::rules::waits::{Until, Wait};
use crate::types::codec::Take;
use crate::types::error::{Answer, Error};

/// The command results from one applied batch ([`Application`]) that callers have not received yet.
struct Results {
    rest: std::vec::IntoIter<Answer>,
    has_member_requests: bool,
    /// An "outcome unknown" error, set if the state machine failed on a command. The callers of
    /// that command and of all later ones receive it. The outcome is unknown because other members
    /// may still apply those commands.
    unknown: Option<Error>,
}

impl Running {
    /// Called after these entries were applied to the state machine.
    pub(super) fn on_applied(
        &mut self,
        mut application: Application,
        context: &mut Context,
    ) -> Result<(), Failure> {
        let version = self.applied.state.machine_version;
        self.note_verdicts(&application, context)?;
        application.give_back(&mut self.applied.state);
        self.note_failure(&application, context)?;
        let (last, to_digest) = application.to_digest.take().unwrap_or((Index(u64::MAX), vec![]));
        let Application { batches, results, has_member_requests, mut failure, .. } = application;
        let unknown = |(_, it): &(_, Failure)| Error::unknown(it.to_string());
        let unknown = failure.as_ref().map(unknown);
        let mut results = Results { rest: results.into_iter(), has_member_requests, unknown };
        let mut unfinished = Vec::new();
        for batch in batches {
            for entry in batch.entries.iter().take_while(|entry| entry.index <= last) {
                // Skip entries that a restored snapshot already contains.
                if entry.index <= self.applied_index() {
                    continue;
                }
                let applied = match failure.take_if(|(index, _)| *index == entry.index) {
                    Some((_, failure)) => {
                        if let Ok(Contents::Commands(_, parts)) = Contents::of(entry) {
                            let _ = self.apply_commands(parts, &mut results, context);
                        }
                        Err(failure)
                    }
                    None => self.apply_entry(entry, &mut results, context),
                };
                applied.map_err(|failure| Failure::InEntry(entry.index, Box::new(failure)))?;
            }
            if unfinished.is_empty() && batch.entries.last().is_none_or(|it| it.index <= last) {
                self.on_page_applied(&batch, context);
                self.node.storage_response(batch.reply)?;
            } else {
                unfinished.push(batch);
            }
        }
        self.to_apply.splice(..0, unfinished);
        self.drop_lost_skips(context)?;
        let applied = self.applied_index().0;
        let commands = self.applied.state.commands;
        if !to_digest.is_empty() {
            self.digests.request(&to_digest, applied, &self.applied.state);
        }
        if self.applied.state.machine_version != version {
            context.publish(self.status(context));
        }
        if self.request_ids_ratio(context) > 0.8 {
            let reason = "the table of request ids is over 80 % full, and will refuse new ids: \
                          raise `max_request_bytes`, or shorten `request_window`";
            self.warn(context, reason);
        }
        context.out.publish_applied(self.tag.group, applied, commands);
        // Free the applied entries now, so that the next entries reuse their memory while it is
        // still in the CPU cache.
        self.storage.release_memory(self.needless_entries());
        Ok(())
    }

    fn apply_entry(
        &mut self,
        entry: &Entry,
        results: &mut Results,
        context: &mut Context,
    ) -> Result<(), Failure> {
        let changes_members = match Contents::of(entry)? {
            Contents::Empty => false,
            Contents::Configuration => {
                // Apply the change to the Raft node and to the host's member table separately. The
                // configuration that the node loaded from storage may already include the change,
                // while the member table does not.
                self.node.apply_conf_change_entry(entry)?;
                self.applied.on_configuration(entry);
                true
            }
            Contents::Decision(decision) => {
                self.apply_decision(decision, context);
                true
            }
            Contents::Commands(time, parts) => {
                self.clock.observe(time, context.now());
                self.apply_commands(parts, results, context)?
            }
        };
        let is_new_term = entry.term > self.applied.position.term;
        self.applied.position = entry.position();
        self.snapshots.on_applied(entry.data.len());
        self.backlog.on_applied(entry.data.len(), context);
        if is_new_term {
            self.calls.proposals.on_term_applied(entry.term.0);
            self.report_leader(context);
        }
        if changes_members {
            self.on_members_changed(context);
        }
        if changes_members || is_new_term {
            self.plan_again();
        }
        Ok(())
    }

    fn apply_decision(&mut self, decision: Decision, context: &mut Context) {
        let was_version_one = self.applied.state.version == FormatVersion::ONE;
        for member in self.applied.on_decision(&decision) {
            let notice = GroupFrame::Removed { member: member.id };
            self.send_frame(context, member.route(), notice);
        }
        match decision {
            // Replace a snapshot of format version 1, which may encode the state less exactly.
            Decision::RaiseVersion(..) if was_version_one && self.snapshots.has_any() => {
                self.snapshots.request();
            }
            Decision::RefuseRemoval { member, reason } => {
                let refusal = Err(Error::rejected(reason.into_bytes()));
                self.calls.waits.answer(Until::Removed(member), &refusal, &mut context.out);
            }
            _ => {}
        }
    }

    /// Completes the calls that proposed the commands in `parts`, and applies any membership
    /// requests among those commands. Returns whether there was such a request.
    fn apply_commands(
        &mut self,
        mut parts: Take<'_>,
        results: &mut Results,
        context: &mut Context,
    ) -> Result<bool, Failure> {
        let mut changes_members = false;
        while !parts.is_empty() {
            let mut part = Part::take(&mut parts).ok_or(Failure::UnknownFormat)?;
            let proposals =
                self.calls.proposals.take_callers(&part, &mut context.out).unwrap_or_default();
            for place in 0..part.count as usize {
                let mut result = results.rest.next();
                if results.has_member_requests
                    && let Some((kind, body)) = part.next().filter(|_| result.is_some())
                    && let Some(Command::Members(request)) = Command::read(kind, body)
                {
                    result = Some(self.applied.on_request(request));
                    changes_members = true;
                }
                let result = result.or_else(|| results.unknown.clone().map(Err));
                if let Some((proposal, result)) = proposals.get(place).zip(result) {
                    self.answer(proposal, result, context);
                }
            }
        }
        Ok(changes_members)
    }

    /// Completes the call that proposed a command. In format version 2 and later, applying a
    /// request to remove a member only starts the removal. That call keeps waiting until the member
    /// is gone from the member table, or the leader refuses the removal.
    fn answer(&mut self, proposal: &Proposal, result: Answer, context: &mut Context) {
        if proposal.kind == CommandKind::Timer {
            self.on_timer_applied(context);
        }
        if proposal.kind == CommandKind::RemoveMember
            && self.applied.state.version >= FormatVersion::TWO
            && let Ok(Ok(number)) = result.as_deref().map(<[u8; 8]>::try_from)
        {
            let until = Until::Removed(MemberId(u64::from_le_bytes(number)));
            self.calls.waits.push(Wait {
                caller: proposal.caller,
                deadline: proposal.deadline,
                until,
            });
        } else {
            proposal.answer(result, &mut context.out);
        }
    }
}
