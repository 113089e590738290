//! Tests typed snapshots, and the guide's advice for those that serde cannot read.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Read, Write};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};

use raftcore_host::testing::{Setup, Simulation};
use raftcore_host::typed::{ApplyError, Group, Snapshot, StateMachine};
use raftcore_host::{At, ErrorKind, Frozen};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize};

use crate::support::Cluster;

trait Value: Clone + Serialize + DeserializeOwned + Send + 'static {}

impl<T: Clone + Serialize + DeserializeOwned + Send + 'static> Value for T {}

const DIRECT: u8 = 0;
const FROZEN: u8 = 1;
const ENCODED_IN_FREEZE: u8 = 2;

/// Holds a value from its start, and counts commands. `HOW` says how it makes a snapshot.
#[derive(Clone, Serialize, Deserialize)]
struct Holder<T, const HOW: u8 = DIRECT> {
    value: T,
    commands: u64,
}

impl<T: Value, const HOW: u8> StateMachine for Holder<T, HOW> {
    type Command = ();
    type Output = ();
    type Rejection = ();

    fn apply(&mut self, (): (), _: At) -> Result<(), ApplyError<()>> {
        self.commands += 1;
        Ok(())
    }

    fn freeze(&self) -> Option<Frozen> {
        match HOW {
            DIRECT => None,
            FROZEN => {
                let copy = self.clone();
                Some(Box::new(move |out| copy.save(out)))
            }
            _ => {
                let mut bytes = Vec::new();
                self.save(&mut bytes).unwrap();
                Some(Box::new(move |out| out.write_all(&bytes)))
            }
        }
    }

    fn freeze_digest(&self) -> Option<Frozen> {
        self.freeze()
    }
}

fn open<T: Value, const HOW: u8>(cluster: &Cluster, host: u64, value: T) -> Group<Holder<T, HOW>> {
    cluster.host(host).typed_group(2, Holder { value, commands: 0 }).unwrap()
}

/// Asks a new group that holds `value` for a snapshot.
fn snapshot(value: impl Value) -> Result<(), String> {
    let cluster = Cluster::founded(&[1]);
    let group = open::<_, DIRECT>(&cluster, 1, value);
    group.propose(&()).unwrap();
    group.snapshot().map(drop).map_err(|error| error.reason)
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(tag = "state")]
enum Tagged {
    Up { address: SocketAddr },
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct Skipping {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    tags: Vec<String>,
}

fn tagged() -> BTreeMap<String, Tagged> {
    [("web".to_owned(), Tagged::Up { address: "127.0.0.1:80".parse().unwrap() })].into()
}

/// Reads its snapshots back, as the guide shows.
#[derive(Default, Serialize, Deserialize)]
struct Checked<T> {
    value: T,
    commands: u64,
}

impl<T: Value + Default> StateMachine for Checked<T> {
    type Command = ();
    type Output = ();
    type Rejection = ();

    fn apply(&mut self, (): (), _: At) -> Result<(), ApplyError<()>> {
        self.commands += 1;
        Ok(())
    }

