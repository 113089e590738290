//! Binary encoding: little-endian integers and length-prefixed byte strings. The decoders accept
//! any input, and return `None` if it is malformed.

use bytes::BytesMut;

/// Appends encoded values to a buffer.
pub(crate) trait Put {
    fn put_raw(&mut self, bytes: &[u8]);

    fn put_u8(&mut self, value: u8) {
        self.put_raw(&[value]);
    }

    fn put_bool(&mut self, value: bool) {
        self.put_u8(value.into());
    }

    fn put_u32(&mut self, value: u32) {
        self.put_raw(&value.to_le_bytes());
    }

    fn put_u64(&mut self, value: u64) {
        self.put_raw(&value.to_le_bytes());
    }

    fn put_u128(&mut self, value: u128) {
        self.put_raw(&value.to_le_bytes());
    }

    fn put_bytes(&mut self, value: &[u8]) {
        self.put_u32(value.len() as u32);
        self.put_raw(value);
    }
}

impl Put for Vec<u8> {
    fn put_raw(&mut self, bytes: &[u8]) {
        self.extend_from_slice(bytes);
    }
}

impl Put for BytesMut {
    fn put_raw(&mut self, bytes: &[u8]) {
        self.extend_from_slice(bytes);
    }
}

/// Decodes values from the front of a byte slice.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Take<'a>(pub(crate) &'a [u8]);

impl<'a> Take<'a> {
    pub(crate) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn raw(&mut self, len: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(len)?;
        self.0 = rest;
        Some(taken)
    }

    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (taken, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*taken)
    }

    pub(crate) fn u8(&mut self) -> Option<u8> {
        self.array::<1>().map(|[byte]| byte)
    }

    pub(crate) fn bool(&mut self) -> Option<bool> {
        Some(self.u8()? == 1)
    }

    pub(crate) fn u32(&mut self) -> Option<u32> {
        self.array().map(u32::from_le_bytes)
    }

    pub(crate) fn u64(&mut self) -> Option<u64> {
        self.array().map(u64::from_le_bytes)
    }

    pub(crate) fn u128(&mut self) -> Option<u128> {
        self.array().map(u128::from_le_bytes)
    }

    pub(crate) fn bytes(&mut self) -> Option<&'a [u8]> {
        let len = self.u32()?;
        self.raw(len as usize)
    }

    pub(crate) fn text(&mut self) -> Option<String> {
        String::from_utf8(self.bytes()?.to_vec()).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_round_trip_and_truncated_input_decodes_to_none() {
        let mut bytes = Vec::new();
        bytes.put_u8(1);
        bytes.put_u32(2);
        bytes.put_u64(3);
        bytes.put_u128(4);
        bytes.put_bytes(b"five");
        let take = |bytes| {
            let mut take = Take(bytes);
            let numbers = (take.u8()?, take.u32()?, take.u64()?, take.u128()?);
            Some((numbers, take.text()?, take.is_empty()))
        };
        assert_eq!(take(&bytes), Some(((1, 2, 3, 4), "five".to_owned(), true)));
        assert!((0..bytes.len()).all(|len| take(&bytes[..len]).is_none()));
    }
}
