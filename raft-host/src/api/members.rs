//! The `Group` methods that change a group's members.

use std::sync::Arc;
use std::time::Duration;

use crate::api::group::{Group, converting, number};
use crate::engine::{Ask, Awaited, CommandKind, check_host_id};
use crate::runtime::calls::Callback;
use crate::runtime::pending::{Pending, blocking};
use crate::types::address::{Address, check_length, parse_peer};
use crate::types::error::{Answer, Error, ErrorKind};
use crate::types::lock;
use crate::types::status::MemberStatus;

impl Group {
    /// Adds a host to the group, and returns its member number (Raft node id). The host receives
    /// the state, and becomes a voter when it has caught up. Until then it is a learner, and does
    /// not count for the quorum. The new host's process may be started before or after this call.
    ///
    /// If `host` is already a member, this call updates its address. If that member has lost its
    /// disk and runs on an empty data folder, the group also replaces it with a new member on the
    /// same host. The call then returns the old member number, and the status shows the new number.
    /// A group that still uses format version 1 for its replicated data cannot replace a member in
    /// this way: remove the host first.
    ///
    /// # Errors
    /// Fails with the same errors as [`propose`](Self::propose). Also returns
    /// [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) if the address is not `name:port`, or
    /// belongs to another member.
    pub fn add_member(&self, host: u64, address: &str) -> Result<u64, Error> {
        blocking(|| self.add_member_async(host, address))
    }

    /// As [`add_member`](Self::add_member), without waiting.
    pub fn add_member_async(&self, host: u64, address: &str) -> Pending<u64> {
        Pending::of(|callback| self.add_member_with(host, address, callback))
    }

    /// As [`add_member`](Self::add_member), with a callback for the result.
    pub fn add_member_with(&self, host: u64, address: &str, callback: Callback<u64>) {
        self.add(host, address, Role::Voter, callback);
    }

    /// As [`add_member`](Self::add_member), for a member that never votes. The learner has the
    /// whole state, and serves all calls. A later [`add_member`](Self::add_member) promotes it.
    ///
    /// # Errors
    /// Fails with the same errors as [`add_member`](Self::add_member). The call is also rejected if
    /// the host was added as a voter.
    pub fn add_learner(&self, host: u64, address: &str) -> Result<u64, Error> {
        blocking(|| self.add_learner_async(host, address))
    }

    /// As [`add_learner`](Self::add_learner), without waiting.
    pub fn add_learner_async(&self, host: u64, address: &str) -> Pending<u64> {
        Pending::of(|callback| self.add_learner_with(host, address, callback))
    }

    /// As [`add_learner`](Self::add_learner), with a callback for the result.
    pub fn add_learner_with(&self, host: u64, address: &str, callback: Callback<u64>) {
        self.add(host, address, Role::Learner, callback);
    }

    fn add(&self, host: u64, address: &str, role: Role, callback: Callback<u64>) {
        let address = address.trim();
        if let Err(error) = check_host_id(host).and_then(|()| self.parse_address(host, address)) {
            return callback(Err(error));
        }
        if self.check_address(host, address).is_ok() {
            return self.send_addition(host, address, role, callback);
        }
        // According to this host's status, a member already has the address. But the status may be
        // stale: a call on another host may have removed that member. So catch up with the group
        // and check again.
        let address = address.to_owned();
        self.catch_up(Box::new(move |group| {
            match group.and_then(|group| group.check_address(host, &address).map(|()| group)) {
                Ok(group) => group.send_addition(host, &address, role, callback),
                Err(error) => callback(Err(error)),
            }
        }));
    }

    fn send_addition(&self, host: u64, address: &str, role: Role, callback: Callback<u64>) {
        if let Some(mut removals) = self.link.removals() {
            removals.remove(&(self.id(), host));
        }
        let kind = match role {
            Role::Voter => CommandKind::AddMember,
            Role::Learner => CommandKind::AddLearner,
        };
        let command = crate::engine::add_member(host, address);
        self.send_command(kind, command, converting(callback, number));
    }

    /// Waits until this member's status reflects all membership changes that have been acknowledged
    /// so far, on any host. Then passes the callback a copy of this group handle, whose timeout is
    /// reduced by the time spent waiting.
    fn catch_up(&self, callback: Callback<Self>) {
        let group = self.clone();
        let began = self.link.now();
        self.start(
            Ask::CatchUpWithMembers,
            Box::new(move |answer: Answer| {
                let left = group.timeout.saturating_sub(group.link.now() - began);
                callback(answer.map(|_| group.with_timeout(left)));
            }),
        );
    }

