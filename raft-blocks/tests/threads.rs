//! Tests `Shared` handles in several threads, with no synchronisation other than the handles' own.
//! This is a plain program without Rust's test harness, because ThreadSanitizer understands neither
//! the harness's locks nor `Arc`.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::spawn;

use raftcore_blocks::{Shared, Writer};

const ROUNDS: usize = if cfg!(miri) { 5 } else { 200 };

fn main() {
    (0..ROUNDS).for_each(|_| readers_see_their_values_while_others_are_written());
    (0..ROUNDS).for_each(|_| the_last_thread_frees());
    (0..ROUNDS).for_each(|_| each_thread_extends_its_own_list());
    println!("ok      threads share blocks: {ROUNDS} rounds");
}

fn readers_see_their_values_while_others_are_written() {
    let mut writer = Writer::new(100);
    let mut threads = Vec::new();
    for value in 0..100 {
        assert!(writer.push(Box::new(value)).is_ok());
        if value % 20 == 0 {
            let reader = writer.share(0);
            threads.push(spawn(move || assert!(reader.iter().map(|seen| **seen).eq(0..=value))));
        }
    }
    threads.into_iter().for_each(|thread| thread.join().expect("no panic"));
}

fn each_thread_extends_its_own_list() {
    let mut list = Shared::new();
    (0..5).for_each(|value| list.extend_from_slice(&[Box::new(value)]));
    let threads = [5, 6, 7].map(|own| {
        let mut list = list.clone();
        spawn(move || {
            list.extend_from_slice(&[Box::new(own), Box::new(own)]);
            assert!(list.iter().map(|seen| **seen).eq([0, 1, 2, 3, 4, own, own]));
        })
    });
    drop(list);
    threads.into_iter().for_each(|thread| thread.join().expect("no panic"));
}

static FREED: AtomicUsize = AtomicUsize::new(0);

struct Freed(Box<u8>);

impl Drop for Freed {
    fn drop(&mut self) {
        *self.0 += 1; // this write must not race with any thread's reads
        FREED.fetch_add(1, Ordering::Relaxed);
    }
}

fn the_last_thread_frees() {
    FREED.store(0, Ordering::Relaxed);
    let mut writer = Writer::new(2);
    assert!(writer.push(Freed(Box::new(1))).is_ok());
    let readers = [writer.share(0), writer.share(0)].map(|reader| {
        spawn(move || {
            let other = reader.clone();
            assert_eq!(*other[0].0, 1);
        })
    });
    let writer = spawn(move || assert!(writer.push(Freed(Box::new(2))).is_ok()));
    readers.into_iter().chain([writer]).for_each(|thread| thread.join().expect("no panic"));
    assert_eq!(FREED.load(Ordering::Relaxed), 2);
}
