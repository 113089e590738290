/* The program that runs the test scripts through the C API: see ../README.md. It makes blocking
 * calls, or calls with a callback. */
#include "show.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>

#define IS(a, b) (strcmp(a, b) == 0)
#define NUMBER(word) strtoull(word, NULL, 10)

#define GROUPS 8

/* The state machine: a register with a NUL-terminated string. */
struct value {
    char text[1 << 14];
    size_t len;
    uint32_t version, supported;
    char digest[64];
};

static struct slot {
    raftcore_host *host;
    /* The open groups, by id. The host frees their state machines. */
    raftcore_group *groups[GROUPS];
    struct value *values[GROUPS];
    uint64_t used;
    raftcore_session *session;
} slots[8];

static int waits;
static raftcore_error error = RAFTCORE_ERROR_INIT;

static void unknown(const char *name)
{
    fprintf(stderr, "unknown call or option %s\n", name);
    exit(1);
}

/* ---- The state machine */

static int says(raftcore_slice command, const char *word)
{
    return command.len == strlen(word) && memcmp(command.data, word, command.len) == 0;
}

static void set_numbered(struct value *value, const char *prefix, uint64_t number)
{
    value->len = snprintf(value->text, sizeof value->text, "%s:%lld", prefix, (long long)number);
}

static void set_text(struct value *value, const void *text, size_t len)
{
    memcpy(value->text, text, value->len = len);
    value->text[len] = '\0';
}

static raftcore_status apply(void *it, const raftcore_command *command, raftcore_output *answer)
{
    struct value *value = it;
    char text[24] = "refused";
    raftcore_status status = RAFTCORE_ERR_REJECTED;
    if (says(command->data, "fail")) return RAFTCORE_ERR_STORAGE;
    if (!says(command->data, "reject") && command->data.len < sizeof value->text) {
        set_text(value, command->data.data, command->data.len);
        if (says(command->data, "timer")) set_numbered(value, "due", command->time_us / 1000 + 50);
        if (says(command->data, "term")) set_numbered(value, "term", command->term);
        if (says(command->data, "version")) set_numbered(value, "version", value->version);
        if (says(command->data, "supported")) set_numbered(value, "supported", value->supported);
        snprintf(text, sizeof text, "%lld", (long long)command->index);
        status = RAFTCORE_OK;
    }
    raftcore_output_write(answer, text, strlen(text), NULL);
    return status;
}

static uint64_t next_deadline(void *it)
{
    const struct value *value = it;
    return strncmp(value->text, "due:", 4) == 0 ? 1000 * NUMBER(value->text + 4) : 0;
}

static raftcore_status on_deadline(void *it, const raftcore_command *at)
{
    if (at->time_us < next_deadline(it))
        set_text(it, "early", 5);
    else
        set_numbered(it, "fired", at->index);
    return RAFTCORE_OK;
}

static raftcore_status save(void *it, raftcore_output *output)
{
    const struct value *value = it;
    return raftcore_output_write(output, value->text, value->len, NULL);
}

static void reader(void *it, raftcore_output *answer)
{
    save(it, answer);
}

static void read_value(void *it, raftcore_slice query, raftcore_output *answer)
{
    (void)query;
    save(it, answer);
}

static raftcore_status restore(void *it, raftcore_input *input)
{
    struct value *value = it;
    memset(value->text, 0, sizeof value->text);
    return raftcore_input_read(input, value->text, sizeof value->text - 1, &value->len, NULL);
}

static raftcore_status on_version(void *it, uint32_t version)
{
    ((struct value *)it)->version = version;
    return RAFTCORE_OK;
}

static raftcore_status state_digest(void *it, raftcore_output *output)
{
    const struct value *value = it;
    return raftcore_output_write(output, value->digest, strlen(value->digest), NULL);
}

