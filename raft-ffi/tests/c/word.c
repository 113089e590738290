/* Tests raftcore_node_ready_word. It provides a flag in memory that shows, without a function call,
 * whether the node has a Ready. */
#include "cluster.h"

/* Checks that both the ready flag `*word` and raftcore_node_has_ready equal `expected`. */
static void says(const int32_t *word, raftcore_node *node, int expected)
{
    CHECK_EQ(*word, expected);
    CHECK_EQ(raftcore_node_has_ready(node), expected);
}

static const raftcore_ready *take(raftcore_node *node)
{
    const raftcore_ready *ready;
    OK(raftcore_node_ready(node, &ready, &error));
    return ready;
}

static void give_back(raftcore_node *node, const raftcore_ready *ready)
{
    OK(raftcore_node_persist(node, ready, &error));
    OK(raftcore_node_advance(node, ready, &error));
}

int main(void)
{
    struct cluster cluster;
    const int32_t *word = NULL, *same = NULL;
    cluster_start(&cluster, 1);
    raftcore_node *node = cluster.members[0].node;
    OK(raftcore_node_ready_word(node, &word, &error));
    OK(raftcore_node_ready_word(node, &same, &error));
    CHECK(word == same);
    says(word, node, 1); /* set, although this Ready was pending before the flag was requested */
    elect(&cluster, 1);
    for (int round = 0; round < 3; round++) {
        says(word, node, 0);
        OK(raftcore_node_propose(node, "a", 1, NULL, &error));
        says(word, node, 1);
        const raftcore_ready *ready = take(node);
        says(word, node, 0); /* the flag stays zero while a Ready is outstanding */
        OK(raftcore_node_propose(node, "b", 1, NULL, &error));
        says(word, node, 0);
        give_back(node, ready);
        says(word, node, 1); /* new work arrived while the Ready was outstanding */
        while ((ready = take(node)) != NULL) give_back(node, ready);
    }
    cluster_stop(&cluster);
    return 0;
}
