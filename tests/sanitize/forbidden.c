/* Deliberate misuses of the library; the command-line argument selects one. The sanitizers must
 * catch each of them. */
#include <raftcore.h>

#include <limits.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

static raftcore_node *node;
static long shared;

static void *add(void *argument)
{
    (void)argument;
    for (int i = 0; i < 100000; i++) shared++;
    return NULL;
}

static int begin(void)
{
    raftcore_config config;
    if (raftcore_config_init(&config, sizeof config, NULL) != 0) return 0;
    config.id = 1;
    raftcore_peer founder;
    memset(&founder, 0, sizeof founder);
    founder.id = 1;
    return raftcore_node_create(&config, NULL, &node, NULL) == 0
        && raftcore_node_bootstrap(node, &founder, 1, NULL) == 0;
}

int main(int argc, char **argv)
{
    const char *deed = argc > 1 ? argv[1] : "";
    if (!begin()) return 0;
    if (strcmp(deed, "overflow") == 0) {
        /* Pass the library a length that is one byte too large. */
        char *payload = calloc(16, 1);
        raftcore_node_propose(node, payload, 17, NULL, NULL);
        free(payload);
    } else if (strcmp(deed, "use-after-free") == 0) {
        /* Read a Ready after its node is destroyed. */
        const raftcore_ready *ready = NULL;
        if (raftcore_node_ready(node, &ready, NULL) != 0 || ready == NULL) return 0;
        raftcore_node_destroy(node);
        return ready->must_sync == 7;
    } else if (strcmp(deed, "leak") == 0) {
        /* Leak several times, since a pointer to one leak may remain in a register or on the
         * stack. */
        for (int i = 0; i < 10; i++) {
            raftcore_buffer text;
            raftcore_node_describe(node, &text, NULL);
        }
    } else if (strcmp(deed, "undefined") == 0) {
        /* A signed integer overflow. */
        volatile int sum = INT_MAX;
        sum += argc;
    } else if (strcmp(deed, "race") == 0) {
        pthread_t threads[2];
        for (int i = 0; i < 2; i++) pthread_create(&threads[i], NULL, add, NULL);
        for (int i = 0; i < 2; i++) pthread_join(threads[i], NULL);
    }
    raftcore_node_destroy(node);
    return 0;
}
