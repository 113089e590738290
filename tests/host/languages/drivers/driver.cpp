// The program that runs the test scripts through the C++ API: see ../README.md. It makes blocking
// calls, or calls that return a future.
#include "show.h"

#include <raftcore_host.hpp>

#include <fstream>
#include <iostream>
#include <iterator>
#include <optional>
#include <sstream>

using raftcore::applied;
using words = std::vector<std::string>;

/// The state machine: one value. It implements only the method that applies a batch of commands.
struct value_register : raftcore::state_machine {
    std::string value;
    uint32_t supported = 1, version = 1;
    std::optional<std::string> digest;

    applied apply(std::string_view, raftcore::position) override { std::abort(); }
    void apply_many(const std::vector<raftcore::committed_command> &commands,
                    std::vector<applied> &results) override
    {
        for (const auto &[data, at] : commands) {
            if (data == "fail") throw std::runtime_error("on purpose");
            if (data != "reject") value = data;
            if (data == "timer") value = "due:" + std::to_string(at.time.count() / 1000 + 50);
            if (data == "term") value = "term:" + std::to_string(at.term);
            if (data == "version") value = "version:" + std::to_string(version);
            if (data == "supported") value = "supported:" + std::to_string(supported);
            results.push_back(data == "reject" ? applied::rejected("refused")
                                               : applied(std::to_string(at.index)));
        }
    }
    std::optional<std::chrono::microseconds> next_deadline() const noexcept override
    {
        if (value.rfind("due:", 0) != 0) return {};
        return std::chrono::milliseconds(std::stoll(value.substr(4)));
    }
    void on_deadline(raftcore::position at) override
    {
        value = at.time < next_deadline() ? "early" : "fired:" + std::to_string(at.index);
    }
    uint32_t machine_version() const override { return supported; }
    void on_version(uint32_t in_force) override { version = in_force; }
    std::optional<std::string> state_digest() const override { return digest; }
    std::string read(std::string_view) const override { return value; }
    void save(std::ostream &to) const override { to << value; }
    void restore(std::istream &from) override { std::getline(from, value); }
};

/// Parses a word of the form HOST_ID@ADDRESS, and adds that host to `members`.
static void add_to(std::map<uint64_t, std::string> &members, const std::string &word)
{
    members[std::stoull(word)] = word.substr(word.find('@') + 1);
}

