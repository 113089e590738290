//! The handles that a program calls: `Host`, `Group` and `Session`. Their methods check the
//! arguments, and queue calls for the engine. Each file has the methods of one subject.

mod background;
mod backup;
pub mod binding;
pub(crate) mod group;
pub(crate) mod host;
mod inquiries;
pub(crate) mod leader_task;
mod members;
pub(crate) mod opening;
mod own_member;
mod reads;
pub(crate) mod session;
mod stored;
#[cfg(unix)]
mod tool;
