//! A single-member group that survives a crash of its process. The crate `raftcore-log` persists
//! each Ready, and reads the log back at the next start.
//!
//! Run this example with `cargo run -p raftcore-log --example durable`. An application that has its
//! own database can store each Ready in that database instead, as `examples/core/kv-c` does.

use std::error::Error;
use std::path::Path;

use bytes::Bytes;
use raftcore::{ConfState, Config, Index, Node, Peer};
use raftcore_log::GroupStorage;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

fn main() -> Result<()> {
    let folder = std::env::temp_dir().join(format!("raftcore-durable-{}", std::process::id()));

    let mut first = Member::start(&folder)?;
    for word in ["one", "two", "three"] {
        first.node.propose(word)?;
        first.run()?;
    }
    println!("first run: applied {:?}", first.applied);
    drop(first);

    // Start the member a second time, as after a crash. It has only the files on disk to start
    // from.
    let mut second = Member::start(&folder)?;
    second.node.propose("four")?;
    second.run()?;
    println!("second run: applied {:?}", second.applied);
    assert_eq!(second.applied, ["one", "two", "three", "four"]);
    std::fs::remove_dir_all(&folder)?;
    Ok(())
}

struct Member {
    node: Node<GroupStorage>,
    applied: Vec<Bytes>,
}

impl Member {
    /// Bootstraps a single-member group in a new data folder, or resumes from the stored log.
    fn start(folder: &Path) -> Result<Self> {
        let storage = raftcore_log::open(folder, ConfState::default())?;
        let mut node = Node::new(&Config::new(1, 42), storage)?;
        if node.status().last_index == Index::ZERO {
            node.bootstrap(&[Peer { id: node.id(), context: Bytes::new() }])?;
        }
        let mut member = Self { node, applied: Vec::new() };
        // A node can campaign only after it has applied the membership changes of the bootstrap.
        member.run()?;
        // Campaign at once: a group's only voter need not wait for an election timeout.
        member.node.campaign()?;
        member.run()?;
        Ok(member)
    }

    fn run(&mut self) -> Result<()> {
        while let Some(ready) = self.node.ready()? {
            assert!(ready.snapshot.is_none(), "only a leader that compacts its log sends one");
            // A group with several members would send `ready.messages` at this point. These
            // messages need not wait for the disk write.
            self.node.storage().persist(&ready)?;
            // A group with several members would send `ready.messages_after_sync` at this point.
            // These messages must wait until the Ready is on disk.
            for entry in &ready.committed {
                if entry.is_conf_change() {
                    self.node.apply_conf_change_entry(entry)?;
                } else if !entry.data.is_empty() {
                    self.applied.push(entry.data.clone());
                }
            }
            self.node.advance(ready)?;
        }
        Ok(())
    }
}
