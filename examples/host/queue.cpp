// A replicated job queue: three processes, each of which takes commands from standard input.
//
// Run `queue 1`, `queue 2` and `queue 3` in the same directory to form the group. `push JOB` prints
// the job's number, `pop` takes the oldest job, and `list` shows the remaining jobs.
#include <cstdlib>
#include <iostream>
#include <raftcore_host.hpp>
#include <stdexcept>

using raftcore::applied;

class queue : public raftcore::state_machine
{
    std::map<uint64_t, std::string> jobs;

    applied apply(std::string_view command, raftcore::position at) override
    {
        if (command.substr(0, 5) == "push ") {
            if (command.find('\n') != command.npos) return applied::rejected("a job is one line");
            jobs[at.index] = command.substr(5);
            return std::to_string(at.index);
        }
        if (command != "pop") return applied::rejected("the commands are: push JOB, pop, list");
        if (jobs.empty()) return applied::rejected("no job");
        auto first = jobs.extract(jobs.begin());
        return std::to_string(first.key()) + " " + first.mapped();
    }
    std::string read(std::string_view) const override
    {
        std::string list;
        for (auto &[number, job] : jobs) list += std::to_string(number) + " " + job + "\n";
        return list;
    }
    void save(std::ostream &out) const override { out << read(""); }
    void restore(std::istream &in) override
    {
        jobs.clear();
        std::string number, job;
        while (std::getline(in, number, ' ') && std::getline(in, job))
            jobs[std::stoull(number)] = job;
    }
};

int main(int argc, char **argv)
try {
    const std::string id = argc > 1 ? argv[1] : "";
    raftcore::host_options options{std::strtoull(id.c_str(), nullptr, 10)};
    if (options.id == 0) throw std::invalid_argument("usage: queue ID");
    options.members = {{1, "127.0.0.1:7101"}, {2, "127.0.0.1:7102"}, {3, "127.0.0.1:7103"}};
    auto host = raftcore::host::open("queue-" + id, options).value();
    auto group = host.open_group(1, std::make_shared<queue>()).value();
    for (std::string line; std::getline(std::cin, line);) {
        auto answer = line == "list" ? group.read() : group.propose(line);
        std::cout << (answer ? *answer : answer.error().message()) << std::endl;
    }
} catch (const std::exception &error) { // for example, the port is taken
    std::cerr << error.what() << '\n';
    return 1;
}
