/* Misuse that a host refuses: NULL arguments, invalid options, and blocking calls from its own
 * callbacks. */
#include "host.h"

#include <pthread.h>

#define IS_NULL(call) CHECK_STATUS(call, RAFTCORE_ERR_NULL)
#define REFUSED(call, expected) CHECK_STATUS(call, expected)

static void ignore(void *user_data, const raftcore_answer *answer)
{
    (void)user_data;
    (void)answer;
}

static void null_is_refused(raftcore_host *host, raftcore_group *group)
{
    static const raftcore_address self = {1, "127.0.0.1:0"};
    raftcore_host_options options = options_of(1, &self, 1);
    raftcore_host *other = NULL;
    raftcore_session *session = NULL;
    raftcore_recoveries *recovered = NULL;
    raftcore_buffer buffer = RAFTCORE_BUFFER_INIT;
    const char *folders[] = {NULL};
    size_t len;
    char byte;
    IS_NULL(raftcore_host_open(NULL, &options, &other, &error));
    IS_NULL(raftcore_host_open(folder_of(1), NULL, &other, &error));
    IS_NULL(raftcore_host_open(folder_of(1), &options, NULL, &error));
    IS_NULL(raftcore_host_close(NULL, &error));
    IS_NULL(raftcore_host_address(NULL, &buffer, &error));
    IS_NULL(raftcore_host_address(host, NULL, &error));
    IS_NULL(raftcore_host_metrics(NULL, &buffer, &error));
    IS_NULL(raftcore_host_metrics(host, NULL, &error));
    raftcore_metric_values values = RAFTCORE_METRIC_VALUES_INIT;
    IS_NULL(raftcore_host_metric_values(NULL, &values, &error));
    IS_NULL(raftcore_host_metric_values(host, NULL, &error));
    IS_NULL(raftcore_host_recover_lost_quorum(NULL, 1, &recovered, &error));
    IS_NULL(raftcore_host_recover_lost_quorum(folders, 1, &recovered, &error));
    IS_NULL(raftcore_host_recover_lost_quorum(folders, 0, NULL, &error));
    IS_NULL(raftcore_group_propose(NULL, "", 0, 0, &buffer, &error));
    IS_NULL(raftcore_group_propose(group, NULL, 1, 0, &buffer, &error));
    IS_NULL(raftcore_group_propose_async(NULL, "", 0, 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_propose_async(group, NULL, 1, 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_propose_async(group, "", 0, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_read(NULL, "", 0, 0, &buffer, &error));
    IS_NULL(raftcore_group_read(group, NULL, 1, 0, &buffer, &error));
    IS_NULL(raftcore_group_read(group, "", 0, 0, NULL, &error));
    IS_NULL(raftcore_group_read_async(NULL, "", 0, 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_read_async(group, "", 0, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_add_member(NULL, 2, "a:1", 0, NULL, &error));
    IS_NULL(raftcore_group_add_member(group, 2, NULL, 0, NULL, &error));
    IS_NULL(raftcore_group_remove_member(NULL, 2, 0, &error));
    IS_NULL(raftcore_group_transfer_leadership(NULL, 2, 0, &error));
    IS_NULL(raftcore_group_add_member_async(NULL, 2, "a:1", 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_add_member_async(group, 2, NULL, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_add_member_async(group, 2, "a:1", 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_remove_member_async(NULL, 2, 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_remove_member_async(group, 2, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_transfer_leadership_async(NULL, 2, 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_transfer_leadership_async(group, 2, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_wait_until_voter(NULL, 2, 0, &error));
    IS_NULL(raftcore_group_wait_until_voter_async(NULL, 2, 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_wait_until_voter_async(group, 2, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_replace_member(NULL, 1, 2, "a:1", 0, &error));
    IS_NULL(raftcore_group_replace_member(group, 1, 2, NULL, 0, &error));
    IS_NULL(raftcore_group_replace_member_async(NULL, 1, 2, "a:1", 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_replace_member_async(group, 1, 2, NULL, 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_replace_member_async(group, 1, 2, "a:1", 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_open_session_async(NULL, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_open_session_async(group, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_status(NULL, NULL, &error));
    IS_NULL(raftcore_group_status(group, NULL, &error));
    IS_NULL(raftcore_group_open_session(NULL, 0, &session, &error));
    IS_NULL(raftcore_group_open_session(group, 0, NULL, &error));
    IS_NULL(raftcore_session_propose(NULL, "", 0, NULL, NULL, &error));
    IS_NULL(raftcore_session_propose_async(NULL, "", 0, NULL, ignore, NULL, &error));
    IS_NULL(raftcore_session_repeat(NULL, 1, "", 0, NULL, &error));
    IS_NULL(raftcore_session_repeat_async(NULL, 1, "", 0, ignore, NULL, &error));
    IS_NULL(raftcore_output_write(NULL, "", 0, &error));
    IS_NULL(raftcore_input_read(NULL, &byte, 1, &len, &error));
    raftcore_group_destroy(NULL);
    raftcore_session_destroy(NULL);
    raftcore_group_state_destroy(NULL);
    raftcore_recoveries_destroy(NULL);
}

static void ignore_number(void *user_data, const raftcore_answer *answer, uint64_t number)
{
    (void)number;
    ignore(user_data, answer);
}

static void null_is_refused_by_the_calls_of_a_service(raftcore_host *host, raftcore_group *group)
{
    const raftcore_new_groups none = {NULL, 0, 0}, missing = {NULL, 1, sizeof(raftcore_new_group)};
    raftcore_buffer buffer = RAFTCORE_BUFFER_INIT;
    raftcore_group *other = NULL;
    uint64_t number;
    IS_NULL(raftcore_group_open_many(NULL, &none, &other, &error));
    IS_NULL(raftcore_group_open_many(host, NULL, &other, &error));
    IS_NULL(raftcore_group_open_many(host, &missing, &other, &error));
    IS_NULL(raftcore_group_close(NULL, 0, &error));
    IS_NULL(raftcore_group_close_async(NULL, 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_close_async(group, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_delete(NULL, 0, &error));
    IS_NULL(raftcore_group_delete_async(NULL, 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_delete_async(group, 0, NULL, NULL, &error));
    IS_NULL(raftcore_host_delete_group(NULL, 1, 0, &error));
    IS_NULL(raftcore_host_delete_group_async(NULL, 1, 0, ignore, NULL, &error));
    IS_NULL(raftcore_host_delete_group_async(host, 1, 0, NULL, NULL, &error));
    IS_NULL(raftcore_host_stored_groups(NULL, NULL, 0, &(size_t){0}, &error));
    IS_NULL(raftcore_host_stored_groups(host, NULL, 1, &(size_t){0}, &error));
    IS_NULL(raftcore_host_stored_groups(host, NULL, 0, NULL, &error));
    IS_NULL(raftcore_group_propose_once(NULL, "id", 2, "", 0, 0, NULL, &error));
    IS_NULL(raftcore_group_propose_once(group, NULL, 2, "", 0, 0, NULL, &error));
    IS_NULL(raftcore_group_propose_once(group, "id", 2, NULL, 1, 0, NULL, &error));
    IS_NULL(raftcore_group_propose_once_async(NULL, "id", 2, "", 0, 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_propose_once_async(group, NULL, 2, "", 0, 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_propose_once_async(group, "id", 2, "", 0, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_read_fn(group, NULL, NULL, NULL, 0, NULL, &error));
    IS_NULL(raftcore_group_read_fn_async(group, NULL, NULL, NULL, 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_local(NULL, 0, &other, &error));
    IS_NULL(raftcore_group_local(group, 0, NULL, &error));
    IS_NULL(raftcore_group_index(NULL, &number, &error));
    IS_NULL(raftcore_group_index(group, NULL, &error));
    IS_NULL(raftcore_group_barrier(NULL, 0, NULL, &error));
    IS_NULL(raftcore_group_barrier_async(NULL, 0, ignore_number, NULL, &error));
    IS_NULL(raftcore_group_barrier_async(group, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_wait_for_newer(NULL, 0, 0, NULL, &error));
    IS_NULL(raftcore_group_wait_for_newer_async(NULL, 0, 0, ignore_number, NULL, &error));
    IS_NULL(raftcore_group_wait_for_newer_async(group, 0, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_watch_leadership(NULL, 0, 0, &number, &error));
    IS_NULL(raftcore_group_watch_leadership(group, 0, 0, NULL, &error));
    IS_NULL(raftcore_group_watch_leadership_async(NULL, 0, 0, ignore_number, NULL, &error));
    IS_NULL(raftcore_group_watch_leadership_async(group, 0, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_add_learner(NULL, 2, "a:1", 0, NULL, &error));
    IS_NULL(raftcore_group_add_learner(group, 2, NULL, 0, NULL, &error));
    IS_NULL(raftcore_group_add_learner_async(group, 2, NULL, 0, ignore_number, NULL, &error));
    IS_NULL(raftcore_group_add_learner_async(group, 2, "a:1", 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_hand_over(NULL, 0, &error));
    raftcore_binding_cancel(NULL, 1);
    raftcore_binding_cancel(group, UINT64_MAX);
    raftcore_binding_report_failed_task(NULL, 1);
    IS_NULL(raftcore_group_hand_over_async(NULL, 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_hand_over_async(group, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_snapshot(NULL, 0, NULL, &error));
    IS_NULL(raftcore_group_snapshot_async(NULL, 0, ignore_number, NULL, &error));
    IS_NULL(raftcore_group_snapshot_async(group, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_wait_until_safe_to_stop(NULL, 0, &error));
    IS_NULL(raftcore_group_wait_until_safe_to_stop_async(NULL, 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_wait_until_safe_to_stop_async(group, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_status_json(NULL, &buffer, &error));
    IS_NULL(raftcore_group_status_json(group, NULL, &error));
    CHECK(other == NULL);
}

static void ignore_found(void *user_data, const raftcore_answer *answer,
                         const raftcore_verification *found)
{
    (void)found;
    ignore(user_data, answer);
}

static raftcore_status no_sink(void *user_data, raftcore_slice data)
{
    (void)user_data, (void)data;
    CHECK(!"a refused call must not call its sink callback");
    return RAFTCORE_OK;
}

static raftcore_status no_source(void *user_data, void *buffer, size_t size, size_t *len)
{
    (void)user_data, (void)buffer, (void)size, (void)len;
    CHECK(!"a refused call must not call its source callback");
    return RAFTCORE_OK;
}

static void null_is_refused_by_the_calls_of_an_operator(raftcore_group *group)
{
    static const raftcore_address self = {1, "127.0.0.1:0"};
    const raftcore_slice missing = {NULL, 1};
    const char *path = folder_of(1);
    raftcore_buffer buffer = RAFTCORE_BUFFER_INIT;
    raftcore_verification *found = NULL;
    raftcore_recoveries *recovered = NULL;
    IS_NULL(raftcore_group_upgrade(NULL, 0, NULL, &error));
    IS_NULL(raftcore_group_upgrade_async(NULL, 0, ignore_number, NULL, &error));
    IS_NULL(raftcore_group_upgrade_async(group, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_verify(NULL, 0, &found, &error));
    IS_NULL(raftcore_group_verify(group, 0, NULL, &error));
    IS_NULL(raftcore_group_verify_async(NULL, 0, ignore_found, NULL, &error));
    IS_NULL(raftcore_group_verify_async(group, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_failed_command(NULL, 0, &buffer, &error));
    IS_NULL(raftcore_group_failed_command(group, 0, NULL, &error));
    IS_NULL(raftcore_group_failed_command_async(NULL, 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_failed_command_async(group, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_skip_command(NULL, 1, 0, &error));
    IS_NULL(raftcore_group_skip_command_async(NULL, 1, 0, ignore, NULL, &error));
    IS_NULL(raftcore_group_skip_command_async(group, 1, 0, NULL, NULL, &error));
    IS_NULL(raftcore_group_backup(NULL, no_sink, NULL, 0, NULL, &error));
    IS_NULL(raftcore_group_backup(group, NULL, NULL, 0, NULL, &error));
    IS_NULL(raftcore_group_backup_async(NULL, no_sink, NULL, 0, ignore_number, NULL, &error));
    IS_NULL(raftcore_group_backup_async(group, NULL, NULL, 0, ignore_number, NULL, &error));
    IS_NULL(raftcore_group_backup_async(group, no_sink, NULL, 0, NULL, NULL, &error));
    IS_NULL(raftcore_host_restore_backup(NULL, NULL, path, 1, &self, 1, NULL, &error));
    IS_NULL(raftcore_host_restore_backup(no_source, NULL, NULL, 1, &self, 1, NULL, &error));
    IS_NULL(raftcore_host_restore_backup(no_source, NULL, path, 1, NULL, 1, NULL, &error));
    IS_NULL(raftcore_host_inspect_survivor(NULL, &buffer, &error));
    IS_NULL(raftcore_host_inspect_survivor(path, NULL, &error));
    IS_NULL(raftcore_host_recover_survivor(NULL, NULL, 0, &recovered, &error));
    IS_NULL(raftcore_host_recover_survivor(path, NULL, 1, &recovered, &error));
    IS_NULL(raftcore_host_recover_survivor(path, &missing, 1, &recovered, &error));
    IS_NULL(raftcore_host_recover_survivor(path, NULL, 0, NULL, &error));
    raftcore_verification_destroy(NULL);
    CHECK(found == NULL && recovered == NULL);
}

/* Opening a group with an invalid state machine (a table of callbacks) fails, and still calls the
 * state machine's finalizer. */
static void tables_are_checked(raftcore_host *host)
{
    struct list list = {.len = 0};
    raftcore_group *group = NULL;
    raftcore_state_machine machine = machine_of(&list);
    IS_NULL(raftcore_group_open(NULL, 2, &machine, &group, &error));
    IS_NULL(raftcore_group_open(host, 2, NULL, &group, &error));
    CHECK_EQ(list.finalized, 0);
    IS_NULL(raftcore_group_open(host, 2, &machine, NULL, &error));
    CHECK_EQ(list.finalized, 1);
    machine.apply = NULL;
    IS_NULL(raftcore_group_open(host, 2, &machine, &group, &error));
    machine = machine_of(&list);
    machine.save = NULL;
    IS_NULL(raftcore_group_open(host, 2, &machine, &group, &error));
    CHECK_EQ(list.finalized, 3);
    machine = machine_of(&list);
    REFUSED(raftcore_group_open(host, 0, &machine, &group, &error), RAFTCORE_ERR_MISUSE);
    REFUSED(raftcore_group_open(host, 1, &machine, &group, &error), RAFTCORE_ERR_MISUSE);
    WAIT_FOR(list.finalized == 5);
    machine.reserved = 1;
    REFUSED(raftcore_group_open(host, 2, &machine, &group, &error), RAFTCORE_ERR_ENUM);
    machine.struct_size = 8;
    REFUSED(raftcore_group_open(host, 2, &machine, &group, &error), RAFTCORE_ERR_STRUCT_SIZE);
    CHECK(list.finalized == 6 && group == NULL);
}

static void options_are_checked(void)
{
    static const raftcore_address self = {1, "127.0.0.1:0"}, twice[] = {{1, "a:1"}, {1, "b:1"}};
    static const raftcore_address unnamed = {1, NULL};
    raftcore_host *host = NULL;
#define OPEN(change, expected) \
    do { \
        raftcore_host_options options = options_of(1, &self, 1); \
        change; \
        REFUSED(raftcore_host_open(folder_of(1), &options, &host, &error), expected); \
    } while (0)
    OPEN(options.id = 0, RAFTCORE_ERR_MISUSE);
    OPEN(options.struct_size = 3, RAFTCORE_ERR_STRUCT_SIZE);
    OPEN(options.members = &unnamed, RAFTCORE_ERR_NULL);
    OPEN((options.members = twice, options.member_count = 2), RAFTCORE_ERR_MISUSE);
    OPEN(options.listen = "0.0.0.0:0", RAFTCORE_ERR_MISUSE);
    OPEN(options.listen = "\xff", RAFTCORE_ERR_MISUSE);
    OPEN(options.tls_key = "key.pem", RAFTCORE_ERR_MISUSE);
    OPEN(options.allow_unencrypted_network = 2, RAFTCORE_ERR_ENUM);
    OPEN(options.reserved = 1, RAFTCORE_ERR_ENUM);
    OPEN(options.reserved2 = 1, RAFTCORE_ERR_ENUM);
    OPEN(options.reserved3 = 1, RAFTCORE_ERR_ENUM);
    OPEN(options.reserved4 = 1, RAFTCORE_ERR_ENUM);
    OPEN(options.reserved5 = 1, RAFTCORE_ERR_ENUM);
    OPEN(options.snapshots_on_demand = 2, RAFTCORE_ERR_ENUM);
    OPEN(options.single_thread = 3, RAFTCORE_ERR_ENUM);
    OPEN(options.disable_control = 2, RAFTCORE_ERR_ENUM);
    OPEN(options.first_start = 3, RAFTCORE_ERR_ENUM);
    OPEN(options.cluster = "", RAFTCORE_ERR_MISUSE);
    OPEN(options.cluster = "\xff", RAFTCORE_ERR_MISUSE);
    CHECK(host == NULL);
}

/* In a program built with an older header, the options struct ends before the field first_start.
 * The library must not read past that end. */
static void options_of_an_older_program_are_accepted(void)
{
    static const raftcore_address self = {1, "127.0.0.1:0"};
    raftcore_host_options options = options_of(1, &self, 1);
    raftcore_host *host = NULL;
    options.struct_size = offsetof(raftcore_host_options, first_start);
    options.first_start = 3;
    OK(raftcore_host_open(folder_of(2), &options, &host, &error));
    close_host(host, NULL);
}

/* ---- Calls from inside a callback of the host */

static struct {
    raftcore_host *host;
    raftcore_group *group;
    pthread_mutex_t lock;
    raftcore_status propose, read, close, late;
    int done;
} inside = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void late(void *user_data, const raftcore_answer *answer)
{
    (void)user_data;
    pthread_mutex_lock(&inside.lock);
    inside.late = answer->status;
    inside.done++;
    pthread_mutex_unlock(&inside.lock);
}

static void call_from_inside(void *user_data, const raftcore_answer *answer)
{
    raftcore_buffer buffer = RAFTCORE_BUFFER_INIT;
    (void)user_data;
    CHECK_EQ(answer->status, RAFTCORE_OK);
    inside.propose = raftcore_group_propose(inside.group, "b", 1, 0, &buffer, NULL);
    inside.read = raftcore_group_read(inside.group, "", 0, 0, &buffer, NULL);
    inside.close = raftcore_host_close(inside.host, NULL);
    OK(raftcore_group_propose_async(inside.group, "c", 1, 0, late, NULL, &error));
}

static int is_done(void)
{
    pthread_mutex_lock(&inside.lock);
    int done = inside.done;
    pthread_mutex_unlock(&inside.lock);
    return done;
}

static void blocking_call_inside_a_callback_is_refused(raftcore_host *host, raftcore_group *group)
{
    inside.host = host;
    inside.group = group;
    OK(raftcore_group_propose_async(group, "a", 1, 0, call_from_inside, NULL, &error));
    WAIT_FOR(is_done());
    CHECK_EQ(inside.propose, RAFTCORE_ERR_REENTRY);
    CHECK_EQ(inside.read, RAFTCORE_ERR_REENTRY);
    CHECK_EQ(inside.close, RAFTCORE_ERR_REENTRY);
    CHECK_EQ(inside.late, RAFTCORE_OK);
    READ(group, "a\nc\n");
}

static void oversized_command_is_refused(raftcore_group *group)
{
    size_t len = (4 << 20) + 1;
    char *command = calloc(1, len);
    CHECK(command != NULL);
    REFUSED(raftcore_group_propose(group, command, len, 0, NULL, &error), RAFTCORE_ERR_MISUSE);
    free(command);
}

int main(void)
{
    struct list list = {.len = 0};
    raftcore_host *host = alone(0);
    raftcore_group *group = group_of(host, &list);
    null_is_refused(host, group);
    null_is_refused_by_the_calls_of_a_service(host, group);
    null_is_refused_by_the_calls_of_an_operator(group);
    tables_are_checked(host);
    options_are_checked();
    options_of_an_older_program_are_accepted();
    blocking_call_inside_a_callback_is_refused(host, group);
    oversized_command_is_refused(group);
#ifdef RAFTCORE_DEBUG_BUILD
    raftcore_group_destroy(group);
    REFUSED(raftcore_group_propose(group, "", 0, 0, NULL, &error), RAFTCORE_ERR_MISUSE);
    group = NULL;
#endif
    close_host(host, group);
    return 0;
}
