/* Used when libraftcore is not installed: selects the library built in the raftcore checkout that
 * contains this module. */
#if __has_include("libraftcore-clone.a")
#include "../../../../include/raftcore.h"
#include "../../../../include/raftcore_host.h"
#elif __has_include("../../../../include/raftcore.h")
#error libraftcore is missing. Run `make lib` in the clone of raftcore; it needs Rust.
#else
#error libraftcore is not installed. In a clone of raftcore, run `make lib && sudo tools/install`.
#endif
