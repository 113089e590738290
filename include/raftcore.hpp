/// raftcore.hpp: the Raft consensus core for C++23 and later, on top of raftcore.h.
///
/// This C++ API is header only and has no other dependency. raftcore.h documents what each call
/// does. The C++ API adds handles that free themselves, results that cannot be ignored, ranges over
/// a Ready, and callback objects. It compiles down to the C calls and also works without
/// exceptions.
///
///     raftcore::node node = raftcore::node::create(raftcore::config(my_id)).value();
///     while (raftcore::ready ready = node.next_ready().value()) {
///         for (const raftcore::message &m : ready.messages()) send(m.to, m.encoded);
///         ...
///         node.advance(ready).value();
///     }
///
/// ERRORS. A call that can fail returns a `result`. Check it with `if (!result)` and
/// `result.error()`, or call its value(). If the call failed, value() throws raftcore::exception,
/// or ends the process when exceptions are disabled. Nothing else in this API throws, except when
/// memory allocation fails.
///
/// LIFETIME. A `ready` and all data reached through it are non-owning views. They are valid until
/// the node advances past that `ready` or is destroyed. Every other returned object owns
/// its data. A moved-from handle is empty: only assign to it or destroy it.
#ifndef RAFTCORE_HPP
#define RAFTCORE_HPP

// Microsoft's compiler reports its standard only in _MSVC_LANG. GCC 12 reports C++23 as 202100.
#if __cplusplus <= 202002L && !(defined(_MSVC_LANG) && _MSVC_LANG > 202002L)
#error "raftcore's C++ headers need C++23: compile with -std=c++23"
#else
#include <raftcore/folder.hpp>
#include <raftcore/loop.hpp>
#include <raftcore/node.hpp>
#include <raftcore/result.hpp>
#include <raftcore/snapshot_stream.hpp>
#include <raftcore/storage.hpp>
#include <raftcore/values.hpp>
#include <raftcore/views.hpp>
#endif

#endif
