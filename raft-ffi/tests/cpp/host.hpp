// Helpers of the host's C++ tests: a state machine that stores every command, and a host's options.
#pragma once

#include "temporary.hpp"

#include <atomic>
#include <raftcore_host.hpp>
#include <thread>

using namespace std::chrono_literals;
using raftcore::applied;
using raftcore::group;
using raftcore::host;

/// A timeout that is long enough for any call, even under the sanitizers.
inline constexpr auto PATIENCE = 60s;

/// A state machine that stores each command as a line.
struct list : raftcore::state_machine {
    std::string text;
    int commands = 0;
    std::atomic<int> restores = 0, frozen_copies = 0;
    bool uses_freeze = false;

    applied apply(std::string_view command, raftcore::position at) override
    {
        CHECK(at.index > 0 && at.time > 1'000'000s);
        if (command == "reject") return applied::rejected(std::string(300, 'x'));
        if (command == "fail") return applied::failed("on purpose");
#ifndef RAFTCORE_NO_EXCEPTIONS
        if (command == "throw") throw std::runtime_error("thrown");
#endif
        text += std::string(command) + "\n";
        return std::to_string(commands++);
    }
    std::string read(std::string_view query) const override { return std::string(query) + text; }
    void save(std::ostream &out) const override { out << text; }
    void restore(std::istream &in) override
    {
        ++restores;
        text.clear();
        commands = 0;
        for (std::string line; std::getline(in, line); ++commands) text += line + "\n";
    }
    std::function<void(std::ostream &)> freeze() const override
    {
        if (!uses_freeze) return {};
        return [copy = text,
                count = const_cast<std::atomic<int> *>(&frozen_copies)](std::ostream &out) {
            ++*count;
            out << copy;
        };
    }
};

inline raftcore::host_options alone()
{
    raftcore::host_options options{1, {{1, "127.0.0.1:0"}}};
    options.election_timeout = 300ms;
    options.call_timeout = PATIENCE;
    return options;
}

template <class Condition> void wait_until(Condition is_so)
{
    const auto end = std::chrono::steady_clock::now() + PATIENCE;
    for (; !is_so(); std::this_thread::sleep_for(10ms))
        CHECK(std::chrono::steady_clock::now() < end);
}