static void set_option(raftcore::host_options &options, const std::string &name,
                       const std::string &value)
{
#define SET(field, to) \
    if (name == #field) return void(options.field = to);
    const uint64_t number = std::strtoull(value.c_str(), nullptr, 10);
    if (name == "members") return add_to(options.members, value);
    if (name == "preferred_leaders") return options.preferred_leaders.push_back(number);
    if (name == "timeout_ms") return void(options.call_timeout = raftcore::timeout(number));
    if (name == "election_timeout_ms")
        return void(options.election_timeout = raftcore::timeout(number));
    if (name == "request_window_ms")
        return void(options.request_window = raftcore::timeout(number));
    if (name == "verify_interval_ms")
        return void(options.verify_interval = raftcore::timeout(number));
    if (name == "persist_interval_ms")
        return void(options.persist_interval = raftcore::timeout(number));
    SET(id, number)
    SET(first_start, value == "join" ? RAFTCORE_FIRST_START_JOIN : RAFTCORE_FIRST_START_FOUND)
    SET(cluster, value)
    SET(listen, value)
    SET(address, value)
    SET(snapshot_bytes, number)
    SET(snapshot_entries, number)
    SET(snapshot_bytes_per_second, number)
    SET(max_waiting_bytes, number)
    SET(segment_bytes, number)
    SET(reserve_bytes, number)
    SET(memory_bytes, number)
    SET(tls_authority, value)
    SET(tls_certificate, value)
    SET(tls_key, value)
    SET(allow_unencrypted_network, number == 1)
    SET(metadata, value)
    SET(max_request_bytes, number)
    SET(balance_leaders, number == 1)
    SET(snapshots_on_demand, number == 1)
    SET(single_thread, number == 1)
    SET(control, number == 1)
    SET(on_event, [](const raftcore::event &it) { std::fprintf(stderr, "event: %s\n", it.text); })
    throw std::invalid_argument("no option " + name);
}

static void show_text(std::string_view text) { show_bytes(text.data(), text.size()); }
static void show_number(uint64_t number) { show_text(std::to_string(number)); }

static void restore_backup(const words &given)
{
    std::map<uint64_t, std::string> members;
    std::istringstream list(given.at(3));
    for (std::string member; std::getline(list, member, ',');) add_to(members, member);
    std::ifstream file(given[0], std::ios::binary);
    const raftcore_restored restored =
        raftcore::restore_backup(file, given[1], std::stoull(given[2]), members).value();
    SHOW(&restored, group), SHOW(&restored, index);
}

static void inspect_survivor(const words &given)
{
    const std::string report = raftcore::inspect_survivor(given.at(0)).value();
    std::ofstream(given.at(1)) << report;
    show_text(report);
}

static void recover_survivor(const words &given)
{
    words reports(given.size() - 1);
    for (size_t i = 1; i < given.size(); i++)
        std::getline(std::ifstream(given[i]), reports[i - 1], '\0');
    const auto recovered = raftcore::recover_survivor(given[0], reports).value();
    for (const raftcore_recovered &it : recovered) show_recovered(&it, given[0].c_str());
}

static bool waits;

/// Calls an API function and returns its result. This program's command line selects the blocking
/// form or the form that returns a future.
#define CALL(function, ...) \
    (waits ? function(__VA_ARGS__) : function##_async(__VA_ARGS__).get()).value()

struct slot {
    std::optional<raftcore::host> host;
    std::map<uint64_t, raftcore::group> groups;
    std::map<uint64_t, std::shared_ptr<value_register>> registers;
    uint64_t used = 1;
    std::optional<raftcore::session> session;
    std::optional<raftcore::leader_task> task;

    void open(const words &given)
    {
        raftcore::host_options options;
        const auto machine = std::make_shared<value_register>();
        for (auto word = given.begin() + 1; word != given.end(); ++word) {
            const size_t sign = word->find('=');
            const std::string name = word->substr(0, sign), value = word->substr(sign + 1);
            if (name == "machine_version")
                machine->supported = std::stoul(value);
            else if (name == "machine_digest")
                machine->digest = value;
            else
                set_option(options, name, value);
        }
        host = raftcore::host::open(given[0], options).value();
        used = 1;
        registers[1] = machine;
        groups.insert_or_assign(1, host->open_group(1, registers[1]).value());
    }

    void open_many(const words &given)
    {
        std::vector<raftcore::new_group> wanted;
        for (const std::string &word : given) {
            wanted.push_back({std::stoull(word), std::make_shared<value_register>()});
            std::istringstream in(word);
            std::string part;
            for (std::getline(in, part, ':'); std::getline(in, part, ',');)
                add_to(wanted.back().members, part);
        }
        std::vector<raftcore::group> opened = host->open_groups(wanted).value();
        for (size_t i = 0; i < opened.size(); i++) {
            groups.insert_or_assign(wanted[i].id, std::move(opened[i]));
            registers[wanted[i].id] = std::static_pointer_cast<value_register>(wanted[i].machine);
        }
    }

    void lead(const raftcore::group &group)
    {
        const uint64_t id = group.state().value()->host;
        const auto work = [id](uint64_t term, const raftcore::stop_signal &stop) {
            tell_task(id, "starts", term);
            stop.wait();
            tell_task(id, "stops", term);
        };
        task = group.lead(work).value();
    }

    void run(const std::string &call, raftcore::timeout time, const words &given)
    {
        if (call == "open") return open(given);
        if (call == "open_many") return open_many(given);
        if (call == "use") return void(used = std::stoull(given.at(0)));
        if (call == "restore_backup") return restore_backup(given);
        if (call == "inspect_survivor") return inspect_survivor(given);
        if (call == "recover_survivor") return recover_survivor(given);
        if (call == "recover_lost_quorum") {
            const auto recovered = raftcore::recover_lost_quorum(given).value();
            for (const raftcore_recovered &it : recovered)
                show_recovered(&it, given[it.folder].c_str());
        } else if (call == "local") {
            raftcore::group local = groups.at(used).local(std::stoull(given.at(0))).value();
            run_on(&local, given.at(1), time, words(given.begin() + 2, given.end()));
        } else {
            run_on(&groups.at(used), call, time, given);
        }
    }

    void run_on(raftcore::group *group, const std::string &call, raftcore::timeout time,
                const words &given)
    {
        const auto at = [&](size_t place) { return std::stoull(given.at(place)); };
        if (call == "close") return host->close().value();
        if (call == "address") return show_text(host->address().value().text());
        if (call == "metrics") return show_text(host->metrics().value().text());
        if (call == "stored_groups") {
            std::string ids;
            for (const uint64_t id : host->stored_groups().value())
                ids += (ids.empty() ? "" : ",") + std::to_string(id);
            return show_text(ids);
        }
        if (call == "status") return show_status(group->state().value().operator->());
        if (call == "propose") return show_text(CALL(group->propose, given[0], time));
        if (call == "read") return show_text(CALL(group->read, "", time));
        if (call == "add_member")
            return show_number(CALL(group->add_member, at(0), given[1], time));
        if (call == "add_learner")
            return show_number(CALL(group->add_learner, at(0), given[1], time));
        if (call == "propose_once")
            return show_text(CALL(group->propose_once, given[0], given[1], time));
        if (call == "read_fn") {
            const auto look = [state = registers.at(used)] { return state->value; };
            return show_text(CALL(group->read_fn, look, time));
        }
        if (call == "index") return show_number(group->index().value());
        if (call == "barrier") return show_number(CALL(group->barrier, time));
        if (call == "wait_for_newer") return show_number(CALL(group->wait_for_newer, at(0), time));
        if (call == "watch_leadership")
            return show_number(CALL(group->watch_leadership, at(0), time));
        if (call == "lead") return lead(*group);
        if (call == "hand_over") return CALL(group->hand_over, time);
        if (call == "snapshot") return show_number(CALL(group->snapshot, time));
        if (call == "wait_until_safe_to_stop") return CALL(group->wait_until_safe_to_stop, time);
        if (call == "status_json") return show_text(group->state_json().value().text());
        if (call == "close_group") return CALL(group->close, time);
        if (call == "delete") return CALL(group->delete_data, time);
        if (call == "delete_group") return CALL(host->delete_group, at(0), time);
        if (call == "remove_member") return CALL(group->remove_member, at(0), time);
        if (call == "wait_until_voter") return CALL(group->wait_until_voter, at(0), time);
        if (call == "replace_member")
            return CALL(group->replace_member, at(0), at(1), given[2], time);
        if (call == "transfer_leadership") return CALL(group->transfer_leadership, at(0), time);
        if (call == "open_session") return void(session = CALL(group->open_session, time));
        if (call == "session_repeat") return show_text(CALL(session->repeat, at(0), given[1]));
        if (call == "upgrade") return show_number(CALL(group->upgrade, time));
        if (call == "failed_command") return show_text(CALL(group->failed_command, time));
        if (call == "skip_command") return CALL(group->skip_command, at(0), time);
        if (call == "backup") {
            const auto file = std::make_shared<std::ofstream>(given.at(0), std::ios::binary);
            show_number((waits ? group->backup(*file, time) : group->backup_async(file, time).get())
                            .value());
        } else if (call == "verify") {
            const raftcore::verification found = CALL(group->verify, time);
            SHOW(&found, index);
            show_ids("differing", found.differing.data(), found.differing.size());
            show_ids("silent", found.silent.data(), found.silent.size());
        } else if (call == "session_propose") {
            uint64_t number = 0;
            const std::string answer = CALL(session->propose, given[0], &number);
            show_text("number=" + std::to_string(number) + " answer=" + answer);
        } else if (call == "metric_values") {
            const raftcore_metric_values values = host->metric_values().value();
            show_metric_values(&values);
        } else if (call == "member") {
            const raftcore::group_state state = group->state().value();
            for (const raftcore::member &member : state.members())
                if (member.host == at(0)) show_member(&member);
        } else {
            throw std::invalid_argument("no call " + call);
        }
    }
};

int main(int count, char **arguments)
{
    waits = count > 1 && std::string(arguments[1]) == "blocking";
    slot slots[8];
    for (std::string line, call; std::getline(std::cin, line);) {
        std::istringstream in(line);
        size_t place = 0, ms = 0;
        in >> call >> place >> ms;
        const words given(std::istream_iterator<std::string>{in}, {});
        try {
            slots[place].run(call, raftcore::timeout(ms), given);
            reply(RAFTCORE_OK, 0, "");
        } catch (const raftcore::exception &failed) {
            reply(failed.why().status(), failed.why().detail(), failed.what());
        }
    }
}
