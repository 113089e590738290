//! Calls of the program: each goes to its group, opens one, or closes the host.

use super::group::Group;
use super::proposals::Waiting;
use super::reads::Query;
use super::{Ask, Closing, Engine, Environment, Request};
use crate::error::{Error, ErrorKind};

impl Engine {
    pub(super) fn take_requests(&mut self, env: &mut dyn Environment) {
        let mut requests = std::mem::take(&mut self.requests);
        env.take_requests(&mut requests);
        requests.drain(..).for_each(|request| self.on_request(request));
        self.requests = requests;
    }

    fn on_request(&mut self, request: Request) {
        let Request { group: id, call, deadline, what } = request;
        if let Some(reason) = &self.stopped {
            self.common.answers.push((call, Err(Error::stopped(reason.clone()))));
            return;
        }
        match what {
            Ask::Open(machine) => {
                match self.open_group(id, machine) {
                    Ok(group) if group.machine.is_none() => group.opening = Some(call),
                    Ok(_) => self.common.answers.push((call, Ok(Vec::new()))),
                    Err(error) => self.common.answers.push((call, Err(error))),
                }
                return;
            }
            Ask::Close => {
                let led = self.groups.values().filter(|group| group.is_leader());
                let led = led.map(|group| group.id).collect();
                self.closing = Some(Closing { call, deadline, led });
                self.next_tick = self.common.now;
                return;
            }
            _ => {}
        }
        let Some(group) = self.groups.get_mut(&id) else {
            let error = Error::misuse(format!("group {id} is not open"));
            self.common.answers.push((call, Err(error)));
            return;
        };
        if let Some(reason) = &group.stopped {
            self.common.answers.push((call, Err(Error::stopped(reason.clone()))));
            return;
        }
        let waiting_bytes = group.proposals.bytes() + group.reads.bytes();
        let is_full = waiting_bytes > self.common.options.max_waiting_bytes;
        let result = match what {
            Ask::Propose(..) | Ask::Read(_) if is_full => {
                Err("too many calls wait on this host".to_owned())
            }
            Ask::Propose(kind, command) => {
                group.proposals.push(Waiting::new(call, kind, command, deadline));
                Ok(())
            }
            Ask::Read(query) => {
                group.reads.push(Query { call, query, deadline });
                Ok(())
            }
            Ask::Transfer(host) => group.transfer_to(host, call, deadline),
            Ask::Open(_) | Ask::Close => Ok(()),
        };
        if let Err(reason) = result {
            self.common.answers.push((call, Err(Error::new(ErrorKind::NotAccepted, reason))));
        }
    }

    fn open_group(
        &mut self,
        id: u64,
        machine: Box<dyn crate::state_machine::StateMachine>,
    ) -> Result<&mut Group, Error> {
        if id == super::HOST_GROUP {
            return Err(Error::misuse("group 0 belongs to the host"));
        }
        if self.groups.contains_key(&id) {
            return Err(Error::misuse(format!("group {id} is open already")));
        }
        let group = Group::open(id, machine, &mut self.common).map_err(Error::stopped)?;
        let status = group.status(&self.common);
        self.common.publish(status);
        Ok(self.groups.entry(id).or_insert(Box::new(group)))
    }

    /// Answers the call that closes the host, once other hosts lead or its time is over.
    pub(super) fn finish_closing(&mut self) {
        let own = self.common.host;
        // Until the successor is known, the vote of this host may be missing.
        let has_successor = |group: &Group| {
            group.leader().is_some_and(|host| host != own || !group.has_other_voters())
        };
        let Some(closing) = self.closing.take_if(|closing| {
            let mut led = closing.led.iter().filter_map(|id| self.groups.get(id));
            self.common.now >= closing.deadline
                || led.all(|group| group.stopped.is_some() || has_successor(group))
        }) else {
            return;
        };
        self.each_group(|group, _| group.persist());
        // The record of the last snapshot may still wait for the next command.
        if let Err(error) = self.common.folder.sync() {
            self.on_log_error(&error);
        }
        self.each_group(|group, common| {
            let status = group.status(common);
            common.publish(status);
            Ok(())
        });
        self.common.answers.push((closing.call, Ok(Vec::new())));
    }
}
