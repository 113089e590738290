//! Tests of typed groups, which use the application's own Rust types instead of bytes.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;

use raftcore_host::typed::{ApplyError, Error, Group, NewGroup, Snapshot, StateMachine};
use raftcore_host::{At, ErrorKind, Frozen};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize, Serializer};

use crate::probe::kind;
use crate::support::{Cluster, wait_for};

#[derive(Clone, Default, Serialize, Deserialize)]
struct Stock {
    items: BTreeMap<String, u32>,
    spoils: Option<Duration>,
}

#[derive(Serialize, Deserialize)]
enum Order {
    Add { item: String, count: u32 },
    Take(String),
    Spoil,
}

#[derive(PartialEq, Debug, Serialize, Deserialize)]
struct SoldOut(String);

impl StateMachine for Stock {
    type Command = Order;
    type Output = u32;
    type Rejection = SoldOut;

    fn apply(&mut self, order: Order, at: At) -> Result<u32, ApplyError<SoldOut>> {
        match order {
            Order::Add { item, count } => {
                Ok(*self.items.entry(item).and_modify(|old| *old += count).or_insert(count))
            }
            Order::Take(item) => {
                self.items.remove(&item).ok_or(ApplyError::Rejected(SoldOut(item)))
            }
            Order::Spoil => {
                self.spoils = Some(at.time + Duration::from_millis(10));
                Ok(0)
            }
        }
    }

    fn next_deadline(&self) -> Option<Duration> {
        self.spoils
    }

    fn on_deadline(&mut self, _: At) -> io::Result<()> {
        *self = Self::default();
        Ok(())
    }

    fn freeze(&self) -> Option<Frozen> {
        let copy = self.clone();
        Some(Box::new(move |out| copy.save(out)))
    }
}

fn tea(count: u32) -> Order {
    Order::Add { item: "tea".to_owned(), count }
}

fn teas(stock: &Stock) -> Option<u32> {
    stock.items.get("tea").copied()
}

fn open<S: StateMachine + Default>(cluster: &Cluster, host: u64) -> Group<S> {
    cluster.host(host).typed_group(2, S::default()).unwrap()
}

#[test]
fn typed_group_returns_typed_results_rejections_and_reads_on_every_member() {
    let cluster = Cluster::founded(&[1, 2]);
    let [one, two] = [1, 2].map(|host| open::<Stock>(&cluster, host));
    assert_eq!(one.propose(&tea(2)), Ok(2));
    assert_eq!(two.propose_async(&tea(3)).wait(), Ok(5));
    let error = two.propose(&Order::Take("rum".to_owned())).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Rejected);
    assert_eq!(error, Error::Rejected(SoldOut("rum".to_owned())));
    assert_eq!(one.read(teas), Ok(Some(5)));
    assert_eq!(one.local(two.index()).read_async(teas).wait(), Ok(Some(5)));

    let (sender, answers) = mpsc::channel();
    let reader = sender.clone();
    one.propose_with(&tea(1), move |answer| sender.send(answer.ok()).unwrap());
    assert_eq!(answers.recv(), Ok(Some(6)));
    two.read_with(teas, move |answer| reader.send(answer.unwrap()).unwrap());
    assert_eq!(answers.recv(), Ok(Some(6)));
}

#[test]
fn a_command_retried_with_a_request_id_or_session_is_applied_once() {
    let cluster = Cluster::founded(&[1]);
    let stock = open::<Stock>(&cluster, 1);
    assert_eq!(stock.propose_once("id", &tea(2)), Ok(2));
    assert_eq!(stock.propose_once_async("id", &tea(2)).wait(), Ok(2));
    assert_eq!(stock.propose_once("id", &tea(3)).unwrap_err().kind(), ErrorKind::Misuse);
    let session = stock.session().unwrap();
    let (number, answer) = session.propose_async(&tea(1));
    assert_eq!((answer.wait(), session.repeat(number, &tea(1))), (Ok(3), Ok(3)));
    assert_eq!(session.propose(&tea(1)).1, Ok(4));
}

#[test]
fn typed_state_is_restored_from_a_snapshot_and_its_timers_fire() {
    let mut cluster = Cluster::founded(&[1]);
    let stock = open::<Stock>(&cluster, 1);
    stock.propose(&tea(2)).unwrap();
    stock.snapshot().unwrap();
    cluster.restart(1);
    let groups = cluster.host(1).typed_groups([2, 3].map(|id| NewGroup::new(id, Stock::default())));
    let groups = groups.unwrap();
    assert_eq!([groups[0].read(teas), groups[1].read(teas)], [Ok(Some(2)), Ok(None)]);
    groups[0].propose(&Order::Spoil).unwrap();
    assert_eq!(groups[0].local(3).read(teas), Ok(None));
}

