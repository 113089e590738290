/* Tests state machine functions that fail or hang, and closing a host while such a function is
 * running. */
#include "host.h"

#include <pthread.h>

/* State that the test shares with the host's threads. */
static struct {
    pthread_mutex_t lock;
    char text[1 << 14];
} notes = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void note(const char *text)
{
    pthread_mutex_lock(&notes.lock);
    strncat(notes.text, text, sizeof notes.text - strlen(notes.text) - 1);
    pthread_mutex_unlock(&notes.lock);
}

static int is_noted(const char *text)
{
    pthread_mutex_lock(&notes.lock);
    int is_there = strstr(notes.text, text) != NULL;
    pthread_mutex_unlock(&notes.lock);
    return is_there;
}

static void note_event(void *user_data, const raftcore_event *event)
{
    (void)user_data;
    note(event->text);
}

static void note_answer(void *user_data, const raftcore_answer *answer)
{
    (void)user_data;
    if (answer->status == RAFTCORE_ERR_REJECTED) note(answer->message);
}

/* Opens a host that takes a snapshot after five entries, and records its events in `notes`. Clears
 * `notes` first. */
static raftcore_host *noting(int folder)
{
    static const raftcore_address self = {1, "127.0.0.1:0"};
    raftcore_host_options options = options_of(1, &self, 1);
    options.snapshot_entries = 5;
    options.on_event = note_event;
    notes.text[0] = '\0';
    raftcore_host *host = NULL;
    OK(raftcore_host_open(folder_of(folder), &options, &host, &error));
    return host;
}

static raftcore_group *filled(raftcore_host *host, const raftcore_state_machine *machine)
{
    raftcore_group *group = NULL;
    OK(raftcore_group_open(host, 1, machine, &group, &error));
    for (int i = 0; i < 6; i++) OK(raftcore_group_propose(group, "x", 1, 0, NULL, &error));
    return group;
}

static void failing_read(void *user_data, raftcore_slice query, raftcore_output *answer)
{
    list_read(user_data, query, answer);
    if (query.len > 0) raftcore_state_machine_fail("no such key", NULL);
}

static void failed_read_returns_its_reason_and_the_member_continues(void)
{
    struct list list = {.len = 0};
    raftcore_state_machine machine = machine_of(&list);
    machine.read = failing_read;
    raftcore_host *host = noting(0);
    raftcore_group *group = filled(host, &machine);
    raftcore_buffer reason = RAFTCORE_BUFFER_INIT;
    CHECK_EQ(raftcore_group_read(group, "?", 1, 0, &reason, NULL), RAFTCORE_ERR_REJECTED);
    CHECK_TEXT(&reason, "read failed: no such key");
    OK(raftcore_group_read_async(group, "?", 1, 0, note_answer, NULL, &error));
    WAIT_FOR(is_noted("read failed: no such key"));
    READ(group, "x\nx\nx\nx\nx\nx\n");
    close_host(host, group);
}

static raftcore_status failing_save(void *user_data, raftcore_output *output)
{
    raftcore_state_machine_fail("the index is locked", NULL);
    return list_save(user_data, output);
}

static raftcore_status failing_restore(void *user_data, raftcore_input *input)
{
    (void)user_data;
    (void)input;
    raftcore_state_machine_fail("an unknown schema", NULL);
    return RAFTCORE_ERR_STORAGE;
}

static void failed_save_reports_its_reason(void)
{
    struct list list = {.len = 0};
    raftcore_state_machine machine = machine_of(&list);
    machine.save = failing_save;
    raftcore_host *host = noting(1);
    raftcore_group *group = filled(host, &machine);
    WAIT_FOR(is_noted("save failed: the index is locked"));
    close_host(host, group);
}

static void the_reason_of_a_failed_restore_is_returned(void)
{
    struct list list = {.len = 0};
    raftcore_state_machine machine = machine_of(&list);
    machine.restore = failing_restore;
    raftcore_host *host = noting(2);
    raftcore_group *group = filled(host, &machine);
    WAIT_FOR(is_noted("made, "));
    close_host(host, group);
    host = noting(2);
    raftcore_error why = RAFTCORE_ERROR_INIT;
    CHECK_EQ(raftcore_group_open(host, 1, &machine, &group, &why), RAFTCORE_ERR_CANNOT_CONTINUE);
    CHECK(strstr(why.message, "restore failed: an unknown schema") != NULL);
    raftcore_host_destroy(host);
}

static void state_machine_fail_outside_a_callback_is_refused(void)
{
    CHECK_EQ(raftcore_state_machine_fail("why", NULL), RAFTCORE_ERR_MISUSE);
    CHECK_EQ(raftcore_state_machine_fail(NULL, NULL), RAFTCORE_ERR_NULL);
    raftcore_host_destroy(NULL);
}

static raftcore_status hanging_save(void *user_data, raftcore_output *output)
{
    note("save runs");
    WAIT_FOR(is_noted("save may return"));
    return list_save(user_data, output);
}

static void note_finalized(void *user_data)
{
    (void)user_data;
    note("finalized");
}

static int opens(int folder)
{
    static const raftcore_address self = {1, "127.0.0.1:0"};
    raftcore_host_options options = options_of(1, &self, 1);
    raftcore_host *host = NULL;
    return raftcore_host_open(folder_of(folder), &options, &host, NULL) == RAFTCORE_OK &&
           raftcore_host_close(host, NULL) == RAFTCORE_OK;
}

static void close_reports_a_hung_callback_and_completes_later(void)
{
    static struct list list;
    raftcore_state_machine machine = machine_of(&list);
    machine.save = hanging_save;
    machine.finalizer = note_finalized;
    raftcore_host *host = noting(3);
    raftcore_group *group = NULL;
    OK(raftcore_group_open(host, 1, &machine, &group, &error));
    /* Keep proposing commands until the host starts to save a snapshot. */
    WAIT_FOR(is_noted("save runs") ||
             raftcore_group_propose_async(group, "x", 1, 0, note_answer, NULL, NULL));
    raftcore_error why = RAFTCORE_ERROR_INIT;
    CHECK_EQ(raftcore_host_close(host, &why), RAFTCORE_ERR_CANNOT_CONTINUE);
    CHECK(strstr(why.message, "hangs") != NULL && !is_noted("finalized"));
    note("save may return");
    WAIT_FOR(is_noted("finalized") && opens(3));
    raftcore_group_destroy(group);
}

int main(void)
{
    close_reports_a_hung_callback_and_completes_later();
    failed_read_returns_its_reason_and_the_member_continues();
    failed_save_reports_its_reason();
    the_reason_of_a_failed_restore_is_returned();
    state_machine_fail_outside_a_callback_is_refused();
    return 0;
}
