//! Single-threaded tests. `tests/threads.rs` has the multi-threaded ones.

use std::rc::Rc;

use super::{Shared, Writer};

fn filled(values: &[u64], capacity: u32) -> Writer<u64> {
    let mut writer = Writer::new(capacity);
    values.iter().for_each(|value| writer.push(*value).unwrap());
    writer
}

#[test]
fn a_shared_handle_sees_only_the_values_it_was_created_with() {
    let mut writer = filled(&[1, 2], 4);
    assert_eq!((writer[..].to_vec(), writer.free()), (vec![1, 2], 2));
    let mut first = writer.share(0);
    assert_eq!((writer.push(3), writer.push(4), writer.push(5)), (Ok(()), Ok(()), Err(5)));
    assert_eq!(first[..], [1, 2]);
    let (start, second) = (first[..].as_ptr(), writer.share(2));
    assert_eq!((&second[..], second.start()), (&[3, 4][..], 2));
    assert!(first.join(&second));
    assert_eq!(first[..], [1, 2, 3, 4]);
    assert_eq!(first[..].as_ptr(), start, "the values must not move in memory");
    assert_eq!(writer.share(4)[..], []);
}

#[test]
fn join_accepts_only_adjacent_ranges_of_the_same_block() {
    let writer = filled(&[1, 2, 3], 3);
    let mut first = writer.share(0).part(0, 1);
    assert!(!first.join(&writer.share(0).part(2, 3)));
    assert!(!first.join(&writer.share(0).part(0, 1)));
    assert!(!first.join(&filled(&[2], 1).share(0)));
    assert!(first.join(&writer.share(0).part(1, 3)));
    assert_eq!(first[..], [1, 2, 3]);
}

#[test]
fn slicing_a_handle_past_its_end_stops_at_the_last_value() {
    let all = filled(&[1, 2, 3], 8).share(0);
    for from in 0..5 {
        for to in 0..5 {
            let expected: Vec<u64> = (from..to.min(3)).map(|value| value as u64 + 1).collect();
            assert_eq!(all.part(from, to)[..], expected);
        }
    }
    assert_eq!(all.part(1, 3).part(1, 2)[..], [3]);
    assert_eq!(Shared::<u64>::new().part(0, 1)[..], []);
}

#[test]
fn blocks_work_for_all_value_sizes_and_alignments() {
    #[repr(align(128))]
    #[derive(Debug, PartialEq)]
    struct Wide(u8);
    let mut wide = Writer::new(2);
    wide.push(Wide(1)).unwrap();
    wide.push(Wide(2)).unwrap();
    assert_eq!(wide.share(0)[..], [Wide(1), Wide(2)]);
    let mut nothing = Writer::new(2);
    assert_eq!((nothing.push(()), nothing.push(()), nothing.push(())), (Ok(()), Ok(()), Err(())));
    assert_eq!(nothing.share(0).len(), 2);
    assert_eq!(filled(&[], 0).share(0)[..], []);
    assert_eq!(size_of::<Option<Shared<String>>>(), 16);
}

/// Makes random calls on a writer and its `Shared` handles. Each handle must keep seeing the values
/// it was created with, and the values must be dropped when the last handle is.
#[test]
fn values_live_until_the_last_handle_is_dropped() {
    for seed in 1..=300u64 {
        let mut random = fastrand::Rng::with_seed(seed);
        let life = Rc::new(());
        let capacity = random.u32(1..=8);
        let mut writer = Some(Writer::new(capacity));
        let mut readers: Vec<Shared<(usize, Rc<()>)>> = Vec::new();
        let mut written = 0;
        for _ in 0..60 {
            let place = random.u64(..readers.len().max(1) as u64) as usize;
            match (random.u64(..10), writer.as_mut()) {
                (0..4, Some(writer)) => {
                    let pushed = writer.push((written, Rc::clone(&life)));
                    assert_eq!(pushed.is_ok(), written < capacity as usize);
                    written += usize::from(pushed.is_ok());
                }
                (4 | 5, Some(writer)) => readers.push(writer.share(random.u32(..8))),
                (6, Some(_)) if random.u64(..6) == 0 => writer = None,
                (7, _) => readers.extend(readers.get(place).map(|reader| reader.part(1, 9))),
                (8 | 9, _) if !readers.is_empty() => drop(readers.swap_remove(place)),
                _ => {}
            }
            for reader in &readers {
                assert!(
                    reader
                        .iter()
                        .map(|(number, _)| *number)
                        .eq((reader.start()..).take(reader.len()))
                );
            }
            let is_alive = writer.is_some() || readers.iter().any(|reader| !reader.is_empty());
            let alive = if is_alive { written } else { 0 };
            assert_eq!(Rc::strong_count(&life), 1 + alive, "seed {seed}");
        }
        drop((writer, readers));
        assert_eq!(Rc::strong_count(&life), 1, "seed {seed}");
    }
}

#[test]
fn extending_one_handle_does_not_change_other_handles() {
    let mut writer = filled(&[1, 2], 8);
    let mut list = writer.share(0);
    list.extend_from_slice(&[3]);
    assert_eq!(writer.push(9), Ok(()));
    let (mut other, mut part) = (list.clone(), list.part(0, 1));
    list.extend_from_slice(&[4]);
    assert_eq!(list.as_ptr(), other.as_ptr(), "there was room");
    other.extend_from_slice(&[5, 6]);
    part.extend_from_slice(&[7]);
    assert_eq!((&writer[..], &list[..]), (&[1, 2, 9][..], &[1, 2, 3, 4][..]));
    assert_eq!((&other[..], &part[..]), (&[1, 2, 3, 5, 6][..], &[1, 7][..]));
}

#[test]
fn extend_from_slice_rarely_reallocates_and_leaks_no_values() {
    let value = Rc::new(());
    let (mut list, mut moves) = (Shared::new(), 0);
    for _ in 0..100 {
        let before = list.clone();
        list.extend_from_slice(&[Rc::clone(&value), Rc::clone(&value)]);
        moves += usize::from(list.as_ptr() != before.as_ptr());
    }
    assert!(moves < 15, "{moves} moves");
    assert_eq!((list.len(), Rc::strong_count(&value)), (200, 201));
    drop(list);
    assert_eq!(Rc::strong_count(&value), 1);
}

#[test]
fn appending_copies_the_block_if_lifetime_coercion_changed_the_element_type() {
    let general: fn(&u8) = |_| ();
    let mut list = Shared::new();
    list.extend_from_slice(&[general; 4]);
    list.extend_from_slice(&[general]);
    let mut special: Shared<fn(&'static u8)> = list.clone();
    special.extend_from_slice(&[|_| ()]);
    assert_ne!(special.as_ptr().addr(), list.as_ptr().addr());
}
