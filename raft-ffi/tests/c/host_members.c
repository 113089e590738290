/* Tests adding and removing members, transferring leadership, and recovering from a lost quorum. */
#include "host_cluster.h"

#include <pthread.h>

static int voters(raftcore_group *group)
{
    raftcore_group_state *state = NULL;
    int count = 0;
    OK(raftcore_group_status(group, &state, &error));
    const raftcore_member *member = NULL;
    while ((member = raftcore_member_next(&state->members, member)) != NULL)
        count += member->is_voter == 1;
    raftcore_group_state_destroy(state);
    return count;
}

static uint64_t leader(raftcore_group *group)
{
    raftcore_group_state *state = NULL;
    OK(raftcore_group_status(group, &state, &error));
    uint64_t host = state->leader;
    raftcore_group_state_destroy(state);
    return host;
}

/* Transfers leadership to `host`, and returns whether that host is then the leader. On a busy
 * machine, a new election may follow the transfer. */
static int is_led_after_transfer(raftcore_group *group, uint64_t host)
{
    OK(raftcore_group_transfer_leadership(group, host, 0, &error));
    return leader(group) == host;
}

/* Tries to remove `host`, and returns whether that succeeded. On a busy machine, the leader may
 * consider live voters dead and refuse the removal. */
static int is_removed(raftcore_group *group, uint64_t host)
{
    raftcore_error why = RAFTCORE_ERROR_INIT;
    if (raftcore_group_remove_member(group, host, 0, &why) == RAFTCORE_OK) return 1;
    CHECK(strstr(why.message, "no majority") != NULL);
    return 0;
}

static void members_join_lead_and_leave(void)
{
    struct cluster *cluster = new_cluster();
    uint64_t number = 0;
    start(cluster, 0, 1, 0);
    open_groups(cluster, 0, 1);
    PROPOSE(cluster->groups[0], "a", "0");
    start(cluster, 1, 1, 0);
    open_groups(cluster, 1, 2);
    OK(raftcore_group_add_member(cluster->groups[0], 2, cluster->addresses[1].address, 0, &number,
                                 &error));
    CHECK_EQ(number, 2);
    WAIT_FOR(voters(cluster->groups[0]) == 2);
    PROPOSE(cluster->groups[1], "b", "1");
    WAIT_FOR(is_led_after_transfer(cluster->groups[0], 2));
    CHECK_STATUS(raftcore_group_transfer_leadership(cluster->groups[0], 7, 500, &error),
                 RAFTCORE_ERR_NOT_ACCEPTED);
    CHECK_STATUS(raftcore_group_remove_member(cluster->groups[0], 7, 0, &error),
                 RAFTCORE_ERR_REJECTED);
    WAIT_FOR(is_removed(cluster->groups[1], 1));
    WAIT_FOR(voters(cluster->groups[1]) == 1);
    READ(cluster->groups[1], "a\nb\n");
    for (int i = 0; i < 2; i++) stop(cluster, i);
    free(cluster);
}

/* The last answer that a callback has received. */
struct received {
    pthread_mutex_t lock;
    int is_new;
    raftcore_status status;
    uint64_t number;
    raftcore_session *session;
};

static void on_answer(void *user_data, const raftcore_answer *answer)
{
    struct received *received = user_data;
    pthread_mutex_lock(&received->lock);
    received->status = answer->status;
    received->is_new = 1;
    pthread_mutex_unlock(&received->lock);
}

static void on_member(void *user_data, const raftcore_answer *answer, uint64_t number)
{
    ((struct received *)user_data)->number = number;
    on_answer(user_data, answer);
}

static void on_session(void *user_data, const raftcore_answer *answer, raftcore_session *session)
{
    ((struct received *)user_data)->session = session;
    on_answer(user_data, answer);
}

static int take(struct received *received)
{
    pthread_mutex_lock(&received->lock);
    int is_new = received->is_new;
    received->is_new = 0;
    pthread_mutex_unlock(&received->lock);
    return is_new;
}

static raftcore_status next_status(struct received *received)
{
    WAIT_FOR(take(received));
    return received->status;
}

static void members_and_sessions_have_callbacks(void)
{
    struct list list = {.len = 0};
    struct received got = {.lock = PTHREAD_MUTEX_INITIALIZER};
    raftcore_host *host = alone(5);
    raftcore_group *group = group_of(host, &list);
    OK(raftcore_group_add_member_async(group, 5, "127.0.0.1:1", 0, on_member, &got, &error));
    CHECK(next_status(&got) == RAFTCORE_OK && got.number == 2);
    OK(raftcore_group_add_member_async(group, 0, "127.0.0.1:1", 0, on_member, &got, &error));
    CHECK(next_status(&got) == RAFTCORE_ERR_MISUSE && got.number == 0);
    OK(raftcore_group_transfer_leadership_async(group, 5, 0, on_answer, &got, &error));
    CHECK(next_status(&got) == RAFTCORE_ERR_NOT_ACCEPTED);
    OK(raftcore_group_remove_member_async(group, 5, 0, on_answer, &got, &error));
    CHECK(next_status(&got) == RAFTCORE_OK);
    OK(raftcore_group_open_session_async(group, 0, on_session, &got, &error));
    CHECK(next_status(&got) == RAFTCORE_OK);
    OK(raftcore_session_propose(got.session, "a", 1, NULL, NULL, &error));
    raftcore_session_destroy(got.session);
    OK(raftcore_host_close(host, &error));
    OK(raftcore_group_open_session_async(group, 0, on_session, &got, &error));
    CHECK(next_status(&got) == RAFTCORE_ERR_CANNOT_CONTINUE && got.session == NULL);
    raftcore_group_destroy(group);
}

/* Two of three hosts are lost permanently, and the third continues alone. */
static void a_lost_quorum_is_recovered(void)
{
    struct cluster *cluster = new_cluster();
    for (int i = 0; i < HOSTS; i++) start(cluster, i, HOSTS, 2);
    open_groups(cluster, 0, HOSTS);
    PROPOSE(cluster->groups[0], "a", "0");
    for (int i = 0; i < HOSTS; i++) READ(cluster->groups[i], "a\n");
    for (int i = 0; i < HOSTS; i++) stop(cluster, i);

    const char *folders[] = {folder_of(2), folder_of(3)};
    raftcore_recoveries *recovered = NULL;
    OK(raftcore_host_recover_lost_quorum(folders, 2, &recovered, &error));
    CHECK(recovered->count == 0 && raftcore_recovered_next(recovered, NULL) == NULL);
    raftcore_recoveries_destroy(recovered);
    OK(raftcore_host_recover_lost_quorum(folders + 1, 1, &recovered, &error));
    CHECK_EQ(recovered->count, 1);
    CHECK(raftcore_recovered_at(recovered, 0)->group == 1 && recovered->items->last > 0);
    raftcore_recoveries_destroy(recovered);

    memset(&cluster->lists[1], 0, sizeof cluster->lists[1]);
    start(cluster, 1, HOSTS, 2);
    open_groups(cluster, 1, 2);
    PROPOSE(cluster->groups[1], "b", "1");
    READ(cluster->groups[1], "a\nb\n");
    stop(cluster, 1);
    free(cluster);
}

int main(void)
{
    members_join_lead_and_leave();
    members_and_sessions_have_callbacks();
    a_lost_quorum_is_recovered();
    return 0;
}
