/* Tests the threads that run callbacks: their stack size, and the option single_thread. */
#define _GNU_SOURCE
#include "host.h"

#include <pthread.h>

static pthread_t first;
static int calls;

static void check_thread(void *user_data)
{
    (void)user_data;
    if (calls++ == 0) first = pthread_self();
    CHECK(pthread_equal(first, pthread_self()));
}

static raftcore_status apply_checked(void *user_data, const raftcore_command *command,
                                     raftcore_output *answer)
{
    check_thread(NULL);
    return list_apply(user_data, command, answer);
}

static raftcore_status save_checked(void *user_data, raftcore_output *output)
{
    check_thread(NULL);
    return list_save(user_data, output);
}

static void on_answer(void *user_data, const raftcore_answer *answer)
{
    (void)answer;
    check_thread(user_data);
}

static void a_single_thread_calls_state_machines_callbacks_and_finalizers(void)
{
    static const raftcore_address self = {1, "127.0.0.1:0"};
    static struct list list;
    raftcore_host_options options = options_of(1, &self, 1);
    options.single_thread = 1;
    raftcore_state_machine machine = machine_of(&list);
    machine.apply = apply_checked;
    machine.save = save_checked;
    machine.finalizer = check_thread;
    raftcore_host *host;
    raftcore_group *group;
    OK(raftcore_host_open(folder_of(1), &options, &host, &error));
    OK(raftcore_group_open(host, 1, &machine, &group, &error));
    OK(raftcore_group_propose_async(group, "a", 1, 0, on_answer, NULL, &error));
    OK(raftcore_group_propose(group, "b", 1, 0, NULL, &error));
    OK(raftcore_group_snapshot(group, 0, NULL, &error));
    close_host(host, group);
    CHECK(calls == 5);
}

#ifdef __GLIBC__
#define STACK_BYTES ((size_t)24 << 20)

static raftcore_status apply_with_stack(void *user_data, const raftcore_command *command,
                                        raftcore_output *answer)
{
    pthread_attr_t attributes;
    size_t bytes = 0;
    CHECK(pthread_getattr_np(pthread_self(), &attributes) == 0);
    CHECK(pthread_attr_getstacksize(&attributes, &bytes) == 0 && bytes >= STACK_BYTES);
    pthread_attr_destroy(&attributes);
    return list_apply(user_data, command, answer);
}

static void a_state_machine_has_the_default_stack_of_pthreads(void)
{
    static struct list list;
    pthread_attr_t attributes;
    CHECK(pthread_attr_init(&attributes) == 0);
    CHECK(pthread_attr_setstacksize(&attributes, STACK_BYTES) == 0);
    CHECK(pthread_setattr_default_np(&attributes) == 0);
    pthread_attr_destroy(&attributes);
    raftcore_state_machine machine = machine_of(&list);
    machine.apply = apply_with_stack;
    raftcore_host *host = alone(2);
    raftcore_group *group;
    OK(raftcore_group_open(host, 1, &machine, &group, &error));
    OK(raftcore_group_propose(group, "a", 1, 0, NULL, &error));
    close_host(host, group);
}

static raftcore_status apply_in_the_pool(void *user_data, const raftcore_command *command,
                                         raftcore_output *answer)
{
    char name[16];
    CHECK(pthread_getname_np(pthread_self(), name, sizeof name) == 0);
    CHECK(strcmp(name, "raftcore-host") == 0);
    return list_apply(user_data, command, answer);
}

static void the_shortest_options_select_the_pool(void)
{
    static const raftcore_address self = {1, "127.0.0.1:0"};
    static struct list list;
    raftcore_host_options options = options_of(1, &self, 1);
    options.struct_size = offsetof(raftcore_host_options, first_start);
    raftcore_state_machine machine = machine_of(&list);
    machine.apply = apply_in_the_pool;
    raftcore_host *host;
    raftcore_group *group;
    OK(raftcore_host_open(folder_of(3), &options, &host, &error));
    OK(raftcore_group_open(host, 1, &machine, &group, &error));
    OK(raftcore_group_propose(group, "a", 1, 0, NULL, &error));
    close_host(host, group);
}
#endif

int main(void)
{
    a_single_thread_calls_state_machines_callbacks_and_finalizers();
#ifdef __GLIBC__
    a_state_machine_has_the_default_stack_of_pthreads();
    the_shortest_options_select_the_pool();
#endif
    return 0;
}
