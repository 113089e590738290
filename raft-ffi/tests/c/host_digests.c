/* Tests freeze_digest: digests that are computed from frozen copies, while commands go on. */
#include "host_cluster.h"

#include <pthread.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
/* These counters and switches are shared with the host's threads. */
static int alive, writers, blocked, answers, agreements;

/* Adds to a shared counter, and returns its new value. */
static int add(int *counter, int change)
{
    pthread_mutex_lock(&lock);
    const int value = *counter += change;
    pthread_mutex_unlock(&lock);
    return value;
}

static void *copy_list(void *list)
{
    struct list *copy = malloc(sizeof *copy);
    CHECK(copy != NULL);
    *copy = *(struct list *)list;
    add(&alive, 1);
    return copy;
}

static raftcore_status write_copy(void *copy, raftcore_output *output)
{
    WAIT_FOR(add(&blocked, 0) == 0);
    return list_save(copy, output);
}

static void free_copy(void *copy)
{
    add(&alive, -1);
    free(copy);
}

static raftcore_state_machine freezing(struct list *list)
{
    raftcore_state_machine machine = machine_of(list);
    machine.freeze = machine.freeze_digest = copy_list;
    machine.save_frozen = write_copy;
    machine.free_frozen = free_copy;
    return machine;
}

static raftcore_group *open_with(raftcore_host *host, raftcore_state_machine machine)
{
    raftcore_group *group = NULL;
    OK(raftcore_group_open(host, 1, &machine, &group, &error));
    return group;
}

static void on_verified(void *user_data, const raftcore_answer *answer,
                        const raftcore_verification *found)
{
    (void)user_data, (void)answer;
    add(&agreements, found != NULL && found->differing.count + found->silent.count == 0);
    add(&answers, 1);
}

static void on_snapshot(void *user_data, const raftcore_answer *answer, uint64_t index)
{
    (void)user_data, (void)index;
    CHECK_EQ(answer->status, RAFTCORE_OK);
    add(&answers, 1);
}

/* Starts three checks at different states. Each holds a copy when this function returns. */
static void start_three_checks(raftcore_group *group)
{
    answers = agreements = 0;
    for (int i = 0; i < 3; i++) {
        OK(raftcore_group_verify_async(group, 0, on_verified, NULL, &error));
        WAIT_FOR(add(&alive, 0) == i + 1);
        OK(raftcore_group_propose(group, "a", 1, 0, NULL, &error));
    }
}

static void commands_go_on_and_the_digests_equal_those_of_other_members(void)
{
    struct cluster *cluster = new_cluster();
    for (int i = 0; i < HOSTS; i++) start(cluster, i, HOSTS, 0);
    raftcore_group *group = open_with(cluster->hosts[0], freezing(&cluster->lists[0]));
    cluster->groups[0] = group;
    open_groups(cluster, 1, HOSTS);
    PROPOSE(group, "first", "0");
    add(&blocked, 1);
    start_three_checks(group);
    OK(raftcore_group_snapshot_async(group, 0, on_snapshot, NULL, &error));
    WAIT_FOR(add(&alive, 0) == 4);
    PROPOSE(group, "last", "4");
    add(&blocked, -1);
    WAIT_FOR(add(&answers, 0) == 4);
    for (int i = 0; i < HOSTS; i++) stop(cluster, i);
    CHECK(agreements == 3 && alive == 0 && cluster->lists[0].saves == 0);
    free(cluster);
}

static raftcore_status write_until_it_fails(void *copy, raftcore_output *output)
{
    (void)copy;
    add(&writers, 1);
    WAIT_FOR(raftcore_output_write(output, "x", 1, NULL) != RAFTCORE_OK);
    add(&writers, -1);
    return RAFTCORE_ERR_STORAGE;
}

static void finalize_after_the_copies(void *list)
{
    CHECK_EQ(add(&alive, 0), 0);
    list_finalize(list);
}

static void close_fails_the_writes_and_frees_each_copy_once(void)
{
    static struct list list;
    raftcore_state_machine machine = freezing(&list);
    machine.save_frozen = write_until_it_fails;
    machine.finalizer = finalize_after_the_copies;
    raftcore_host *host = alone(3);
    raftcore_group *group = open_with(host, machine);
    start_three_checks(group);
    WAIT_FOR(add(&writers, 0) > 0);
    close_host(host, group);
    CHECK(writers == 0 && alive == 0 && list.finalized == 1);
}

/* Verifies a group of one member, and checks that it goes on. Returns whether it had a digest. */
static int has_digest(int folder, raftcore_state_machine machine)
{
    raftcore_host *host = alone(folder);
    raftcore_group *group = open_with(host, machine);
    raftcore_verification *found = NULL;
    OK(raftcore_group_verify(group, 0, &found, &error));
    const size_t silent = found->silent.count;
    raftcore_verification_destroy(found);
    PROPOSE(group, "a", "0");
    if (machine.save_frozen == write_copy) OK(raftcore_group_snapshot(group, 0, NULL, &error));
    close_host(host, group);
    CHECK_EQ(alive, 0);
    return silent == 0;
}

static void *copy_and_fail(void *list)
{
    OK(raftcore_state_machine_fail("on purpose", NULL));
    return copy_list(list);
}

static raftcore_status write_nothing(void *copy, raftcore_output *output)
{
    (void)copy, (void)output;
    return RAFTCORE_ERR_STORAGE;
}

static void a_failure_costs_only_the_digest(void)
{
    static struct list lists[2];
    raftcore_state_machine in_freeze = freezing(&lists[0]), in_write = freezing(&lists[1]);
    in_freeze.freeze_digest = copy_and_fail;
    in_write.save_frozen = write_nothing;
    CHECK(!has_digest(4, in_freeze) && lists[0].saves == 0);
    CHECK(!has_digest(5, in_write) && lists[1].saves == 0);
}

static void *copy_nothing(void *list)
{
    (void)list;
    return NULL;
}

static void without_a_copy_the_digest_comes_from_save_and_not_from_freeze(void)
{
    static struct list lists[2];
    raftcore_state_machine declining = freezing(&lists[0]), older = freezing(&lists[1]);
    declining.freeze_digest = copy_nothing;
    older.struct_size = offsetof(raftcore_state_machine, freeze_digest);
    CHECK(has_digest(6, declining) && lists[0].saves == 1);
    CHECK(has_digest(7, older) && lists[1].saves == 1);
}

static void freeze_digest_without_free_frozen_is_refused(void)
{
    static struct list list;
    raftcore_state_machine machine = freezing(&list);
    machine.freeze = NULL;
    machine.free_frozen = NULL;
    raftcore_host *host = alone(8);
    raftcore_group *group = NULL;
    CHECK_STATUS(raftcore_group_open(host, 1, &machine, &group, &error), RAFTCORE_ERR_NULL);
    close_host(host, NULL);
}

int main(void)
{
    commands_go_on_and_the_digests_equal_those_of_other_members();
    close_fails_the_writes_and_frees_each_copy_once();
    a_failure_costs_only_the_digest();
    without_a_copy_the_digest_comes_from_save_and_not_from_freeze();
    freeze_digest_without_free_frozen_is_refused();
    return 0;
}
