/* Checks the status code and error message for each misuse of a data folder or its groups. */
#include "cluster.h"
#include "folder.h"

static void says(raftcore_status status, const char *words)
{
    if (strstr(raftcore_last_error(), words) != NULL) return;
    fprintf(stderr, "%d: \"%s\" lacks \"%s\"\n", status, raftcore_last_error(), words);
    exit(1);
}

/* Checks that opening the folder fails with this status and a message that contains `words`. */
static void fails(const char *name, raftcore_status expected, const char *words)
{
    raftcore_folder *folder;
    CHECK_STATUS(raftcore_folder_open(path_to(name), NULL, &folder, &error), expected);
    says(expected, words);
    says(expected, name);
}

static void open_again(void) { fails("open", RAFTCORE_ERR_LOCKED, "open elsewhere"); }

static void put_file(const char *name, const char *text)
{
    FILE *file = fopen(path_to(name), "wb");
    CHECK(file != NULL && fputs(text, file) >= 0 && fclose(file) == 0);
}

static raftcore_folder *opened;

#ifndef _WIN32
static void in_a_child(void (*act)(void))
{
    int status;
    pid_t child = fork();
    CHECK(child >= 0);
    if (child == 0) {
        act();
        /* End the child by running `true` instead of calling exit. On a normal exit, valgrind would
         * report the memory of the parent's threads as leaked. */
        execlp("true", "true", (char *)NULL);
        _exit(2);
    }
    CHECK(waitpid(child, &status, 0) == child);
    CHECK(WIFEXITED(status) && WEXITSTATUS(status) == 0);
}

static void use_the_parents(void)
{
    raftcore_storage *storage;
    OK(raftcore_folder_create_group(opened, 9, NULL, &storage, &error));
    CHECK_STATUS(raftcore_folder_sync(opened, &error), RAFTCORE_ERR_FORKED);
}

/* Runs as an unprivileged user, who cannot write to root's files. */
static void open_read_only(void)
{
    CHECK(geteuid() != 0 || seteuid(65534) == 0);
    fails("read-only", RAFTCORE_ERR_READ_ONLY, "cannot be written");
}
#endif

struct lines {
    int count;
    char last[256];
    int is_closed;
};

static void take_line(void *lines, raftcore_log_level level, const char *text, size_t len)
{
    struct lines *all = lines;
    CHECK(level == RAFTCORE_LOG_WARN && len == strlen(text) && len < sizeof all->last);
    strcpy(all->last, text);
    all->count++;
}

static void close_lines(void *lines) { ((struct lines *)lines)->is_closed++; }

static void folder_is_locked_to_one_process(void)
{
    opened = open_folder("open");
    open_again();
#ifndef _WIN32
    in_a_child(open_again);
    in_a_child(use_the_parents);
#endif
    raftcore_folder_destroy(opened);
    raftcore_folder_destroy(open_folder("open"));
}

static void unusable_folder_reports_the_cause(void)
{
    raftcore_folder *folder;
    raftcore_storage *storage;
    put_file("file", "");
    fails("file", RAFTCORE_ERR_OS, "");
    make_folder(path_to("foreign"));
    put_file("foreign/data.db", "x");
    fails("foreign", RAFTCORE_ERR_FOREIGN_FOLDER, "data.db");

    raftcore_folder_destroy(open_folder("newer"));
    put_file("newer/raftcore-log", "raftcore-log 2 and whatever it says d48637e3\n");
    fails("newer", RAFTCORE_ERR_NEWER_FORMAT, "format is too new");

    folder = open_folder("missing");
    OK(raftcore_folder_create_group(folder, 1, NULL, &storage, &error));
    OK(raftcore_folder_sync(folder, &error));
    raftcore_storage_destroy(storage);
    raftcore_folder_destroy(folder);
    CHECK(remove(path_to("missing/raftcore-log")) == 0);
    fails("missing", RAFTCORE_ERR_MISSING_FILE, "file raftcore-log");

    raftcore_folder_destroy(open_folder("damaged"));
    FILE *log = fopen(path_to("damaged/0000000001.log"), "r+b");
    CHECK(log != NULL && fputc('!', log) == '!' && fclose(log) == 0);
    fails("damaged", RAFTCORE_ERR_DAMAGED, "0000000001.log, offset 0");

    raftcore_folder_options options = small_files();
    options.segment_bytes = UINT64_MAX;
    CHECK_STATUS(raftcore_folder_open(path_to("huge"), &options, &folder, &error),
                 RAFTCORE_ERR_TOO_LARGE);
    says(RAFTCORE_ERR_TOO_LARGE, "segment_bytes");
    options.struct_size = 8;
    CHECK_STATUS(raftcore_folder_open(path_to("huge"), &options, &folder, &error),
                 RAFTCORE_ERR_STRUCT_SIZE);

#ifndef _WIN32
    raftcore_folder_destroy(open_folder("read-only"));
    CHECK(chmod(path_to(""), 0755) == 0 && chmod(path_to("read-only/lock"), 0400) == 0);
    in_a_child(open_read_only);
#endif
}

