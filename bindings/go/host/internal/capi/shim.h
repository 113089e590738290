/*
 * The C helper functions of the Go host package.
 *
 * The results of asynchronous calls arrive on the host's threads and are collected in a queue. Go
 * fetches all queued results with one cgo call. C keeps no pointer into Go memory.
 */
#ifndef RAFTCORE_GO_HOST_SHIM_H
#define RAFTCORE_GO_HOST_SHIM_H

#ifdef RAFTCORE_CLONE
#include "../../../internal/lib/clone.h"
#else
#include <raftcore_host.h>
#endif

typedef struct rh_queue rh_queue;

/* Identifies the asynchronous call that a result belongs to. Slots are reused, but each serves only
 * one call at a time. */
typedef struct rh_slot {
    /* The error of the last call that could not start. */
    raftcore_error error;
    /* The next two fields, `queue` and `number`, never change, so every CPU can keep them in its
     * cache. */
    rh_queue *queue;
    uint64_t number;
} rh_slot;

/* The header of one call result in a batch of results. The header is followed by the data, the
   message and the ids of the hosts that did not respond. Up to seven bytes of padding precede the
   next header. */
typedef struct rh_answer {
    uint64_t slot;
    /* The call's return value: a number, or a session that Go must take ownership of. */
    uint64_t value;
    raftcore_session *session;
    uint64_t data_len;
    uint64_t message_len;
    uint64_t silent_count;
    int32_t status;
    int32_t detail;
} rh_answer;

/* Whether a read is local (needs no quorum) and, if so, the command index that must be applied
 * before it runs. */
typedef struct rh_locality {
    uint64_t min_index;
    int32_t is_local;
} rh_locality;

/* A command or a linearizable query in a batch. */
typedef struct rh_request {
    /* Pointers to a raftcore_group and an rh_slot. They are stored as integers because cgo would
     * otherwise check every pointer in a batch. */
    uintptr_t group, slot;
    /* The position of the request's data in the bytes of the batch. */
    size_t offset, len;
    uint32_t timeout_ms, is_read;
    /* Set by rh_submit for a query: the id that the library assigned to the call. */
    uint64_t number;
} rh_request;

/* Returns NULL if memory runs out. */
rh_queue *rh_queue_new(void);
rh_slot *rh_slot_new(rh_queue *queue, uint64_t number);
/* Points *batch to the queued results and returns their length in bytes. The batch is valid until
   the next rh_queue_take. If `waits` is nonzero, the call blocks until there are results, and
   returns 0 only if the queue is closed and empty. */
size_t rh_queue_take(rh_queue *queue, int32_t waits, const uint8_t **batch);
void rh_queue_close(rh_queue *queue);
/* Frees the queue and all its slots. */
void rh_queue_free(rh_queue *queue);

/* Returns nonzero if this thread is running a callback into Go. Such a thread must not wait for the
 * host. */
int32_t rh_is_inside(void);
/* Changes the thread-local counter that rh_is_inside returns. A callback into Go adds 1 when it
 * starts and -1 when it ends. */
void rh_add_inside(int32_t change);

/* The completion callbacks of asynchronous calls, of the types raftcore_answer_fn,
   raftcore_number_fn and raftcore_session_fn. Their user_data is an rh_slot. */
void rh_answered(void *slot, const raftcore_answer *answer);
void rh_number_answered(void *slot, const raftcore_answer *answer, uint64_t number);
void rh_session_opened(void *slot, const raftcore_answer *answer, raftcore_session *session);
/* The completion callback for a comparison of the members' states (a raftcore_verification_fn). It
   queues an rh_answer whose value is the verified index, and whose data lists the hosts with a
   differing state. */
void rh_verified(void *slot, const raftcore_answer *answer, const raftcore_verification *found);

/* Wrappers for the library functions that take bytes from Go. All other library functions need no
 * wrapper, and Go calls them directly.

   Bytes from Go are passed as uint8_t *, never as void *. For a void * argument, cgo checks the
   whole Go object that contains the bytes, and that object may hold pointers. */
int32_t rh_propose(raftcore_group *group, const uint8_t *data, size_t len, uint32_t timeout_ms,
                   rh_slot *slot);
/* Starts requests in order. Each request gets a result, even if it cannot start. */
void rh_submit(rh_request *requests, size_t count, const uint8_t *data);
int32_t rh_propose_once(raftcore_group *group, const uint8_t *id, size_t id_len,
                        const uint8_t *data, size_t len, uint32_t timeout_ms, rh_slot *slot);
int32_t rh_read(raftcore_group *group, rh_locality locality, const uint8_t *data, size_t len,
                uint32_t timeout_ms, rh_slot *slot);
/* Starts a read that runs a Go function. reader is the function's cgo handle, which is freed even
 * if this call fails. */
int32_t rh_read_fn(raftcore_group *group, rh_locality locality, uint64_t reader,
                   uint32_t timeout_ms, rh_slot *slot);
int32_t rh_session_propose(raftcore_session *session, const uint8_t *data, size_t len,
                           uint64_t *number, rh_slot *slot);
int32_t rh_session_repeat(raftcore_session *session, uint64_t number, const uint8_t *data,
                          size_t len, rh_slot *slot);

/* The sink of rh_backup and the source of rh_restore_backup are cgo handles. The caller keeps
 * ownership of them. */
int32_t rh_backup(raftcore_group *group, rh_locality locality, uint64_t sink, uint32_t timeout_ms,
                  rh_slot *slot);
int32_t rh_restore_backup(uint64_t source, const char *path, uint64_t id,
                          const raftcore_address *members, size_t count, raftcore_restored *out,
                          raftcore_error *error);

/* Wrappers of raftcore_output_write and raftcore_input_read that accept Go byte slices. */
int32_t rh_output_write(raftcore_output *output, const uint8_t *data, size_t len,
                        raftcore_error *error);
int32_t rh_input_read(raftcore_input *input, uint8_t *buffer, size_t size, size_t *len,
                      raftcore_error *error);

/* Sets the event callback in the options. events is a cgo handle. */
void rh_set_events(raftcore_host_options *options, uint64_t events);
/* Fills a callback table for a Go state machine. machine is the state machine's cgo handle. */
void rh_set_machine(raftcore_state_machine *table, uint64_t machine, int32_t is_durable,
                    int32_t has_timers, int32_t has_digest);

#endif
