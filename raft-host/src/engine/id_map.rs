//! A hash map for group ids with a cheap hasher. Each write looks up its group dozens of times, so
//! the standard hasher would be a large part of the cost of a write. A weak hash is safe because
//! only the application chooses the keys.

use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hasher};

/// A map keyed by ids. Its iteration order is arbitrary.
pub(crate) type IdMap<K, V> = HashMap<K, V, BuildHasherDefault<IdHasher>>;

/// A cheap hasher for one integer id.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct IdHasher(u64);

impl Hasher for IdHasher {
    #[inline]
    fn write_u64(&mut self, id: u64) {
        // XOR the two halves of the product, so that ids that differ only in their high bits also
        // land in different buckets.
        let product = u128::from(self.0 ^ id) * 0x9e37_79b9_7f4a_7c15;
        self.0 = product as u64 ^ (product >> 64) as u64;
    }

    fn write(&mut self, bytes: &[u8]) {
        bytes.iter().for_each(|byte| self.write_u64(u64::from(*byte)));
    }

    #[inline]
    fn finish(&self) -> u64 {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::hash::BuildHasher;

    use super::*;

    #[test]
    fn ids_with_any_stride_are_spread_over_the_buckets() {
        let hasher = BuildHasherDefault::<IdHasher>::default();
        for shift in 0..=54 {
            let bucket = |id: u64| hasher.hash_one(id << shift) % 1024;
            let buckets: BTreeSet<u64> = (0..1024).map(bucket).collect();
            assert!(
                buckets.len() >= 128,
                "only {} buckets are used by ids that are shifted left by {shift} bits",
                buckets.len()
            );
        }
    }
}
