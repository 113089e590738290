//! An unrelated Rust library for testing that it can be linked next to raftcore. It uses enough of
//! the standard library to pull in the standard library's symbols.

/// Returns the number of digits of `number`. The function also catches a panic, so that the
/// unwinder is linked in.
#[unsafe(no_mangle)]
pub extern "C" fn other_length_of(number: u32) -> u32 {
    let caught = std::panic::catch_unwind(|| std::panic::resume_unwind(Box::new(number)));
    let number = *caught.unwrap_err().downcast::<u32>().unwrap();
    u32::try_from(format!("{number}").len()).unwrap()
}
