// A host for large_shards.py: each group has its own database of examples/host/store-rocksdb.
//
//     large-shards ID FIRST_FOUNDER GROUPS SNAPSHOT_BYTES SEGMENT_BYTES
//
// The founders are three hosts with consecutive ids, and the first leads all groups. The commands
// on standard input are `GROUP put KEY VALUE` and `GROUP get KEY`.
#include "store.hpp"

#include <cstdio>
#include <iostream>
#include <stdexcept>

using namespace std::literals;

static std::string address_of(uint64_t id) { return "127.0.0.1:" + std::to_string(7100 + id); }

int main(int argc, char **argv)
try {
    if (argc != 6) throw std::invalid_argument("expected five numbers");
    std::ios::sync_with_stdio(false);
    const uint64_t first = std::stoull(argv[2]), count = std::stoull(argv[3]);
    raftcore::host_options options;
    options.id = std::stoull(argv[1]);
    for (uint64_t id = first; id < first + 3; id++) options.members[id] = address_of(id);
    options.listen = address_of(options.id);
    options.preferred_leaders = {first};
    options.snapshots_on_demand = true;
    options.snapshot_bytes = std::stoull(argv[4]);
    options.segment_bytes = options.reserve_bytes = std::stoull(argv[5]);
    options.persist_interval = 1s;
    options.on_event = [](const raftcore::event &it) { std::fprintf(stderr, "%s\n", it.text); };

    const std::string folder = "store-" + std::to_string(options.id);
    auto host = raftcore::host::open(folder + "/log", options).value();
    std::vector<raftcore::new_group> wanted;
    for (uint64_t id = 1; id <= count; id++)
        wanted.push_back({id, std::make_shared<store>(folder + "/rocksdb-" + std::to_string(id))});
    auto groups = host.open_groups(wanted).value();
    std::string line;
    for (size_t id = 0; std::cin >> id >> std::ws && std::getline(std::cin, line);) {
        raftcore::group &group = groups.at(id - 1);
        const raftcore::answer answer =
            line.starts_with("get ") ? group.read(line.substr(4)) : group.propose(line);
        std::cout << (answer ? *answer : std::string(answer.error().message())) << std::endl;
    }
} catch (const std::exception &error) {
    std::cerr << error.what() << '\n';
    return 1;
}
