//! Fits an error message into a fixed buffer.

use std::borrow::Cow;
use std::ffi::c_char;

/// The size of the buffer in bytes, including the terminating NUL.
pub(crate) const TEXT_SIZE: usize = 256;

/// The suffix of a truncated message. include/raftcore/result.hpp and both files capi.go in
/// bindings/go match it.
const MARK: &str = "[...]";

/// Replaces each NUL in `text` with the escape `\x00`, because a NUL would end the string early in
/// C.
pub(crate) fn without_nul(text: &str) -> Cow<'_, str> {
    if text.contains('\0') { text.replace('\0', "\\x00").into() } else { text.into() }
}

/// Returns `text` with a terminating NUL, truncated at a character boundary if it is too long.
pub(crate) fn fitted(text: &str) -> [c_char; TEXT_SIZE] {
    let (mut kept, mut mark) = (text.len(), "");
    if kept >= TEXT_SIZE {
        (kept, mark) = (TEXT_SIZE - 1 - MARK.len(), MARK);
        while !text.is_char_boundary(kept) {
            kept -= 1;
        }
    }
    let mut buffer = [0; TEXT_SIZE];
    for (to, byte) in buffer.iter_mut().zip(text.bytes().take(kept).chain(mark.bytes())) {
        *to = byte as c_char;
    }
    buffer
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str) -> String {
        let bytes = fitted(text).into_iter().take_while(|c| *c != 0).map(|c| c as u8);
        String::from_utf8(bytes.collect()).unwrap()
    }

    #[test]
    fn long_message_is_truncated_at_a_char_boundary_and_marked() {
        assert_eq!(shown(&"x".repeat(255)), "x".repeat(255));
        assert_eq!(shown(&"x".repeat(256)), "x".repeat(250) + MARK);
        assert_eq!(shown(&"€".repeat(200)), "€".repeat(83) + MARK);
    }
}
