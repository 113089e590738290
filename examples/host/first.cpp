// A replicated vote counter: three processes, each of which takes names from standard input.
#include <iomanip>
#include <iostream>
#include <raftcore_host.hpp>

class tally : public raftcore::state_machine {
    std::map<std::string, uint64_t> votes;

    raftcore::applied apply(std::string_view name, raftcore::position) override {
        return std::to_string(++votes[std::string(name)]);
    }
    void save(std::ostream &out) const override {
        for (const auto &[name, count] : votes) out << std::quoted(name) << std::to_string(count);
    }
    void restore(std::istream &in) override {
        votes.clear();
        for (std::string name; in >> std::quoted(name);) in >> votes[name];
    }
};

int main(int argc, char **argv) try {
    const std::string id = argc == 2 ? argv[1] : "";
    if (id != "1" && id != "2" && id != "3") throw std::invalid_argument("usage: first 1|2|3");
    raftcore::host_options options{std::stoull(id)};
    options.members = {{1, "127.0.0.1:7101"}, {2, "127.0.0.1:7102"}, {3, "127.0.0.1:7103"}};
    auto host = raftcore::host::open("tally-" + id, options).value(); // throws after an error
    auto group = host.open_group(1, std::make_shared<tally>()).value(); // 1 is the group's id
    for (std::string name; std::getline(std::cin, name);) {
        auto count = group.propose(name); // returns once two members have the vote on disk
        std::cout << (count ? *count : count.error().message()) << std::endl;
    }
} catch (const std::exception &error) {
    std::cerr << error.what() << '\n';
    return 1;
}
