/// Checks for state machines that compile, but do not behave as their author expects. Part of
/// raftcore_host.hpp.
#ifndef RAFTCORE_MACHINE_CHECKS_HPP
#define RAFTCORE_MACHINE_CHECKS_HPP

#include <raftcore/result.hpp>
#include <raftcore/state_machine.hpp>

#include <cstring>
#include <memory>
#include <string>
#include <type_traits>
#include <vector>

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

/// Whether kind_in is right for `machine`. It is wrong for a class in a shared library that has its
/// own hidden copies of the default functions.
inline bool has_readable_table(const state_machine &machine) noexcept
{
    return has_plain_tables &&
           kind_in(machine, &state_machine::raftcore_never_overridden) == function_kind::inherited;
}

/// Refuses a class that has only some of the functions of a durable state machine. If its own
/// `is_durable` returns false, it needs none of them.
inline result<> check_durable_functions(const state_machine &machine)
{
    if (!has_readable_table(machine)) return {};
    const auto has = [&](auto function) {
        return kind_in(machine, function) == function_kind::overriding;
    };
    const bool has_persist = has(&state_machine::persist);
    const bool has_persisted = has(&state_machine::persisted);
    const bool has_is_durable = has(&state_machine::is_durable);
    if (has_is_durable ? !machine.is_durable() : !has_persist && !has_persisted) return {};
    std::string missing;
    if (!has_is_durable) missing += ", is_durable";
    if (!has_persist) missing += ", persist";
    if (!has_persisted) missing += ", persisted";
    if (missing.empty()) return {};
    return error(RAFTCORE_ERR_MISUSE,
                 "the state machine is only partly durable, so a start could apply stored "
                 "commands again: override " + missing.substr(2) +
                     ". If it has run like this, move its database aside: the host rebuilds it");
}

/// The value of raftcore_state_machine::reserved for a class that may inherit `persist` or
/// `persisted`. It is private to this file and raft-ffi/src/host/machine.rs.
inline constexpr uint32_t may_be_half_durable = 0x48414c46;

/// Returns the callbacks with which a host runs `machine`. Where check_durable_functions cannot
/// judge the class, the host checks once that `persisted` returns the mark of a `persist`.
inline raftcore_state_machine table_for(const state_machine &machine, machine_adapter *adapter)
{
    raftcore_state_machine table = machine_adapter::table(adapter);
    if (table.persist != nullptr && !has_readable_table(machine))
        table.reserved = may_be_half_durable;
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
    if (!has_plain_tables) warn_of_unpaired("persist", persist, "is_durable", is_durable);
}

#undef RAFTCORE_CHECK_FUNCTION

/// The state machines of one opening. If that fails, those that are unchanged may be used again.
class claims {
public:
    claims() = default;
    claims(const claims &) = delete;
    claims &operator=(const claims &) = delete;
    ~claims()
    {
        for (const auto &machine : machines_)
            if (!use_of(*machine).is_changed) use_of(*machine).is_claimed = false;
    }

    /// Checks a state machine, and refuses one that was given to a group before.
    result<> add(const std::shared_ptr<state_machine> &machine)
    {
        if (result<> fits = check_durable_functions(*machine); !fits) return fits;
        if (use_of(*machine).is_claimed.exchange(true))
            return error(RAFTCORE_ERR_MISUSE,
                         "this state machine was given to a group before, so it would get "
                         "commands twice: make a new one each time you open a group");
        machines_.push_back(machine);
        return {};
    }
    /// Called when the opening has succeeded.
    void keep() noexcept { machines_.clear(); }

private:
    std::vector<std::shared_ptr<state_machine>> machines_;
};

} // namespace raftcore::detail

#endif
