/* A node whose storage is a data folder on disk keeps its persisted state across restarts. */
#include "cluster.h"
#include "folder.h"

#include <signal.h>

/* Opens the on-disk storage, as an application with a single group does. */
static raftcore_storage *open_storage(const char *folder)
{
    const uint64_t voters[] = {1};
    raftcore_conf_state members = RAFTCORE_CONF_STATE_INIT;
    raftcore_folder_options options = small_files();
    raftcore_storage *storage;
    members.voters.items = voters;
    members.voters.count = 1;
    OK(raftcore_storage_open(path_to(folder), &options, &members, &storage, &error));
    return storage;
}

/* Starts a single-member group on the existing storage. */
static struct cluster start(const char *folder)
{
    struct cluster cluster = {.count = 1, .members = {{.id = 1}}};
    struct member *only = &cluster.members[0];
    raftcore_config config = config_of(1);
    raftcore_snapshot *snapshot;
    only->storage = open_storage(folder);
    OK(raftcore_storage_snapshot(only->storage, &snapshot, &error));
    if (snapshot->data.len > 0) memcpy(only->text, snapshot->data.data, snapshot->data.len);
    config.applied = only->applied = snapshot->index;
    raftcore_snapshot_destroy(snapshot);
    OK(raftcore_node_create(&config, only->storage, &only->node, &error));
    elect(&cluster, 1);
    return cluster;
}

static void applied_entries_survive_a_restart(void)
{
    struct cluster cluster = start("one/group");
    propose(&cluster, 1, "a");
    propose(&cluster, 1, "b");
    raftcore_node_state before = state_of(&cluster.members[0]);
    cluster_stop(&cluster);

    cluster = start("one/group");
    CHECK(strcmp(cluster.members[0].text, "ab") == 0);
    CHECK_EQ(state_of(&cluster.members[0]).term, before.term + 1);
    propose(&cluster, 1, "c");

    /* The log can be compacted only after a snapshot has been stored. */
    struct member *only = &cluster.members[0];
    CHECK_STATUS(raftcore_storage_compact(only->storage, only->applied, &error),
                 RAFTCORE_ERR_MISUSE);
    raftcore_snapshot *made;
    OK(raftcore_storage_create_snapshot(only->storage, only->applied, NULL, "abc", 3, &made,
                                        &error));
    CHECK(slice_is(made->data, "abc"));
    CHECK_EQ(made->conf_state->voters.count, 1);
    /* Keep the last applied entry ("c") in the log, for members that are slightly behind. */
    OK(raftcore_storage_compact(only->storage, only->applied - 1, &error));
    propose(&cluster, 1, "d");
    CHECK_EQ(made->index + 1, only->applied);
    raftcore_snapshot_destroy(made);
    cluster_stop(&cluster);
    cluster = start("one/group");
    CHECK(strcmp(cluster.members[0].text, "abcd") == 0);
    cluster_stop(&cluster);
}

static void unsynced_ready_and_uncommitted_snapshot_are_refused(void)
{
    struct cluster cluster = start("mistakes");
    struct member *only = &cluster.members[0];
    const raftcore_ready *ready;
    raftcore_snapshot *made;
    OK(raftcore_node_propose(only->node, "a", 1, NULL, &error));
    OK(raftcore_node_ready(only->node, &ready, &error));
    OK(raftcore_node_write(only->node, ready, NULL, 0, &error));
    CHECK_STATUS(raftcore_node_advance(only->node, ready, &error), RAFTCORE_ERR_NOT_PERSISTED);
    CHECK_STATUS(raftcore_storage_create_snapshot(only->storage, only->applied + 1, NULL, "a", 1,
                                                  &made, &error),
                 RAFTCORE_ERR_MISUSE);
    OK(raftcore_node_persist(only->node, ready, &error));
    OK(raftcore_node_advance(only->node, ready, &error));
    settle(&cluster);
    OK(raftcore_storage_create_snapshot(only->storage, only->applied, NULL, "a", 1, &made, &error));
    raftcore_snapshot_destroy(made);
    cluster_stop(&cluster);
}

#ifndef _WIN32
/* A child process proposes entries and reports each committed one, until it is killed. */
static void confirmed_entries_survive_a_kill(void)
{
    int reports[2];
    char confirmed[APPLIED_MAX] = "";
    CHECK(pipe(reports) == 0);
    pid_t child = fork();
    CHECK(child >= 0);
    if (child == 0) {
        struct cluster cluster = start("one/group");
        for (char next = 'a';; next = next == 'z' ? 'a' : (char)(next + 1)) {
            const char text[] = {next, '\0'};
            propose(&cluster, 1, text);
            if (write(reports[1], text, 1) != 1) _exit(1);
        }
    }
    close(reports[1]);
    for (int i = 0; i < 100; i++) CHECK(read(reports[0], &confirmed[i], 1) == 1);
    CHECK(kill(child, SIGKILL) == 0 && waitpid(child, NULL, 0) == child);
    close(reports[0]);

    struct cluster cluster = start("one/group");
    CHECK(strncmp(cluster.members[0].text, "abcd", 4) == 0);
    CHECK(strncmp(cluster.members[0].text + 4, confirmed, 100) == 0);
    cluster_stop(&cluster);
}