/* Simulates a torn write: one of several sectors did not reach the disk before a power failure. */
static void torn_write_is_reported(void)
{
    static char sector[512], large[5000];
    static const char zeros[512];
    struct lines lines = {0, "", 0};
    raftcore_folder_options options = small_files();
    raftcore_folder *folder = open_folder("cut");
    raftcore_record record = {1, {(const uint8_t *)large, sizeof large}};
    raftcore_storage *storage;
    raftcore_buffer found;
    memset(large, 'x', sizeof large);
    OK(raftcore_folder_create_group(folder, 1, NULL, &storage, &error));
    OK(raftcore_folder_sync(folder, &error));
    OK(raftcore_storage_write_records(storage, &record, 1, &error));
    OK(raftcore_folder_sync(folder, &error));
    raftcore_storage_destroy(storage);
    raftcore_folder_destroy(folder);
    FILE *log = fopen(path_to("cut/0000000001.log"), "r+b");
    CHECK(log != NULL);
    long last = 0;
    for (long at = 0; fread(sector, sizeof sector, 1, log) == 1; at += 512)
        if (memcmp(sector, zeros, sizeof sector) != 0) last = at;
    CHECK(fseek(log, last, SEEK_SET) == 0 && fwrite(zeros, sizeof zeros, 1, log) == 1);
    CHECK(fclose(log) == 0);

    options.log = take_line;
    options.log_user_data = &lines;
    options.log_finalizer = close_lines;
    OK(raftcore_folder_open(path_to("cut"), &options, &folder, &error));
    CHECK(lines.count == 1 && strstr(lines.last, "incomplete write") != NULL);
    CHECK_EQ(folder_state(folder).unfinished_writes, 1);
    OK(raftcore_folder_open_group(folder, 1, &storage, &error));
    OK(raftcore_storage_record(storage, 1, &found, &error));
    CHECK_EQ(found.len, 0);
    raftcore_buffer_free(&found);
    raftcore_folder_destroy(folder);
    CHECK_EQ(lines.is_closed, 0); /* the storage still holds a reference to the folder */
    raftcore_storage_destroy(storage);
    CHECK_EQ(lines.is_closed, 1);
    options.log_user_data = &lines;
    put_file("no-folder", "");
    CHECK_STATUS(raftcore_folder_open(path_to("no-folder"), &options, &folder, &error),
                 RAFTCORE_ERR_OS);
    CHECK_EQ(lines.is_closed, 1); /* a failed open does not run the finalizer */
}

static void groups_are_created_listed_and_deleted(void)
{
    raftcore_folder *folder = open_folder("groups"), *same;
    raftcore_storage *storage, *other;
    raftcore_config config = config_of(1);
    raftcore_node *node, *second = NULL;
    raftcore_ids *ids;
    CHECK_STATUS(raftcore_folder_open_group(folder, 5, &storage, &error),
                 RAFTCORE_ERR_UNKNOWN_GROUP);
    says(RAFTCORE_ERR_UNKNOWN_GROUP, "group 5");
    CHECK_STATUS(raftcore_folder_delete_group(folder, 5, &error), RAFTCORE_ERR_UNKNOWN_GROUP);
    OK(raftcore_folder_create_group(folder, 5, NULL, &storage, &error));
    raftcore_storage_destroy(storage);
    OK(raftcore_folder_create_group(folder, 3, NULL, &storage, &error));
    CHECK_STATUS(raftcore_folder_create_group(folder, 3, NULL, &other, &error),
                 RAFTCORE_ERR_GROUP_EXISTS);
    OK(raftcore_folder_groups(folder, &ids, &error));
    CHECK(ids->count == 2 && ids->items[0] == 3 && ids->items[1] == 5);
    raftcore_ids_destroy(ids);

    /* Only one node at a time can use a group, even through several storage handles. */
    OK(raftcore_folder_open_group(folder, 3, &other, &error));
    OK(raftcore_node_create(&config, storage, &node, &error));
    CHECK_STATUS(raftcore_node_create(&config, other, &second, &error),
                 RAFTCORE_ERR_STORAGE_IN_USE);
    CHECK_STATUS(raftcore_folder_delete_group(folder, 3, &error), RAFTCORE_ERR_STORAGE_IN_USE);
    raftcore_node_destroy(node);
    OK(raftcore_folder_delete_group(folder, 3, &error));
    CHECK_STATUS(raftcore_node_create(&config, other, &second, &error), RAFTCORE_ERR_UNKNOWN_GROUP);
    CHECK(second == NULL);
    raftcore_storage_destroy(other);

    /* raftcore_storage_folder returns a handle to the same data folder, and that handle alone keeps
     * the folder open. */
    OK(raftcore_storage_folder(storage, &same, &error));
    raftcore_storage_destroy(storage);
    raftcore_folder_destroy(folder);
    fails("groups", RAFTCORE_ERR_LOCKED, "");
    OK(raftcore_folder_sync(same, &error));
    CHECK_EQ(folder_state(same).groups, 1);
    raftcore_folder_destroy(same);
    folder = open_folder("groups");
    OK(raftcore_folder_groups(folder, &ids, &error));
    CHECK(ids->count == 1 && ids->items[0] == 5);
    raftcore_ids_destroy(ids);
    raftcore_folder_destroy(folder);
}

