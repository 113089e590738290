/// raftcore_host.hpp: turns a state machine into a replicated service. It wraps raftcore_host.h,
/// for C++17 and later.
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

#include <raftcore/group.hpp>
#include <raftcore/host.hpp>
#include <raftcore/leader_task.hpp>
#include <raftcore/simulation.hpp>
#include <raftcore/state_machine.hpp>
#include <raftcore/typed.hpp>

#endif