    fn parse_address<'a>(&self, host: u64, text: &'a str) -> Result<Address<'a>, Error> {
        check_length(format_args!("the address of host {host}"), text).map_err(Error::misuse)?;
        let parsed = parse_peer(text, self.link.is_network_allowed);
        parsed.map_err(|cause| wrong_address(host, text, &cause))
    }

    /// Returns each member's host id and address. The status of a new group may not list its
    /// members or their addresses yet. The gaps are filled from `Options::members`.
    fn addresses(&self) -> Vec<(u64, String)> {
        let members = self.status().members;
        let first = &self.link.first_addresses;
        if members.is_empty() {
            return first.clone().into_iter().collect();
        }
        let address_of = |member: MemberStatus| {
            let first = first.get(&member.host).filter(|_| member.address.is_empty());
            (member.host, first.cloned().unwrap_or(member.address))
        };
        members.into_iter().map(address_of).collect()
    }

    /// Fails if another member has this address.
    fn check_address(&self, host: u64, text: &str) -> Result<(), Error> {
        // Ignore members that this host has asked to remove: the status still lists a member
        // briefly after `remove_member` has returned.
        let is_leaving =
            |other| self.link.removals().is_some_and(|it| it.contains(&(self.id(), other)));
        let owner = self.addresses().into_iter().find(|(other, known)| {
            Address::are_same(known, text) && *other != host && !is_leaving(*other)
        });
        owner.map_or(Ok(()), |(other, _)| {
            let cause = format!(
                "host {other} already has this address: use another address, or remove that \
                 host first"
            );
            Err(wrong_address(host, text, &cause))
        })
    }

    /// Removes a host from the group, even one that is permanently down. Once the call has
    /// returned, the removed host may be shut down. Removals take effect in the order of the calls.
    ///
    /// # Errors
    /// Fails with the same errors as [`propose`](Self::propose). The call is also rejected if
    /// `host` is not a member, or if a majority of the remaining voters would not be live. If the
    /// member to remove is ready (see `is_ready` in its status), a majority of the remaining voters
    /// must also be ready. If the member is not live and its host has been added again, the removal
    /// waits for that majority instead.
    pub fn remove_member(&self, host: u64) -> Result<(), Error> {
        blocking(|| self.remove_member_async(host))
    }

    /// As [`remove_member`](Self::remove_member), without waiting.
    pub fn remove_member_async(&self, host: u64) -> Pending<()> {
        Pending::of(|callback| self.remove_member_with(host, callback))
    }

    /// As [`remove_member`](Self::remove_member), with a callback for the result.
    pub fn remove_member_with(&self, host: u64, callback: Callback<()>) {
        let link = Arc::clone(&self.link);
        let removal = (self.id(), host);
        let is_first = link.removals().is_some_and(|mut removals| removals.insert(removal));
        let callback = move |answer: Answer| {
            // While a member is listed in `removals`, `check_address` treats its address as free. A
            // refused removal leaves the member in the group, so its entry in `removals` must be
            // deleted.
            let is_refused = answer.as_ref().is_err_and(|it| it.kind != ErrorKind::OutcomeUnknown);
            if is_first
                && is_refused
                && let Some(mut removals) = link.removals()
            {
                removals.remove(&removal);
            }
            callback(answer.map(drop));
        };
        let command = host.to_le_bytes().to_vec();
        self.send_command(CommandKind::RemoveMember, command, Box::new(callback));
    }

    /// Waits until an added host has become a voter.
    ///
    /// # Errors
    /// [`ErrorKind::OutcomeUnknown`] if the host is not promoted in time. The call can be retried.
    pub fn wait_until_voter(&self, host: u64) -> Result<(), Error> {
        blocking(|| self.wait_until_voter_async(host))
    }

    /// As [`wait_until_voter`](Self::wait_until_voter), without waiting.
    pub fn wait_until_voter_async(&self, host: u64) -> Pending<()> {
        Pending::cancellable(&self.link, |callback| self.wait_until_voter_with(host, callback))
    }

    /// As [`wait_until_voter`](Self::wait_until_voter), with a callback for the result.
    pub fn wait_until_voter_with(&self, host: u64, callback: Callback<()>) {
        if let Err(error) = check_host_id(host) {
            return callback(Err(error));
        }
        let what = Ask::WaitUntilVoter(host);
        self.start(what, converting(callback, drop));
    }

    /// Waits until the machine at `address` is the member on `host`, and has what is `awaited`.
    pub(crate) fn wait_until_at(
        &self,
        host: u64,
        address: &str,
        awaited: Awaited,
        done: Callback<()>,
    ) {
        let what = Ask::WaitUntilAt { host, address: address.into(), awaited };
        self.start(what, converting(done, drop));
    }

    /// Replaces the member `old` with the host `new`: adds `new` in the role of `old`, waits until
    /// the machine at `address` has that role, and removes `old` once `new` has the state. If `new`
    /// takes over the address of `old`, the removal comes first. `old` and `new` may be the same
    /// host, if its disk was lost, but not this host. The timeout covers all steps, so allow time
    /// for transferring a large state.
    ///
    /// # Errors
    /// Fails with the same errors as [`add_member`](Self::add_member) and
    /// [`remove_member`](Self::remove_member). After an unknown outcome the call can be retried; it
    /// resumes where it stopped.
    pub fn replace_member(&self, old: u64, new: u64, address: &str) -> Result<(), Error> {
        blocking(|| self.replace_member_async(old, new, address))
    }

    /// As [`replace_member`](Self::replace_member), without waiting.
    pub fn replace_member_async(&self, old: u64, new: u64, address: &str) -> Pending<()> {
        Pending::of(|callback| self.replace_member_with(old, new, address, callback))
    }

    /// As [`replace_member`](Self::replace_member), with a callback for the result.
    pub fn replace_member_with(&self, old: u64, new: u64, address: &str, callback: Callback<()>) {
        let address = address.trim().to_owned();
        if let Err(error) = self.check_replacement(old, new, &address) {
            return callback(Err(error));
        }
        // Bring the status up to date before planning the replacement: a plan based on a stale
        // status could leave `old` in the group.
        self.catch_up(Box::new(move |group| {
            match group.and_then(|group| Ok((group.plan_replacement(old, new, &address)?, group))) {
                Ok((steps, group)) => {
                    let began = group.link.now();
                    Replacement { group, began, old, new, address, steps, done: 0, callback }.run();
                }
                Err(error) => callback(Err(error)),
            }
        }));
    }

    fn check_replacement(&self, old: u64, new: u64, address: &str) -> Result<(), Error> {
        [old, new].into_iter().try_for_each(check_host_id)?;
        self.parse_address(new, address)?;
        // This host would wait for itself, and cannot always tell that the address is not its own.
        if old == new && new == self.link.host {
            return Err(Error::misuse(format!(
                "host {old} cannot replace itself under the same id: stop the old machine, and \
                 make the call on another member"
            )));
        }
        if self.status().members.is_empty() {
            let reason =
                "this host does not know the members yet: make the call on a host that is a member";
            return Err(Error::not_accepted(reason));
        }
        Ok(())
    }

    fn plan_replacement(&self, old: u64, new: u64, address: &str) -> Result<Vec<Step>, Error> {
        let members = self.status().members;
        let mut both = members.iter().filter(|it| [old, new].contains(&it.host)).peekable();
        if both.peek().is_none() {
            let reason = format!("host {old} is not a member: add host {new} with add_member");
            return Err(Error::rejected(reason.into_bytes()));
        }
        let add =
            Step::Add(if both.all(|it| it.never_votes) { Role::Learner } else { Role::Voter });
        Ok(match self.addresses().into_iter().find(|(host, _)| *host == old && old != new) {
            // The old host may still be running at the address.
            Some((_, known)) if Address::are_same(&known, address) => {
                vec![Step::Remove, add, Step::Wait(Awaited::RoleDespiteRefusals)]
            }
            Some(_) => vec![add, Step::Wait(Awaited::RoleAndState), Step::Remove],
            // Either the new host has the same id as `old`, or an earlier call has removed `old`.
            None => vec![add, Step::Wait(Awaited::Role)],
        })
    }
}