static void calls_for_another_kind_of_storage_are_refused(void)
{
    raftcore_folder *folder = open_folder("fit"), *none;
    raftcore_storage *durable, *memory;
    raftcore_node *node;
    raftcore_config config = config_of(1);
    raftcore_conf_state members = RAFTCORE_CONF_STATE_INIT;
    raftcore_buffer buffer;
    const raftcore_ready *ready;
    const raftcore_peer self = {.id = 1};
    raftcore_record record = {1, {(const uint8_t *)"x", 1}};
    OK(raftcore_folder_create_group(folder, 1, NULL, &durable, &error));
    OK(raftcore_storage_create_memory(NULL, &memory, &error));
    config.auto_persist = 1;
    CHECK_STATUS(raftcore_node_create(&config, durable, &node, &error), RAFTCORE_ERR_NOT_MEMORY);
    config.auto_persist = 0;
    CHECK_STATUS(raftcore_storage_folder(memory, &none, &error), RAFTCORE_ERR_NOT_DURABLE);
    CHECK_STATUS(raftcore_storage_write_records(memory, &record, 1, &error),
                 RAFTCORE_ERR_NOT_DURABLE);
    CHECK_STATUS(raftcore_storage_record(memory, 1, &buffer, &error), RAFTCORE_ERR_NOT_DURABLE);
    CHECK_STATUS(raftcore_storage_write_membership(memory, 1, &members, &error),
                 RAFTCORE_ERR_NOT_DURABLE);

    /* A snapshot reference from another folder cannot be resolved in this folder. */
    raftcore_snapshot foreign = RAFTCORE_SNAPSHOT_INIT;
    static const char reference[48] = "raftcore-snap-1";
    foreign.index = foreign.term = 1;
    foreign.conf_state = &members;
    foreign.data.data = (const uint8_t *)reference;
    foreign.data.len = sizeof reference;
    CHECK_STATUS(raftcore_storage_apply_snapshot(durable, &foreign, &error),
                 RAFTCORE_ERR_UNKNOWN_SNAPSHOT);

    /* An index this large is refused, because the folder could not be reopened with it. */
    foreign.index = UINT64_MAX;
    foreign.data.len = 0;
    CHECK_STATUS(raftcore_storage_store_snapshot(durable, &foreign, &error),
                 RAFTCORE_ERR_TOO_LARGE);

    /* raftcore_node_write also works on a memory storage, provided that the call passes no
     * application records. */
    OK(raftcore_node_create(&config, memory, &node, &error));
    OK(raftcore_node_bootstrap(node, &self, 1, &error));
    OK(raftcore_node_ready(node, &ready, &error));
    CHECK_STATUS(raftcore_node_write(node, ready, &record, 1, &error), RAFTCORE_ERR_NOT_DURABLE);
    OK(raftcore_node_write(node, ready, NULL, 0, &error));
    OK(raftcore_node_advance(node, ready, &error));
    CHECK_STATUS(raftcore_node_write(node, ready, NULL, 0, &error), RAFTCORE_ERR_STALE_READY);
    raftcore_node_destroy(node);

    /* A log in a data folder needs the payload bytes, so it refuses a proposal that gives only the
     * payload's length. */
    const uint64_t length = 3;
    config.message_forms = 0;
    OK(raftcore_node_create(&config, durable, &node, &error));
    CHECK_STATUS(raftcore_node_propose_kept(node, &length, 1, NULL, &error), RAFTCORE_ERR_MISUSE);
    raftcore_node_destroy(node);
    raftcore_storage_destroy(memory);
    raftcore_storage_destroy(durable);
    raftcore_folder_destroy(folder);
}

int main(void)
{
    folder_is_locked_to_one_process();
    unusable_folder_reports_the_cause();
    torn_write_is_reported();
    groups_are_created_listed_and_deleted();
    calls_for_another_kind_of_storage_are_refused();
    return 0;
}
