#include "shim.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

/* Go functions that callbacks.go and backup.go export to C. */
extern void raftcoreHostApply(uint64_t machine, raftcore_commands *commands,
                              raftcore_applied *applied);
extern raftcore_slice raftcoreHostQuery(uint64_t machine, uint8_t *query, size_t len,
                                        raftcore_output *answer);
extern int32_t raftcoreHostSave(uint64_t machine, raftcore_output *output);
extern int32_t raftcoreHostRestore(uint64_t machine, raftcore_input *input);
extern uint64_t raftcoreHostFreeze(uint64_t machine);
extern uint64_t raftcoreHostFreezeDigest(uint64_t machine);
extern int32_t raftcoreHostSaveFrozen(uint64_t frozen, raftcore_output *output);
extern int32_t raftcoreHostPersist(uint64_t machine, uint8_t *mark, size_t len);
extern int32_t raftcoreHostPersisted(uint64_t machine, raftcore_output *mark);
extern uint64_t raftcoreHostNextDeadline(uint64_t machine);
extern int32_t raftcoreHostOnDeadline(uint64_t machine, raftcore_command *at);
extern int32_t raftcoreHostOnVersion(uint64_t machine, uint32_t version);
extern int32_t raftcoreHostStateDigest(uint64_t machine, raftcore_output *output);
extern int32_t raftcoreHostSink(uint64_t sink, uint8_t *data, size_t len);
extern int32_t raftcoreHostSource(uint64_t source, uint8_t *buffer, size_t size, size_t *len);
extern void raftcoreHostRead(uint64_t reader);
extern void raftcoreHostEvent(uint64_t events, raftcore_event *event);
extern void raftcoreHostRelease(uint64_t handle);

/* ---- Answers */

struct rh_queue {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    /* One buffer collects new results while Go reads the other. */
    struct buffer {
        uint8_t *data;
        size_t len, capacity;
    } next, taken;
    rh_slot **slots;
    size_t slot_count;
    int is_closed, is_waiting;
};

rh_queue *rh_queue_new(void)
{
    rh_queue *queue = calloc(1, sizeof *queue);
    if (queue == NULL) return NULL;
    pthread_mutex_init(&queue->lock, NULL);
    pthread_cond_init(&queue->changed, NULL);
    return queue;
}

rh_slot *rh_slot_new(rh_queue *queue, uint64_t number)
{
    rh_slot **slots = realloc(queue->slots, (queue->slot_count + 1) * sizeof *slots);
    if (slots == NULL) return NULL;
    queue->slots = slots;
    rh_slot *slot = malloc(sizeof *slot);
    if (slot == NULL) return NULL;
    *slot = (rh_slot){RAFTCORE_ERROR_INIT, queue, number};
    slots[queue->slot_count++] = slot;
    return slot;
}

static uint8_t *put(uint8_t *to, const void *from, size_t len)
{
    if (len > 0) memcpy(to, from, len);
    return to + len;
}

static void push(const rh_slot *slot, const raftcore_answer *answer, uint64_t value,
                 raftcore_session *session)
{
    rh_queue *queue = slot->queue;
    const rh_answer head = {slot->number, value, session, answer->data.len,
                            strlen(answer->message), answer->silent.count, answer->status,
                            answer->detail};
    size_t len = sizeof head + head.data_len + head.message_len + head.silent_count * 8;
    len = (len + 7) & ~(size_t)7;
    pthread_mutex_lock(&queue->lock);
    struct buffer *next = &queue->next;
    if (next->len + len > next->capacity) {
        next->capacity = 2 * (next->len + len) + 4096;
        next->data = realloc(next->data, next->capacity);
        if (next->data == NULL) abort(); /* out of memory: abort, like the Rust library */
    }
    uint8_t *to = put(next->data + next->len, &head, sizeof head);
    to = put(to, answer->data.data, head.data_len);
    to = put(to, answer->message, head.message_len);
    put(to, answer->silent.items, head.silent_count * 8);
    next->len += len;
    int is_waiting = queue->is_waiting;
    queue->is_waiting = 0;
    pthread_mutex_unlock(&queue->lock);
    if (is_waiting) pthread_cond_signal(&queue->changed);
}

