/* Tests the optional features of a state machine: applying in batches, frozen copies (point-in-time
 * views for snapshots), and its own durable storage. */
#include "host.h"

#include <pthread.h>

static raftcore_host *with_snapshots_after(int folder, uint64_t entries)
{
    static const raftcore_address self = {1, "127.0.0.1:0"};
    raftcore_host_options options = options_of(1, &self, 1);
    options.snapshot_entries = entries;
    raftcore_host *host = NULL;
    OK(raftcore_host_open(folder_of(folder), &options, &host, &error));
    return host;
}

static void snapshot_restores_the_state(void)
{
    struct list list = {.len = 0}, restored = {.len = 0};
    raftcore_host *host = with_snapshots_after(0, 10);
    raftcore_group *group = group_of(host, &list);
    for (int i = 0; i < 30; i++) OK(raftcore_group_propose(group, "x", 1, 0, NULL, &error));
    close_host(host, group);
    CHECK(list.saves > 0);
    host = with_snapshots_after(0, 10);
    group = group_of(host, &restored);
    PROPOSE(group, "y", "30");
    close_host(host, group);
    CHECK(restored.restores == 1 && restored.finalized == 1);
}

/* ---- Batches */

struct batches {
    pthread_mutex_t lock;
    int calls, commands, answers, rejected, sum;
    char results[4096][8];
};

static void apply_many(void *user_data, const raftcore_commands *commands,
                       raftcore_applied *applied)
{
    struct batches *batches = user_data;
    CHECK(commands->count <= 4096);
    batches->calls++;
    for (size_t i = 0; i < commands->count; i++) {
        const raftcore_command *command = raftcore_command_at(commands, i);
        CHECK(applied[i].status == RAFTCORE_OK && applied[i].data.len == 0);
        int len = snprintf(batches->results[i], sizeof batches->results[i], "%d",
                           batches->commands++);
        applied[i].data = (raftcore_slice){(const uint8_t *)batches->results[i], (size_t)len};
        if (slice_is(command->data, "reject")) applied[i].status = RAFTCORE_ERR_REJECTED;
    }
}

static raftcore_status save_nothing(void *user_data, raftcore_output *output)
{
    (void)user_data;
    return raftcore_output_write(output, "", 0, NULL);
}

static raftcore_status restore_nothing(void *user_data, raftcore_input *input)
{
    char byte;
    size_t len;
    (void)user_data;
    return raftcore_input_read(input, &byte, 1, &len, NULL);
}

static void add_up(void *user_data, const raftcore_answer *answer)
{
    struct batches *batches = user_data;
    char text[8];
    snprintf(text, sizeof text, "%.*s", (int)answer->data.len, (const char *)answer->data.data);
    pthread_mutex_lock(&batches->lock);
    batches->answers++;
    batches->rejected += answer->status == RAFTCORE_ERR_REJECTED;
    batches->sum += atoi(text);
    pthread_mutex_unlock(&batches->lock);
}

static int answers_of(struct batches *batches)
{
    pthread_mutex_lock(&batches->lock);
    int answers = batches->answers;
    pthread_mutex_unlock(&batches->lock);
    return answers;
}

static void commands_come_in_batches(void)
{
    static struct batches batches = {.lock = PTHREAD_MUTEX_INITIALIZER};
    raftcore_state_machine machine = RAFTCORE_STATE_MACHINE_INIT;
    machine.user_data = &batches;
    machine.apply_many = apply_many;
    machine.save = save_nothing;
    machine.restore = restore_nothing;
    raftcore_host *host = alone(1);
    raftcore_group *group = NULL;
    OK(raftcore_group_open(host, 1, &machine, &group, &error));
    raftcore_session *session = NULL;
    OK(raftcore_group_open_session(group, 0, &session, &error));
    for (int i = 0; i < 1000; i++)
        OK(raftcore_group_propose_async(group, i == 500 ? "reject" : "accept", 6, 0, add_up,
                                        &batches, &error));
    WAIT_FOR(answers_of(&batches) == 1000);
    CHECK(batches.rejected == 1 && batches.sum == 999 * 1000 / 2);
    CHECK(batches.calls < 500);
    /* A command that is proposed through a session is applied in a batch by itself. */
    raftcore_buffer answer = RAFTCORE_BUFFER_INIT;
    OK(raftcore_session_propose(session, "a", 1, NULL, &answer, &error));
    CHECK_TEXT(&answer, "1000");
    raftcore_session_destroy(session);
    close_host(host, group);
}

/* ---- Frozen (point-in-time) copies of the state, saved while commands are still applied */

static struct {
    pthread_mutex_t lock;
    int taken, saved, freed;
} frozen_copies = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void count_frozen(int *what)
{
    pthread_mutex_lock(&frozen_copies.lock);
    ++*what;
    pthread_mutex_unlock(&frozen_copies.lock);
}

static int frozen_copies_taken(void)
{
    pthread_mutex_lock(&frozen_copies.lock);
    int taken = frozen_copies.taken;
    pthread_mutex_unlock(&frozen_copies.lock);
    return taken;
}

static void *freeze(void *user_data)
{
    struct list *copy = malloc(sizeof *copy);
    CHECK(copy != NULL);
    memcpy(copy, user_data, sizeof *copy);
    count_frozen(&frozen_copies.taken);
    return copy;
}

static raftcore_status save_frozen(void *frozen_copy, raftcore_output *output)
{
    count_frozen(&frozen_copies.saved);
    return list_save(frozen_copy, output);
}

static void free_frozen(void *frozen_copy)
{
    count_frozen(&frozen_copies.freed);
    free(frozen_copy);
}

