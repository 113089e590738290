/* Tests hosts that communicate over TLS. The command-line argument is a directory of certificates
 * that certificates.py wrote. */
#include "host_cluster.h"

static void hosts_talk_with_encryption(const char *certificates)
{
    struct cluster *cluster = new_cluster();
    cluster->certificates = certificates;
    for (int i = 0; i < HOSTS; i++) start(cluster, i, HOSTS, 8);
    open_groups(cluster, 0, HOSTS);
    PROPOSE(cluster->groups[0], "a", "0");
    for (int i = 0; i < HOSTS; i++) READ(cluster->groups[i], "a\n");
    for (int i = 0; i < HOSTS; i++) stop(cluster, i);
    free(cluster);
}

int main(int count, char **arguments)
{
    CHECK_EQ(count, 2);
    hosts_talk_with_encryption(arguments[1]);
    return 0;
}