    // ANCHOR: checked
    fn freeze(&self) -> Option<Frozen> {
        let mut bytes = Vec::new();
        let saved = self.save(&mut bytes);
        Some(Box::new(move |out| {
            saved?;
            Self::default().restore(&mut &bytes[..])?;
            out.write_all(&bytes)
        }))
    }
    // ANCHOR_END: checked
}

fn open_checked<T: Value + Default>(cluster: &Cluster, host: u64, value: T) -> Group<Checked<T>> {
    cluster.host(host).typed_group(2, Checked { value, commands: 0 }).unwrap()
}

fn assert_refused(value: impl Value + Default, expected: &str) {
    let mut cluster = Cluster::founded(&[1]);
    let group = open_checked(&cluster, 1, value.clone());
    group.propose(&()).unwrap();
    for error in [group.snapshot().unwrap_err(), group.backup(&mut Vec::new()).unwrap_err()] {
        assert_eq!(error.kind, ErrorKind::NotAccepted);
        assert!(error.reason.contains(expected), "{error}");
    }
    cluster.wait_for_event(expected);
    let names = fs::read_dir(cluster.path(1)).unwrap().map(|file| file.unwrap().file_name());
    assert_eq!(names.filter(|name| name.to_string_lossy().contains("snap")).count(), 0);
    group.propose(&()).unwrap();
    cluster.restart(1);
    assert_eq!(open_checked(&cluster, 1, value).read(|checked| checked.commands), Ok(2));
}

#[test]
fn with_the_guides_check_an_unreadable_snapshot_fails_with_its_path_and_the_log_stays() {
    assert_refused(tagged(), "cannot be read: value.web: invalid type");
    assert_refused(Skipping::default(), "value: missing field `tags`");
    assert_refused((Skipping::default(), "x".repeat(5 << 20)), "value[0]: missing field `tags`");
}

#[test]
fn with_the_guides_check_a_panic_in_decoding_fails_only_the_snapshot() {
    fn panic_instead<'a, D: Deserializer<'a>>(_: D) -> Result<u8, D::Error> {
        panic!("on purpose")
    }

    #[derive(Clone, Default, Serialize, Deserialize)]
    struct Panicking(#[serde(deserialize_with = "panic_instead")] u8);
    assert_refused(Panicking(0), "on purpose");
}

#[test]
fn with_the_guides_check_a_readable_snapshot_is_stored() {
    let mut cluster = Cluster::founded(&[1]);
    let group = open_checked(&cluster, 1, 7_u8);
    group.propose(&()).unwrap();
    group.snapshot().unwrap();
    cluster.restart(1);
    let restored = open_checked(&cluster, 1, 0_u8).read(|it| (it.value, it.commands));
    assert_eq!(restored, Ok((7, 1)));
}

#[test]
fn a_state_without_some_none_is_neither_decoded_nor_dropped_for_a_snapshot() {
    static DECODED: AtomicUsize = AtomicUsize::new(0);

    fn counted<'a, D: Deserializer<'a>>(from: D) -> Result<PathBuf, D::Error> {
        DECODED.fetch_add(1, Ordering::SeqCst);
        PathBuf::deserialize(from)
    }

    #[derive(Clone, Serialize, Deserialize)]
    struct OwnedFile(#[serde(deserialize_with = "counted")] PathBuf);

    impl Drop for OwnedFile {
        fn drop(&mut self) {
            let _ = fs::remove_file(&self.0);
        }
    }

    fn check<const HOW: u8, const SINGLE_THREAD: bool>() {
        let cluster = Cluster::founded_with(&[1], |options| options.single_thread = SINGLE_THREAD);
        let path = cluster.path(1).with_extension("cache");
        fs::write(&path, "rows").unwrap();
        let group = open::<_, HOW>(&cluster, 1, OwnedFile(path.clone()));
        group.propose(&()).unwrap();
        group.snapshot().unwrap();
        group.propose(&()).unwrap();
        group.backup(&mut Vec::new()).unwrap();
        assert_eq!((path.exists(), DECODED.load(Ordering::SeqCst)), (true, 0));
    }
    check::<DIRECT, false>();
    check::<DIRECT, true>();
    check::<ENCODED_IN_FREEZE, false>();
    check::<ENCODED_IN_FREEZE, true>();
}

#[test]
fn an_unreadable_state_has_a_digest_after_a_failed_snapshot() {
    let cluster = Cluster::founded(&[1, 2, 3]);
    let one = open_checked(&cluster, 1, tagged());
    open::<_, FROZEN>(&cluster, 2, tagged());
    open::<_, ENCODED_IN_FREEZE>(&cluster, 3, tagged());
    one.propose(&()).unwrap();
    one.snapshot().unwrap_err();
    let verification = one.verify().unwrap();
    assert_eq!((verification.differing, verification.silent), (vec![], vec![]));
    one.read(|checked| checked.save(&mut Vec::new())).unwrap().unwrap();
}

#[test]
fn the_test_kit_compares_an_unreadable_state_and_reports_its_snapshot() {
    fn report<const HOW: u8>() -> String {
        let make = |_| Holder::<_, HOW> { value: tagged(), commands: 0 };
        let mut simulation = Simulation::typed(&Setup::new(1), make).unwrap();
        for _ in 0..10 {
            simulation.group(1).unwrap().propose(&()).unwrap();
        }
        simulation.check().unwrap_err().reason
    }
    for report in [report::<DIRECT>(), report::<FROZEN>()] {
        assert!(report.contains("cannot be read: value.web"), "{report}");
    }
}

#[test]
fn a_large_or_deep_state_has_a_snapshot() {
    #[derive(Clone, Serialize, Deserialize)]
    enum Nested {
        End,
        More(Box<Self>),
    }
    let deep = (0..200).fold(Nested::End, |inner, _| Nested::More(Box::new(inner)));
    assert_eq!(snapshot(deep), Ok(()));
    assert_eq!(snapshot("x".repeat(5 << 20)), Ok(()));
}

#[test]
fn some_none_fails_a_snapshot_of_any_size() {
    for len in [0, 17 << 20] {
        let reason = snapshot(("x".repeat(len), Some(None::<u8>))).unwrap_err();
        assert!(reason.contains("value[1]: `Some(None)`"), "{reason}");
    }
}

/// Saves a part with serde, which only its own `restore` can read.
struct Wrapper(Skipping);

impl Snapshot for Wrapper {
    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        self.0.save(out)
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        let mut fields = BTreeMap::<String, Vec<String>>::new();
        fields.restore(from)?;
        self.0.tags = fields.remove("tags").unwrap_or_default();
        Ok(())
    }
}

impl StateMachine for Wrapper {
    type Command = ();
    type Output = ();
    type Rejection = ();

    fn apply(&mut self, (): (), _: At) -> Result<(), ApplyError<()>> {
        Ok(())
    }
}

#[test]
fn an_own_restore_reads_a_part_that_serde_cannot() {
    let mut cluster = Cluster::founded(&[1]);
    let group = cluster.host(1).typed_group(2, Wrapper(Skipping::default())).unwrap();
    group.propose(&()).unwrap();
    group.snapshot().unwrap();
    cluster.restart(1);
    let group = cluster.host(1).typed_group(2, Wrapper(Skipping { tags: vec![String::new()] }));
    assert_eq!(group.unwrap().read(|wrapper| wrapper.0.tags.len()), Ok(0));
}

#[test]
fn a_failure_to_encode_names_the_field_or_the_writers_error() {
    let before_1970 = std::time::UNIX_EPOCH - std::time::Duration::from_secs(1);
    let reason = snapshot(vec![before_1970]).unwrap_err();
    assert!(reason.contains("cannot be written: value[0]: SystemTime"), "{reason}");
    let error = "x".repeat(1 << 20).save(&mut &mut [0; 8][..]).unwrap_err();
    assert!(error.to_string().contains("failed to write whole buffer"), "{error}");
}

// ANCHOR: repaired
#[derive(Clone, Serialize, Deserialize)]
#[serde(tag = "state")]
enum Instance {
    Up {
        #[serde(deserialize_with = "stored_address")]
        address: SocketAddr,
    },
}

fn stored_address<'a, D: Deserializer<'a>>(from: D) -> Result<SocketAddr, D::Error> {
    #[derive(Deserialize)]
    enum Stored {
        V4([u8; 4], u16),
        V6([u8; 16], u16),
        #[serde(untagged)]
        Text(SocketAddr), // for JSON
    }
    Ok(match Stored::deserialize(from)? {
        Stored::V4(ip, port) => (ip, port).into(),
        Stored::V6(ip, port) => (ip, port).into(),
        Stored::Text(address) => address,
    })
}
// ANCHOR_END: repaired

/// Stores a snapshot of `old`, which `Old` cannot read, and returns what `New` makes of it.
fn repaired<Old: Value, New: Value>(old: Vec<Old>) -> Vec<New> {
    let mut cluster = Cluster::founded(&[1]);
    let unchecked = open::<_, DIRECT>(&cluster, 1, old);
    unchecked.propose(&()).unwrap();
    unchecked.snapshot().unwrap();

    cluster.restart(1);
    let old = Holder::<Vec<Old>> { value: Vec::new(), commands: 0 };
    let error = cluster.host(1).typed_group(2, old).unwrap_err();
    assert!(error.reason.contains("the state cannot be read: value[0]"), "{error}");

    cluster.restart(1);
    let new = open::<Vec<New>, DIRECT>(&cluster, 1, Vec::new());
    new.propose(&()).unwrap();
    new.snapshot().unwrap();
    cluster.restart(1);
    let holder = open::<Vec<New>, DIRECT>(&cluster, 1, Vec::new()).read(Holder::clone).unwrap();
    assert_eq!(holder.commands, 2);
    holder.value
}

#[test]
fn the_guides_function_reads_stored_addresses_in_a_tagged_enum() {
    let addresses = ["127.0.0.1:80", "[2001:db8::1]:443"].map(|text| text.parse().unwrap());
    let new = repaired(addresses.map(|address| Tagged::Up { address }).into());
    let read: Vec<_> = new.into_iter().map(|Instance::Up { address }| address).collect();
    assert_eq!(read, addresses);
    let text = serde::de::value::StrDeserializer::<serde::de::value::Error>::new("127.0.0.1:80");
    assert_eq!(stored_address(text), Ok(addresses[0]));
}

#[test]
fn a_default_reads_a_stored_snapshot_that_skips_the_field() {
    #[derive(Clone, Serialize, Deserialize)]
    struct WithDefault {
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        tags: Vec<String>,
    }
    let tags = [Vec::new(), vec!["web".to_owned()]];
    let new = repaired(tags.clone().map(|tags| Skipping { tags }).into());
    assert_eq!(new.into_iter().map(|WithDefault { tags }| tags).collect::<Vec<_>>(), tags);
}

#[test]
fn a_default_function_reads_a_skipped_value_that_is_not_the_types_default() {
    #[derive(Clone, Serialize, Deserialize)]
    struct Old {
        #[serde(skip_serializing_if = "Clone::clone")]
        enabled: bool,
    }
    #[derive(Clone, Serialize, Deserialize)]
    struct New {
        #[serde(default = "yes", skip_serializing_if = "Clone::clone")]
        enabled: bool,
    }
    fn yes() -> bool {
        true
    }
    let new = repaired(vec![Old { enabled: true }, Old { enabled: false }]);
    assert_eq!(new.into_iter().map(|New { enabled }| enabled).collect::<Vec<_>>(), [true, false]);
}
