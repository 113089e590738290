//! The rules for founding, joining and changing a group. They have no side effects: `group` gathers
//! their inputs and executes their decisions.

pub(crate) mod admission;
pub(crate) mod changes;
pub(crate) mod founding;
pub(crate) mod joining;
