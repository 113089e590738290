#include "shim.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "_cgo_export.h"

struct node {
    rc_box box;
    raftcore_node *core;
    /* Points to the library's flag that shows whether the node has a Ready. */
    const int32_t *word;
};

static struct node *of(rc_node ref)
{
    return (struct node *)ref;
}

uintptr_t rc_thread(void)
{
    static _Thread_local char mark;
    return (uintptr_t)&mark;
}

raftcore_node *rc_core(rc_node ref)
{
    return of(ref)->core;
}

rc_box *rc_box_of(rc_node ref)
{
    return &of(ref)->box;
}

/* Brings the memory storage up to date. The Go wrapper postpones writes when the application stores
 * a Ready's entries or hard state. It only sets a flag in box.stored for each such part of the
 * Ready. This function performs the flagged writes and clears the flags. */
static int32_t enter(struct node *node)
{
    uint32_t parts = node->box.stored;
    if (parts == 0) return RAFTCORE_OK;
    node->box.stored = 0;
    return raftcore_node_persist_parts(node->core, node->box.ready, parts, &node->box.error);
}

/* Called at the end of each call on a node, to publish in box.has_ready whether there is a Ready.
 * Go may read that flag at any time. */
static int32_t leave(struct node *node, int32_t status)
{
    __atomic_store_n(&node->box.has_ready, __atomic_load_n(node->word, __ATOMIC_ACQUIRE),
                     __ATOMIC_RELEASE);
    return status;
}

rc_node rc_node_new(void)
{
    struct node *node = calloc(1, sizeof *node);
    if (node == NULL) return 0;
    node->box.head = (raftcore_message)RAFTCORE_MESSAGE_INIT;
    node->box.state.struct_size = sizeof node->box.state;
    node->box.proposed.struct_size = sizeof node->box.proposed;
    node->box.error.struct_size = sizeof node->box.error;
    return (rc_node)node;
}

int32_t rc_create(rc_node ref, raftcore_config *config, raftcore_storage *storage)
{
    struct node *node = of(ref);
    int32_t status = raftcore_node_create(config, storage, &node->core, &node->box.error);
    node->box.id = config->id;
    if (status != RAFTCORE_OK) return status;
    status = raftcore_node_ready_word(node->core, &node->word, &node->box.error);
    return status == RAFTCORE_OK ? leave(node, status) : status;
}

void rc_node_close(rc_node ref)
{
    struct node *node = of(ref);
    if (node->core == NULL) return;
    (void)enter(node);
    raftcore_node_destroy(node->core);
    node->core = NULL;
    __atomic_store_n(&node->box.has_ready, 0, __ATOMIC_RELEASE);
}

void rc_node_free(rc_node ref)
{
    rc_node_close(ref);
    free(of(ref));
}

/* A list of C objects whose Go owners were garbage collected. A C thread frees the objects, and
   exits when the list is empty. Freeing a long log takes a while. If a goroutine did this work,
   goroutine leak checks in tests would report that goroutine. */
struct garbage {
    struct garbage *next;
    raftcore_storage *storage;
    raftcore_folder *folder;
    rc_node node;
};

static pthread_mutex_t garbage_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct garbage *garbage;
static int is_freeing;

static void free_garbage(raftcore_storage *storage, raftcore_folder *folder, rc_node node)
{
    raftcore_storage_destroy(storage);
    raftcore_folder_destroy(folder);
    if (node != 0) rc_node_free(node);
}

static void *free_all_garbage(void *unused)
{
    for (;;) {
        pthread_mutex_lock(&garbage_mutex);
        struct garbage *item = garbage;
        garbage = NULL;
        is_freeing = item != NULL;
        pthread_mutex_unlock(&garbage_mutex);
        if (item == NULL) return unused;
        while (item != NULL) {
            struct garbage *next = item->next;
            free_garbage(item->storage, item->folder, item->node);
            free(item);
            item = next;
        }
    }
}

