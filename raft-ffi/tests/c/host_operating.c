/* Tests operator tasks: backups, upgrades, comparing the members' states, skipping a failed
 * command, and recovery. The user guide includes the code between the ANCHOR comments. */
#include "host.h"

#include <pthread.h>

static const raftcore_address self = {1, "127.0.0.1:0"};

/* The result of the last _async call. */
static struct {
    pthread_mutex_t lock;
    int is_there;
    raftcore_status status;
    uint64_t number;
    char text[64];
} last = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void on_number(void *user_data, const raftcore_answer *answer, uint64_t number)
{
    (void)user_data;
    pthread_mutex_lock(&last.lock);
    last.is_there = 1;
    last.status = answer->status;
    last.number = number;
    memset(last.text, 0, sizeof last.text);
    if (answer->data.len > 0 && answer->data.len < sizeof last.text)
        memcpy(last.text, answer->data.data, answer->data.len);
    pthread_mutex_unlock(&last.lock);
}

static void on_answer(void *user_data, const raftcore_answer *answer)
{
    on_number(user_data, answer, 0);
}

static void on_found(void *user_data, const raftcore_answer *answer,
                     const raftcore_verification *found)
{
    CHECK((found != NULL) == (answer->status == RAFTCORE_OK));
    on_number(user_data, answer, found != NULL ? found->index : 0);
}

static void ignore(void *user_data, const raftcore_answer *answer)
{
    (void)user_data, (void)answer;
}

static int take_answer(void)
{
    pthread_mutex_lock(&last.lock);
    int is_there = last.is_there;
    last.is_there = 0;
    pthread_mutex_unlock(&last.lock);
    return is_there;
}

/* Starts an asynchronous call, and waits for it to complete with the status `expected`. */
#define ANSWERS(call, expected) \
    do { \
        OK(call); \
        WAIT_FOR(take_answer()); \
        CHECK_EQ(last.status, expected); \
    } while (0)

/* Returns a copy of the group's state, in which only the non-pointer fields are valid. */
static raftcore_group_state state_of(const raftcore_group *group)
{
    raftcore_group_state *state = NULL;
    OK(raftcore_group_status(group, &state, &error));
    raftcore_group_state copy = *state;
    raftcore_group_state_destroy(state);
    return copy;
}

static raftcore_group *opened(raftcore_host *host, uint64_t id, const raftcore_state_machine *table)
{
    raftcore_group *group = NULL;
    OK(raftcore_group_open(host, id, table, &group, &error));
    return group;
}

static void close_group(raftcore_group *group)
{
    OK(raftcore_group_close(group, 0, &error));
    raftcore_group_destroy(group);
}

/* ---- Backups */

/* ANCHOR: streams */
static raftcore_status write_file(void *file, raftcore_slice data)
{
    return fwrite(data.data, 1, data.len, file) == data.len ? RAFTCORE_OK : RAFTCORE_ERR_STORAGE;
}

static raftcore_status read_file(void *file, void *buffer, size_t size, size_t *len)
{
    *len = fread(buffer, 1, size, file);
    return ferror(file) ? RAFTCORE_ERR_STORAGE : RAFTCORE_OK;
}
/* ANCHOR_END: streams */

static raftcore_status read_one_byte(void *file, void *buffer, size_t size, size_t *len)
{
    CHECK(size > 0);
    return read_file(file, buffer, 1, len);
}

static raftcore_status read_too_much(void *file, void *buffer, size_t size, size_t *len)
{
    (void)file, (void)buffer;
    *len = size + 1;
    return RAFTCORE_OK;
}

static raftcore_status failing_sink(void *group, raftcore_slice data)
{
    CHECK(data.len > 0);
    CHECK_EQ(raftcore_group_barrier(group, 0, NULL, NULL), RAFTCORE_ERR_REENTRY);
    raftcore_state_machine_fail("the tape is full", NULL);
    return RAFTCORE_OK;
}

