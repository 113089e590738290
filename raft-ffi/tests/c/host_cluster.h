/* Test helpers that run a cluster of three hosts in one process. */
#ifndef HOST_CLUSTER_H
#define HOST_CLUSTER_H

#include "host.h"

#define HOSTS 3

struct cluster {
    raftcore_address addresses[HOSTS];
    raftcore_host *hosts[HOSTS];
    raftcore_group *groups[HOSTS];
    struct list lists[HOSTS];
    const char *certificates; /* directory of the TLS files; NULL for no TLS */
};

static inline void start(struct cluster *cluster, int at, size_t members, int folder)
{
    raftcore_host_options options =
        options_of(cluster->addresses[at].id, cluster->addresses, members);
    char files[3][300];
    if (cluster->certificates != NULL) {
        const char *names[] = {"authority.pem", "host.pem", "host.key"};
        for (int i = 0; i < 3; i++)
            snprintf(files[i], sizeof files[i], "%s/%s", cluster->certificates, names[i]);
        options.tls_authority = files[0];
        options.tls_certificate = files[1];
        options.tls_key = files[2];
        /* Under a CPU emulator, a TLS handshake takes about a second in a debug build, so use a
         * long election timeout. */
        options.election_timeout_ms = 3000;
    }
    options.listen = cluster->addresses[at].address;
    OK(raftcore_host_open(folder_of(folder + at), &options, &cluster->hosts[at], &error));
}

static inline void open_groups(struct cluster *cluster, int from, int to)
{
    for (int i = from; i < to; i++)
        cluster->groups[i] = group_of(cluster->hosts[i], &cluster->lists[i]);
}

static inline void stop(struct cluster *cluster, int at)
{
    close_host(cluster->hosts[at], cluster->groups[at]);
}

static inline struct cluster *new_cluster(void)
{
    struct cluster *cluster = calloc(1, sizeof *cluster);
    CHECK(cluster != NULL);
    for (int i = 0; i < HOSTS; i++)
        cluster->addresses[i] = (raftcore_address){(uint64_t)i + 1, free_address(i)};
    return cluster;
}

#endif
