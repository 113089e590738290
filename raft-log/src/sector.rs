//! Sectors: the layout that distinguishes an unfinished write from damage.
//!
//! Log files and snapshots consist of sectors of 512 bytes. Each sector holds 500 bytes of payload,
//! the number of the batch that wrote it, and a checksum. The checksum covers the payload, the
//! batch number and the sector's position in the file. Disks write a sector atomically, so after a
//! crash every sector has either its new or its old contents. This module does not interpret
//! records.

use std::cmp::Ordering;

/// The size of a sector on disk.
pub(crate) const SECTOR: usize = 512;
/// The number of payload bytes in a sector.
pub(crate) const PAYLOAD: usize = 500;
/// The offset of the checksum within a sector. The batch number comes just before the checksum.
const CHECKSUM: usize = SECTOR - 4;
/// The log is written in blocks of this size, which satisfies the alignment for direct I/O on all
/// common disks.
pub(crate) const BLOCK: usize = 4096;
/// Sectors in a block.
pub(crate) const BLOCK_SECTORS: u64 = (BLOCK / SECTOR) as u64;

/// What a reader finds in a sector, compared with the batch that it expects there.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Content {
    /// The sector belongs to the batch that the reader expects.
    Expected,
    /// The sector holds zeros or part of an earlier batch, so the expected batch was never written
    /// to it.
    Older,
    /// The sector belongs to a batch after the expected one. That proves that the expected batch
    /// had been written completely.
    Newer,
    /// A wrong checksum: the disk returned data that was never written.
    Damaged,
}

/// The number of sectors that this much payload needs.
pub(crate) const fn sectors_for(payload_bytes: usize) -> u64 {
    payload_bytes.div_ceil(PAYLOAD) as u64
}

/// Encodes the payload as sectors into `out`, which must have exactly the needed length. `number`
/// is the batch number. `place` is the position in the file, counted in sectors, at which `out`
/// will be written.
pub(crate) fn encode(payload: &[u8], number: u64, place: u64, out: &mut [u8]) {
    let sectors = out.as_chunks_mut::<SECTOR>().0;
    for ((sector, bytes), place) in sectors.iter_mut().zip(payload.chunks(PAYLOAD)).zip(place..) {
        sector[..bytes.len()].copy_from_slice(bytes);
        sector[bytes.len()..PAYLOAD].fill(0);
        sector[PAYLOAD..CHECKSUM].copy_from_slice(&number.to_le_bytes());
        let checksum = checksum(sector, place);
        sector[CHECKSUM..].copy_from_slice(&checksum.to_le_bytes());
    }
}

/// The checksum is seeded with the sector's position, so that a misdirected write is detected.
fn checksum(sector: &[u8; SECTOR], place: u64) -> u32 {
    crc32c::crc32c_append(place as u32, &sector[..CHECKSUM])
}

/// The batch number in a sector, without verifying the checksum.
pub(crate) fn number(sector: &[u8; SECTOR]) -> u64 {
    let mut number = [0; 8];
    number.copy_from_slice(&sector[PAYLOAD..CHECKSUM]);
    u64::from_le_bytes(number)
}

/// Returns the number of the batch that wrote a sector. Returns `None` if the sector is damaged,
/// and zero if the sector was never written.
pub(crate) fn number_of(sector: &[u8; SECTOR], place: u64) -> Option<u64> {
    let number = number(sector);
    if number == 0 {
        return (*sector == [0; SECTOR]).then_some(0);
    }
    let is_valid = sector[CHECKSUM..] == checksum(sector, place).to_le_bytes();
    is_valid.then_some(number)
}

/// Classifies a sector that should belong to the batch `expected`.
pub(crate) fn content(sector: &[u8; SECTOR], place: u64, expected: u64) -> Content {
    match number_of(sector, place).map(|number| number.cmp(&expected)) {
        Some(Ordering::Equal) => Content::Expected,
        Some(Ordering::Less) => Content::Older,
        Some(Ordering::Greater) => Content::Newer,
        None => Content::Damaged,
    }
}

/// Appends the payloads of these sectors to `out`.
pub(crate) fn payload(sectors: &[u8], out: &mut Vec<u8>) {
    out.reserve(sectors.len() / SECTOR * PAYLOAD);
    for sector in sectors.as_chunks::<SECTOR>().0 {
        out.extend_from_slice(&sector[..PAYLOAD]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(payload: &[u8]) -> Vec<u8> {
        let mut out = vec![0; sectors_for(payload.len()) as usize * SECTOR];
        encode(payload, 7, 3, &mut out);
        out
    }

    fn first(sectors: &[u8]) -> &[u8; SECTOR] {
        &sectors.as_chunks().0[0]
    }

    #[test]
    fn payload_round_trips() {
        let bytes: Vec<u8> = (0..1234u32).map(|n| n as u8).collect();
        let sectors = written(&bytes);
        assert_eq!(sectors.len(), 3 * SECTOR);
        let mut back = Vec::new();
        payload(&sectors, &mut back);
        assert_eq!(back[..1234], bytes);
    }

    #[test]
    fn every_flipped_bit_is_detected_as_damage() {
        let sectors = written(b"x");
        assert_eq!(content(first(&sectors), 3, 7), Content::Expected);
        for bit in 0..SECTOR * 8 {
            let mut flipped = sectors.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(content(first(&flipped), 3, 7), Content::Damaged, "bit {bit}");
        }
    }

    #[test]
    fn a_sector_is_classified_as_older_newer_or_damaged() {
        let sectors = written(b"x");
        assert_eq!(content(first(&sectors), 3, 8), Content::Older);
        assert_eq!(content(first(&sectors), 3, 6), Content::Newer);
        assert_eq!(content(first(&sectors), 4, 7), Content::Damaged);
        assert_eq!(content(&[0; SECTOR], 3, 7), Content::Older);
    }
}