void rc_free_later(raftcore_storage *storage, raftcore_folder *folder, rc_node node)
{
    struct garbage *item = malloc(sizeof *item);
    if (item == NULL) {
        free_garbage(storage, folder, node);
        return;
    }
    item->storage = storage;
    item->folder = folder;
    item->node = node;
    pthread_mutex_lock(&garbage_mutex);
    item->next = garbage;
    garbage = item;
    int must_start = !is_freeing;
    is_freeing = 1;
    pthread_mutex_unlock(&garbage_mutex);
    if (!must_start) return;
    pthread_t thread;
#ifdef _WIN32 /* Windows has no signal masks */
    int failed = pthread_create(&thread, NULL, free_all_garbage, NULL);
#else
    /* Block all signals: the new thread inherits the mask, and only Go's threads may handle
     * signals. */
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int failed = pthread_create(&thread, NULL, free_all_garbage, NULL);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
#endif
    if (failed)
        free_all_garbage(NULL);
    else
        pthread_detach(thread);
}

void rc_log_line(void *user_data, raftcore_log_level level, const char *text, size_t len)
{
    raftcoreGoLog((uint64_t)(uintptr_t)user_data, level, (char *)text, len);
}

void rc_release_handle(void *user_data)
{
    raftcoreGoRelease((uint64_t)(uintptr_t)user_data);
}

int32_t rc_set_log(rc_node ref, int32_t level, uint64_t handle)
{
    struct node *node = of(ref);
    return raftcore_node_set_log(node->core, level, rc_log_line, (void *)(uintptr_t)handle,
                                 rc_release_handle, &node->box.error);
}

int32_t rc_bootstrap(rc_node ref, const uint64_t *ids, const uint64_t *lengths, size_t count,
                     const uint8_t *contexts)
{
    struct node *node = of(ref);
    raftcore_peer *peers = calloc(count + 1, sizeof *peers);
    if (peers == NULL) return RAFTCORE_ERR_OS;
    for (size_t i = 0; i < count; i++) {
        peers[i].id = ids[i];
        peers[i].context.data = contexts;
        peers[i].context.len = lengths[i];
        contexts += lengths[i];
    }
    int32_t status = raftcore_node_bootstrap(node->core, peers, count, &node->box.error);
    free(peers);
    return leave(node, status);
}

int32_t rc_recover_lost_quorum(rc_node ref)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_recover_lost_quorum(node->core, &node->box.error));
}

int32_t rc_tick(rc_node ref)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_tick(node->core, &node->box.error));
}

int32_t rc_tick_quiesced(rc_node ref)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_tick_quiesced(node->core, &node->box.error));
}

int32_t rc_campaign(rc_node ref)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_campaign(node->core, &node->box.error));
}

int32_t rc_step(rc_node ref, const uint8_t *data, size_t len)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_step(node->core, data, len, &node->box.error));
}

/* Fills an array from packed entries. Their data is not copied. */
static void unpack(raftcore_entry *array, const uint8_t *packed, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        rc_head head;
        memcpy(&head, packed, sizeof head);
        packed += sizeof head;
        array[i].term = head.term;
        array[i].index = head.index;
        array[i].kind = head.kind;
        array[i].reserved = 0;
        array[i].data.data = packed;
        array[i].data.len = head.len;
        packed += head.len;
    }
}

int32_t rc_step_kept(rc_node ref, const uint64_t *words, size_t count)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_step_kept(node->core, &node->box.head, words, words + count,
                                               count, &node->box.taken, &node->box.error));
}

int32_t rc_step_plain(rc_node ref)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_step_message(node->core, &node->box.head, &node->box.error));
}

int32_t rc_step_many(rc_node ref, const uint8_t *data, size_t len, const uint64_t *lengths,
                     size_t count, int32_t *statuses)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_step_packed(node->core, data, len, lengths, count, statuses,
                                     &node->box.error));
}

int32_t rc_propose(rc_node ref, const uint8_t *data, size_t len)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_propose(node->core, data, len, &node->box.proposed,
                                             &node->box.error));
}

int32_t rc_propose_kept(rc_node ref, const uint64_t *lengths, size_t count)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_propose_kept(node->core, lengths, count, &node->box.proposed,
                                      &node->box.error));
}

int32_t rc_propose_many(rc_node ref, const uint8_t *data, size_t len, const uint64_t *lengths,
                        size_t count)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_propose_packed(node->core, data, len, lengths, count,
                                                    &node->box.proposed, &node->box.error));
}