static void change_member_2(struct cluster *cluster, raftcore_conf_change_kind kind)
{
    raftcore_conf_change_step step = {.node = 2, .kind = kind};
    raftcore_conf_change change = {.struct_size = sizeof change, .steps = &step, .step_count = 1};
    raftcore_proposed proposed = {.struct_size = sizeof proposed};
    OK(raftcore_node_propose_conf_change(member(cluster, 1)->node, &change, &proposed, &error));
    settle(cluster);
    tick_all(cluster, 2);
}

/* A child process adds a voter, removes it, and is killed. Member 1 must then be elected alone. */
static void an_applied_removal_survives_a_kill(void)
{
    int status;
    pid_t child = fork();
    CHECK(child >= 0);
    if (child == 0) {
        struct cluster cluster = start("removal");
        cluster_add(&cluster, 2);
        change_member_2(&cluster, RAFTCORE_CONF_CHANGE_ADD_VOTER);
        CHECK_EQ(member(&cluster, 1)->conf_state->voters.count, 2);
        change_member_2(&cluster, RAFTCORE_CONF_CHANGE_REMOVE);
        CHECK_EQ(member(&cluster, 1)->conf_state->voters.count, 1);
        /* The parent kills it: at a kill from inside, valgrind would report its unfreed memory. */
        raise(SIGSTOP);
        abort();
    }
    CHECK(waitpid(child, &status, WUNTRACED) == child && WIFSTOPPED(status));
    CHECK(kill(child, SIGKILL) == 0);
    CHECK(waitpid(child, &status, 0) == child);
    CHECK(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);

    struct cluster cluster = start("removal");
    CHECK_EQ(member(&cluster, 1)->conf_state->voters.count, 1);
    cluster_stop(&cluster);
}
#endif

/* Handles the Readies of all groups in one data folder: writes each group's Ready, then syncs once.
 * Repeats until no group has a Ready, and returns the number of rounds. */
static uint64_t settle_together(struct cluster *cluster, raftcore_folder *folder)
{
    uint64_t rounds = 0;
    for (int busy = 1; busy; rounds += (uint64_t)busy) {
        const raftcore_ready *readies[3];
        busy = 0;
        for (int i = 0; i < 3; i++) {
            struct member *at = &cluster->members[i];
            OK(raftcore_node_ready(at->node, &readies[i], &error));
            if (readies[i] == NULL) continue;
            busy = 1;
            raftcore_record record = {7, {(const uint8_t *)&at->id, sizeof at->id}};
            OK(raftcore_node_write(at->node, readies[i], &record, 1, &error));
        }
        OK(raftcore_folder_sync(folder, &error));
        for (int i = 0; i < 3; i++) {
            struct member *at = &cluster->members[i];
            if (readies[i] == NULL) continue;
            deliver(cluster, at, &readies[i]->messages);
            deliver(cluster, at, &readies[i]->messages_after_sync);
            apply(at, readies[i]);
            OK(raftcore_node_advance(at->node, readies[i], &error));
        }
    }
    return rounds;
}

static void many_groups_share_a_sync(void)
{
    raftcore_folder *folder = open_folder("many");
    struct cluster cluster = {.count = 3};
    const raftcore_peer peers[] = {{.id = 1}, {.id = 2}, {.id = 3}};
    for (uint64_t id = 1; id <= 3; id++) {
        struct member *new = &cluster.members[id - 1];
        raftcore_config config = config_of(id);
        new->id = id;
        OK(raftcore_folder_create_group(folder, id, NULL, &new->storage, &error));
        OK(raftcore_node_create(&config, new->storage, &new->node, &error));
        OK(raftcore_node_bootstrap(new->node, peers, 3, &error));
    }
    uint64_t syncs = folder_state(folder).syncs;
    uint64_t rounds = settle_together(&cluster, folder);
    OK(raftcore_node_campaign(cluster.members[0].node, &error));
    rounds += settle_together(&cluster, folder);
    CHECK_EQ(state_of(&cluster.members[0]).role, RAFTCORE_ROLE_LEADER);
    CHECK(rounds > 5);
    CHECK_EQ(folder_state(folder).syncs - syncs, rounds);

    /* Read the application's key-value records that were written together with the Readies. */
    raftcore_buffer record;
    raftcore_storage *storage;
    cluster_stop(&cluster);
    raftcore_folder_destroy(folder);
    folder = open_folder("many");
    OK(raftcore_folder_open_group(folder, 2, &storage, &error));
    OK(raftcore_storage_record(storage, 7, &record, &error));
    CHECK(record.len == 8 && memcmp(record.data, &(uint64_t){2}, 8) == 0);
    raftcore_buffer_free(&record);

    /* Destroying the last handle syncs the pending writes. */
    const raftcore_record late = {8, {(const uint8_t *)"late", 4}};
    OK(raftcore_storage_write_records(storage, &late, 1, &error));
    raftcore_folder_destroy(folder);
    raftcore_storage_destroy(storage);
    folder = open_folder("many");
    OK(raftcore_folder_open_group(folder, 2, &storage, &error));
    OK(raftcore_storage_record(storage, 8, &record, &error));
    CHECK(record.len == 4);
    raftcore_buffer_free(&record);
    raftcore_storage_destroy(storage);
    raftcore_folder_destroy(folder);
}

