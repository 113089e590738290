/* Tests a group that has one host: calls and their results, sessions, events, a restart, and use
 * after fork(). */
#include "host.h"

#include <pthread.h>

static void calls_return_the_state_machine_result(void)
{
    struct list list = {.len = 0};
    raftcore_host *host = alone(0);
    raftcore_group *group = group_of(host, &list);
    raftcore_buffer answer = RAFTCORE_BUFFER_INIT;
    PROPOSE(group, "a", "0");
    PROPOSE(group, "", "1");
    READ(group, "a\n\n");
    OK(raftcore_group_read(group, "? ", 2, 0, &answer, &error));
    CHECK_TEXT(&answer, "? a\n\n");
    OK(raftcore_group_propose(group, "b", 1, PATIENCE_MS, NULL, &error));
    CHECK_STATUS(raftcore_group_propose(group, "reject", 6, 0, &answer, &error),
                 RAFTCORE_ERR_REJECTED);
    CHECK_TEXT(&answer, "not this one");
    CHECK_STATUS(raftcore_group_propose(group, "reject", 6, 0, NULL, &error),
                 RAFTCORE_ERR_REJECTED);
    CHECK(strstr(raftcore_last_error(), "not this one") != NULL);
    CHECK(list.last_time_us > 1500000000ull * 1000000);

    OK(raftcore_host_address(host, &answer, &error));
    CHECK(strncmp((const char *)answer.data, "127.0.0.1:", 10) == 0);
    raftcore_buffer_free(&answer);
    OK(raftcore_host_metrics(host, &answer, &error));
    CHECK(strstr((const char *)answer.data, "raftcore_host_rejected_total ") != NULL);
    raftcore_buffer_free(&answer);

    raftcore_group_state *state = NULL;
    WAIT_FOR(raftcore_group_status(group, &state, NULL) == RAFTCORE_OK &&
             (state->commands == 5 || (raftcore_group_state_destroy(state), 0)));
    CHECK_EQ(state->leader, 1);
    CHECK_EQ(state->members.count, 1);
    const raftcore_member *member = raftcore_member_next(&state->members, NULL);
    CHECK(member == raftcore_member_at(&state->members, 0) && member->is_voter == 1);
    CHECK(strncmp(member->address, "127.0.0.1:", 10) == 0 && state->stopped == NULL);
    raftcore_group_state_destroy(state);

    CHECK_EQ(list.finalized, 0);
    OK(raftcore_host_close(host, &error));
    CHECK_EQ(list.finalized, 1);
    CHECK_STATUS(raftcore_group_propose(group, "c", 1, 0, &answer, &error),
                 RAFTCORE_ERR_CANNOT_CONTINUE);
    raftcore_group_destroy(group);
}

/* This test reuses the data folder of the previous test. */
static void restart_restores_the_state(void)
{
    struct list list = {.len = 0};
    raftcore_host *host = alone(0);
    raftcore_group *group = group_of(host, &list);
    READ(group, "a\n\nb\n");
    PROPOSE(group, "c", "3");
    close_host(host, group);
}

struct answers {
    pthread_mutex_t lock;
    int good, rejected, failed;
    char last[64];
};

static void count(void *user_data, const raftcore_answer *answer)
{
    struct answers *answers = user_data;
    pthread_mutex_lock(&answers->lock);
    answers->good += answer->status == RAFTCORE_OK && answer->message[0] == '\0';
    answers->rejected += answer->status == RAFTCORE_ERR_REJECTED;
    answers->failed += answer->status == RAFTCORE_ERR_CANNOT_CONTINUE;
    CHECK(answer->status == RAFTCORE_OK || answer->message[0] != '\0');
    snprintf(answers->last, sizeof answers->last, "%.*s", (int)answer->data.len,
             (const char *)answer->data.data);
    pthread_mutex_unlock(&answers->lock);
}

