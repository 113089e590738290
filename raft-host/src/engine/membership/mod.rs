//! The rules for founding, joining and changing a group. They decide, and have no side effects:
//! `group` gathers their inputs and carries out their results.

pub(crate) mod admission;
pub(crate) mod changes;
pub(crate) mod founding;
pub(crate) mod joining;
