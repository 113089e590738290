//! Tests of forwarding a host's events to the `tracing` crate.

use std::fmt::{Debug, Write};
use std::sync::mpsc;

use raftcore_host::{Event, Options};
use tracing::field::Field;
use tracing::span::{Attributes, Id, Record};
use tracing::{Metadata, Subscriber};

/// A `tracing` subscriber that formats each event as one line, and sends the line to a channel.
struct Lines(mpsc::Sender<String>);

impl Subscriber for Lines {
    fn event(&self, event: &tracing::Event<'_>) {
        let mut line = format!("{} {}", event.metadata().level(), event.metadata().target());
        event.record(&mut |field: &Field, value: &dyn Debug| {
            write!(line, " {field}={value:?}").unwrap();
        });
        self.0.send(line).unwrap();
    }
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }
    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }
    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

#[test]
fn traced_events_carry_their_level_host_and_group() {
    let mut options = Options::new(7, [(7, "127.0.0.1:0")]);
    options.trace_events();
    let events = [
        Event::Leader { group: 3, host: Some(7), term: 2 },
        Event::Warning { group: 0, reason: "slow".to_owned() },
        Event::Stopped { group: 3, reason: "broken".to_owned() },
    ];
    let (sender, lines) = mpsc::channel();
    let receiver = options.on_event.unwrap();
    tracing::subscriber::with_default(Lines(sender), || events.iter().for_each(&*receiver));
    let expected = [
        "INFO raftcore message=group 3: host 7 leads in term 2 host=7 group=3",
        "WARN raftcore message=slow host=7",
        "ERROR raftcore message=group 3 has stopped here: broken host=7 group=3",
    ];
    assert_eq!(lines.try_iter().collect::<Vec<_>>(), expected);
}
