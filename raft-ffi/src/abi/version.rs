//! Version.

use std::ffi::{CStr, c_char};

/// The major version of this header; raised for incompatible changes.
pub const RAFTCORE_VERSION_MAJOR: u32 = 0;
/// The minor version of this header; raised for compatible additions.
pub const RAFTCORE_VERSION_MINOR: u32 = 2;
/// The patch version of this header; raised for compatible releases that keep the minor version.
pub const RAFTCORE_VERSION_PATCH: u32 = 0;

const TEXT: &CStr = c"0.2.0";
const NUMBER: u32 =
    RAFTCORE_VERSION_MAJOR * 1_000_000 + RAFTCORE_VERSION_MINOR * 1_000 + RAFTCORE_VERSION_PATCH;

/// Returns the version of the linked library as a static string, "major.minor.patch".
#[unsafe(no_mangle)]
pub extern "C" fn raftcore_version() -> *const c_char {
    guard!(else TEXT.as_ptr(), { TEXT.as_ptr() })
}

/// Returns the version of the linked library as major * 1000000 + minor * 1000 + patch.
#[unsafe(no_mangle)]
pub extern "C" fn raftcore_version_number() -> u32 {
    guard!(else NUMBER, { NUMBER })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_string_and_constants_match_the_package() {
        assert_eq!(TEXT.to_str(), Ok(env!("CARGO_PKG_VERSION")));
        let number = |text: &str| text.parse::<u32>().unwrap();
        assert_eq!(RAFTCORE_VERSION_MAJOR, number(env!("CARGO_PKG_VERSION_MAJOR")));
        assert_eq!(RAFTCORE_VERSION_MINOR, number(env!("CARGO_PKG_VERSION_MINOR")));
        assert_eq!(RAFTCORE_VERSION_PATCH, number(env!("CARGO_PKG_VERSION_PATCH")));
        assert_eq!(raftcore_version_number(), 2_000);
    }
}