int32_t rc_propose_conf_change(rc_node ref, int32_t kind, const uint8_t *data, size_t len)
{
    struct node *node = of(ref);
    int32_t status = raftcore_node_propose_conf_change_entry(
        node->core, kind, data, len, &node->box.proposed, &node->box.error);
    return leave(node, status);
}

int32_t rc_apply_conf_change(rc_node ref, int32_t kind, const uint8_t *data, size_t len,
                             raftcore_conf_state **out)
{
    struct node *node = of(ref);
    raftcore_conf_change *change = NULL;
    int32_t status = raftcore_conf_change_decode(kind, data, len, &change, &node->box.error);
    if (status != RAFTCORE_OK) return status;
    status = raftcore_node_apply_conf_change(node->core, change, out, &node->box.error);
    raftcore_conf_change_destroy(change);
    return leave(node, status);
}

int32_t rc_apply_entry(rc_node ref, uint64_t term, uint64_t index, int32_t kind,
                       const uint8_t *data, size_t len, raftcore_conf_state **out)
{
    struct node *node = of(ref);
    raftcore_entry entry = {.term = term, .index = index, .kind = kind,
                            .data = {.data = data, .len = len}};
    return leave(node, raftcore_node_apply_conf_change_entry(node->core, &entry, out,
                                                             &node->box.error));
}

int32_t rc_read_index(rc_node ref, const uint8_t *data, size_t len)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_read_index(node->core, data, len, &node->box.error));
}

int32_t rc_transfer_leader(rc_node ref, uint64_t to)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_transfer_leader(node->core, to, &node->box.error));
}

int32_t rc_forget_leader(rc_node ref)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_forget_leader(node->core, &node->box.error));
}

int32_t rc_report_unreachable(rc_node ref, uint64_t peer)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_report_unreachable(node->core, peer, &node->box.error));
}

int32_t rc_report_snapshot(rc_node ref, uint64_t peer, int32_t status)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_report_snapshot(node->core, peer, status, &node->box.error));
}

int32_t rc_ready(rc_node ref)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_ready(node->core, &node->box.ready, &node->box.error));
}

int32_t rc_persist(rc_node ref)
{
    struct node *node = of(ref);
    return leave(node, enter(node));
}

/* Set while this thread reads a node's status. The library then asks the storage for its first
 * index, which Go's status does not have. The request must not reach a storage written in Go: as
 * with etcd's raft, the caller may hold that storage's lock. */
static _Thread_local int is_reading_status;

int32_t rc_state(rc_node ref)
{
    struct node *node = of(ref);
    is_reading_status = 1;
    int32_t status = raftcore_node_status(node->core, &node->box.state, NULL);
    is_reading_status = 0;
    return leave(node, status);
}

int32_t rc_advance(rc_node ref)
{
    struct node *node = of(ref);
    int32_t status = enter(node);
    if (status != RAFTCORE_OK) return leave(node, status);
    status = raftcore_node_advance(node->core, node->box.ready, &node->box.error);
    if (status == RAFTCORE_OK) node->box.ready = NULL;
    return leave(node, status);
}

int32_t rc_release(rc_node ref, const raftcore_ready *ready)
{
    struct node *node = of(ref);
    int32_t status = raftcore_node_release(node->core, ready, &node->box.error);
    if (status == RAFTCORE_OK && node->box.ready == ready) node->box.ready = NULL;
    return leave(node, status);
}

int32_t rc_storage_response(rc_node ref, uint64_t number)
{
    struct node *node = of(ref);
    return leave(node, raftcore_node_storage_response(node->core, number, &node->box.error));
}

int32_t rc_details(rc_node ref, raftcore_details **out)
{
    struct node *node = of(ref);
    is_reading_status = 1;
    int32_t status = raftcore_node_details(node->core, out, &node->box.error);
    is_reading_status = 0;
    return leave(node, status);
}

/* ---- a storage written in Go ---- */

static raftcore_status initial_state(void *user_data, raftcore_hard_state *hard_state,
                                     raftcore_conf_state *conf_state, raftcore_error *error)
{
    return raftcoreGoInitialState((uint64_t)(uintptr_t)user_data, hard_state, conf_state, error);
}