static FILE *new_file(const char *name)
{
    char path[320];
    snprintf(path, sizeof path, "%s/%s", test_folder(), name);
    FILE *file = fopen(path, "w+b");
    CHECK(file != NULL);
    return file;
}

static void a_backup_becomes_a_new_cluster(raftcore_host *host)
{
    static struct list list, restored_list;
    FILE *file = new_file("backup"), *other = new_file("other");
    raftcore_group *group = group_of(host, &list);
    uint64_t index = 0;
    PROPOSE(group, "a", "0");
    OK(raftcore_group_backup(group, write_file, other, 0, &index, &error));
    PROPOSE(group, "b", "1");
    ANSWERS(raftcore_group_backup_async(group, write_file, file, 0, on_number, NULL, &error),
            RAFTCORE_OK);
    CHECK(index == 1 && last.number == 2);
    close_group(group);

    /* A backup with one extra byte at the end counts as corrupt, so restoring it fails. */
    fputc(0, other);
    rewind(other);
    CHECK_STATUS(
        raftcore_host_restore_backup(read_file, other, folder_of(1), 1, &self, 1, NULL, &error),
        RAFTCORE_ERR_MISUSE);
    CHECK_STATUS(
        raftcore_host_restore_backup(read_too_much, NULL, folder_of(1), 1, &self, 1, NULL, &error),
        RAFTCORE_ERR_NOT_ACCEPTED);
    raftcore_restored restored = RAFTCORE_RESTORED_INIT;
    rewind(file);
    OK(raftcore_host_restore_backup(read_one_byte, file, folder_of(1), 1, &self, 1, &restored,
                                    &error));
    CHECK(restored.group == 1 && restored.index == 2);
    CHECK(fclose(file) == 0 && fclose(other) == 0);
    raftcore_host *second = alone(1);
    group = group_of(second, &restored_list);
    READ(group, "a\nb\n");
    close_host(second, group);
}

static void a_sink_that_fails_ends_the_backup_with_its_reason(raftcore_host *host)
{
    static struct list list;
    const raftcore_state_machine machine = machine_of(&list);
    raftcore_group *group = opened(host, 2, &machine);
    raftcore_error why = RAFTCORE_ERROR_INIT;
    PROPOSE(group, "a", "0");
    CHECK_EQ(raftcore_group_backup(group, failing_sink, group, 0, NULL, &why),
             RAFTCORE_ERR_NOT_ACCEPTED);
    CHECK(strstr(why.message, "the tape is full") != NULL);
    ANSWERS(raftcore_group_backup_async(group, failing_sink, group, 0, on_number, NULL, &error),
            RAFTCORE_ERR_NOT_ACCEPTED);
    PROPOSE(group, "b", "1");
    close_group(group);
}

/* ---- Versions and digests */

static raftcore_status note_version(void *user_data, uint32_t version)
{
    struct list *list = user_data;
    list->len += (size_t)snprintf(list->text + list->len, 16, "v%u\n", (unsigned)version);
    return RAFTCORE_OK;
}

static void an_upgrade_tells_the_state_machine_its_version(raftcore_host *host)
{
    static struct list list;
    raftcore_state_machine machine = machine_of(&list);
    machine.machine_version = 3;
    machine.on_version = note_version;
    raftcore_group *group = opened(host, 3, &machine);
    uint32_t version = 0;
    PROPOSE(group, "a", "0");
    OK(raftcore_group_upgrade(group, 0, &version, &error));
    ANSWERS(raftcore_group_upgrade_async(group, 0, on_number, NULL, &error), RAFTCORE_OK);
    CHECK(version == 3 && last.number == 3);
    READ(group, "a\nv3\n");
    WAIT_FOR(state_of(group).machine_version == 3);
    close_group(group);
}

/* A program built with an older header has a shorter raftcore_state_machine struct. The library
 * must not read past its end. */
