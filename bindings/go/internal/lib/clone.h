/* Used without a build tag: selects the library built in the raftcore checkout that contains this
 * module, or a copy of that library and its headers in a vendor folder. */
#if __has_include("../../../../include/raftcore.h") && __has_include("libraftcore-clone.a")
#include "../../../../include/raftcore.h"
#include "../../../../include/raftcore_host.h"
#elif __has_include("../../../../include/raftcore.h")
#error libraftcore is missing. Run `make lib` in the clone of raftcore; it needs Rust. \
For an installed library, build with -tags raftcore_shared or -tags raftcore_static. \
To test this module with a quick, unoptimised build instead, run this there first: \
`bindings/go/run install && eval "$(bindings/go/run env)"`
#elif __has_include("libraftcore-clone.a")
#include "raftcore_host.h"
#elif __has_include("../../../../../../../modules.txt")
#error `go mod vendor` does not copy libraftcore from a clone. For an installed library, build \
with -tags raftcore_shared or -tags raftcore_static. Otherwise, with RAFTCORE set to the clone, \
run: cp "$RAFTCORE"/include/raftcore*.h "$RAFTCORE"/bindings/go/internal/lib/libraftcore-clone.a \
vendor/github.com/raftcore/raftcore/bindings/go/internal/lib
#else
#error this copy of the module has no libraftcore. Build with -tags raftcore_shared or \
-tags raftcore_static. To install the library, run `make lib && sudo tools/install` in a clone.
#endif