#[test]
fn a_handle_of_a_closed_group_does_not_read_its_old_state() {
    let cluster = Cluster::founded(&[1]);
    let old = open::<Stock>(&cluster, 1);
    old.close().unwrap();
    open::<Stock>(&cluster, 1).propose(&tea(1)).unwrap();
    assert!(old.read(teas).is_err());
}

/// A state machine that stores the last command, and returns it.
#[derive(Serialize, Deserialize)]
struct Last<T>(Option<T>);

impl<T> Default for Last<T> {
    fn default() -> Self {
        Self(None)
    }
}

impl<T: Serialize + DeserializeOwned + Send + 'static> StateMachine for Last<T> {
    type Command = T;
    type Output = ();
    type Rejection = ();

    fn apply(&mut self, command: T, _: At) -> Result<(), ApplyError<()>> {
        self.0 = Some(command);
        Ok(())
    }
}

fn refuse<S: Serializer>(_: &u8, _: S) -> Result<S::Ok, S::Error> {
    Err(serde::ser::Error::custom("on purpose"))
}

#[derive(Debug, Serialize, Deserialize)]
enum Odd {
    Fine,
    Nested(Vec<Self>),
    Boxed(Box<Self>),
    Unwritable {
        #[serde(serialize_with = "refuse")]
        field: u8,
    },
    Unreadable {
        #[serde(skip_serializing)]
        lost: u8,
    },
}

#[test]
fn a_command_that_does_not_survive_encoding_is_refused_with_the_field_path() {
    let cluster = Cluster::founded(&[1]);
    let group = open::<Last<Odd>>(&cluster, 1);
    let second = |odd| Odd::Nested(vec![Odd::Fine, odd]);
    let nested = |depth| (0..depth).fold(Odd::Fine, |inner, _| Odd::Boxed(Box::new(inner)));
    for (command, expected) in [
        (second(Odd::Unwritable { field: 0 }), "Nested[1].Unwritable.field: on purpose"),
        (second(Odd::Unreadable { lost: 0 }), "Nested[1].Unreadable: missing field `lost`"),
        (nested(129), "more than 128 levels"),
    ] {
        for answer in [group.propose(&command), group.propose_once_async("id", &command).wait()] {
            let error = answer.unwrap_err();
            assert_eq!(error.kind(), ErrorKind::Misuse);
            assert!(error.to_string().contains(expected), "{error}");
        }
    }
    assert_eq!((group.propose(&nested(128)), group.index()), (Ok(()), 1));
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Old {
    name: String,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
struct New {
    size: Option<u32>,
    name: String,
}

#[test]
fn a_newer_application_with_a_new_field_reads_old_snapshots_and_commands() {
    let cluster = Cluster::founded(&[1]);
    for name in ["in the log", "in a snapshot"] {
        let old = open::<Last<Old>>(&cluster, 1);
        old.propose(&Old { name: name.to_owned() }).unwrap();
        if name == "in a snapshot" {
            old.snapshot().unwrap();
        }
        old.close().unwrap();
        let new = open::<Last<New>>(&cluster, 1);
        let expected = New { size: None, name: name.to_owned() };
        assert_eq!(new.read(|last| last.0.clone()), Ok(Some(expected)));
        new.close().unwrap();
    }
}

#[test]
fn a_member_that_cannot_decode_a_command_stops_until_it_is_upgraded() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    let new = [1, 2].map(|host| open::<Last<New>>(&cluster, host));
    let old = open::<Last<Old>>(&cluster, 3);
    let command = New { size: Some(1), name: String::new() };
    new[0].propose(&command).unwrap();
    wait_for("the stop", || old.status().stopped.is_some());
    let error = old.read(|_| ()).unwrap_err();
    assert_eq!(error.kind, ErrorKind::CannotContinue);
    assert!(error.reason.contains("command 1 cannot be decoded: size: unknown field"), "{error}");
    let reason = old.status().stopped.unwrap();
    assert!(reason.contains("start a program that knows it"), "{reason}");
    assert!(!reason.contains("skip"), "{reason}");
    cluster.restart(3);
    assert_eq!(open::<Last<New>>(&cluster, 3).read(|last| last.0.clone()), Ok(Some(command)));
}

/// A fake database. It holds what the last `persist` call stored: the host's metadata (the `mark`
/// argument) and the counter value.
type Database = Arc<Mutex<Option<(Vec<u8>, u8)>>>;

/// A durable counter that serde cannot encode. Its results cannot be encoded either.
struct Counter(u8, Database);

impl Snapshot for Counter {
    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(&[self.0])
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        from.read_exact(std::slice::from_mut(&mut self.0))
    }
}

