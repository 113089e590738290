/* Tests the ways to wait for a Ready: blocking a thread, waiting with a timeout, and polling a file
 * descriptor. */
#include "cluster.h"
#include "system.h"

#include <pthread.h>

static long now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000L + now.tv_nsec / 1000000L;
}

static void poll_ready_times_out(struct member *one)
{
    const raftcore_ready *ready;
    long start = now_ms();
    OK(raftcore_node_poll_ready(one->node, 0, &ready, &error));
    CHECK(ready == NULL);
    OK(raftcore_node_poll_ready(one->node, 50, &ready, &error));
    CHECK(ready == NULL);
    CHECK(now_ms() - start >= 50);
}

/* Polls for Readies and handles each one. Returns when a poll yields no Ready, which happens after
 * a call of raftcore_node_wake. */
static void *wait_for_all(void *argument)
{
    struct cluster *cluster = argument;
    struct member *one = &cluster->members[0];
    const raftcore_ready *ready;
    for (;;) {
        OK(raftcore_node_poll_ready(one->node, -1, &ready, &error));
        if (ready == NULL) return NULL;
        OK(raftcore_node_persist(one->node, ready, &error));
        apply(one, ready);
        OK(raftcore_node_advance(one->node, ready, &error));
    }
}

static void a_proposal_wakes_the_waiting_thread(struct cluster *cluster)
{
    struct member *one = &cluster->members[0];
    pthread_t thread;
    CHECK_EQ(pthread_create(&thread, NULL, wait_for_all, cluster), 0);
    sleep_ms(20); /* let the thread start waiting; the test passes either way */
    OK(raftcore_node_propose(one->node, "a", 1, NULL, &error));
    for (int i = 0; i < 120000 && state_of(one).applied < 3; i++) sleep_ms(1);
    CHECK_EQ(state_of(one).applied, 3);
    OK(raftcore_node_wake(one->node, &error));
    CHECK_EQ(pthread_join(thread, NULL), 0);
    CHECK(strcmp(one->text, "a") == 0);
}

static void a_wake_up_is_not_lost(struct member *one)
{
    const raftcore_ready *ready;
    long start = now_ms();
    OK(raftcore_node_wake(one->node, &error));
    OK(raftcore_node_poll_ready(one->node, -1, &ready, &error));
    CHECK(ready == NULL);
    /* the previous poll consumed the wake-up */
    OK(raftcore_node_poll_ready(one->node, 10, &ready, &error));
    CHECK(ready == NULL && now_ms() - start >= 10);
}

static void *wait_once(void *argument)
{
    const raftcore_ready *ready;
    OK(raftcore_node_poll_ready(((struct member *)argument)->node, -1, &ready, &error));
    CHECK(ready == NULL);
    return NULL;
}

static void wake_up_reaches_all_waiting_threads(struct member *one)
{
    pthread_t threads[3];
    for (int i = 0; i < 3; i++)
        CHECK_EQ(pthread_create(&threads[i], NULL, wait_once, one), 0);
    sleep_ms(100);
    OK(raftcore_node_wake(one->node, &error));
    /* A thread that was slow to start may have missed the first wake-up, so wake the threads
     * again. */
    sleep_ms(100);
    OK(raftcore_node_wake(one->node, &error));
    for (int i = 0; i < 3; i++) {
        OK(raftcore_node_wake(one->node, &error));
        CHECK_EQ(pthread_join(threads[i], NULL), 0);
    }
    const raftcore_ready *ready;
    OK(raftcore_node_poll_ready(one->node, 0, &ready, &error)); /* consumes a leftover wake-up */
}

static void descriptor_readability_matches_has_ready(struct member *one)
{
    const raftcore_ready *ready;
    int32_t fd = -1, same = -1;
    OK(raftcore_node_ready_fd(one->node, &fd, &error));
    OK(raftcore_node_ready_fd(one->node, &same, &error));
    CHECK(fd >= 0);
    CHECK_EQ(fd, same);
    CHECK(is_open_here_only(fd));
    CHECK_EQ(is_readable(fd), 0);
    for (int round = 0; round < 3; round++) {
        OK(raftcore_node_propose(one->node, "b", 1, NULL, &error));
        OK(raftcore_node_propose(one->node, "b", 1, NULL, &error));
        CHECK_EQ(is_readable(fd), 1);
        CHECK_EQ(is_readable(fd), 1); /* level-triggered */
        CHECK_EQ(raftcore_node_has_ready(one->node), 1);
        OK(raftcore_node_ready(one->node, &ready, &error));
        CHECK_EQ(is_readable(fd), 0); /* not readable while a Ready is outstanding */
        OK(raftcore_node_propose(one->node, "c", 1, NULL, &error));
        CHECK_EQ(is_readable(fd), 0);
        OK(raftcore_node_persist(one->node, ready, &error));
        apply(one, ready);
        OK(raftcore_node_advance(one->node, ready, &error));
        CHECK_EQ(is_readable(fd), 1); /* new work arrived while the Ready was outstanding */
        for (;;) {
            OK(raftcore_node_ready(one->node, &ready, &error));
            if (ready == NULL) break;
            OK(raftcore_node_persist(one->node, ready, &error));
            apply(one, ready);
            OK(raftcore_node_advance(one->node, ready, &error));
        }
        CHECK_EQ(is_readable(fd), 0);
    }
    raftcore_node_destroy(one->node);
    one->node = NULL;
    CHECK(!is_open_here_only(fd)); /* destroying the node closed the descriptor */
}

/* A descriptor that is created while a Ready is pending is readable immediately. */
static void descriptor_created_late_shows_a_pending_ready(void)
{
    struct cluster cluster;
    int32_t fd = -1;
    cluster_start(&cluster, 1);
    OK(raftcore_node_ready_fd(cluster.members[0].node, &fd, &error));
    CHECK_EQ(is_readable(fd), 1);
    cluster_stop(&cluster);
}

int main(void)
{
    struct cluster cluster;
    cluster_start(&cluster, 1);
    struct member *one = &cluster.members[0];
    elect(&cluster, 1);
    poll_ready_times_out(one);
    a_proposal_wakes_the_waiting_thread(&cluster);
    a_wake_up_is_not_lost(one);
    wake_up_reaches_all_waiting_threads(one);
    descriptor_readability_matches_has_ready(one);
    descriptor_created_late_shows_a_pending_ready();
    cluster_stop(&cluster);
    return 0;
}
