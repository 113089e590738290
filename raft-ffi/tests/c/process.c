/* The library must not affect its process: no signal handler, no thread, no output. This file also
 * tests fork, and that a debug build detects use after destroy. */
#include "cluster.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static int open_files(void)
{
    int count = 0;
    for (int fd = 0; fd < 256; fd++) count += fcntl(fd, F_GETFD) >= 0;
    return count;
}

/* Returns the number of threads. The link count of /proc/self/task is that number plus two. */
static long threads(void)
{
    struct stat tasks;
    return stat("/proc/self/task", &tasks) == 0 ? (long)tasks.st_nlink - 2 : 1;
}

/* Runs a node's whole life cycle, including every event at which a library might be tempted to
 * print a message. */
static void live(void)
{
    struct cluster cluster;
    int32_t fd;
    cluster_start(&cluster, 3);
    OK(raftcore_node_ready_fd(cluster.members[0].node, &fd, &error));
    elect(&cluster, 1);
    propose(&cluster, 1, "x");
    CHECK_EQ(raftcore_node_step(cluster.members[0].node, "garbage", 7, NULL), RAFTCORE_ERR_REFUSED);
    CHECK_EQ(raftcore_node_advance(cluster.members[0].node, NULL, NULL), RAFTCORE_ERR_NULL);
    cluster_stop(&cluster);
}

static void library_leaves_the_process_state_unchanged(void)
{
    struct sigaction before[32], after;
    int files = open_files();
    long threads_before = threads(); /* a CPU emulator adds a thread of its own */
    for (int number = 1; number < 32; number++) sigaction(number, NULL, &before[number]);
    live();
    for (int number = 1; number < 32; number++) {
        sigaction(number, NULL, &after);
        CHECK(after.sa_handler == before[number].sa_handler);
    }
    CHECK_EQ(threads(), threads_before);
    CHECK_EQ(open_files(), files);
}

static int exit_code_of(void (*act)(void))
{
    int status;
    pid_t child = fork();
    CHECK(child >= 0);
    if (child == 0) {
        act();
        _exit(0);
    }
    CHECK(waitpid(child, &status, 0) == child);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static void run_life_cycle_without_output(void)
{
    FILE *heard = tmpfile();
    struct stat size;
    if (heard == NULL || dup2(fileno(heard), 1) < 0 || dup2(fileno(heard), 2) < 0) _exit(2);
    live();
    if (fstat(fileno(heard), &size) != 0 || size.st_size != 0) _exit(3);
}

static void take_the_ready_descriptor_without_standard_streams(void)
{
    struct cluster cluster;
    int32_t fd;
    cluster_start(&cluster, 1);
    for (int stream = 0; stream < 3; stream++) close(stream);
    OK(raftcore_node_ready_fd(cluster.members[0].node, &fd, &error));
    cluster_stop(&cluster);
    if (fd < 3) _exit(3);
}

/* After a fork, either the parent or the child may keep using a node, provided that the other
 * process does not use it. */
static struct cluster forked;

static void go_on(void)
{
    elect(&forked, 1);
    propose(&forked, 1, "in the child");
    CHECK(strcmp(forked.members[2].text, "in the child") == 0);
    cluster_stop(&forked);
}

static void node_keeps_working_in_one_process_after_fork(void)
{
    cluster_start(&forked, 3);
    settle(&forked);
    CHECK_EQ(exit_code_of(go_on), 0);
    /* the forked child used its copies of the nodes; the parent can still destroy its own */
    cluster_stop(&forked);
}

#ifdef RAFTCORE_DEBUG_BUILD
static void destroy_twice(void)
{
    raftcore_storage *storage;
    OK(raftcore_storage_create_memory(NULL, &storage, &error));
    raftcore_storage_destroy(storage);
    raftcore_storage_destroy(storage);
}

static void destroy_a_node_twice(void)
{
    struct cluster cluster;
    cluster_start(&cluster, 1);
    raftcore_node_destroy(cluster.members[0].node);
    raftcore_node_destroy(cluster.members[0].node);
}

static void use_after_destroy_is_detected(void)
{
    struct cluster cluster;
    raftcore_node_state state = RAFTCORE_NODE_STATE_INIT;
    uint64_t last;
    cluster_start(&cluster, 1);
    cluster_stop(&cluster);
    CHECK_STATUS(raftcore_node_tick(cluster.members[0].node, &error), RAFTCORE_ERR_MISUSE);
    CHECK_STATUS(raftcore_node_status(cluster.members[0].node, &state, &error),
                 RAFTCORE_ERR_MISUSE);
    CHECK_STATUS(raftcore_storage_last_index(cluster.members[0].storage, &last, &error),
                 RAFTCORE_ERR_MISUSE);
    CHECK_EQ(exit_code_of(destroy_twice), 128 + SIGABRT);
    CHECK_EQ(exit_code_of(destroy_a_node_twice), 128 + SIGABRT);
}
#else
/* a release build cannot detect use after destroy */
static void use_after_destroy_is_detected(void) {}
#endif

int main(void)
{
    library_leaves_the_process_state_unchanged();
    CHECK_EQ(exit_code_of(run_life_cycle_without_output), 0);
    CHECK_EQ(exit_code_of(take_the_ready_descriptor_without_standard_streams), 0);
    node_keeps_working_in_one_process_after_fork();
    use_after_destroy_is_detected();
    return 0;
}