static raftcore_status entries(void *user_data, uint64_t low, uint64_t high, uint64_t max_bytes,
                               raftcore_entries *out, raftcore_error *error)
{
    return raftcoreGoEntries((uint64_t)(uintptr_t)user_data, low, high, max_bytes, out, error);
}

static raftcore_status term(void *user_data, uint64_t index, uint64_t *out, raftcore_error *error)
{
    return raftcoreGoTerm((uint64_t)(uintptr_t)user_data, index, out, error);
}

static raftcore_status first_index(void *user_data, uint64_t *out, raftcore_error *error)
{
    if (is_reading_status) return RAFTCORE_ERR_UNAVAILABLE;
    return raftcoreGoFirstIndex((uint64_t)(uintptr_t)user_data, out, error);
}

static raftcore_status last_index(void *user_data, uint64_t *out, raftcore_error *error)
{
    return raftcoreGoLastIndex((uint64_t)(uintptr_t)user_data, out, error);
}

static raftcore_status snapshot(void *user_data, raftcore_snapshot *out, raftcore_error *error)
{
    return raftcoreGoSnapshot((uint64_t)(uintptr_t)user_data, out, error);
}

int32_t rc_storage_callbacks(uint64_t handle, raftcore_storage **out, raftcore_error *error)
{
    raftcore_storage_callbacks table = {
        .struct_size = sizeof table,
        .user_data = (void *)(uintptr_t)handle,
        .initial_state = initial_state,
        .entries = entries,
        .term = term,
        .first_index = first_index,
        .last_index = last_index,
        .snapshot = snapshot,
        .finalizer = rc_release_handle,
    };
    return raftcore_storage_create_callbacks(&table, out, error);
}

/* ---- the memory storage ---- */

int32_t rc_storage_append(raftcore_storage *storage, const uint8_t *packed, size_t count,
                          raftcore_error *error)
{
    raftcore_entry *array = calloc(count + 1, sizeof *array);
    if (array == NULL) return RAFTCORE_ERR_OS;
    unpack(array, packed, count);
    raftcore_entries entries = {.items = array, .count = count, .stride = sizeof *array};
    int32_t status = raftcore_storage_append(storage, &entries, error);
    free(array);
    return status;
}

raftcore_conf_state rc_conf_state(const rc_members *members, const uint64_t *ids)
{
    raftcore_conf_state state = {.struct_size = sizeof state, .auto_leave = members->auto_leave};
    raftcore_ids *lists[4] = {&state.voters, &state.learners, &state.voters_outgoing,
                              &state.learners_next};
    for (size_t i = 0; i < 4; i++) {
        lists[i]->items = ids;
        lists[i]->count = members->counts[i];
        ids += members->counts[i];
    }
    return state;
}

int32_t rc_storage_set_conf_state(raftcore_storage *storage, const rc_members *members,
                                  const uint64_t *ids, raftcore_error *error)
{
    raftcore_conf_state state = rc_conf_state(members, ids);
    return raftcore_storage_set_conf_state(storage, &state, error);
}

int32_t rc_storage_apply_snapshot(raftcore_storage *storage, uint64_t index, uint64_t term,
                                  const rc_members *members, const uint64_t *ids,
                                  const uint8_t *data, size_t len, raftcore_error *error)
{
    raftcore_conf_state state = rc_conf_state(members, ids);
    raftcore_snapshot snapshot = {.struct_size = sizeof snapshot, .index = index, .term = term,
                                  .conf_state = &state, .data = {.data = data, .len = len}};
    return raftcore_storage_apply_snapshot(storage, &snapshot, error);
}

int32_t rc_storage_create_snapshot(raftcore_storage *storage, uint64_t index,
                                   const rc_members *members, const uint64_t *ids,
                                   const uint8_t *data, size_t len, raftcore_snapshot **out,
                                   raftcore_error *error)
{
    raftcore_conf_state state = rc_conf_state(members, ids);
    return raftcore_storage_create_snapshot(storage, index, members->is_null ? NULL : &state, data,
                                            len, out, error);
}