void rh_answered(void *user_data, const raftcore_answer *answer)
{
    push(user_data, answer, 0, NULL);
}

void rh_number_answered(void *user_data, const raftcore_answer *answer, uint64_t number)
{
    push(user_data, answer, number, NULL);
}

void rh_session_opened(void *user_data, const raftcore_answer *answer, raftcore_session *session)
{
    push(user_data, answer, 0, session);
}

void rh_verified(void *user_data, const raftcore_answer *answer, const raftcore_verification *found)
{
    raftcore_answer packed = *answer;
    if (found != NULL) {
        packed.data.data = (const uint8_t *)found->differing.items;
        packed.data.len = found->differing.count * sizeof *found->differing.items;
        packed.silent = found->silent;
    }
    rh_number_answered(user_data, &packed, found != NULL ? found->index : 0);
}

size_t rh_queue_take(rh_queue *queue, int32_t waits, const uint8_t **batch)
{
    pthread_mutex_lock(&queue->lock);
    while (waits && queue->next.len == 0 && !queue->is_closed) {
        queue->is_waiting = 1;
        pthread_cond_wait(&queue->changed, &queue->lock);
    }
    struct buffer taken = queue->next;
    queue->next = queue->taken;
    queue->next.len = 0;
    queue->taken = taken;
    pthread_mutex_unlock(&queue->lock);
    *batch = taken.data;
    return taken.len;
}

void rh_queue_close(rh_queue *queue)
{
    pthread_mutex_lock(&queue->lock);
    queue->is_closed = 1;
    /* Signal while holding the lock, because the Go side frees the queue as soon as it sees
     * is_closed. */
    pthread_cond_signal(&queue->changed);
    pthread_mutex_unlock(&queue->lock);
}

void rh_queue_free(rh_queue *queue)
{
    for (size_t i = 0; i < queue->slot_count; i++) free(queue->slots[i]);
    free(queue->slots);
    free(queue->next.data);
    free(queue->taken.data);
    pthread_cond_destroy(&queue->changed);
    pthread_mutex_destroy(&queue->lock);
    free(queue);
}

/* ---- Calls */

static _Thread_local int32_t inside;

int32_t rh_is_inside(void)
{
    return inside;
}

void rh_add_inside(int32_t change)
{
    inside += change;
}

int32_t rh_propose(raftcore_group *group, const uint8_t *data, size_t len, uint32_t timeout_ms,
                   rh_slot *slot)
{
    return raftcore_group_propose_async(group, data, len, timeout_ms, rh_answered, slot,
                                        &slot->error);
}

void rh_submit(rh_request *requests, size_t count, const uint8_t *data)
{
    raftcore_error error = RAFTCORE_ERROR_INIT;
    for (rh_request *one = requests; one < requests + count; one++) {
        rh_slot *slot = (rh_slot *)one->slot;
        int32_t status = (one->is_read ? raftcore_group_read_async : raftcore_group_propose_async)(
            (raftcore_group *)one->group, one->len > 0 ? data + one->offset : NULL, one->len,
            one->timeout_ms, rh_answered, slot, &error);
        if (one->is_read) one->number = raftcore_binding_take_call();
        if (status != RAFTCORE_OK)
            rh_answered(slot, &(raftcore_answer){.status = status, .message = error.message});
    }
}

int32_t rh_propose_once(raftcore_group *group, const uint8_t *id, size_t id_len,
                        const uint8_t *data, size_t len, uint32_t timeout_ms, rh_slot *slot)
{
    return raftcore_group_propose_once_async(group, id, id_len, data, len, timeout_ms,
                                             rh_answered, slot, &slot->error);
}

int32_t rh_session_propose(raftcore_session *session, const uint8_t *data, size_t len,
                           uint64_t *number, rh_slot *slot)
{
    return raftcore_session_propose_async(session, data, len, number, rh_answered, slot,
                                          &slot->error);
}

