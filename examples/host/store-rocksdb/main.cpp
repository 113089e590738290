// A replicated key-value store on RocksDB. Each process takes commands from standard input.
//
// Run `store 1`, `store 2` and `store 3` in the same directory to form the group. Then type
// `put KEY VALUE`, `get KEY`, `delete KEY`, `increment KEY` or `verify`. To add a fourth member,
// run `store 4`, and then `raftcore members add store-1/log 4 127.0.0.1:7104 --wait`.
//
// With `store ID --snapshots-on-demand`, the host copies the database only for a member that needs
// it, and for a backup. The folder `log` stays small, but cannot rebuild a lost database.
#include "store.hpp"

#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <stdexcept>

using namespace std::literals;

namespace {

uint64_t parse_id(std::string_view text)
{
    if (text.size() != 1 || text[0] < '1' || text[0] > '9')
        throw std::invalid_argument("usage: store ID [--snapshots-on-demand], with an ID from 1 to 9");
    return static_cast<uint64_t>(text[0] - '0');
}

std::string address_of(uint64_t id) { return "127.0.0.1:" + std::to_string(7100 + id); }

// Compares the members' states. Each member hashes its whole database while commands go on, so a
// large store needs a long timeout.
std::string verify(raftcore::group &group)
{
    // Without a quorum, fail after the default timeout.
    const raftcore::result<uint64_t> current = group.barrier();
    if (!current) return std::string(current.error().message());
    const raftcore::result<raftcore::verification> found = group.verify(10min);
    if (!found) return std::string(found.error().message());
    std::string problems;
    for (uint64_t id : found->differing) problems += "; " + std::to_string(id) + " differs";
    for (uint64_t id : found->silent) problems += "; " + std::to_string(id) + " did not answer";
    return "compared at command " + std::to_string(found->index) +
           (problems.empty() ? "; all members agree" : problems);
}

std::string execute(raftcore::group &group, const std::string &line)
{
    if (line == "verify") return verify(group);
    const bool is_read = line.substr(0, 4) == "get ";
    const raftcore::answer answer = is_read ? group.read(line.substr(4)) : group.propose(line);
    return answer ? *answer : std::string(answer.error().message());
}

} // namespace

int main(int argc, char **argv)
try {
    std::ios::sync_with_stdio(false); // reads long values several times faster
    raftcore::host_options options;
    options.snapshots_on_demand = argc == 3 && argv[2] == "--snapshots-on-demand"sv;
    options.id = parse_id(argc == 2 || options.snapshots_on_demand ? argv[1] : "");
    // These hosts found the group. A host with another id waits until it is added.
    options.members = {{1, address_of(1)}, {2, address_of(2)}, {3, address_of(3)}};
    options.listen = address_of(options.id);
    // This limits the changes that the store holds in memory, and the replay after a crash.
    options.persist_interval = 1s;
    // A check reads the whole database, so checks are rare.
    options.verify_interval = 10min;
    // By default the host prints little more than warnings. This also shows each snapshot.
    options.on_event = [](const raftcore::event &it) { std::fprintf(stderr, "%s\n", it.text); };

    // The log and the database belong together: move or delete only their common parent folder.
    const std::string folder = "store-" + std::to_string(options.id);
    auto host = raftcore::host::open(folder + "/log", options).value();
    auto group = host.open_group(1, std::make_shared<store>(folder + "/rocksdb")).value();
    for (std::string line; std::getline(std::cin, line);)
        std::cout << execute(group, line) << std::endl;
    if (const raftcore::result<> closed = host.close(); !closed) {
        // A long snapshot or restore still uses RocksDB, so run no destructors. Nothing is lost.
        std::cerr << closed.error().message() << std::endl;
        std::_Exit(1);
    }
} catch (const std::exception &error) { // for example, the port is taken
    std::cerr << error.what() << '\n';
    return 1;
}
