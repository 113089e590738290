/* raftcore_group_read_fn takes ownership of its user data: the finalizer runs exactly once, for
 * every outcome of the read. */
#include "host.h"

#include <pthread.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

/* Counts how often a read's query function, finalizer and result callback were called. */
struct trace {
    int runs, finalized, answers, may_return;
    raftcore_status status;
    raftcore_group *group;
};

static int add(int *counter, int amount)
{
    pthread_mutex_lock(&mutex);
    const int now = *counter += amount;
    pthread_mutex_unlock(&mutex);
    return now;
}

#define NOW(counter) add(&(counter), 0)

static void finalize(void *it)
{
    add(&((struct trace *)it)->finalized, 1);
}

static void on_answer(void *it, const raftcore_answer *answer)
{
    struct trace *trace = it;
    trace->status = answer->status;
    add(&trace->answers, 1);
}

static void succeeds(void *it, raftcore_output *answer)
{
    struct trace *trace = it;
    add(&trace->runs, 1);
    CHECK_STATUS(raftcore_group_barrier(trace->group, 0, NULL, &error), RAFTCORE_ERR_REENTRY);
    OK(raftcore_output_write(answer, "seen", 4, &error));
}

static void fails(void *it, raftcore_output *answer)
{
    succeeds(it, answer);
    OK(raftcore_state_machine_fail("no such key", &error));
}

static void hangs(void *it, raftcore_output *answer)
{
    struct trace *trace = it;
    succeeds(it, answer);
    WAIT_FOR(NOW(trace->may_return));
}

static void a_read_that_runs_is_finalized_before_it_returns(raftcore_group *group)
{
    struct trace trace = {.group = group};
    raftcore_buffer answer = RAFTCORE_BUFFER_INIT;
    OK(raftcore_group_read_fn(group, succeeds, &trace, finalize, 0, &answer, &error));
    CHECK_TEXT(&answer, "seen");
    CHECK(trace.runs == 1 && trace.finalized == 1);
    CHECK_STATUS(raftcore_group_read_fn(group, fails, &trace, finalize, 0, &answer, &error),
                 RAFTCORE_ERR_REJECTED);
    CHECK_TEXT(&answer, "read failed: no such key");
    CHECK(trace.runs == 2 && trace.finalized == 2);
    OK(raftcore_group_read_fn(group, succeeds, &trace, NULL, 0, NULL, &error));
}

static void a_refused_read_is_finalized(raftcore_group *group)
{
    struct trace it = {.group = group};
    const raftcore_status null = RAFTCORE_ERR_NULL;
    CHECK_STATUS(raftcore_group_read_fn(NULL, succeeds, &it, finalize, 0, NULL, &error), null);
    CHECK_STATUS(raftcore_group_read_fn(group, NULL, &it, finalize, 0, NULL, &error), null);
    CHECK_STATUS(
        raftcore_group_read_fn_async(NULL, succeeds, &it, finalize, 0, on_answer, &it, &error),
        null);
    CHECK_STATUS(raftcore_group_read_fn_async(group, succeeds, &it, finalize, 0, NULL, &it, &error),
                 null);
    CHECK(it.runs == 0 && it.finalized == 4 && it.answers == 0);
}

static void a_read_outlives_its_timeout(raftcore_group *group)
{
    struct trace it;
    /* On a slow machine the timeout can expire before the function starts, so retry with a longer
     * one. */
    for (uint32_t ms = 50;; ms *= 2) {
        it = (struct trace){.group = group};
        OK(raftcore_group_read_fn_async(group, hangs, &it, finalize, ms, on_answer, &it, &error));
        WAIT_FOR(NOW(it.answers) && (NOW(it.runs) || NOW(it.finalized)));
        if (NOW(it.runs)) break;
    }
    CHECK(it.status != RAFTCORE_OK && NOW(it.finalized) == 0);
    add(&it.may_return, 1);
    WAIT_FOR(NOW(it.finalized));
    READ(group, "");
    CHECK(it.runs == 1 && it.finalized == 1 && it.answers == 1);
}

static void a_cancelled_read_is_answered_and_finalized(raftcore_group *group)
{
    struct trace it = {.group = group};
    raftcore_group *ahead = NULL;
    OK(raftcore_group_local(group, UINT64_MAX, &ahead, &error));
    OK(raftcore_group_read_fn_async(ahead, succeeds, &it, finalize, UINT32_MAX, on_answer, &it,
                                    &error));
    const uint64_t call = raftcore_binding_take_call();
    CHECK(call != 0 && raftcore_binding_take_call() == 0);
    raftcore_group_destroy(ahead);
    raftcore_binding_cancel(group, call);
    WAIT_FOR(NOW(it.answers) && NOW(it.finalized));
    CHECK(it.runs == 0 && it.status == RAFTCORE_ERR_NOT_ACCEPTED);
}

static void reads_that_never_run_are_finalized(raftcore_host *host, raftcore_group *group)
{
    struct trace it = {.group = group};
    raftcore_group *ahead = NULL;
    OK(raftcore_group_local(group, UINT64_MAX, &ahead, &error));
    CHECK_STATUS(raftcore_group_read_fn(ahead, succeeds, &it, finalize, 20, NULL, &error),
                 RAFTCORE_ERR_NOT_ACCEPTED);
    OK(raftcore_group_read_fn_async(ahead, succeeds, &it, finalize, 0, on_answer, &it, &error));
    raftcore_group_destroy(ahead);
    OK(raftcore_host_close(host, &error));
    CHECK(it.finalized == 2 && it.answers == 1 && it.status != RAFTCORE_OK);
    CHECK(raftcore_group_read_fn(group, succeeds, &it, finalize, 0, NULL, NULL) != RAFTCORE_OK);
    CHECK(it.runs == 0 && it.finalized == 3);
}

int main(void)
{
    static struct list list;
    raftcore_host *host = alone(0);
    raftcore_group *group = group_of(host, &list);
    a_read_that_runs_is_finalized_before_it_returns(group);
    a_refused_read_is_finalized(group);
    a_read_outlives_its_timeout(group);
    a_cancelled_read_is_answered_and_finalized(group);
    reads_that_never_run_are_finalized(host, group);
    raftcore_group_destroy(group);
    return 0;
}
