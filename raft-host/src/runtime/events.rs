//! The queue of events for the application, and the thread that delivers them. A slow receiver
//! delays no other thread, and gets the latest events.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

use super::Link;
use super::closing::ThreadKind;
use crate::types::event::{Event, Subject};
use crate::types::lock;
use crate::types::options::OnEvent;

/// The maximum number of queued snapshot and warning events; at this limit the oldest is dropped.
/// Other events need no limit: each replaces any queued event about the same subject, such as one
/// group's leader.
const MAX_OTHERS: usize = 1000;
/// How often the event thread joins the host's threads that have ended.
const REAP_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct Events {
    queue: Mutex<Queue>,
    /// Notified when the first event is queued, and when the engine ends.
    has_events: Condvar,
    /// How many events the application has received. `close` uses it to detect progress.
    delivered: AtomicU64,
}

/// The queued events. Each has a sequence number that gives the overall order.
#[derive(Default)]
struct Queue {
    count: u64,
    latest: BTreeMap<Subject, (u64, Event)>,
    others: VecDeque<(u64, Event)>,
}

impl Events {
    pub(super) fn push(&self, event: Event) {
        let mut queue = lock(&self.queue);
        let number = queue.count;
        queue.count += 1;
        if let Some(subject) = event.subject() {
            queue.latest.insert(subject, (number, event));
        } else {
            queue.others.retain(|(_, older)| *older != event);
            if queue.others.len() >= MAX_OTHERS {
                queue.others.pop_front();
            }
            queue.others.push_back((number, event));
        }
        drop(queue);
        if number == 0 {
            self.has_events.notify_all();
        }
    }

    fn take(&self) -> impl Iterator<Item = Event> {
        let Queue { latest, others, .. } = std::mem::take(&mut *lock(&self.queue));
        let mut events: Vec<_> = latest.into_values().chain(others).collect();
        events.sort_unstable_by_key(|(number, _)| *number);
        events.into_iter().map(|(_, event)| event)
    }

    pub(super) fn delivered(&self) -> u64 {
        self.delivered.load(Ordering::Relaxed)
    }

    /// Wakes the event thread at shutdown.
    pub(super) fn wake(&self) {
        // The event thread holds this lock from checking the shutdown flag until it starts to wait.
        // Take the lock before notifying, so that the notification cannot fall between those two
        // steps and be lost.
        drop(lock(&self.queue));
        self.has_events.notify_all();
    }
}

pub(super) fn start(link: &Arc<Link>, on_event: Option<OnEvent>) -> io::Result<()> {
    link.spawn(ThreadKind::Events, move |link| {
        loop {
            let has_ended = link.has_ended();
            let events = &link.events;
            for event in events.take().take_while(|_| link.may_deliver_events()) {
                let Some(on_event) = &on_event else { break };
                // Ignore a panic in the application's event handler, so that the event thread keeps
                // running. The panic hook reports it.
                let _ = catch_unwind(AssertUnwindSafe(|| on_event(&event)));
                events.delivered.fetch_add(1, Ordering::Relaxed);
            }
            if has_ended {
                return;
            }
            // Join the host's finished threads. The event thread does this because joining may
            // block on the application's thread-local destructors.
            link.threads.reap();
            let queue = lock(&events.queue);
            if queue.count == 0 && !link.has_ended() {
                let woken = events.has_events.wait_timeout(queue, REAP_INTERVAL);
                drop(woken.unwrap_or_else(PoisonError::into_inner));
            }
        }
    })
}
