/* Tests when state machines are freed as their groups are opened in bulk, closed and deleted. */
#include "host.h"

static struct list lists[3];
static raftcore_state_machine machines[3];
static raftcore_new_group items[3];
static const raftcore_new_groups three = {items, 3, sizeof items[0]};

static void prepare(void)
{
    memset(lists, 0, sizeof lists);
    for (int i = 0; i < 3; i++) {
        const raftcore_new_group empty = RAFTCORE_NEW_GROUP_INIT;
        machines[i] = machine_of(&lists[i]);
        items[i] = empty;
        items[i].id = (uint64_t)i + 1;
        items[i].machine = &machines[i];
    }
}

/* Checks that raftcore_group_open_many opens no group when the second of three is invalid. The call
 * must still run the finalizers (clean-up callbacks) of the two valid state machines.
 * `bad_one_finalized` says whether the second group's finalizer must run too. */
static void refuses(raftcore_host *host, raftcore_status expected, int bad_one_finalized)
{
    raftcore_group *groups[3] = {NULL, NULL, NULL};
    CHECK_STATUS(raftcore_group_open_many(host, &three, groups, &error), expected);
    CHECK(groups[0] == NULL && groups[1] == NULL && groups[2] == NULL);
    CHECK(lists[0].finalized == 1 && lists[2].finalized == 1);
    CHECK_EQ(lists[1].finalized, bad_one_finalized);
    prepare();
}

static void open_many_with_one_invalid_group_opens_none(raftcore_host *host)
{
    const raftcore_address twice[] = {{1, "127.0.0.1:1"}, {1, "127.0.0.1:2"}};
    const raftcore_new_groups narrow = {items, 3, 8};
    raftcore_group *groups[3];
    prepare();
    CHECK_STATUS(raftcore_group_open_many(host, &narrow, groups, &error), RAFTCORE_ERR_STRUCT_SIZE);
    items[1].machine = NULL;
    refuses(host, RAFTCORE_ERR_NULL, 0);
    machines[1].save = NULL;
    refuses(host, RAFTCORE_ERR_NULL, 1);
    items[1].member_count = 2;
    refuses(host, RAFTCORE_ERR_NULL, 1);
    items[1].member_count = 2;
    items[1].members = twice;
    refuses(host, RAFTCORE_ERR_MISUSE, 1);
    items[1].id = 0;
    refuses(host, RAFTCORE_ERR_MISUSE, 1);
    items[1].id = 1;
    refuses(host, RAFTCORE_ERR_MISUSE, 1);
    CHECK_STATUS(raftcore_group_open_many(host, &three, NULL, &error), RAFTCORE_ERR_NULL);
    CHECK(lists[0].finalized == 1 && lists[1].finalized == 1 && lists[2].finalized == 1);
}

static void an_empty_list_opens_nothing(raftcore_host *host)
{
    const raftcore_new_groups none = {NULL, 0, 0};
    OK(raftcore_group_open_many(host, &none, NULL, &error));
}

/* This test passes array elements that are larger than the library's raftcore_new_group, as a
 * program built with a newer header would. */
static void closing_finalizes_one_group_only(raftcore_host *host)
{
    struct {
        raftcore_new_group known;
        uint64_t newer;
    } longer[2] = {{RAFTCORE_NEW_GROUP_INIT, 0}, {RAFTCORE_NEW_GROUP_INIT, 0}};
    const raftcore_new_groups two = {&longer[0].known, 2, sizeof longer[0]};
    raftcore_group *groups[2];
    prepare();
    longer[0].known = items[0];
    longer[1].known = items[1];
    OK(raftcore_group_open_many(host, &two, groups, &error));
    PROPOSE(groups[0], "a", "0");
    OK(raftcore_group_close(groups[0], 0, &error));
    CHECK(lists[0].finalized == 1 && lists[1].finalized == 0);
    CHECK(raftcore_group_propose(groups[0], "b", 1, 0, NULL, NULL) != RAFTCORE_OK);
    PROPOSE(groups[1], "c", "0");
    OK(raftcore_group_delete(groups[1], 0, &error));
    CHECK_EQ(lists[1].finalized, 1);
    for (int i = 0; i < 2; i++) raftcore_group_destroy(groups[i]);
}

static void a_closed_group_keeps_its_state_and_a_deleted_one_does_not(raftcore_host *host)
{
    raftcore_group *groups[3];
    prepare();
    OK(raftcore_group_open_many(host, &three, groups, &error));
    READ(groups[0], "a\n");
    CHECK(lists[1].restores == 0 && lists[1].commands == 0);
    CHECK_STATUS(raftcore_group_barrier(groups[1], 50, NULL, &error), RAFTCORE_ERR_NOT_ACCEPTED);
    /* A short array gets the lowest ids, and nothing is written behind it. */
    uint64_t ids[2] = {0, 0};
    size_t count = 0;
    OK(raftcore_host_stored_groups(host, ids, 1, &count, &error));
    CHECK(count >= 2 && ids[0] > 0 && ids[1] == 0);
    for (int i = 0; i < 3; i++) raftcore_group_destroy(groups[i]);
}

int main(void)
{
    raftcore_host *host = alone(0);
    open_many_with_one_invalid_group_opens_none(host);
    an_empty_list_opens_nothing(host);
    closing_finalizes_one_group_only(host);
    a_closed_group_keeps_its_state_and_a_deleted_one_does_not(host);
    OK(raftcore_host_close(host, &error));
    for (int i = 0; i < 3; i++) CHECK_EQ(lists[i].finalized, 1);
    return 0;
}