int32_t rh_session_repeat(raftcore_session *session, uint64_t number, const uint8_t *data,
                          size_t len, rh_slot *slot)
{
    return raftcore_session_repeat_async(session, number, data, len, rh_answered, slot,
                                         &slot->error);
}

/* ---- Streams */

int32_t rh_output_write(raftcore_output *output, const uint8_t *data, size_t len,
                        raftcore_error *error)
{
    return raftcore_output_write(output, data, len, error);
}

int32_t rh_input_read(raftcore_input *input, uint8_t *buffer, size_t size, size_t *len,
                      raftcore_error *error)
{
    return raftcore_input_read(input, buffer, size, len, error);
}

/* ---- Callbacks. user_data is a cgo handle */

#define HANDLE(user_data) ((uint64_t)(uintptr_t)(user_data))

static void apply(void *user_data, const raftcore_commands *commands, raftcore_applied *applied)
{
    inside++;
    raftcoreHostApply(HANDLE(user_data), (raftcore_commands *)commands, applied);
    inside--;
}

static void query(void *user_data, raftcore_slice about, raftcore_output *answer)
{
    inside++;
    raftcore_slice unwritten =
        raftcoreHostQuery(HANDLE(user_data), (uint8_t *)about.data, about.len, answer);
    inside--;
    raftcore_output_write(answer, unwritten.data, unwritten.len, NULL);
}

static raftcore_status save(void *user_data, raftcore_output *output)
{
    inside++;
    raftcore_status status = raftcoreHostSave(HANDLE(user_data), output);
    inside--;
    return status;
}

static raftcore_status restore(void *user_data, raftcore_input *input)
{
    inside++;
    raftcore_status status = raftcoreHostRestore(HANDLE(user_data), input);
    inside--;
    return status;
}

static void *freeze(void *user_data)
{
    inside++;
    void *frozen = (void *)(uintptr_t)raftcoreHostFreeze(HANDLE(user_data));
    inside--;
    return frozen;
}

static void *freeze_digest(void *user_data)
{
    inside++;
    void *frozen = (void *)(uintptr_t)raftcoreHostFreezeDigest(HANDLE(user_data));
    inside--;
    return frozen;
}

static raftcore_status save_frozen(void *frozen, raftcore_output *output)
{
    inside++;
    raftcore_status status = raftcoreHostSaveFrozen(HANDLE(frozen), output);
    inside--;
    return status;
}

static raftcore_status persist(void *user_data, raftcore_slice mark)
{
    inside++;
    raftcore_status status =
        raftcoreHostPersist(HANDLE(user_data), (uint8_t *)mark.data, mark.len);
    inside--;
    return status;
}

static raftcore_status persisted(void *user_data, raftcore_output *mark)
{
    inside++;
    raftcore_status status = raftcoreHostPersisted(HANDLE(user_data), mark);
    inside--;
    return status;
}

static uint64_t next_deadline(void *user_data)
{
    inside++;
    uint64_t time_us = raftcoreHostNextDeadline(HANDLE(user_data));
    inside--;
    return time_us;
}

static raftcore_status on_deadline(void *user_data, const raftcore_command *at)
{
    inside++;
    raftcore_status status = raftcoreHostOnDeadline(HANDLE(user_data), (raftcore_command *)at);
    inside--;
    return status;
}

static raftcore_status on_version(void *user_data, uint32_t version)
{
    inside++;
    raftcore_status status = raftcoreHostOnVersion(HANDLE(user_data), version);
    inside--;
    return status;
}

static raftcore_status state_digest(void *user_data, raftcore_output *output)
{
    inside++;
    raftcore_status status = raftcoreHostStateDigest(HANDLE(user_data), output);
    inside--;
    return status;
}

/* The answer parameter is unused: a Go read function keeps its result in Go memory. */
static void run_reader(void *user_data, raftcore_output *answer)
{
    (void)answer;
    inside++;
    raftcoreHostRead(HANDLE(user_data));
    inside--;
}

