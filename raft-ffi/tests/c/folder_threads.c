/* Many threads use one folder at the same time: some drive their own groups, and others read its
 * state. */
#include "cluster.h"
#include "folder.h"

#include <pthread.h>

enum { GROUPS = 4, PROPOSALS = 50 };

static raftcore_folder *folder;

static void *drive_a_group(void *argument)
{
    const uint64_t id = *(const uint64_t *)argument, voters[] = {1};
    struct cluster cluster = {.count = 1, .members = {{.id = 1}}};
    struct member *only = &cluster.members[0];
    raftcore_conf_state members = RAFTCORE_CONF_STATE_INIT;
    raftcore_config config = config_of(1);
    raftcore_snapshot about = RAFTCORE_SNAPSHOT_INIT, *made;
    raftcore_snapshot_writer *writer;
    members.voters.items = voters;
    members.voters.count = 1;
    OK(raftcore_folder_create_group(folder, id, &members, &only->storage, &error));
    OK(raftcore_node_create(&config, only->storage, &only->node, &error));
    elect(&cluster, 1);
    for (int i = 0; i < PROPOSALS; i++) propose(&cluster, 1, "x");
    CHECK_EQ(strlen(only->text), PROPOSALS);

    about.index = only->applied;
    OK(raftcore_storage_write_snapshot(only->storage, &about, &writer, &error));
    OK(raftcore_snapshot_writer_write(writer, only->text, PROPOSALS, &error));
    OK(raftcore_snapshot_writer_finish(writer, &made, &error));
    raftcore_snapshot_writer_destroy(writer);
    OK(raftcore_storage_store_snapshot(only->storage, made, &error));
    raftcore_snapshot_destroy(made);
    OK(raftcore_storage_compact(only->storage, only->applied, &error));
    propose(&cluster, 1, "y");
    cluster_stop(&cluster);
    return NULL;
}

static void *look(void *argument)
{
    (void)argument;
    for (int turn = 0; turn < PROPOSALS; turn++) {
        raftcore_ids *ids;
        OK(raftcore_folder_groups(folder, &ids, &error));
        for (size_t i = 0; i < ids->count; i++) {
            raftcore_storage *storage;
            uint64_t last;
            OK(raftcore_folder_open_group(folder, ids->items[i], &storage, &error));
            OK(raftcore_storage_last_index(storage, &last, &error));
            CHECK(last <= PROPOSALS + 2);
            raftcore_storage_destroy(storage);
        }
        raftcore_ids_destroy(ids);
        OK(raftcore_folder_sync(folder, &error));
    }
    return NULL;
}

int main(void)
{
    pthread_t drivers[GROUPS], looker;
    uint64_t ids[GROUPS];
    folder = open_folder("threads");
    for (uint64_t i = 0; i < GROUPS; i++) {
        ids[i] = i + 1;
        CHECK(pthread_create(&drivers[i], NULL, drive_a_group, &ids[i]) == 0);
    }
    CHECK(pthread_create(&looker, NULL, look, NULL) == 0);
    for (int i = 0; i < GROUPS; i++) CHECK(pthread_join(drivers[i], NULL) == 0);
    CHECK(pthread_join(looker, NULL) == 0);
    CHECK_EQ(folder_state(folder).groups, GROUPS);
    raftcore_folder_destroy(folder);
    return 0;
}