static void frozen_copy_is_saved_instead_of_the_state(void)
{
    struct list list = {.len = 0}, restored = {.len = 0};
    raftcore_host *host = with_snapshots_after(2, 10);
    raftcore_state_machine machine = machine_of(&list);
    machine.freeze = freeze;
    machine.save_frozen = save_frozen;
    machine.free_frozen = free_frozen;
    raftcore_group *group = NULL;
    OK(raftcore_group_open(host, 1, &machine, &group, &error));
    for (int i = 0; i < 30; i++) OK(raftcore_group_propose(group, "x", 1, 0, NULL, &error));
    /* Wait until a snapshot is stored. The second frozen (point-in-time) copy of the state proves
     * that, because the host takes it only after it has stored the first copy as a snapshot. */
    WAIT_FOR(frozen_copies_taken() >= 2);
    close_host(host, group);
    CHECK(list.saves == 0 && frozen_copies.saved > 0);
    CHECK_EQ(frozen_copies.freed, frozen_copies.taken);
    host = alone(2);
    group = group_of(host, &restored);
    PROPOSE(group, "y", "30");
    close_host(host, group);
    CHECK_EQ(restored.restores, 1);
}

/* ---- A durable state machine, with memory standing in for its disk */

struct durable {
    struct list list;
    char mark[4096];
    size_t mark_len;
    int applied;
};

static raftcore_status apply_durable(void *user_data, const raftcore_command *command,
                                     raftcore_output *answer)
{
    ((struct durable *)user_data)->applied++;
    return list_apply(user_data, command, answer);
}

static raftcore_status persist(void *user_data, raftcore_slice mark)
{
    struct durable *durable = user_data;
    CHECK(mark.len > 0 && mark.len <= sizeof durable->mark);
    memcpy(durable->mark, mark.data, mark.len);
    durable->mark_len = mark.len;
    return RAFTCORE_OK;
}

static raftcore_status persisted(void *user_data, raftcore_output *output)
{
    struct durable *durable = user_data;
    return raftcore_output_write(output, durable->mark, durable->mark_len, NULL);
}

static void persisted_commands_are_not_applied_again(void)
{
    static struct durable durable;
    raftcore_state_machine machine = machine_of(&durable.list);
    machine.apply = apply_durable;
    machine.persist = persist;
    machine.persisted = persisted;
    for (int start = 0; start < 2; start++) {
        raftcore_host *host = with_snapshots_after(3, 10);
        raftcore_group *group = NULL;
        OK(raftcore_group_open(host, 1, &machine, &group, &error));
        for (int i = 0; i < 10; i++) OK(raftcore_group_propose(group, "x", 1, 0, NULL, &error));
        close_host(host, group);
    }
    CHECK_EQ(durable.applied, 20);
    CHECK_EQ(durable.list.restores, 0);
}

static void count_stubs(void *user_data, const raftcore_event *event)
{
    if (strstr(event->text, "made as a stub") != NULL)
        __atomic_add_fetch((int *)user_data, 1, __ATOMIC_SEQ_CST);
}

static raftcore_host *on_demand(int *stubs)
{
    static const raftcore_address self = {1, "127.0.0.1:0"};
    raftcore_host_options options = options_of(1, &self, 1);
    options.snapshot_entries = 10;
    options.snapshots_on_demand = 1;
    options.on_event = count_stubs;
    options.event_user_data = stubs;
    raftcore_host *host = NULL;
    OK(raftcore_host_open(folder_of(4), &options, &host, &error));
    return host;
}

static void half_of_persist_is_refused(void)
{
    static struct durable durable;
    static int stubs;
    raftcore_host *host = on_demand(&stubs);
    raftcore_group *group = NULL;
    raftcore_state_machine machine = machine_of(&durable.list);
    machine.persist = persist;
    CHECK_STATUS(raftcore_group_open(host, 1, &machine, &group, &error), RAFTCORE_ERR_NULL);
    machine.persist = NULL;
    machine.persisted = persisted;
    CHECK_STATUS(raftcore_group_open(host, 1, &machine, &group, &error), RAFTCORE_ERR_NULL);
    OK(raftcore_host_close(host, &error));
}

static void stubs_need_no_save_and_cannot_rebuild_a_lost_database(void)
{
    static struct durable durable, lost;
    static int stubs;
    raftcore_state_machine machine = machine_of(&durable.list);
    machine.persist = persist;
    machine.persisted = persisted;
    raftcore_group *group = NULL;
    for (int start = 1; start <= 2; start++) {
        raftcore_host *host = on_demand(&stubs);
        OK(raftcore_group_open(host, 1, &machine, &group, &error));
        for (int i = 0; i < 30; i++) OK(raftcore_group_propose(group, "x", 1, 0, NULL, &error));
        WAIT_FOR(__atomic_load_n(&stubs, __ATOMIC_SEQ_CST) >= start);
        close_host(host, group);
    }
    CHECK_EQ(durable.list.commands, 60);
    CHECK_EQ(durable.list.saves, 0);
    raftcore_host *host = on_demand(&stubs);
    raftcore_error why = {.struct_size = sizeof why};
    machine.user_data = &lost;
    CHECK_EQ(raftcore_group_open(host, 1, &machine, &group, &why), RAFTCORE_ERR_CANNOT_CONTINUE);
    CHECK(strstr(why.message, "database is empty or too old") != NULL);
    OK(raftcore_host_close(host, &error));
}

int main(void)
{
    snapshot_restores_the_state();
    commands_come_in_batches();
    frozen_copy_is_saved_instead_of_the_state();
    persisted_commands_are_not_applied_again();
    stubs_need_no_save_and_cannot_rebuild_a_lost_database();
    half_of_persist_is_refused();
    return 0;
}
