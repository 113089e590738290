/* After a long disconnection, a member catches up on entries that the leader has only on disk. */
#include "cluster.h"
#include "folder.h"

enum { ENTRIES = 600 };

int main(void)
{
    const raftcore_peer peers[] = {{.id = 1}, {.id = 2}, {.id = 3}};
    raftcore_folder_options options = small_files();
    struct cluster cluster = {.count = 3};
    static char payload[1000];
    raftcore_folder *folders[3];
    options.memory_bytes = 10000;
    for (uint64_t id = 1; id <= 3; id++) {
        struct member *new = &cluster.members[id - 1];
        raftcore_config config = config_of(id);
        const char name[] = {(char)('0' + id), '\0'};
        config.max_message_bytes = 50000;
        new->id = id;
        OK(raftcore_folder_open(path_to(name), &options, &folders[id - 1], &error));
        OK(raftcore_folder_create_group(folders[id - 1], id, NULL, &new->storage, &error));
        OK(raftcore_node_create(&config, new->storage, &new->node, &error));
        OK(raftcore_node_bootstrap(new->node, peers, 3, &error));
    }
    elect(&cluster, 1);
    cluster.members[2].is_cut_off = 1;
    for (int i = 0; i < ENTRIES; i++) {
        for (int n = 0; n < 3; n++) cluster.members[n].text[0] = '\0';
        OK(raftcore_node_propose(cluster.members[0].node, payload, sizeof payload, NULL, &error));
        if (i % 50 == 0) settle(&cluster);
    }
    settle(&cluster);
    CHECK(folder_state(folders[0]).bytes_in_memory <= 10000 + 50 * sizeof payload);

    /* The member catches up within three ticks, although each message holds only some of the
     * entries. The leader does not wait for a tick before it sends the next message. */
    cluster.members[2].is_cut_off = 0;
    tick_all(&cluster, 3);
    CHECK_EQ(state_of(&cluster.members[2]).last_index, state_of(&cluster.members[0]).last_index);
    CHECK_EQ(cluster.members[2].applied, state_of(&cluster.members[0]).commit);
    cluster_stop(&cluster);
    for (int n = 0; n < 3; n++) raftcore_folder_destroy(folders[n]);
    return 0;
}
