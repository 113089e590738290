// Tests the types that need no node: results, errors, bytes and ranges.
#include "check.hpp"

#include <algorithm>
#include <array>
#include <ranges>
#include <span>
#ifdef RAFTCORE_NO_EXCEPTIONS
#include <sys/wait.h>
#include <unistd.h>
#endif

using raftcore::bytes_view;

static void error_predicates_match_the_status_group()
{
    const raftcore::error storage(RAFTCORE_ERR_COMPACTED, "gone");
    CHECK(storage.status() == RAFTCORE_ERR_COMPACTED && storage.is_storage());
    CHECK(!storage.is_refused() && !storage.is_fatal() && storage.detail() == 0);
    CHECK(storage.message() == std::string("gone"));
    CHECK(raftcore::error(RAFTCORE_ERR_REFUSED).is_refused());
    CHECK(raftcore::error(RAFTCORE_ERR_DROPPED).is_dropped());
    CHECK(raftcore::error(RAFTCORE_ERR_NULL).is_misuse());
    CHECK(raftcore::error(RAFTCORE_ERR_FAULTED).is_fatal());
    CHECK(raftcore::error(RAFTCORE_ERR_OS).is_os());
    // An error without a message uses the description of its status.
    CHECK(raftcore::error(RAFTCORE_ERR_NULL).message() ==
          std::string(raftcore_status_text(RAFTCORE_ERR_NULL)));
}

static void long_message_is_kept_and_truncated_only_for_c()
{
    const std::string beginning(RAFTCORE_ERROR_MESSAGE_SIZE - 7, 'x');
    // the C error message's size limit falls inside the two-byte UTF-8 character
    const std::string text = beginning + "\xc3\xa9 and the cure";
    CHECK(raftcore::error(RAFTCORE_ERR_STORAGE, text).message() == text);
    raftcore_error raw{};
    raftcore::error::write(raw, text);
    CHECK(raw.message == beginning + "[...]");
}

/// A log whose initial_state fails with a long message.
struct talkative_log : raftcore::stored_log {
    const raftcore::error why{RAFTCORE_ERR_STORAGE, std::string(900, 'x') + " and the cure"};

    raftcore::result<raftcore::stored_state> initial_state() override { return why; }
    raftcore::result<std::vector<raftcore::stored_entry>> entries(uint64_t, uint64_t,
                                                                  uint64_t) override
    {
        return why;
    }
    raftcore::result<uint64_t> term(uint64_t) override { return why; }
    raftcore::result<uint64_t> first_index() override { return why; }
    raftcore::result<uint64_t> last_index() override { return why; }
    raftcore::result<raftcore::stored_snapshot> latest_snapshot() override { return why; }
};

static void long_message_passes_through_c_in_both_directions()
{
    const auto log = raftcore::storage::own(std::make_shared<talkative_log>()).value();
    const auto failed = log.first_index();
    CHECK(!failed && !raftcore::storage(nullptr).first_index());
    CHECK(std::strstr(failed.error().message(), "x and the cure") != nullptr);
}

static void a_result_holds_a_value_or_an_error()
{
    raftcore::result<std::string> good(std::string("yes"));
    CHECK(good && good.ok() && *good == "yes" && good->size() == 3 && good.value() == "yes");
    const raftcore::result<std::string> fixed(std::string("yes"));
    CHECK(fixed && *fixed == "yes" && fixed->size() == 3 && fixed.value() == "yes");
    CHECK(std::move(good).value_or("no") == "yes");
    raftcore::result<std::string> bad(raftcore::error(RAFTCORE_ERR_STORAGE, "why"));
    CHECK(!bad && bad.error().message() == std::string("why"));
    CHECK(std::move(bad).value_or("no") == "no");
    bad.ignore();
    raftcore::result<> nothing;
    CHECK(nothing);
    nothing.value();
    nothing.ignore();
    raftcore::result<std::unique_ptr<int>> moved(std::make_unique<int>(5));
    CHECK(*std::move(moved).value() == 5);
}

