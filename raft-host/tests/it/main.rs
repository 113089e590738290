//! Hosts as their programs use them: real threads, sockets and disks.

mod basics;
mod connections;
mod disks;
mod folders;
mod machines;
mod members;
mod pair;
mod proxy;
mod recovery;
mod sessions;
mod snapshots;
mod support;
mod tls;
