// Runs the store in raftcore's test kit. The kit crashes and partitions three simulated members,
// and compares their results and states. The databases are real.
#include "store.hpp"

#include <filesystem>
#include <iostream>
#include <sstream>
#include <stdexcept>

namespace {

// Below the working directory, which under CTest is the build folder.
const std::filesystem::path databases = "store_test.databases";

void remove_databases()
{
    std::filesystem::remove_all(databases);
    std::filesystem::create_directory(databases);
}

// The kit calls this at each start of a member, after it has destroyed the member's previous store.
std::shared_ptr<store> open_store(uint64_t member)
{
    return std::make_shared<store>((databases / std::to_string(member)).string());
}

// Few keys make the commands depend on each other. An increment shows a command applied twice.
void send_command(raftcore::group &group, uint64_t number)
{
    const std::string key = "key-" + std::to_string(number % 3);
    const std::string commands[] = {"put " + key + " 10", "put " + key + " tea", "delete " + key,
                                    "increment " + key, "increment total"};
    group.propose(commands[number % 5]).ignore(); // a fault may make the call fail
}

// By default the kit compares the output of `save`, and so misses a key that `save` omits on every
// member. This digest reads the keys instead.
std::string describe(const store &it)
{
    std::string text;
    for (const std::string key : {"key-0", "key-1", "key-2", "total"}) {
        try {
            text += key + "=" + it.read(key) + " ";
        } catch (const std::out_of_range &) {
            text += key + " is missing ";
        }
    }
    return text;
}

bool members_agree(uint64_t seed)
{
    remove_databases(); // a new simulation has empty logs, so it needs empty databases
    raftcore::simulation_options<store> options;
    options.seed = seed;
    options.digest = describe;
    auto simulation = raftcore::simulation<store>::create(options, open_store).value();
    if (simulation.run(100, send_command)) return true;
    std::cerr << simulation.report().value().text() << '\n';
    return false;
}

// The kit checks only the copies of `freeze_digest`, so test `freeze` directly.
bool a_frozen_copy_omits_later_commands()
{
    remove_databases();
    const std::shared_ptr<store> it = open_store(1);
    it->apply("increment total", {});
    it->persist("first mark");
    std::ostringstream saved, frozen;
    it->save(saved);
    const auto write_frozen_copy = it->freeze();
    it->apply("increment total", {});
    it->persist("second mark");
    write_frozen_copy(frozen);
    if (frozen.str() == saved.str()) return true;
    std::cerr << "the frozen copy differs from the state at the call of freeze\n";
    return false;
}

} // namespace

int main()
{
    for (uint64_t seed = 0; seed < 3; seed++)
        if (!members_agree(seed)) return 1;
    return a_frozen_copy_omits_later_commands() ? 0 : 1;
}
