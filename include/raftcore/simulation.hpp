/// Tests a state machine on simulated hosts, in virtual time. Part of raftcore_host.hpp.
#ifndef RAFTCORE_SIMULATION_HPP
#define RAFTCORE_SIMULATION_HPP

#include <raftcore/typed.hpp>

namespace raftcore {

/// The options for simulating a Machine; see raftcore_simulation_options.
template <class Machine> struct simulation_options {
    uint64_t seed = 0;
    uint32_t members = 3;
    /// A function that returns the same string for equal states. If it is not set, the simulation
    /// compares the output of the state machines' `save`.
    std::function<std::string(const Machine &)> digest = {};
    bool ignore_results = false;
};

/// A group whose members are simulated hosts. Its methods are documented in raftcore_host.h as
/// raftcore_simulation_*. The parameter Group is `group` or `typed_group<Machine>`.
template <class Machine, class Group = raftcore::group> class simulation {
public:
    /// Receives a member's id each time that member starts, and returns a new state machine.
    using factory = std::function<std::shared_ptr<Machine>(uint64_t)>;

    /// Starts the members, and runs until they have a leader.
    static result<simulation> create(simulation_options<Machine> options, factory make)
    {
        if (result<> fits = detail::check_library(); !fits) return fits.error();
        auto kept = std::make_unique<program>();
        raftcore_simulation_options raw{};
        raw.struct_size = sizeof raw;
        raw.user_data = kept.get();
        raw.make_machine = make ? make_machine : nullptr;
        raw.digest = options.digest ? write_digest : nullptr;
        raw.seed = options.seed;
        raw.members = options.members;
        raw.ignore_results = options.ignore_results ? 1U : 0U;
        kept->make = std::move(make);
        kept->digest = std::move(options.digest);
        const raftcore_simulation_options *given = &raw;
        result<handle> made = detail::make<raftcore_simulation_create, handle>(given);
        if (!kept->checked) return kept->checked.error();
        if (!made) return made.error();
        return simulation(std::move(kept), std::move(*made));
    }

    /// Like raftcore_simulation_run: performs `steps` random actions, such as crashes, and calls
    /// `client(Group &, uint64_t number)` after each. The loop is written in C++, so that `client`
    /// may throw. After an error, `report` returns the full failure report.
    template <class Client> result<> run(uint64_t steps, Client client)
    {
        for (uint64_t i = 0; i < steps; i++) {
            uint64_t id = 0, number = 0;
            result<> stepped = detail::act<raftcore_simulation_step>(raw(), &id, &number);
            if (!stepped) return stepped;
            result<Group> chosen = group(id);
            if (!chosen) return chosen.error();
            client(*chosen, number);
        }
        return check();
    }
    result<> check() { return detail::act<raftcore_simulation_check>(raw()); }
    /// Returns the report of a failed `run` or `check`; empty if neither has failed.
    result<buffer> report()
    {
        return detail::fill<raftcore_simulation_report>(raw(), static_cast<uint64_t *>(nullptr));
    }

    /// Returns the group handle on member `id`. Calls on the handle fail once that member has
    /// crashed or restarted.
    result<Group> group(uint64_t id)
    {
        auto plain = detail::make<raftcore_simulation_group, raftcore::group>(raw(), id);
        if (!plain) return plain.error();
        if constexpr (std::is_same_v<Group, raftcore::group>)
            return plain;
        else
            return Group(std::move(*plain), program_->machines[id]);
    }
    /// Returns the id of the leader with the highest term, or 0.
    result<uint64_t> leader() { return detail::get<raftcore_simulation_leader>(uint64_t{}, raw()); }
    result<> advance(std::chrono::milliseconds time)
    {
        return detail::act<raftcore_simulation_advance>(raw(), static_cast<uint64_t>(time.count()));
    }
    result<> cut(uint64_t id) { return detail::act<raftcore_simulation_cut>(raw(), id); }
    result<> heal() { return detail::act<raftcore_simulation_heal>(raw()); }
    result<> crash(uint64_t id) { return detail::act<raftcore_simulation_crash>(raw(), id); }
    result<> restart(uint64_t id) { return detail::act<raftcore_simulation_restart>(raw(), id); }

    raftcore_simulation *raw() const noexcept { return raw_.get(); }

private:
    using handle =
        std::unique_ptr<raftcore_simulation, detail::deleter<raftcore_simulation_destroy>>;

    /// The application's functions, which the C callbacks receive as user_data. This object's
    /// address does not change when the simulation is moved.
    struct program {
        factory make;
        std::function<std::string(const Machine &)> digest;
        std::map<uint64_t, std::weak_ptr<const Machine>> machines;
        raftcore_state_machine table{};
        /// Whether the last state machine was accepted.
        result<> checked;
    };
    /// A machine_adapter that also holds the state machine's digest function. The callbacks receive
    /// a pointer to the machine_adapter base class as their user_data, so `from` must cast through
    /// that class.
    struct adapter : detail::machine_adapter {
        adapter(const std::shared_ptr<Machine> &it, const program &of)
            : machine_adapter(it), machine(*it), digest(of.digest)
        {
        }
        static adapter *from(void *it) noexcept
        {
            return static_cast<adapter *>(static_cast<detail::machine_adapter *>(it));
        }
        const Machine &machine;
        const std::function<std::string(const Machine &)> digest;
    };

    simulation(std::unique_ptr<program> kept, handle made) noexcept
        : program_(std::move(kept)), raw_(std::move(made))
    {
    }

    static const raftcore_state_machine *make_machine(void *it, uint64_t id) noexcept
    {
        program &self = *static_cast<program *>(it);
        const raftcore_state_machine *table = nullptr;
        detail::notify("the factory of a simulation", [&] {
            const std::shared_ptr<Machine> machine = self.make(id);
            if (machine == nullptr) return;
            detail::check_functions<Machine>();
            detail::claims claims;
            self.checked = claims.add(machine);
            if (!self.checked) return;
            claims.keep();
            self.machines[id] = machine;
            self.table = detail::table_for(*machine, new adapter(machine, self));
            self.table.finalizer = [](void *done) noexcept { delete adapter::from(done); };
            table = &self.table;
        });
        return table;
    }
    static status write_digest(void *it, raftcore_output *to) noexcept
    {
        detail::catching(
            [=] {
                const std::string text = adapter::from(it)->digest(adapter::from(it)->machine);
                raftcore_output_write(to, text.data(), text.size(), nullptr);
            },
            [](const char *why) { raftcore_state_machine_fail(why, nullptr); });
        return RAFTCORE_OK;
    }

    std::unique_ptr<program> program_;
    handle raw_;
};

} // namespace raftcore

#endif
