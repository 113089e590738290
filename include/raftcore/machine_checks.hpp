/// Checks for state machines that compile, but do not behave as their author expects. Part of
/// raftcore_host.hpp.
#ifndef RAFTCORE_MACHINE_CHECKS_HPP
#define RAFTCORE_MACHINE_CHECKS_HPP

#include <raftcore/state_machine.hpp>

#include <array>
#include <cstring>
#include <optional>
#include <type_traits>
#include <utility>

namespace raftcore::detail {

/// Whether a class inherits, overrides or hides an optional function of state_machine.
enum class function_kind { inherited, overriding, hiding, unknown };

/// Whether two pointers to member functions have the same signature, ignoring their classes and
/// `noexcept`.
template <class Found, class Wanted> inline constexpr bool has_signature = false;
template <class Found, class Class, class Wanted>
inline constexpr bool has_signature<Found Class::*, Wanted state_machine::*> =
    std::is_convertible_v<Found Class::*, Wanted Class::*>;

/// Determines whether Machine inherits, overrides or hides the state_machine function that `Find`
/// selects. Returns `unknown` if Machine's member is private, overloaded or not a function.
template <class Machine, class Find> constexpr function_kind kind_of(Find)
{
    if constexpr (std::is_invocable_v<Find, Machine *>) {
        using found = std::invoke_result_t<Find, Machine *>;
        using wanted = std::invoke_result_t<Find, state_machine *>;
        if constexpr (std::is_same_v<found, wanted>)
            return function_kind::inherited;
        else if constexpr (std::is_member_function_pointer_v<found>)
            return has_signature<found, wanted> ? function_kind::overriding : function_kind::hiding;
    }
    return function_kind::unknown;
}

inline void warn_of_hiding(const char *name, function_kind kind) noexcept
{
    if (kind != function_kind::hiding) return;
    std::fprintf(stderr,
                 "raftcore: the state machine's %s is ignored, because its signature is not that "
                 "of state_machine::%s: correct it, and mark it `override`\n",
                 name, name);
}

/// Warns if the state machine overrides the function `name` but not `other`. The host calls `name`
/// only if both are overridden.
inline void warn_of_unpaired(const char *name, function_kind kind, const char *other,
                             function_kind other_kind) noexcept
{
    if (kind != function_kind::overriding || other_kind != function_kind::inherited) return;
    std::fprintf(stderr, "raftcore: the state machine's %s is never called: override %s too\n",
                 name, other);
}

/// Warns if the state machine overrides only one of `persist` and `persisted`.
inline void warn_of_half(const char *name, function_kind kind, const char *other,
                         function_kind other_kind) noexcept
{
    if (kind != function_kind::overriding || other_kind != function_kind::inherited) return;
    std::fprintf(stderr,
                 "raftcore: the state machine has %s but no %s, so each start applies stored "
                 "commands again: override %s too\n",
                 name, other, other);
}

inline void warn_of_half_durable(function_kind persist, function_kind persisted,
                                 function_kind is_durable) noexcept
{
    warn_of_unpaired("persist", persist, "is_durable", is_durable);
    warn_of_half("persist", persist, "persisted", persisted);
    warn_of_half("persisted", persisted, "persist", persist);
}

/// What check_functions has just found on this thread, so that the opening does not repeat it.
inline thread_local std::optional<std::array<function_kind, 3>> reported_kinds;

// host::open_group gets only a pointer to the base class, and must not call a function merely to
// see whether it is overridden. The default functions cannot report a missing override either: a
// correct override may call them, and the host never calls `persist` if `is_durable` is missing.
// So open_group compares virtual tables, where their layout is the plain one of the Itanium C++ ABI
// (sections 2.3 and 2.5).
#if defined(__GXX_ABI_VERSION) && !defined(_MSC_VER) && !defined(__Fuchsia__) && \
    !defined(__PTRAUTH__) && !defined(__arm64e__) && (defined(__x86_64__) || defined(__aarch64__))
inline constexpr bool has_plain_tables = true;
#else
inline constexpr bool has_plain_tables = false;
#endif

/// Reads the address that is stored at `place`.
inline const char *address_at(const void *place) noexcept
{
    const char *address = nullptr;
    std::memcpy(&address, place, sizeof address);
    return address;
}

/// Whether the class of `machine` overrides a virtual function. Needs `has_plain_tables`.
template <class Function>
function_kind kind_in(const state_machine &machine, Function state_machine::*function) noexcept
{
    const struct : state_machine {
        applied apply(std::string_view, position) override { return ""; }
        void save(std::ostream &) const override {}
        void restore(std::istream &) override {}
    } plain{};
    // A pointer to a virtual function begins with its offset in the table. x86-64 adds one.
    std::size_t offset = 0;
    std::memcpy(&offset, &function, sizeof offset);
    offset &= ~std::size_t(1);
    const bool is_same =
        address_at(address_at(&machine) + offset) == address_at(address_at(&plain) + offset);
    return is_same ? function_kind::inherited : function_kind::overriding;
}

/// Warns if the class of `machine` has only some of the functions of a durable state machine.
/// Groups of one class that are opened in a row get one warning. It misses a class in a shared
/// library that has its own hidden copies of the default functions.
inline void check_durable_functions(const state_machine &machine) noexcept
{
    static std::atomic<const char *> last_table{nullptr};
    const auto reported = std::exchange(reported_kinds, std::nullopt);
    if (!has_plain_tables || last_table.exchange(address_at(&machine)) == address_at(&machine))
        return;
    const function_kind persist = kind_in(machine, &state_machine::persist);
    const function_kind persisted = kind_in(machine, &state_machine::persisted);
    const function_kind is_durable = kind_in(machine, &state_machine::is_durable);
    if (reported != std::array{persist, persisted, is_durable})
        warn_of_half_durable(persist, persisted, is_durable);
    if (persist == function_kind::inherited && persisted == persist && machine.is_durable())
        std::fputs("raftcore: the state machine says that it is durable, but has no persist and "
                   "no persisted: override both\n",
                   stderr);
}

/// The value of raftcore_state_machine::reserved that reports an inherited `persist` or
/// `persisted`. It is private to this file and raft-ffi/src/host/machine.rs.
inline constexpr uint32_t half_durable = 0x48414c46;

/// Returns the callbacks with which a host runs `machine`. No start can continue from the database
/// of a class that inherits `persist` or `persisted`, so the host must keep whole snapshots of it.
/// This finds the same classes as check_durable_functions.
inline raftcore_state_machine table_for(const state_machine &machine, machine_adapter *adapter)
{
    raftcore_state_machine table = machine_adapter::table(adapter);
    if (has_plain_tables && table.persist != nullptr &&
        (kind_in(machine, &state_machine::persist) == function_kind::inherited ||
         kind_in(machine, &state_machine::persisted) == function_kind::inherited))
        table.reserved = half_durable;
    return table;
}

#define RAFTCORE_CHECK_FUNCTION(name) \
    const function_kind name = kind_of<Machine>( \
        [](auto *it) -> decltype(&std::remove_pointer_t<decltype(it)>::name) { return {}; }); \
    warn_of_hiding(#name, name)

/// Warns about functions that Machine defines but the host would never call. Runs once per Machine
/// type.
template <class Machine> void check_functions() noexcept
{
    static std::atomic<bool> is_checked{false};
    if (is_checked.exchange(true)) return;
    RAFTCORE_CHECK_FUNCTION(apply_many);
    RAFTCORE_CHECK_FUNCTION(read);
    RAFTCORE_CHECK_FUNCTION(freeze);
    RAFTCORE_CHECK_FUNCTION(next_deadline);
    RAFTCORE_CHECK_FUNCTION(on_deadline);
    RAFTCORE_CHECK_FUNCTION(is_durable);
    RAFTCORE_CHECK_FUNCTION(persist);
    RAFTCORE_CHECK_FUNCTION(persisted);
    RAFTCORE_CHECK_FUNCTION(machine_version);
    RAFTCORE_CHECK_FUNCTION(on_version);
    RAFTCORE_CHECK_FUNCTION(state_digest);
    RAFTCORE_CHECK_FUNCTION(freeze_digest);
    warn_of_unpaired("on_deadline", on_deadline, "next_deadline", next_deadline);
    warn_of_half_durable(persist, persisted, is_durable);
    reported_kinds = std::array{persist, persisted, is_durable};
}

#undef RAFTCORE_CHECK_FUNCTION

/// Marks a state machine object as in use by a group. Prints a warning if the same object was
/// already passed to a group before.
inline void claim(state_machine &machine, uint64_t group) noexcept
{
    if (!machine.raftcore_use_.is_set.exchange(true)) return;
    std::fprintf(stderr,
                 "raftcore: group %llu: this state machine was already given to a group, so it "
                 "may receive commands twice: make a new state machine each time you open a "
                 "group\n",
                 static_cast<unsigned long long>(group));
}

} // namespace raftcore::detail

#endif
