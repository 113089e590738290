// Tests that the headers refuse a library that is older than they are. The test replaces a function
// of the library before it includes the headers, so it cannot share the other tests' build.
#define raftcore_version_number pretended_version_number
#include "../check.hpp"

#include <raftcore_host.hpp>

uint32_t pretended_version_number()
{
    return RAFTCORE_VERSION_MAJOR * 1000000 + RAFTCORE_VERSION_MINOR * 1000 +
           RAFTCORE_VERSION_PATCH - 1;
}

template <class T> static bool advises_an_upgrade(const raftcore::result<T> &got)
{
    return !got && got.error().status() == RAFTCORE_ERR_MISUSE &&
           std::string_view(got.error().message()).ends_with("upgrade the library");
}

int main()
{
    CHECK(advises_an_upgrade(raftcore::node::create(raftcore::config(1))));
    CHECK(advises_an_upgrade(raftcore::host::open("", {})));
    CHECK(advises_an_upgrade(raftcore::simulation<raftcore::state_machine>::create({}, {})));
}
