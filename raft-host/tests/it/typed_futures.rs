//! Tests of what the guide tells async programs about typed groups.

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::Duration;

use raftcore_host::typed::{ApplyError, Group, StateMachine};
use raftcore_host::{At, Error, ErrorKind};
use serde::{Deserialize, Serialize};

use crate::futures::{finish, poll_until};
use crate::support::{Cluster, wait_for};

#[derive(Default, Serialize, Deserialize)]
struct Store(BTreeMap<String, String>);

impl Store {
    fn get(&self, key: &str) -> Option<String> {
        self.0.get(key).cloned()
    }
}

impl StateMachine for Store {
    type Command = (String, String);
    type Output = ();
    type Rejection = ();

    fn apply(&mut self, (key, value): Self::Command, _: At) -> Result<(), ApplyError<()>> {
        self.0.insert(key, value);
        Ok(())
    }
}

// ANCHOR: watch
async fn changed(
    mut store: Group<Store>,
    key: String,
    known: Option<String>,
) -> Result<Option<String>, Error> {
    loop {
        let (index, key) = (store.index(), key.clone());
        let value = store.read_async(move |store| store.get(&key)).await?;
        if value != known {
            return Ok(value);
        }
        store = store.local(store.wait_for_newer_async(index).await?);
    }
}
// ANCHOR_END: watch

fn put(key: &str) -> (String, String) {
    (key.to_owned(), "value".to_owned())
}

#[test]
fn the_guides_watch_ends_when_its_key_changes_or_at_the_timeout() {
    let cluster = Cluster::founded(&[1, 2]);
    let [one, two] = [1, 2].map(|id| cluster.host(id).typed_group(2, Store::default()).unwrap());
    let mut watch = pin!(changed(two.clone(), "key".to_owned(), None));
    for _ in 0..3 {
        one.propose(&put("other")).unwrap();
        two.barrier().unwrap();
        assert_eq!(poll_until(watch.as_mut(), || true), None);
    }
    one.propose(&put("key")).unwrap();
    assert_eq!(poll_until(watch, || false), Some(Ok(Some("value".to_owned()))));
    let idle = changed(two.with_timeout(Duration::from_millis(50)), "idle".to_owned(), None);
    assert_eq!(finish(idle).unwrap_err().kind, ErrorKind::NotAccepted);
}

#[test]
fn a_dropped_proposal_is_applied() {
    let cluster = Cluster::founded(&[1]);
    let store = cluster.host(1).typed_group(2, Store::default()).unwrap();
    drop(store.propose_async(&put("key")));
    wait_for("the command", || store.read(|store| store.get("key")).unwrap().is_some());
}

/// Each expectation is a warning, and so fails `make check`, if its future may be ignored silently.
#[expect(dead_code, reason = "only the compiler runs this test")]
fn a_forgotten_await_is_a_warning(host: &raftcore_host::Host, store: &Group<Store>) {
    #[expect(unused_must_use)]
    store.propose_async(&put("key"));
    #[expect(unused_must_use)]
    store.read_async(|_| ());
    #[expect(unused_must_use)]
    store.barrier_async();
    #[expect(unused_must_use)]
    store.session().unwrap().propose_async(&put("key"));
    #[expect(unused_must_use)]
    store.lead_async(async |_| ());
    #[expect(unused_must_use)]
    host.typed_group_async(2, Store::default());
}
