/* Tests restarting a node when the application has stored its own state, with different applied
 * indexes and stored memberships. */
#include "cluster.h"

static const uint64_t founder[1] = {1};
static const raftcore_conf_state alone = {.struct_size = sizeof alone, .voters = {founder, 1}};

/* Returns the storage of a group that started with one member, to which two more members were
 * added. */
static raftcore_storage *stored(uint64_t commit)
{
    raftcore_hard_state hard_state = {.term = 1, .vote = 1, .commit = commit};
    raftcore_storage *storage;
    OK(raftcore_storage_create_memory(&alone, &storage, &error));
    for (uint64_t index = 1; index <= 2; index++) {
        raftcore_conf_change_step step = {.node = index + 1,
                                          .kind = RAFTCORE_CONF_CHANGE_ADD_VOTER};
        raftcore_conf_change change = {
            .struct_size = sizeof change, .steps = &step, .step_count = 1};
        raftcore_entry entry = {.term = 1, .index = index};
        raftcore_entries entries = {&entry, 1, sizeof entry};
        raftcore_buffer data;
        OK(raftcore_conf_change_encode(&change, &data, &entry.kind, &error));
        entry.data = (raftcore_slice){data.data, data.len};
        OK(raftcore_storage_append(storage, &entries, &error));
        raftcore_buffer_free(&data);
    }
    OK(raftcore_storage_set_hard_state(storage, &hard_state, &error));
    return storage;
}

static void starts_with(raftcore_config config, raftcore_storage *storage, uint64_t voters)
{
    raftcore_node *node;
    raftcore_details *details;
    const raftcore_ready *ready;
    OK(raftcore_node_create(&config, storage, &node, &error));
    OK(raftcore_node_details(node, &details, &error));
    CHECK_EQ(details->membership->voters.count, voters);
    raftcore_details_destroy(details);
    OK(raftcore_node_ready(node, &ready, &error)); /* expect no Ready: no entry may be reapplied */
    CHECK(ready == NULL);
    raftcore_node_destroy(node);
}

static void is_refused(raftcore_config config, raftcore_storage *storage, int32_t detail)
{
    raftcore_node *node;
    raftcore_error error = {.struct_size = sizeof error};
    CHECK_EQ(raftcore_node_create(&config, storage, &node, &error), RAFTCORE_ERR_CONFIG);
    CHECK_EQ(error.detail, detail);
}

static void count_line(void *count, raftcore_log_level level, const char *text, size_t len)
{
    (void)len;
    *(int *)count += level == RAFTCORE_LOG_WARN && strstr(text, "from the log") != NULL;
}

static uint64_t voters_in_snapshot(raftcore_storage *storage, uint64_t index)
{
    raftcore_snapshot *snapshot;
    OK(raftcore_storage_create_snapshot(storage, index, NULL, "", 0, &snapshot, &error));
    uint64_t count = snapshot->conf_state->voters.count;
    raftcore_snapshot_destroy(snapshot);
    return count;
}

/* Creates a node whose log holds two committed membership changes. Stores the initial membership,
 * applies `count` of the changes, and returns the number of voters in a new snapshot. */
static uint64_t voters_after_applying(size_t count)
{
    raftcore_storage *storage = stored(2);
    raftcore_config config = config_of(1);
    raftcore_node *node;
    const raftcore_ready *ready;
    OK(raftcore_node_create(&config, storage, &node, &error));
    OK(raftcore_node_ready(node, &ready, &error));
    CHECK_EQ(ready->committed.count, 2);
    OK(raftcore_storage_set_conf_state(storage, &alone, &error));
    for (size_t i = 0; i < count; i++) {
        const raftcore_entry *entry = raftcore_entry_at(&ready->committed, i);
        OK(raftcore_node_apply_conf_change_entry(node, entry, NULL, &error));
    }
    uint64_t voters = voters_in_snapshot(storage, 2);
    raftcore_node_destroy(node);
    raftcore_storage_destroy(storage);
    return voters;
}

static void a_snapshot_lacks_only_the_changes_that_were_vetoed(void)
{
    CHECK_EQ(voters_after_applying(0), 1);
    CHECK_EQ(voters_after_applying(2), 3);

    /* This storage has no node, and only a node knows which changes were vetoed. So the snapshot
     * includes both members that the log adds. */
    raftcore_storage *storage = stored(2);
    OK(raftcore_storage_set_conf_state(storage, &alone, &error));
    CHECK_EQ(voters_in_snapshot(storage, 2), 3);
    raftcore_storage_destroy(storage);
}

static void changes_that_are_taken_from_the_log_are_reported(void)
{
    raftcore_storage *storage = stored(2);
    OK(raftcore_storage_set_conf_state(storage, &alone, &error));
    raftcore_config config = config_of(1);
    config.applied = 2;
    config.membership_index = 0;
    raftcore_node *node;
    int lines = 0;
    OK(raftcore_node_create(&config, storage, &node, &error));
    OK(raftcore_node_set_log(node, RAFTCORE_LOG_WARN, count_line, &lines, NULL, &error));
    CHECK_EQ(lines, 1);
    CHECK_EQ(voters_in_snapshot(storage, 2), 3);
    OK(raftcore_node_tick(node, &error));
    CHECK_EQ(lines, 2);
    raftcore_node_destroy(node);
    raftcore_storage_destroy(storage);
}

int main(void)
{
    a_snapshot_lacks_only_the_changes_that_were_vetoed();
    changes_that_are_taken_from_the_log_are_reported();
#ifdef raftcore_storage_create_memory
    /* The remaining tests need a storage that does not know the log index of its membership. In
     * this build, in_folder.h substitutes an on-disk storage, which always knows that index. So
     * skip them. */
    return 0;
#endif

    /* Simulate a power failure that lost the commit index, which was written without a sync. */
    raftcore_storage *storage = stored(0);
    raftcore_config config = config_of(1);
    CHECK(config.membership_index == RAFTCORE_INDEX_UNKNOWN);
    config.applied = 2;
    is_refused(config, storage, RAFTCORE_CONFIG_MEMBERSHIP_OUTDATED);
    raftcore_config older = config;
    older.struct_size = offsetof(raftcore_config, membership_index);
    older.membership_index = 0; /* ignored, because it is beyond struct_size */
    is_refused(older, storage, RAFTCORE_CONFIG_MEMBERSHIP_OUTDATED);
    config.membership_index = 0;
    starts_with(config, storage, 3);
    config.membership_index = 2; /* still one voter at index 2, so both additions were vetoed */
    starts_with(config, storage, 1);
    config.membership_index = 3;
    is_refused(config, storage, RAFTCORE_CONFIG_MEMBERSHIP_INDEX);
    config.applied = 3;
    is_refused(config, storage, RAFTCORE_CONFIG_APPLIED);

    uint64_t all[3] = {1, 2, 3};
    raftcore_conf_state now = {.struct_size = sizeof now, .voters = {all, 3}};
    OK(raftcore_storage_set_conf_state(storage, &now, &error));
    config.applied = 2;
    config.membership_index = RAFTCORE_INDEX_UNKNOWN;
    starts_with(config, storage, 3);
    raftcore_storage_destroy(storage);
}
