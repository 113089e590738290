/// raftcore_host.hpp: turns a state machine into a replicated service. It wraps raftcore_host.h,
/// for C++23 and later.
///
///     class counter : public raftcore::state_machine { ... };
///
///     raftcore::host_options options{my_id, {{1, "a:7001"}, {2, "b:7001"}, {3, "c:7001"}}};
///     raftcore::host host = raftcore::host::open("data", options).value();
///     raftcore::group group = host.open_group(1, std::make_shared<counter>()).value();
///     std::string answer = group.propose("add 1").value();
///
/// The rules for errors and object lifetimes in raftcore.hpp also apply to this header.
/// raftcore_host.h documents what each call does.
#ifndef RAFTCORE_HOST_HPP
#define RAFTCORE_HOST_HPP

// Microsoft's compiler reports its standard only in _MSVC_LANG. GCC 12 reports C++23 as 202100.
#if __cplusplus <= 202002L && !(defined(_MSVC_LANG) && _MSVC_LANG > 202002L)
#error "raftcore's C++ headers need C++23: compile with -std=c++23"
#else
#include <raftcore/group.hpp>
#include <raftcore/host.hpp>
#include <raftcore/leader_task.hpp>
#include <raftcore/simulation.hpp>
#include <raftcore/state_machine.hpp>
#include <raftcore/typed.hpp>
#endif

#endif
