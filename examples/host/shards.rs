//! A store that splits its keys over 16 Raft groups. The leaders are spread over three processes.
//!
//! Run `shards 1`, `shards 2` and `shards 3` in the same directory to form the cluster. Each
//! process takes commands from standard input: `put KEY VALUE`, `get KEY`, `count`, and `leaders`,
//! which prints the host that leads each group.

use std::collections::BTreeMap;
use std::error::Error;
use std::io;
use std::time::Duration;

use raftcore_host::typed::{ApplyError, Group, NewGroup, StateMachine};
use raftcore_host::{At, Host, Options};
use serde::{Deserialize, Serialize};

/// The number of shards decides where a key is stored, so it must never change.
const SHARDS: u32 = 16;

/// The keys of one group.
#[derive(Default, Serialize, Deserialize)]
struct Shard {
    values: BTreeMap<String, String>,
}

#[derive(Debug, Serialize, Deserialize)]
enum Command {
    Put { key: String, value: String },
}

impl StateMachine for Shard {
    type Command = Command;
    type Output = ();
    type Rejection = ();

    fn apply(&mut self, command: Command, _: At) -> Result<(), ApplyError<()>> {
        let Command::Put { key, value } = command;
        self.values.insert(key, value);
        Ok(())
    }
}

// ANCHOR: store
struct Store {
    shards: Vec<Group<Shard>>,
}

impl Store {
    fn open(host: &Host) -> Result<Self, Box<dyn Error>> {
        let groups = (1..=SHARDS).map(|id| NewGroup::new(id.into(), Shard::default()));
        Ok(Self { shards: host.typed_groups(groups)? })
    }

    /// Returns the group that stores `key`. It uses CRC32C, which unlike the hash of a `HashMap` is
    /// the same in every process and release.
    fn shard_of(&self, key: &str) -> &Group<Shard> {
        &self.shards[(crc32c::crc32c(key.as_bytes()) % SHARDS) as usize]
    }

    fn put(&self, key: &str, value: &str) -> Result<(), Box<dyn Error>> {
        let command = Command::Put { key: key.to_owned(), value: value.to_owned() };
        Ok(self.shard_of(key).propose(&command)?)
    }

    fn get(&self, key: &str) -> Result<Option<String>, Box<dyn Error>> {
        let wanted = key.to_owned();
        Ok(self.shard_of(key).read(move |shard| shard.values.get(&wanted).cloned())?)
    }

    /// Reads all groups concurrently. The total is not an atomic view across groups.
    fn count(&self) -> Result<usize, Box<dyn Error>> {
        let ask = |group: &Group<Shard>| group.read_async(|shard| shard.values.len());
        let counts: Vec<_> = self.shards.iter().map(ask).collect();
        counts.into_iter().map(|count| Ok(count.wait()?)).sum()
    }
}
// ANCHOR_END: store

fn execute(store: &Store, line: &str) -> Result<String, Box<dyn Error>> {
    match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["put", key, value] => store.put(key, value).map(|()| "ok".to_owned()),
        ["get", key] => Ok(store.get(key)?.ok_or("no such key")?),
        ["count"] => Ok(store.count()?.to_string()),
        ["leaders"] => {
            let leaders = store.shards.iter().map(|group| group.status().leader.unwrap_or(0));
            Ok(format!("{:?}", leaders.collect::<Vec<_>>()))
        }
        _ => Err("the commands are: put KEY VALUE, get KEY, count, leaders".into()),
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let id: u64 = std::env::args().nth(1).ok_or("usage: shards ID")?.parse()?;
    let members = (1..=3).map(|id| (id, format!("127.0.0.1:{}", 7100 + id)));
    let mut options = Options::new(id, members);
    options.balance_leaders = true;
    // Commands wait during a check. For a large state, implement `freeze_digest`.
    options.verify_interval = Some(Duration::from_secs(60));
    let host = Host::open(format!("shards-{id}"), &options)?;
    let store = Store::open(&host)?;
    for line in io::stdin().lines() {
        println!("{}", execute(&store, &line?).unwrap_or_else(|error| error.to_string()));
    }
    host.close();
    Ok(())
}