static void the_table_of_an_older_program_has_version_one(raftcore_host *host)
{
    static struct list list;
    raftcore_state_machine machine = machine_of(&list);
    machine.struct_size = offsetof(raftcore_state_machine, next_deadline);
    machine.machine_version = machine.reserved = 7;
    raftcore_group *group = opened(host, 4, &machine);
    uint32_t version = 0;
    OK(raftcore_group_upgrade(group, 0, &version, &error));
    CHECK_EQ(version, 1);
    close_group(group);
}

static raftcore_status digest_status;

static raftcore_status digest(void *user_data, raftcore_output *output)
{
    (void)user_data;
    raftcore_output_write(output, "digest", 6, NULL);
    return digest_status;
}

/* Compares the members' state digests while the state_digest callback returns `status`. Returns how
 * many hosts reported no digest. */
static size_t silent_with(raftcore_group *group, raftcore_status status)
{
    raftcore_verification *found = NULL;
    digest_status = status;
    OK(raftcore_group_verify(group, 0, &found, &error));
    CHECK(found->index == 1 && found->differing.count == 0);
    const size_t count = found->silent.count;
    CHECK(count == 0 || found->silent.items[0] == 1);
    raftcore_verification_destroy(found);
    return count;
}

static void state_digest_replaces_save_when_available(raftcore_host *host)
{
    static struct list list;
    raftcore_state_machine machine = machine_of(&list);
    machine.state_digest = digest;
    raftcore_group *group = opened(host, 5, &machine);
    PROPOSE(group, "a", "0");
    CHECK(silent_with(group, RAFTCORE_OK) == 0 && list.saves == 0);
    CHECK(silent_with(group, RAFTCORE_ERR_STORAGE) == 1 && list.saves == 0);
    CHECK(silent_with(group, RAFTCORE_ERR_UNAVAILABLE) == 0 && list.saves > 0);
    ANSWERS(raftcore_group_verify_async(group, 0, on_found, NULL, &error), RAFTCORE_OK);
    CHECK_EQ(last.number, 1);
    OK(raftcore_group_close(group, 0, &error));
    ANSWERS(raftcore_group_verify_async(group, 0, on_found, NULL, &error), RAFTCORE_ERR_MISUSE);
    raftcore_group_destroy(group);
}

/* ---- Failing commands */

/* The command "fail" makes only itself fail. The command "batch" makes its whole batch fail. */
static void apply_many(void *user_data, const raftcore_commands *commands,
                       raftcore_applied *applied)
{
    (void)user_data;
    for (size_t i = 0; i < commands->count; i++) {
        const raftcore_slice data = raftcore_command_at(commands, i)->data;
        if (slice_is(data, "fail")) applied[i].status = RAFTCORE_ERR_STORAGE;
        if (slice_is(data, "batch")) raftcore_state_machine_fail("no commit", NULL);
    }
}

/* Proposes three commands in quick succession. The host batches the commands that are waiting when
 * it checks its queue. So these three usually end up in one batch. */
static void propose_three(void *group, const raftcore_answer *answer)
{
    CHECK_EQ(answer->status, RAFTCORE_OK);
    OK(raftcore_group_propose_async(group, "b", 1, 0, ignore, NULL, &error));
    OK(raftcore_group_propose_async(group, "fail", 4, 0, ignore, NULL, &error));
    OK(raftcore_group_propose_async(group, "c", 1, 0, on_answer, NULL, &error));
}

