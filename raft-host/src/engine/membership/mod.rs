//! The rules for creating and joining a group, and for changing its members. The rules have no side
//! effects: the `group` module gathers their inputs and executes their decisions.

pub(crate) mod admission;
pub(crate) mod changes;
pub(crate) mod founding;
pub(crate) mod joining;
pub(crate) mod orders;
