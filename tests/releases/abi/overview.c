/* Runs the Ready loop shown in the opening comment of raftcore.h. The script `run` extracts that
 * loop into loop.inc.
 *
 * The application counts the commands that it has applied. Each run of this program applies ten
 * more commands, compacts the log after the fifth, prints the count and exits. The next run must
 * therefore restore the stored snapshot and replay only the entries after it. */
#include "check.h"

#define COMMANDS_PER_START 10
#define COMMANDS_BEFORE_COMPACTION 5

static const uint64_t my_id = 1;
/* The application's state: the number of commands that it has applied over all program runs. */
static uint64_t applied_commands;
/* The log index of the newest command proposed by this process, and its number of proposals. */
static uint64_t proposed_index, proposed_commands;
static int is_command_pending;

static int fail(const raftcore_error *error)
{
    fprintf(stderr, "%s\n", error->message);
    return 1;
}

/* The group has one member, so there is no network. */
static int receive(const void **bytes, size_t *len)
{
    *bytes = NULL;
    *len = 0;
    return 0;
}

static void send_all(const raftcore_messages *messages)
{
    CHECK(raftcore_message_next(messages, NULL) == NULL);
}

static void answer_reads(const raftcore_read_states *reads)
{
    CHECK_EQ(reads->count, 0);
}

static void restore(const raftcore_snapshot *snapshot)
{
    CHECK_EQ(snapshot->data.len, sizeof applied_commands);
    memcpy(&applied_commands, snapshot->data.data, sizeof applied_commands);
}

/* Proposes one command at a time. The node drops proposals until it has elected itself. */
static void propose_next(raftcore_node *node)
{
    if (is_command_pending) return;
    raftcore_proposed proposed = RAFTCORE_PROPOSED_INIT;
    if (raftcore_node_propose(node, "+1", 2, &proposed, NULL) == RAFTCORE_OK) {
        proposed_index = proposed.last;
        proposed_commands++;
        is_command_pending = 1;
    }
}

static void count_command(raftcore_storage *storage, const raftcore_entry *entry)
{
    applied_commands++;
    if (entry->index != proposed_index) return; /* proposed before the last restart */
    is_command_pending = 0;
    if (proposed_commands == COMMANDS_BEFORE_COMPACTION) {
        OK(raftcore_storage_create_snapshot(storage, entry->index, NULL, &applied_commands,
                                            sizeof applied_commands, NULL, &error));
        OK(raftcore_storage_compact(storage, entry->index, &error));
    }
    if (proposed_commands == COMMANDS_PER_START) {
        printf("%llu\n", (unsigned long long)applied_commands);
        exit(0);
    }
}

/* The code in loop.inc calls these macros. They pass its local variables `node` and `storage` to
 * the functions above. */
#define a_tick_has_passed() (propose_next(node), 1)
#define ms_to_next_tick() 0
#define apply(entry) count_command(storage, entry)

/* Founds a group with one voter. The code in loop.inc lists three founders, but does not bootstrap
 * a log that has entries. */
static void create_group_of_one(void)
{
    raftcore_storage *storage;
    uint64_t last;
    OK(raftcore_storage_open("data", NULL, NULL, &storage, &error));
    OK(raftcore_storage_last_index(storage, &last, &error));
    if (last == 0) {
        const raftcore_peer founder = {.id = my_id};
        raftcore_config config;
        raftcore_node *node;
        const raftcore_ready *ready;
        OK(raftcore_config_init(&config, sizeof config, &error));
        config.id = my_id;
        OK(raftcore_node_create(&config, storage, &node, &error));
        OK(raftcore_node_bootstrap(node, &founder, 1, &error));
        OK(raftcore_node_ready(node, &ready, &error));
        OK(raftcore_node_persist(node, ready, &error));
        raftcore_node_destroy(node);
    }
    raftcore_storage_destroy(storage);
}

int main(void)
{
    const void *bytes;
    size_t len;
    create_group_of_one();
#include "loop.inc"
}