static void the_failed_command_is_named_and_skipped(raftcore_host *host, int has_batches)
{
    static struct list list;
    list = (struct list){.len = 0};
    raftcore_state_machine machine = machine_of(&list);
    machine.apply_many = has_batches ? apply_many : NULL;
    raftcore_group *group = opened(host, 6 + has_batches, &machine);
    raftcore_buffer command = RAFTCORE_BUFFER_INIT;
    CHECK_STATUS(raftcore_group_failed_command(group, 0, &command, &error),
                 RAFTCORE_ERR_NOT_ACCEPTED);
    OK(raftcore_group_propose_async(group, "a", 1, 0, propose_three, group, &error));
    WAIT_FOR(take_answer());
    WAIT_FOR(state_of(group).failed_command != 0);
    CHECK_EQ(state_of(group).failed_command, 3);
    OK(raftcore_group_failed_command(group, 0, &command, &error));
    CHECK_TEXT(&command, "fail");
    ANSWERS(raftcore_group_failed_command_async(group, 0, on_answer, NULL, &error), RAFTCORE_OK);
    CHECK(strcmp(last.text, "fail") == 0);
    ANSWERS(raftcore_group_skip_command_async(group, 2, 0, on_answer, NULL, &error),
            RAFTCORE_ERR_NOT_ACCEPTED);
    OK(raftcore_group_skip_command(group, 3, 0, &error));
    close_group(group);

    list = (struct list){.len = 0};
    group = opened(host, 6 + has_batches, &machine);
    OK(raftcore_group_propose(group, "d", 1, 0, NULL, &error));
    WAIT_FOR(state_of(group).skipped_commands.count == 1);
    raftcore_group_state *state = NULL;
    OK(raftcore_group_status(group, &state, &error));
    CHECK(state->failed_command == 0 && state->skipped_commands.items[0] == 3);
    raftcore_group_state_destroy(state);
    close_group(group);
}

static void whole_batch_failure_reports_no_failed_command(raftcore_host *host)
{
    static struct list list;
    raftcore_state_machine machine = machine_of(&list);
    machine.apply_many = apply_many;
    raftcore_group *group = opened(host, 8, &machine);
    raftcore_error why = RAFTCORE_ERROR_INIT;
    CHECK_EQ(raftcore_group_propose(group, "batch", 5, 0, NULL, &why),
             RAFTCORE_ERR_OUTCOME_UNKNOWN);
    CHECK(strstr(why.message, "apply_many failed: no commit") != NULL);
    WAIT_FOR(state_of(group).stopped != NULL);
    CHECK_EQ(state_of(group).failed_command, 0);
    close_group(group);
}

/* ---- Lost-quorum recovery. A real loss of quorum is tested in tests/host/languages. */

static void a_survivor_with_a_quorum_stays_and_a_wrong_report_is_refused(const char *folder)
{
    raftcore_buffer report = RAFTCORE_BUFFER_INIT;
    raftcore_recoveries *recovered = NULL;
    OK(raftcore_host_inspect_survivor(folder, &report, &error));
    const raftcore_slice whole = {report.data, report.len}, cut = {report.data, report.len / 2};
    const raftcore_slice no_text = {(const uint8_t *)"\xff", 1};
    CHECK_STATUS(raftcore_host_recover_survivor(folder, &cut, 1, &recovered, &error),
                 RAFTCORE_ERR_MISUSE);
    CHECK_STATUS(raftcore_host_recover_survivor(folder, &no_text, 1, &recovered, &error),
                 RAFTCORE_ERR_MISUSE);
    OK(raftcore_host_recover_survivor(folder, &whole, 1, &recovered, &error));
    CHECK_EQ(recovered->count, 0);
    raftcore_recoveries_destroy(recovered);
    raftcore_buffer_free(&report);
}

int main(void)
{
    raftcore_host *host = alone(0);
    a_backup_becomes_a_new_cluster(host);
    a_sink_that_fails_ends_the_backup_with_its_reason(host);
    an_upgrade_tells_the_state_machine_its_version(host);
    the_table_of_an_older_program_has_version_one(host);
    state_digest_replaces_save_when_available(host);
    the_failed_command_is_named_and_skipped(host, 0);
    the_failed_command_is_named_and_skipped(host, 1);
    whole_batch_failure_reports_no_failed_command(host);
    close_host(host, NULL);
    a_survivor_with_a_quorum_stays_and_a_wrong_report_is_refused(folder_of(1));
    return 0;
}