static raftcore_state_machine new_machine(void)
{
    raftcore_state_machine machine = RAFTCORE_STATE_MACHINE_INIT;
    machine.user_data = calloc(1, sizeof(struct value));
    machine.finalizer = free;
    machine.apply = apply;
    machine.read = read_value;
    machine.save = save;
    machine.restore = restore;
    machine.next_deadline = next_deadline;
    machine.on_deadline = on_deadline;
    machine.on_version = on_version;
    ((struct value *)machine.user_data)->version = 1;
    return machine;
}

/* ---- Opening */

static void print_event(void *it, const raftcore_event *event)
{
    (void)it;
    fprintf(stderr, "event: %s\n", event->text);
}

static raftcore_slice slice_of(const char *text)
{
    return (raftcore_slice){(const uint8_t *)text, strlen(text)};
}

/* Parses HOST@ADDRESS. */
static raftcore_address address_of(const char *word)
{
    return (raftcore_address){NUMBER(word), strchr(word, '@') + 1};
}

static void set_option(raftcore_host_options *options, raftcore_address *members,
                       uint64_t *preferred, const char *name, const char *value)
{
#define SET(field, to) \
    if (IS(name, #field)) { \
        options->field = to; \
        return; \
    }
    if (IS(name, "members")) {
        members[options->member_count++] = address_of(value);
        return;
    }
    if (IS(name, "preferred_leaders")) {
        preferred[options->preferred_leaders.count++] = NUMBER(value);
        return;
    }
    if (IS(name, "control")) {
        options->disable_control = !NUMBER(value);
        return;
    }
    SET(id, NUMBER(value))
    SET(first_start, IS(value, "join") ? RAFTCORE_FIRST_START_JOIN : RAFTCORE_FIRST_START_FOUND)
    SET(cluster, value)
    SET(listen, value)
    SET(address, value)
    SET(timeout_ms, NUMBER(value))
    SET(election_timeout_ms, NUMBER(value))
    SET(snapshot_bytes, NUMBER(value))
    SET(snapshot_entries, NUMBER(value))
    SET(snapshot_bytes_per_second, NUMBER(value))
    SET(max_waiting_bytes, NUMBER(value))
    SET(segment_bytes, NUMBER(value))
    SET(reserve_bytes, NUMBER(value))
    SET(memory_bytes, NUMBER(value))
    SET(tls_authority, value)
    SET(tls_certificate, value)
    SET(tls_key, value)
    SET(allow_unencrypted_network, NUMBER(value))
    SET(metadata, slice_of(value))
    SET(request_window_ms, NUMBER(value))
    SET(max_request_bytes, NUMBER(value))
    SET(persist_interval_ms, NUMBER(value))
    SET(verify_interval_ms, NUMBER(value))
    SET(balance_leaders, NUMBER(value))
    SET(snapshots_on_demand, NUMBER(value))
    SET(single_thread, NUMBER(value))
    SET(on_event, print_event)
    unknown(name);
}

static raftcore_status open_slot(struct slot *slot, char **words)
{
    raftcore_address members[8];
    uint64_t preferred[8];
    raftcore_host_options options = RAFTCORE_HOST_OPTIONS_INIT;
    options.members = members;
    options.preferred_leaders.items = preferred;
    const char *version = "0", *digest = NULL;
    for (char **word = words + 1; *word != NULL; word++) {
        char *value = strchr(*word, '=');
        *value++ = '\0';
        if (IS(*word, "machine_version"))
            version = value;
        else if (IS(*word, "machine_digest"))
            digest = value;
        else
            set_option(&options, members, preferred, *word, value);
    }
    const raftcore_status status = raftcore_host_open(words[0], &options, &slot->host, &error);
    if (status != RAFTCORE_OK) return status;
    raftcore_state_machine machine = new_machine();
    slot->used = 1;
    slot->values[1] = machine.user_data;
    machine.machine_version = slot->values[1]->supported = NUMBER(version);
    if (digest != NULL) {
        snprintf(slot->values[1]->digest, sizeof slot->values[1]->digest, "%s", digest);
        machine.state_digest = state_digest;
    }
    raftcore_group_destroy(slot->groups[1]);
    slot->groups[1] = NULL;
    return raftcore_group_open(slot->host, 1, &machine, &slot->groups[1], &error);
}

static raftcore_status open_many(struct slot *slot, char **words)
{
    raftcore_state_machine machines[GROUPS];
    raftcore_address members[GROUPS][8];
    raftcore_new_group items[GROUPS];
    raftcore_group *opened[GROUPS];
    raftcore_new_groups list = {items, 0, sizeof items[0]};
    for (size_t i = 0; words[i] != NULL; list.count = ++i) {
        machines[i] = new_machine();
        items[i] = (raftcore_new_group){
            .id = NUMBER(strtok(words[i], ":")), .machine = &machines[i], .members = members[i]};
        for (const char *member; (member = strtok(NULL, ",")) != NULL;)
            members[i][items[i].member_count++] = address_of(member);
    }
    const raftcore_status status = raftcore_group_open_many(slot->host, &list, opened, &error);
    for (size_t i = 0; status == RAFTCORE_OK && i < list.count; i++) {
        raftcore_group_destroy(slot->groups[items[i].id]);
        slot->groups[items[i].id] = opened[i];
        slot->values[items[i].id] = machines[i].user_data;
    }
    return status;
}

/* ---- Work that only the leader does */

/* The body of the thread that watches for leadership. A test script's `lead` step starts this
 * thread, which takes ownership of the `group` handle. */
static void *watch(void *group)
{
    raftcore_group_state *state;
    if (raftcore_group_status(group, &state, NULL) != RAFTCORE_OK) abort();
    raftcore_status status = RAFTCORE_OK;
    for (uint64_t term = 0, next; status == RAFTCORE_OK || status == RAFTCORE_ERR_NOT_ACCEPTED;) {
        next = 0;
        status = raftcore_group_watch_leadership(group, term, 0, &next, NULL);
        if (status == RAFTCORE_ERR_NOT_ACCEPTED) continue;
        if (term != 0) tell_task(state->host, "stops", term);
        if ((term = next) != 0) tell_task(state->host, "starts", term);
    }
    raftcore_group_state_destroy(state);
    raftcore_group_destroy(group);
    return NULL;
}

static raftcore_status lead(const raftcore_group *group)
{
    raftcore_group *own;
    pthread_t thread;
    const raftcore_status status = raftcore_group_local(group, 0, &own, &error);
    if (status == RAFTCORE_OK && pthread_create(&thread, NULL, watch, own) == 0)
        pthread_detach(thread);
    return status;
}

/* ---- Calls that have a callback */

static sem_t has_answer;
static raftcore_status last_status;
static char last_message[sizeof error.message];
/* The results of the last API call. Blocking calls and callbacks both store them here. */
static uint64_t number;
static raftcore_buffer buffer = RAFTCORE_BUFFER_INIT;

static void on_answer(void *it, const raftcore_answer *answer)
{
    (void)it;
    last_status = answer->status;
    error.detail = answer->detail;
    snprintf(last_message, sizeof last_message, "%s", answer->message);
    show_bytes(answer->data.data, answer->data.len);
    sem_post(&has_answer);
}

static void on_number(void *it, const raftcore_answer *answer, uint64_t returned)
{
    number = returned;
    on_answer(it, answer);
}

static void on_session(void *it, const raftcore_answer *answer, raftcore_session *session)
{
    ((struct slot *)it)->session = session;
    on_answer(it, answer);
}

static void show_verification(const raftcore_verification *it)
{
    if (it != NULL) SHOW(it, index), SHOW_IDS(it, differing), SHOW_IDS(it, silent);
}

static void on_verification(void *it, const raftcore_answer *answer,
                            const raftcore_verification *found)
{
    show_verification(found);
    on_answer(it, answer);
}

static raftcore_status await(raftcore_status started)
{
    if (started != RAFTCORE_OK) return started;
    while (sem_wait(&has_answer) != 0) continue;
    memcpy(error.message, last_message, sizeof error.message);
    return last_status;
}

/* These macros call the API in its blocking or its callback form, as selected by this program's
 * command line. CALL is for functions without a result, and GET for functions with one. */
#define CALL(function, ...) \
    (waits ? function(__VA_ARGS__, &error) \
           : await(function##_async(__VA_ARGS__, on_answer, slot, &error)))
#define GET(function, result, callback, ...) \
    (waits ? function(__VA_ARGS__, result, &error) \
           : await(function##_async(__VA_ARGS__, callback, slot, &error)))

/* Makes an API call that returns a number, and adds that number to this program's response. */
#define COUNT(function, ...) show_number(GET(function, &number, on_number, __VA_ARGS__))

static raftcore_status show_number(raftcore_status status)
{
    show("%lld", (long long)number);
    return status;
}

static FILE *open_file(const char *path, const char *mode)
{
    FILE *file = fopen(path, mode);
    if (file == NULL) perror(path), exit(1);
    return file;
}

static raftcore_status write_file(void *file, raftcore_slice data)
{
    return fwrite(data.data, 1, data.len, file) == data.len ? RAFTCORE_OK : RAFTCORE_ERR_STORAGE;
}

static raftcore_status read_file(void *file, void *to, size_t size, size_t *len)
{
    *len = fread(to, 1, size, file);
    return ferror(file) ? RAFTCORE_ERR_STORAGE : RAFTCORE_OK;
}

static raftcore_status run_call(struct slot *slot, raftcore_group *group, const char *call,
                                uint32_t ms, char **words)
{
    const char *text = words[0] != NULL ? words[0] : "";
    const uint64_t first = NUMBER(text);
    raftcore_status status = RAFTCORE_OK;
    if (IS(call, "propose"))
        return GET(raftcore_group_propose, &buffer, on_answer, group, text, strlen(text), ms);
    if (IS(call, "read")) return GET(raftcore_group_read, &buffer, on_answer, group, "", 0, ms);
    if (IS(call, "remove_member")) return CALL(raftcore_group_remove_member, group, first, ms);
    if (IS(call, "wait_until_voter"))
        return CALL(raftcore_group_wait_until_voter, group, first, ms);
    if (IS(call, "replace_member"))
        return CALL(raftcore_group_replace_member, group, first, NUMBER(words[1]), words[2], ms);
    if (IS(call, "transfer_leadership"))
        return CALL(raftcore_group_transfer_leadership, group, first, ms);
    if (IS(call, "open_session"))
        return GET(raftcore_group_open_session, &slot->session, on_session, group, ms);
    if (IS(call, "session_repeat"))
        return GET(raftcore_session_repeat, &buffer, on_answer, slot->session, first, words[1],
                   strlen(words[1]));
    if (IS(call, "propose_once"))
        return GET(raftcore_group_propose_once, &buffer, on_answer, group, text, strlen(text),
                   words[1], strlen(words[1]), ms);
    if (IS(call, "read_fn"))
        return GET(raftcore_group_read_fn, &buffer, on_answer, group, reader,
                   slot->values[slot->used], NULL, ms);
    if (IS(call, "add_member")) return COUNT(raftcore_group_add_member, group, first, words[1], ms);
    if (IS(call, "add_learner"))
        return COUNT(raftcore_group_add_learner, group, first, words[1], ms);
    if (IS(call, "index")) return show_number(raftcore_group_index(group, &number, &error));
    if (IS(call, "barrier")) return COUNT(raftcore_group_barrier, group, ms);
    if (IS(call, "wait_for_newer")) return COUNT(raftcore_group_wait_for_newer, group, first, ms);
    if (IS(call, "watch_leadership"))
        return COUNT(raftcore_group_watch_leadership, group, first, ms);
    if (IS(call, "snapshot")) return COUNT(raftcore_group_snapshot, group, ms);
    if (IS(call, "hand_over")) return CALL(raftcore_group_hand_over, group, ms);
    if (IS(call, "wait_until_safe_to_stop"))
        return CALL(raftcore_group_wait_until_safe_to_stop, group, ms);
    if (IS(call, "close_group")) return CALL(raftcore_group_close, group, ms);
    if (IS(call, "delete")) return CALL(raftcore_group_delete, group, ms);
    if (IS(call, "delete_group")) return CALL(raftcore_host_delete_group, slot->host, first, ms);
    if (IS(call, "failed_command"))
        return GET(raftcore_group_failed_command, &buffer, on_answer, group, ms);
    if (IS(call, "skip_command")) return CALL(raftcore_group_skip_command, group, first, ms);
    if (IS(call, "upgrade")) {
        uint32_t version = 0;
        status = GET(raftcore_group_upgrade, &version, on_number, group, ms);
        show("%lld", (long long)(waits ? version : number));
    } else if (IS(call, "verify")) {
        raftcore_verification *found = NULL;
        status = GET(raftcore_group_verify, &found, on_verification, group, ms);
        show_verification(found);
        raftcore_verification_destroy(found);
    } else if (IS(call, "backup")) {
        FILE *file = open_file(text, "wb");
        status = COUNT(raftcore_group_backup, group, write_file, file, ms);
        fclose(file);
    } else if (IS(call, "local")) {
        raftcore_group *local = NULL;
        status = raftcore_group_local(group, first, &local, &error);
        if (status == RAFTCORE_OK) status = run_call(slot, local, words[1], ms, words + 2);
        raftcore_group_destroy(local);
    } else if (IS(call, "session_propose")) {
        show("answer=");
        status = GET(raftcore_session_propose, &buffer, on_answer, slot->session, text,
                     strlen(text), &number);
        show_bytes(buffer.data, buffer.len);
        raftcore_buffer_free(&buffer);
        show(" number=%lld", (long long)number);
    } else {
        unknown(call);
    }
    return status;
}

/* ---- The other calls */

static raftcore_status look(const raftcore_group *group, const char *member)
{
    raftcore_group_state *state;
    const raftcore_status status = raftcore_group_status(group, &state, &error);
    if (status != RAFTCORE_OK) return status;
    if (member == NULL) show_status(state);
    for (const raftcore_member *it = NULL; (it = raftcore_member_next(&state->members, it));)
        if (member != NULL && it->host == NUMBER(member)) show_member(it);
    raftcore_group_state_destroy(state);
    return status;
}

static raftcore_status recover(char **folders)
{
    size_t count = 0;
    while (folders[count] != NULL) count++;
    raftcore_recoveries *list;
    const raftcore_status status =
        raftcore_host_recover_lost_quorum((const char *const *)folders, count, &list, &error);
    if (status != RAFTCORE_OK) return status;
    for (const raftcore_recovered *it = NULL; (it = raftcore_recovered_next(list, it));)
        show_recovered(it, folders[it->folder]);
    raftcore_recoveries_destroy(list);
    return status;
}

static raftcore_status inspect_survivor(const char *folder, const char *path)
{
    const raftcore_status status = raftcore_host_inspect_survivor(folder, &buffer, &error);
    if (status != RAFTCORE_OK) return status;
    FILE *file = open_file(path, "wb");
    fwrite(buffer.data, 1, buffer.len, file);
    fclose(file);
    return status;
}

static raftcore_status recover_survivor(const char *folder, char **paths)
{
    static uint8_t texts[8][4096];
    raftcore_slice reports[8] = {RAFTCORE_SLICE_INIT};
    size_t count = 0;
    for (; paths[count] != NULL; count++) {
        FILE *file = open_file(paths[count], "rb");
        reports[count].data = texts[count];
        reports[count].len = fread(texts[count], 1, sizeof texts[count], file);
        fclose(file);
    }
    raftcore_recoveries *list;
    const raftcore_status status =
        raftcore_host_recover_survivor(folder, reports, count, &list, &error);
    if (status != RAFTCORE_OK) return status;
    for (const raftcore_recovered *it = NULL; (it = raftcore_recovered_next(list, it));)
        show_recovered(it, folder);
    raftcore_recoveries_destroy(list);
    return status;
}

static raftcore_status restore_backup(char **words)
{
    raftcore_address members[8];
    size_t count = 0;
    for (const char *member = strtok(words[3], ","); member != NULL; member = strtok(NULL, ","))
        members[count++] = address_of(member);
    raftcore_restored restored = RAFTCORE_RESTORED_INIT;
    FILE *file = open_file(words[0], "rb");
    const raftcore_status status = raftcore_host_restore_backup(
        read_file, file, words[1], NUMBER(words[2]), members, count, &restored, &error);
    fclose(file);
    SHOW(&restored, group), SHOW(&restored, index);
    return status;
}

static raftcore_status stored_groups(const raftcore_host *host)
{
    uint64_t ids[8];
    size_t count = 0;
    const raftcore_status status = raftcore_host_stored_groups(host, ids, 8, &count, &error);
    for (size_t i = 0; i < count && i < 8; i++) show("%s%lld", i ? "," : "", (long long)ids[i]);
    return status;
}

static raftcore_status run(struct slot *slot, const char *call, uint32_t ms, char **words)
{
    raftcore_group *group = slot->groups[slot->used];
    if (IS(call, "open")) return open_slot(slot, words);
    if (IS(call, "open_many")) return open_many(slot, words);
    if (IS(call, "use")) return slot->used = NUMBER(words[0]), RAFTCORE_OK;
    if (IS(call, "lead")) return lead(group);
    if (IS(call, "status_json")) return raftcore_group_status_json(group, &buffer, &error);
    if (IS(call, "close")) return raftcore_host_close(slot->host, &error);
    if (IS(call, "address")) return raftcore_host_address(slot->host, &buffer, &error);
    if (IS(call, "metrics")) return raftcore_host_metrics(slot->host, &buffer, &error);
    if (IS(call, "stored_groups")) return stored_groups(slot->host);
    if (IS(call, "status") || IS(call, "member")) return look(group, words[0]);
    if (IS(call, "recover_lost_quorum")) return recover(words);
    if (IS(call, "inspect_survivor")) return inspect_survivor(words[0], words[1]);
    if (IS(call, "recover_survivor")) return recover_survivor(words[0], words + 1);
    if (IS(call, "restore_backup")) return restore_backup(words);
    if (IS(call, "metric_values")) {
        raftcore_metric_values values = RAFTCORE_METRIC_VALUES_INIT;
        const raftcore_status status = raftcore_host_metric_values(slot->host, &values, &error);
        show_metric_values(&values);
        return status;
    }
    return run_call(slot, group, call, ms, words);
}

int main(int count, char **arguments)
{
    static char line[1 << 15];
    waits = count > 1 && IS(arguments[1], "blocking");
    sem_init(&has_answer, 0, 0);
    while (fgets(line, sizeof line, stdin) != NULL) {
        char *words[32] = {strtok(line, " \n")};
        for (int i = 1; i < 31 && words[i - 1] != NULL; i++) words[i] = strtok(NULL, " \n");
        const raftcore_status status =
            run(&slots[NUMBER(words[1])], words[0], NUMBER(words[2]), words + 3);
        show_bytes(buffer.data, buffer.len);
        raftcore_buffer_free(&buffer);
        reply(status, error.detail, error.message);
    }
    return 0;
}