static int answered(struct answers *answers)
{
    pthread_mutex_lock(&answers->lock);
    int all = answers->good + answers->rejected + answers->failed;
    pthread_mutex_unlock(&answers->lock);
    return all;
}

static void each_callback_gets_its_answer_once(void)
{
    struct list list = {.len = 0};
    struct answers answers = {.lock = PTHREAD_MUTEX_INITIALIZER};
    raftcore_host *host = alone(1);
    raftcore_group *group = group_of(host, &list);
    for (int i = 0; i < 100; i++)
        OK(raftcore_group_propose_async(group, "x", 1, 0, count, &answers, &error));
    WAIT_FOR(answered(&answers) == 100);
    CHECK_EQ(answers.good, 100);
    CHECK(strcmp(answers.last, "99") == 0);
    OK(raftcore_group_propose_async(group, "reject", 6, 0, count, &answers, &error));
    WAIT_FOR(answered(&answers) == 101);
    CHECK(answers.rejected == 1 && strcmp(answers.last, "not this one") == 0);
    OK(raftcore_group_read_async(group, "?", 1, 0, count, &answers, &error));
    WAIT_FOR(answered(&answers) == 102);
    CHECK(strncmp(answers.last, "?x\nx\n", 5) == 0);
    OK(raftcore_host_close(host, &error));
    OK(raftcore_group_read_async(group, "?", 1, 0, count, &answers, &error));
    CHECK_EQ(answers.failed, 1);
    raftcore_group_destroy(group);
}

static void a_session_applies_a_command_once(void)
{
    struct list list = {.len = 0};
    struct answers answers = {.lock = PTHREAD_MUTEX_INITIALIZER};
    raftcore_host *host = alone(2);
    raftcore_group *group = group_of(host, &list);
    raftcore_session *session = NULL;
    raftcore_buffer answer = RAFTCORE_BUFFER_INIT;
    uint64_t number = 0, next = 0;
    OK(raftcore_group_open_session(group, 0, &session, &error));
    OK(raftcore_session_propose(session, "a", 1, &number, &answer, &error));
    CHECK_TEXT(&answer, "0");
    OK(raftcore_session_repeat(session, number, "a", 1, &answer, &error));
    CHECK_TEXT(&answer, "0");
    OK(raftcore_session_propose_async(session, "b", 1, &next, count, &answers, &error));
    WAIT_FOR(answered(&answers) == 1);
    CHECK_EQ(next, number + 1);
    OK(raftcore_session_repeat_async(session, next, "b", 1, count, &answers, &error));
    WAIT_FOR(answered(&answers) == 2);
    CHECK(answers.good == 2 && strcmp(answers.last, "1") == 0);
    READ(group, "a\nb\n");
    /* After later commands, the session has forgotten the result of "a". Repeating "a" then reports
     * an unknown outcome, and does not apply it again. */
    OK(raftcore_session_propose(session, "c", 1, NULL, NULL, &error));
    CHECK_STATUS(raftcore_session_repeat(session, number, "a", 1, &answer, &error),
                 RAFTCORE_ERR_OUTCOME_UNKNOWN);
    READ(group, "a\nb\nc\n");
    raftcore_session_destroy(session);
    close_host(host, group);
}

struct events {
    pthread_mutex_t lock;
    int leader, stopped, finalized;
};

static void note(void *user_data, const raftcore_event *event)
{
    struct events *events = user_data;
    pthread_mutex_lock(&events->lock);
    events->leader |= event->kind == RAFTCORE_EVENT_LEADER && event->host == 1 && event->number > 0;
    events->stopped |= event->kind == RAFTCORE_EVENT_STOPPED && event->group == 1 &&
                       strstr(event->text, "on purpose") != NULL;
    pthread_mutex_unlock(&events->lock);
}

static void finalize_events(void *user_data)
{
    ((struct events *)user_data)->finalized++;
}

static int has_happened(struct events *events, const int *what)
{
    pthread_mutex_lock(&events->lock);
    int happened = *what;
    pthread_mutex_unlock(&events->lock);
    return happened;
}

