/* Two of three members are lost permanently. The third becomes the only member, whatever its role
 * was. */
#include "cluster.h"

static raftcore_storage *stored(const raftcore_conf_state *members)
{
    raftcore_storage *storage;
    raftcore_entry log[2] = {{.term = 1, .index = 1},
                             {.term = 1, .index = 2, .data = {(const uint8_t *)"kept", 4}}};
    raftcore_entries entries = {log, 2, sizeof log[0]};
    raftcore_hard_state hard_state = {.term = 1, .vote = 2, .commit = 1};
    OK(raftcore_storage_create_memory(members, &storage, &error));
    OK(raftcore_storage_append(storage, &entries, &error));
    OK(raftcore_storage_set_hard_state(storage, &hard_state, &error));
    return storage;
}

static void becomes_the_only_member(const raftcore_conf_state *members, uint32_t is_new)
{
    struct cluster cluster = {.count = 1};
    struct member *at = &cluster.members[0];
    raftcore_config config = config_of(1);
    at->id = 1;
    at->storage = stored(members);
    OK(raftcore_node_create(&config, at->storage, &at->node, &error));
    if (!is_new) settle(&cluster);
    CHECK_STATUS(raftcore_node_recover_lost_quorum(at->node, &error),
                 is_new ? RAFTCORE_OK : RAFTCORE_ERR_NOT_NEW);
    if (is_new) {
        settle(&cluster);
        tick_all(&cluster, 20);
        CHECK_EQ(state_of(at).role, RAFTCORE_ROLE_LEADER);
        CHECK_EQ(at->conf_state->voters.count, 1);
        CHECK_EQ(at->conf_state->voters.items[0], 1);
        CHECK_EQ(at->conf_state->learners.count + at->conf_state->voters_outgoing.count, 0);
        propose(&cluster, 1, " and more");
        CHECK(strcmp(at->text, "kept and more") == 0);
    }
    cluster_stop(&cluster);
}

int main(void)
{
    uint64_t three[3] = {1, 2, 3}, two[2] = {2, 3}, one[1] = {1};
    raftcore_conf_state voter = {.struct_size = sizeof voter, .voters = {three, 3}};
    raftcore_conf_state learner = {
        .struct_size = sizeof learner, .voters = {two, 2}, .learners = {one, 1}};
    raftcore_conf_state outgoing = {.struct_size = sizeof outgoing,
                                    .voters = {two, 2},
                                    .voters_outgoing = {three, 3},
                                    .learners_next = {one, 1},
                                    .auto_leave = 1};
    becomes_the_only_member(&voter, 1);
    becomes_the_only_member(&learner, 1);
    becomes_the_only_member(&outgoing, 1);
    becomes_the_only_member(&voter, 0);

    raftcore_node *empty;
    raftcore_config config = config_of(1);
    OK(raftcore_node_create(&config, NULL, &empty, &error));
    CHECK_STATUS(raftcore_node_recover_lost_quorum(empty, &error), RAFTCORE_ERR_NO_GROUP);
    raftcore_node_destroy(empty);
}