fn wrong_address(host: u64, text: &str, cause: &str) -> Error {
    Error::misuse(format!("the address \"{text}\" of host {host}: {cause}"))
}

/// The role that a new member is added with.
#[derive(Clone, Copy)]
enum Role {
    Voter,
    Learner,
}

#[derive(Clone, Copy)]
enum Step {
    Add(Role),
    Wait(Awaited),
    Remove,
}

/// A member replacement in progress.
struct Replacement {
    group: Group,
    began: Duration,
    old: u64,
    new: u64,
    address: String,
    steps: Vec<Step>,
    done: usize,
    callback: Callback<()>,
}

impl Replacement {
    fn run(self) {
        let Some(&step) = self.steps.get(self.done) else { return (self.callback)(Ok(())) };
        let elapsed = self.group.link.now() - self.began;
        let group = self.group.with_timeout(self.group.timeout.saturating_sub(elapsed));
        let Self { old, new, .. } = self;
        let address = self.address.clone();
        let next: Callback<()> = Box::new(|answer| self.on_step(answer));
        match step {
            Step::Add(role) => group.add(new, &address, role, Box::new(|it| next(it.map(drop)))),
            Step::Wait(awaited) => group.wait_until_at(new, &address, awaited, next),
            Step::Remove => group.remove_member_with(old, next),
        }
    }

    fn on_step(mut self, answer: Answer<()>) {
        match answer {
            Ok(()) => {
                if let Some(tool) = &self.group.tool {
                    let (host, done) = match self.steps[self.done] {
                        Step::Add(_) => (self.new, "was added"),
                        Step::Wait(_) => (self.new, "has its role"),
                        Step::Remove => (self.old, "was removed"),
                    };
                    lock(&tool.steps).push(format!("Group {}: host {host} {done}.", self.group.id));
                }
                self.done += 1;
                self.run();
            }
            Err(error) if self.done == 0 => (self.callback)(Err(error)),
            // An earlier step of the member replacement has succeeded, so report `OutcomeUnknown`.
            // Any other error kind would tell the caller that nothing has changed.
            Err(error) => {
                let reason =
                    format!("the replacement has begun but is not complete: {}", error.reason);
                (self.callback)(Err(Error { kind: ErrorKind::OutcomeUnknown, reason, ..error }));
            }
        }
    }
}