static void failing_state_machine_stops_only_its_group(void)
{
    struct list list = {.len = 0}, second = {.len = 0};
    struct events events = {.lock = PTHREAD_MUTEX_INITIALIZER};
    static const raftcore_address self = {1, "127.0.0.1:0"};
    raftcore_host_options options = options_of(1, &self, 1);
    options.on_event = note;
    options.event_user_data = &events;
    options.event_finalizer = finalize_events;
    raftcore_host *host = NULL;
    OK(raftcore_host_open(folder_of(3), &options, &host, &error));
    raftcore_group *group = group_of(host, &list), *other = NULL;
    raftcore_state_machine machine = machine_of(&second);
    OK(raftcore_group_open(host, 2, &machine, &other, &error));
    WAIT_FOR(has_happened(&events, &events.leader));
    /* The command "fail" stops the state machine. The outcome is reported as unknown, because other
     * members may have applied the command. */
    CHECK_STATUS(raftcore_group_propose(group, "fail", 4, 0, NULL, &error),
                 RAFTCORE_ERR_OUTCOME_UNKNOWN);
    CHECK(strstr(raftcore_last_error(), "on purpose") != NULL);
    CHECK_STATUS(raftcore_group_propose(group, "a", 1, 0, NULL, &error),
                 RAFTCORE_ERR_CANNOT_CONTINUE);
    WAIT_FOR(has_happened(&events, &events.stopped));
    PROPOSE(other, "a", "0");
    raftcore_group_destroy(other);
    close_host(host, group);
    CHECK(list.finalized == 1 && second.finalized == 1 && events.finalized == 1);
}

#ifndef _WIN32
static void a_forked_process_cannot_use_the_host(void)
{
    struct list list = {.len = 0};
    raftcore_host *host = alone(4);
    raftcore_group *group = group_of(host, &list);
    PROPOSE(group, "a", "0");
    pid_t child = fork();
    if (child == 0) {
        raftcore_status refused = raftcore_group_propose(group, "b", 1, 0, NULL, NULL);
        /* Exit through exec, or valgrind would report this child's unfreed memory. */
        execlp(refused == RAFTCORE_ERR_MISUSE ? "true" : "false", "", (char *)NULL);
        _exit(2);
    }
    int status = 0;
    CHECK(waitpid(child, &status, 0) == child && status == 0);
    READ(group, "a\n");
    close_host(host, group);
}

static void a_forked_worker_keeps_neither_the_port_nor_the_folder(void)
{
    const raftcore_address self = {1, free_address(5)};
    raftcore_host_options options = options_of(1, &self, 1);
    raftcore_host *host = NULL;
    OK(raftcore_host_open(folder_of(5), &options, &host, &error));
    int runs[2], may_end[2], status = 0;
    char byte = 0;
    CHECK(pipe(runs) == 0 && pipe(may_end) == 0);
    pid_t worker = fork();
    if (worker == 0) {
        close(may_end[1]);
        int has_waited = write(runs[1], "x", 1) == 1 && read(may_end[0], &byte, 1) == 0;
        execlp(has_waited ? "true" : "false", "", (char *)NULL);
        _exit(2);
    }
    CHECK(read(runs[0], &byte, 1) == 1);
    OK(raftcore_host_close(host, &error));
    OK(raftcore_host_open(folder_of(5), &options, &host, &error));
    OK(raftcore_host_close(host, &error));
    close(may_end[1]);
    CHECK(waitpid(worker, &status, 0) == worker && status == 0);
}
#endif

int main(void)
{
    calls_return_the_state_machine_result();
    restart_restores_the_state();
    each_callback_gets_its_answer_once();
    a_session_applies_a_command_once();
    failing_state_machine_stops_only_its_group();
#ifndef _WIN32
    a_forked_process_cannot_use_the_host();
    a_forked_worker_keeps_neither_the_port_nor_the_folder();
#endif
    return 0;
}