#ifndef _WIN32
/* Limits the size of this process's files, to simulate a full disk. */
static void limit_files(rlim_t bytes)
{
    struct rlimit limit;
    signal(SIGXFSZ, SIG_IGN);
    CHECK(getrlimit(RLIMIT_FSIZE, &limit) == 0);
    limit.rlim_cur = bytes == 0 ? limit.rlim_max : bytes;
    CHECK(setrlimit(RLIMIT_FSIZE, &limit) == 0);
}

static void a_full_disk_loses_nothing(void)
{
    static char large[100000];
    struct cluster cluster = start("one/group");
    struct member *only = &cluster.members[0];
    const raftcore_ready *ready;
    uint64_t last;
    memset(large, 'x', sizeof large);
    OK(raftcore_node_propose(only->node, large, sizeof large, NULL, &error));
    OK(raftcore_node_ready(only->node, &ready, &error));
    limit_files(1 << 16); /* the proposed entry does not fit in a 64 KiB file */
    CHECK_STATUS(raftcore_node_persist(only->node, ready, &error), RAFTCORE_ERR_DISK_FULL);
    limit_files(0);
    OK(raftcore_node_persist(only->node, ready, &error));
    last = raftcore_entry_at(&ready->entries, 0)->index;
    OK(raftcore_node_advance(only->node, ready, &error));

    /* If a write to an existing log file fails, the folder accepts no more writes until it is
     * reopened. */
    OK(raftcore_node_propose(only->node, "y", 1, NULL, &error));
    OK(raftcore_node_ready(only->node, &ready, &error));
    limit_files(1);
    for (int i = 0; i < 2; i++) {
        CHECK_STATUS(raftcore_node_persist(only->node, ready, &error), RAFTCORE_ERR_STOPPED);
        limit_files(0);
    }
    cluster_stop(&cluster);
    raftcore_storage *storage = open_storage("one/group");
    uint64_t found;
    OK(raftcore_storage_last_index(storage, &found, &error));
    CHECK_EQ(found, last);
    raftcore_storage_destroy(storage);
}

static void append(raftcore_storage *storage, uint64_t index, size_t len)
{
    static const uint8_t data[40000];
    const raftcore_entry entry = {1, index, {data, len}, RAFTCORE_ENTRY_NORMAL, 0};
    const raftcore_entries entries = {&entry, 1, sizeof entry};
    OK(raftcore_storage_append(storage, &entries, &error));
}

static void a_disk_that_fills_up_is_reported(void)
{
    raftcore_folder *folder = open_folder("short");
    raftcore_storage *storage;
    OK(raftcore_folder_create_group(folder, 1, NULL, &storage, &error));
    append(storage, 1, 30000);
    CHECK_EQ(folder_state(folder).is_space_short, 0);
    limit_files(60000); /* too small for the files that reserve spare disk space */
    append(storage, 2, 35000);
    /* Append until the log reports that space is short. This takes several appends, because the
     * test simulates a full disk with a file size limit. The log hits that limit only when it
     * writes its next file, and reports the shortage at the following sync. A disk that is really
     * full would be reported immediately. */
    uint64_t index = 3;
    for (; !folder_state(folder).is_space_short; index++) {
        CHECK(index < 40);
        sleep_ms(100);
        append(storage, index, 1);
    }
    limit_files(0);
    OK(raftcore_folder_sync(folder, &error));
    CHECK_EQ(folder_state(folder).is_space_short, 0);
    raftcore_storage_destroy(storage);
    raftcore_folder_destroy(folder);
}
#endif

int main(void)
{
    applied_entries_survive_a_restart();
    unsynced_ready_and_uncommitted_snapshot_are_refused();
    many_groups_share_a_sync();
#ifndef _WIN32
    confirmed_entries_survive_a_kill();
    an_applied_removal_survives_a_kill();
    a_full_disk_loses_nothing();
    a_disk_that_fills_up_is_reported();
#endif
    return 0;
}
