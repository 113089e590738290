//! A second Rust library, which uses enough of the standard library to link its symbols.

/// Returns the number of digits. It also catches a panic, to link the unwinder.
#[unsafe(no_mangle)]
pub extern "C" fn other_length_of(number: u32) -> u32 {
    let caught = std::panic::catch_unwind(|| std::panic::resume_unwind(Box::new(number)));
    let number = *caught.unwrap_err().downcast::<u32>().unwrap();
    u32::try_from(format!("{number}").len()).unwrap()
}