impl StateMachine for Counter {
    type Command = ();
    type Output = Odd;
    type Rejection = ();

    fn apply(&mut self, (): (), _: At) -> Result<Odd, ApplyError<()>> {
        self.0 += 1;
        Ok(Odd::Unwritable { field: self.0 })
    }

    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        *self.1.lock().unwrap() = Some((mark.to_vec(), self.0));
        Ok(true)
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        let (mark, count) = self.1.lock().unwrap().clone().unzip();
        self.0 = count.unwrap_or(0);
        Ok(mark)
    }
}

#[test]
fn state_machine_keeps_running_and_persists_after_a_result_fails_to_encode() {
    let (cluster, database) = (Cluster::founded(&[1]), Database::default());
    let open = || cluster.host(1).typed_group(2, Counter(0, Arc::clone(&database))).unwrap();
    let counter = open();
    let error = counter.propose(&()).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::OutcomeUnknown);
    assert!(error.to_string().contains("applied, but its result cannot be encoded"), "{error}");
    counter.close().unwrap();
    assert_eq!(database.lock().unwrap().as_ref().map(|(_, count)| *count), Some(1));
    assert_eq!(open().read(|counter| counter.0), Ok(1));
    assert_eq!(kind(cluster.host(1).typed_group(2, Stock::default())), ErrorKind::Misuse);
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
struct Patch {
    limits: Vec<Option<Option<u8>>>,
    /// A nested `Option` is the usual way to distinguish "set to null" from "not given".
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "given")]
    name: Option<Option<u8>>,
}

fn given<'a, D: serde::Deserializer<'a>>(from: D) -> Result<Option<Option<u8>>, D::Error> {
    Option::deserialize(from).map(Some)
}

#[test]
fn generated_commands_and_states_round_trip_or_are_refused_with_the_field_path() {
    let cluster = Cluster::founded(&[1]);
    let group = open::<Last<Patch>>(&cluster, 1);
    let mut random = fastrand::Rng::with_seed(1);
    let mut option = || [None, Some(None), Some(Some(1))][random.usize(..3)];
    for _ in 0..30 {
        let patch = Patch { limits: vec![option(), option()], name: option() };
        let (mut bytes, mut back) = (Vec::new(), Patch::default());
        let (saved, proposed) = (patch.save(&mut bytes), group.propose(&patch));
        if let Some(at) = patch.limits.iter().position(|limit| *limit == Some(None)) {
            for text in [saved.unwrap_err().to_string(), proposed.unwrap_err().to_string()] {
                assert!(text.contains(&format!("limits[{at}]: ")), "{text}");
                assert!(text.contains("use an enum"), "{text}");
            }
        } else {
            back.restore(&mut &bytes[..]).unwrap();
            assert_eq!((&back, proposed), (&patch, Ok(())));
            assert_eq!(group.read(|last| last.0.clone()), Ok(Some(patch)));
        }
    }
}

#[derive(Serialize, Deserialize)]
struct Numbered {
    name: String,
    #[serde(default = "next_number")]
    number: u64,
}

fn next_number() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

#[test]
fn a_member_stops_if_decoding_an_old_command_gives_varying_values() {
    let cluster = Cluster::founded(&[1]);
    let old = open::<Last<Old>>(&cluster, 1);
    old.propose(&Old { name: String::new() }).unwrap();
    old.close().unwrap();
    let new = cluster.host(1).typed_group(2, Last::<Numbered>::default());
    let error = new.and_then(|new| new.read(|_| ())).unwrap_err();
    assert!(error.reason.contains("a field whose default varies"), "{error}");
}

/// A value whose encoding differs each time, as that of an encrypted field does.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(from = "(Vec<u8>, u8)", into = "(Vec<u8>, u8)")]
struct Padded(u8);

impl From<Padded> for (Vec<u8>, u8) {
    fn from(value: Padded) -> Self {
        (vec![0; next_number() as usize], value.0)
    }
}

impl From<(Vec<u8>, u8)> for Padded {
    fn from((_, value): (Vec<u8>, u8)) -> Self {
        Self(value)
    }
}

#[test]
fn a_command_whose_encoding_varies_is_applied() {
    let cluster = Cluster::founded(&[1]);
    let group = open::<Last<Padded>>(&cluster, 1);
    assert_eq!(group.propose(&Padded(7)), Ok(()));
    assert_eq!(group.read(|last| last.0.clone()), Ok(Some(Padded(7))));
}
