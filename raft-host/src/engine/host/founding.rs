//! An operator's order to found all groups that wait on this host. `membership::orders` says when
//! a founder needs one.

use std::time::Duration;

use super::Engine;
use crate::engine::ids::{CallId, Caller};
use crate::types::error::Error;

impl Engine {
    /// Accepts an order, unless a host has objected to any of the groups: if one of them has
    /// existed, the others may have too.
    pub(super) fn order_founding(
        &mut self,
        caller: Caller,
        deadline: Duration,
    ) -> Result<(), Error> {
        let ids = self.groups.ticked_ids();
        if let Some(refusal) = ids.iter().find_map(|id| self.groups.get(*id)?.refusal_to_found()) {
            return Err(refusal);
        }
        self.context.orders.add(caller, deadline);
        for id in ids {
            self.groups.touch(id).into_iter().for_each(|it| it.confirm_again(&mut self.context));
        }
        Ok(())
    }

    /// Ends the orders once no group waits and the new groups are durable, or at their deadline.
    pub(super) fn continue_orders(&mut self) {
        if self.context.orders.callers().len() == 0 {
            return;
        }
        let context = &self.context;
        let mut ids = self.groups.ticked_ids().into_iter();
        let delay = ids.find_map(|id| self.groups.get(id)?.delay_of_founding(context));
        let now = context.now();
        let is_durable = !context.disk.must_block();
        let context = &mut self.context;
        let error = match delay {
            None if is_durable => return context.orders.end_all(|| Ok(vec![]), &mut context.out),
            None => Error::unknown("the groups are not on the disk yet: check its free space"),
            Some(error) => error,
        };
        context.orders.end(|_, deadline| deadline <= now, || Err(error.clone()), &mut context.out);
    }

    pub(super) fn withdraw_order(&mut self, call: CallId) {
        let withdrawn = || Err(Error::not_accepted("the call was withdrawn"));
        let context = &mut self.context;
        context.orders.end(|caller, _| caller == Some(call), withdrawn, &mut context.out);
    }
}