static void release(void *user_data)
{
    raftcoreHostRelease(HANDLE(user_data));
}

static void happened(void *user_data, const raftcore_event *event)
{
    inside++;
    raftcoreHostEvent(HANDLE(user_data), (raftcore_event *)event);
    inside--;
}

void rh_set_events(raftcore_host_options *options, uint64_t events)
{
    options->on_event = happened;
    options->event_user_data = (void *)(uintptr_t)events;
    options->event_finalizer = release;
}

void rh_set_machine(raftcore_state_machine *table, uint64_t machine, int32_t is_durable,
                    int32_t has_timers, int32_t has_digest)
{
    *table = (raftcore_state_machine)RAFTCORE_STATE_MACHINE_INIT;
    table->user_data = (void *)(uintptr_t)machine;
    table->apply_many = apply;
    table->read = query;
    table->save = save;
    table->restore = restore;
    table->finalizer = release;
    table->freeze = freeze;
    table->save_frozen = save_frozen;
    table->free_frozen = release;
    table->on_version = on_version;
    if (has_digest) table->state_digest = state_digest;
    table->freeze_digest = freeze_digest;
    if (is_durable) {
        table->persist = persist;
        table->persisted = persisted;
    }
    if (has_timers) {
        table->next_deadline = next_deadline;
        table->on_deadline = on_deadline;
    }
}

/* ---- Reads. A local read uses a temporary group handle, which is freed here and not by Go. */

int32_t rh_read(raftcore_group *group, rh_locality locality, const uint8_t *data, size_t len,
                uint32_t timeout_ms, rh_slot *slot)
{
    if (locality.is_local) {
        int32_t status = raftcore_group_local(group, locality.min_index, &group, &slot->error);
        if (status != RAFTCORE_OK) return status;
    }
    int32_t status =
        raftcore_group_read_async(group, data, len, timeout_ms, rh_answered, slot, &slot->error);
    if (locality.is_local) raftcore_group_destroy(group);
    return status;
}

int32_t rh_read_fn(raftcore_group *group, rh_locality locality, uint64_t reader,
                   uint32_t timeout_ms, rh_slot *slot)
{
    if (locality.is_local) {
        int32_t status = raftcore_group_local(group, locality.min_index, &group, &slot->error);
        if (status != RAFTCORE_OK) {
            raftcoreHostRelease(reader);
            return status;
        }
    }
    int32_t status =
        raftcore_group_read_fn_async(group, run_reader, (void *)(uintptr_t)reader, release,
                                     timeout_ms, rh_answered, slot, &slot->error);
    if (locality.is_local) raftcore_group_destroy(group);
    return status;
}

/* ---- Backups */

static raftcore_status write_backup(void *user_data, raftcore_slice data)
{
    inside++;
    raftcore_status status = raftcoreHostSink(HANDLE(user_data), (uint8_t *)data.data, data.len);
    inside--;
    return status;
}

static raftcore_status read_backup(void *user_data, void *buffer, size_t size, size_t *len)
{
    inside++;
    raftcore_status status = raftcoreHostSource(HANDLE(user_data), buffer, size, len);
    inside--;
    return status;
}

int32_t rh_backup(raftcore_group *group, rh_locality locality, uint64_t sink, uint32_t timeout_ms,
                  rh_slot *slot)
{
    if (locality.is_local) {
        int32_t status = raftcore_group_local(group, locality.min_index, &group, &slot->error);
        if (status != RAFTCORE_OK) return status;
    }
    int32_t status =
        raftcore_group_backup_async(group, write_backup, (void *)(uintptr_t)sink, timeout_ms,
                                    rh_number_answered, slot, &slot->error);
    if (locality.is_local) raftcore_group_destroy(group);
    return status;
}

int32_t rh_restore_backup(uint64_t source, const char *path, uint64_t id,
                          const raftcore_address *members, size_t count, raftcore_restored *out,
                          raftcore_error *error)
{
    return raftcore_host_restore_backup(read_backup, (void *)(uintptr_t)source, path, id, members,
                                        count, out, error);
}
