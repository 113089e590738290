/* Checks on which threads a host calls the state machine. This file compiles with the header of any
 * release that includes the host API.
 *
 *     threads FOLDER one     expects all state machine callbacks on one thread
 *     threads FOLDER pool    expects two groups' state machines to run concurrently
 */
#include <raftcore_host.h>

#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHECK(condition) \
    ((condition) ? (void)0 : (fprintf(stderr, "line %d: %s\n", __LINE__, #condition), exit(1)))
#define OK(call) CHECK((call) == RAFTCORE_OK)

static int expects_pool, calls;
static pthread_t first;
static sem_t released, answered;

static void check_thread(void *user_data)
{
    (void)user_data;
    if (expects_pool) return;
    if (calls++ == 0) first = pthread_self();
    CHECK(pthread_equal(first, pthread_self()));
}

/* If a thread pool is expected, the command "w" (wait) blocks until another group applies the
 * command "r" (release). That works only if the two groups run on different threads. */
static raftcore_status apply(void *user_data, const raftcore_command *command, raftcore_output *out)
{
    (void)out;
    check_thread(user_data);
    if (expects_pool) CHECK((command->data.data[0] == 'w' ? sem_wait : sem_post)(&released) == 0);
    return RAFTCORE_OK;
}

static raftcore_status save(void *user_data, raftcore_output *output)
{
    (void)output;
    check_thread(user_data);
    return RAFTCORE_OK;
}

static raftcore_status restore(void *user_data, raftcore_input *input)
{
    (void)input;
    check_thread(user_data);
    return RAFTCORE_OK;
}

static void on_answer(void *user_data, const raftcore_answer *answer)
{
    OK(answer->status);
    check_thread(user_data);
    sem_post(&answered);
}

int main(int count, char **arguments)
{
    CHECK(count == 3 && sem_init(&released, 0, 0) == 0 && sem_init(&answered, 0, 0) == 0);
    expects_pool = strcmp(arguments[2], "pool") == 0;
    const raftcore_address self = {1, "127.0.0.1:0"};
    raftcore_host_options options = {.struct_size = sizeof options, .id = 1, .members = &self};
    options.member_count = 1;
    options.timeout_ms = 60000;
    options.snapshot_entries = 1;
    const raftcore_state_machine machine = {.struct_size = sizeof machine,
                                            .apply = apply,
                                            .save = save,
                                            .restore = restore,
                                            .finalizer = check_thread};
    raftcore_host *host;
    raftcore_group *groups[2];
    OK(raftcore_host_open(arguments[1], &options, &host, NULL));
    for (int i = 0; i < 2; i++) OK(raftcore_group_open(host, i + 1, &machine, &groups[i], NULL));
    for (int round = 0; round < 20; round++) {
        OK(raftcore_group_propose_async(groups[0], "w", 1, 0, on_answer, NULL, NULL));
        OK(raftcore_group_propose(groups[1], "r", 1, 0, NULL, NULL));
        CHECK(sem_wait(&answered) == 0);
    }
    OK(raftcore_host_close(host, NULL));
    for (int i = 0; i < 2; i++) raftcore_group_destroy(groups[i]);
    return 0;
}
