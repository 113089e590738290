//! Tracks live nodes and storages in debug builds, so that use after destroy is reported as an
//! error. Release builds track nothing.

use crate::abi::failure::Failure;

#[cfg(debug_assertions)]
static LIVING: parking_lot::Mutex<std::collections::BTreeSet<usize>> =
    parking_lot::Mutex::new(std::collections::BTreeSet::new());

/// Registers a new object as live.
pub(crate) fn born<T>(object: *mut T) -> *mut T {
    #[cfg(debug_assertions)]
    LIVING.lock().insert(object.addr());
    object
}

/// Unregisters a destroyed object. Aborts if the object is not live, because a double free would
/// corrupt memory.
pub(crate) fn dies<T>(object: *mut T) {
    #[cfg(debug_assertions)]
    if !LIVING.lock().remove(&object.addr()) {
        std::process::abort();
    }
    let _ = object;
}

/// Fails if the object was already destroyed or never created. Always succeeds in a release build.
pub(crate) fn check<T>(object: *const T, name: &str) -> Result<(), Failure> {
    #[cfg(debug_assertions)]
    if !object.is_null() && !LIVING.lock().contains(&object.addr()) {
        let text = format!("{name} was destroyed or never created");
        return Err(Failure::new(crate::abi::status::RAFTCORE_ERR_MISUSE, text));
    }
    let _ = (object, name);
    Ok(())
}
