/* Tests a host in a program with an event loop: how answers and signals reach the loop. The user
 * guide includes the code between the ANCHOR comments. */
#include "host.h"

#include <pthread.h>
#include <signal.h>

static void reply(int client, raftcore_status status, const char *data, size_t len);

/* ANCHOR: loop */
static struct request {
    struct request *next;
    int client;
    raftcore_status status;
    char *data;
    size_t len;
} *answered, **tail = &answered;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int wake[2]; /* a pipe; both ends are O_NONBLOCK */

static void on_answer(void *it, const raftcore_answer *answer)
{
    struct request *request = it; /* from calloc */
    request->status = answer->status;
    request->len = answer->data.len;
    if ((request->data = malloc(request->len + 1)) == NULL) abort();
    if (request->len > 0) memcpy(request->data, answer->data.data, request->len);
    pthread_mutex_lock(&lock);
    *tail = request;
    tail = &request->next;
    pthread_mutex_unlock(&lock);
    if (write(wake[1], "", 1) < 0) { /* a full pipe is readable already */ }
}

static void send_replies(void)
{
    char bytes[256];
    while (read(wake[0], bytes, sizeof bytes) > 0) {} /* first, or a wake-up is lost */
    pthread_mutex_lock(&lock);
    struct request *request = answered, *next;
    answered = NULL;
    tail = &answered;
    pthread_mutex_unlock(&lock);
    for (; request != NULL; request = next) {
        next = request->next;
        reply(request->client, request->status, request->data, request->len);
        free(request->data);
        free(request);
    }
}
/* ANCHOR_END: loop */

#define CLIENTS 100

static struct {
    raftcore_status status;
    char text[16];
} replies[CLIENTS];
static int replied;

static void reply(int client, raftcore_status status, const char *data, size_t len)
{
    CHECK_EQ(client, replied++);
    replies[client].status = status;
    snprintf(replies[client].text, sizeof replies[client].text, "%.*s", (int)len, data);
}

static void open_pipe(void)
{
    replied = 0;
    CHECK_EQ(pipe(wake), 0);
    for (int i = 0; i < 2; i++) CHECK_EQ(fcntl(wake[i], F_SETFL, O_NONBLOCK), 0);
}

static void propose(raftcore_group *group, int client, const char *command)
{
    struct request *request = calloc(1, sizeof *request);
    CHECK(request != NULL);
    request->client = client;
    OK(raftcore_group_propose_async(group, command, strlen(command), 0, on_answer, request,
                                    &error));
}

static void run_loop_until(int count)
{
    while (replied < count) {
        CHECK_EQ(poll(&(struct pollfd){.fd = wake[0], .events = POLLIN}, 1, PATIENCE_MS), 1);
        send_replies();
    }
}

static void close_all(raftcore_host *host, raftcore_group *group)
{
    close_host(host, group);
    send_replies();
    for (int i = 0; i < 2; i++) CHECK_EQ(close(wake[i]), 0);
}

static void answers_reach_the_loop_in_order(void)
{
    static struct list list;
    open_pipe();
    raftcore_host *host = alone(0);
    raftcore_group *group = group_of(host, &list);
    for (int i = 0; i < CLIENTS; i++) propose(group, i, i < CLIENTS - 1 ? "a" : "reject");
    run_loop_until(CLIENTS);
    for (int i = 0; i < CLIENTS - 1; i++)
        CHECK(replies[i].status == RAFTCORE_OK && strtol(replies[i].text, NULL, 10) == i);
    CHECK_EQ(replies[CLIENTS - 1].status, RAFTCORE_ERR_REJECTED);
    CHECK_EQ(strcmp(replies[CLIENTS - 1].text, "not this one"), 0);
    close_all(host, group);
}

static void a_full_pipe_does_not_block_the_host(void)
{
    static struct list list;
    open_pipe();
    while (write(wake[1], "", 1) == 1) {}
    raftcore_host *host = alone(1);
    raftcore_group *group = group_of(host, &list);
    propose(group, 0, "a");
    PROPOSE(group, "b", "1");
    close_all(host, group);
    CHECK(replied == 1 && replies[0].status == RAFTCORE_OK);
}

static void closing_answers_the_pending_requests(void)
{
    static struct list list;
    const raftcore_address members[] = {{1, free_address(0)}, {2, free_address(1)}};
    raftcore_host_options options = options_of(1, members, 2); /* host 2 never starts */
    raftcore_host *host = NULL;
    open_pipe();
    OK(raftcore_host_open(folder_of(2), &options, &host, &error));
    raftcore_group *group = group_of(host, &list);
    propose(group, 0, "a");
    close_all(host, group);
    CHECK(replied == 1 && replies[0].status != RAFTCORE_OK);
}

/* If one thread of the host did not block the signal, the signal would end this process. */
static void a_signal_blocked_before_the_host_opens_stays_pending(void)
{
    static struct list list;
    sigset_t signals;
    int number = 0;
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    CHECK_EQ(pthread_sigmask(SIG_BLOCK, &signals, NULL), 0);
    raftcore_host *host = alone(3);
    raftcore_group *group = group_of(host, &list);
    PROPOSE(group, "a", "0");
    CHECK_EQ(kill(getpid(), SIGTERM), 0);
    PROPOSE(group, "b", "1");
    CHECK(sigwait(&signals, &number) == 0 && number == SIGTERM);
    close_host(host, group);
    CHECK_EQ(pthread_sigmask(SIG_UNBLOCK, &signals, NULL), 0);
}

int main(void)
{
    answers_reach_the_loop_in_order();
    a_full_pipe_does_not_block_the_host();
    closing_answers_the_pending_requests();
    a_signal_blocked_before_the_host_opens_stays_pending();
    return 0;
}