#ifdef RAFTCORE_NO_EXCEPTIONS
static void value_of_a_failed_result_aborts()
{
    const pid_t child = fork();
    if (child == 0) {
        raftcore::result<int> bad(raftcore::error(RAFTCORE_ERR_STORAGE));
        _exit(bad.value());
    }
    int status = 0;
    CHECK(waitpid(child, &status, 0) == child && WIFSIGNALED(status));
    CHECK(WTERMSIG(status) == SIGABRT);
}
#else
static void value_of_a_failed_result_throws()
{
    const raftcore::error why(RAFTCORE_ERR_STORAGE, "why");
    int caught = 0;
    try {
        raftcore::result<int>(why).value();
    } catch (const raftcore::exception &e) {
        CHECK(e.why().status() == RAFTCORE_ERR_STORAGE && e.what() == std::string("why"));
        ++caught;
    }
    try {
        raftcore::result<>(why).value();
    } catch (const std::exception &e) {
        CHECK(e.what() == std::string("why"));
        ++caught;
    }
    CHECK(caught == 2);
}
#endif

static void bytes_view_accepts_every_byte_container()
{
    const std::string text = "abc";
    CHECK(bytes_view("abc") == bytes_view(text) && bytes_view(text).copy() == text);
    CHECK(bytes_view(std::string_view(text)).size() == 3);
    CHECK(bytes_view(std::vector<uint8_t>{97, 98, 99}).text() == text);
    CHECK(bytes_view(std::array<char, 3>{'a', 'b', 'c'}).text() == text);
    CHECK(bytes_view(std::vector<std::byte>(2)).size() == 2);
    CHECK(bytes_view(std::as_bytes(std::span(text))).text() == text);
    const bytes_view nothing;
    CHECK(nothing.empty() && nothing.text().empty() && nothing.data() == nullptr);
    CHECK(bytes_view("") == nothing && nothing != bytes_view("x"));
    const raftcore_slice slice = bytes_view(text);
    CHECK(raftcore::text(slice) == text);
    CHECK(std::count(bytes_view(text).begin(), bytes_view(text).end(), 'b') == 1);
    static_assert(!std::is_constructible_v<bytes_view, std::vector<int>>, "not of bytes");
}

/// An entry as a newer library version would return it, with an extra field that this header does
/// not declare.
struct grown_entry {
    raftcore::entry known;
    uint64_t later;
};

static void a_view_steps_by_the_stride()
{
    std::array<grown_entry, 3> list{};
    for (uint64_t i = 0; i < 3; ++i) list[i].known.index = i + 1;
    const raftcore_entries raw{&list[0].known, list.size(), sizeof(grown_entry)};
    const raftcore::view<raftcore::entry> view = raw;
    CHECK(view.size() == 3 && !view.empty() && view.stride() == sizeof(grown_entry));
    CHECK(view.front().index == 1 && view[1].index == 2 && view.back().index == 3);
    uint64_t sum = 0;
    for (const raftcore::entry &entry : view) sum += entry.index;
    CHECK(sum == 6);
    auto it = view.begin();
    CHECK(it++->index == 1 && it->index == 2 && (--it)->index == 1 && it[2].index == 3);
    CHECK((it + 3) == view.end() && (1 + it)->index == 2 && view.end() - it == 3);
    CHECK((view.end() - 1)->index == 3 && it < view.end() && view.end() > it);
    CHECK(it <= it && it >= it && it != view.end() && (it--, it += 1) == view.begin());
    const auto found = std::lower_bound(
        view.begin(), view.end(), 2U,
        [](const raftcore::entry &entry, uint64_t index) { return entry.index < index; });
    CHECK(found->index == 2);
    static_assert(std::ranges::random_access_range<raftcore::view<raftcore::entry>>);
    CHECK(std::ranges::max(view, {}, &raftcore::entry::index).index == 3);
}

static void view_of_an_empty_array_is_empty()
{
    const raftcore::view<raftcore::entry> nothing;
    CHECK(nothing.empty() && nothing.begin() == nothing.end());
    CHECK(nothing.end() - nothing.begin() == 0);
    const std::vector<raftcore::entry> list(2);
    CHECK(raftcore::view<raftcore::entry>(list).size() == 2);
}

int main()
{
    error_predicates_match_the_status_group();
    long_message_is_kept_and_truncated_only_for_c();
    long_message_passes_through_c_in_both_directions();
    a_result_holds_a_value_or_an_error();
#ifdef RAFTCORE_NO_EXCEPTIONS
    value_of_a_failed_result_aborts();
#else
    value_of_a_failed_result_throws();
#endif
    bytes_view_accepts_every_byte_container();
    a_view_steps_by_the_stride();
    view_of_an_empty_array_is_empty();
}
