/*
 * The C part of the host for Go.
 *
 * Answers to calls come on threads of the host. They gather in a queue, from which Go takes all of
 * them with one call. C keeps no pointer into Go memory.
 */
#ifndef RAFTCORE_GO_HOST_SHIM_H
#define RAFTCORE_GO_HOST_SHIM_H

#ifdef RAFTCORE_CLONE
#include "../../../internal/lib/clone.h"
#else
#include <raftcore_host.h>
#endif

typedef struct rh_queue rh_queue;

/* The destination of a call's result. A slot is reused, by one call at a time. */
typedef struct rh_slot {
    /* The error of the last call that could not start. */
    raftcore_error error;
    /* These never change, so all processors can keep them in their caches. */
    rh_queue *queue;
    uint64_t number;
} rh_slot;

/* A result in a batch. Its data, its message and the ids of the silent hosts follow, and up to
   seven bytes of padding before the next result. */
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

/* Whether a read is local, and the index that it then waits for. */
typedef struct rh_locality {
    uint64_t min_index;
    int32_t is_local;
} rh_locality;

/* A command or a linearizable query in a batch. */
typedef struct rh_request {
    /* A raftcore_group and an rh_slot, as integers: cgo would check each pointer of a batch. */
    uintptr_t group, slot;
    /* The position of the request's data in the bytes of the batch. */
    size_t offset, len;
    uint32_t timeout_ms, is_read;
    /* Output, for a query: the library's id for the call. */
    uint64_t number;
} rh_request;

/* Returns NULL if memory runs out. */
rh_queue *rh_queue_new(void);
rh_slot *rh_slot_new(rh_queue *queue, uint64_t number);
/* Returns the length of the batch of results, which is valid until the next call. If it waits, 0
   means that the queue is closed and empty. */
size_t rh_queue_take(rh_queue *queue, int32_t waits, const uint8_t **batch);
void rh_queue_close(rh_queue *queue);
/* Also frees the slots. */
void rh_queue_free(rh_queue *queue);

/* Whether this thread is in a callback into Go: then it must not wait for the host. */
int32_t rh_is_inside(void);
/* A callback adds 1 at its start and -1 at its end. */
void rh_add_inside(int32_t change);

/* The callbacks of all calls: a raftcore_answer_fn, a raftcore_number_fn and a raftcore_session_fn.
   Their user_data is a slot. */
void rh_answered(void *slot, const raftcore_answer *answer);
void rh_number_answered(void *slot, const raftcore_answer *answer, uint64_t number);
void rh_session_opened(void *slot, const raftcore_answer *answer, raftcore_session *session);
/* A raftcore_verification_fn. The result's value is the index, and its data is the list of hosts
   whose state differs. */
void rh_verified(void *slot, const raftcore_answer *answer, const raftcore_verification *found);

/* Wrappers for the calls that take bytes from Go. Go calls all other functions directly.

   Bytes from Go are passed as uint8_t *, never as void *: for the latter cgo checks the whole
   object around them, which may hold pointers. */
int32_t rh_propose(raftcore_group *group, const uint8_t *data, size_t len, uint32_t timeout_ms,
                   rh_slot *slot);
/* Starts requests in order. Each request gets a result, even if it cannot start. */
void rh_submit(rh_request *requests, size_t count, const uint8_t *data);
int32_t rh_propose_once(raftcore_group *group, const uint8_t *id, size_t id_len,
                        const uint8_t *data, size_t len, uint32_t timeout_ms, rh_slot *slot);
int32_t rh_read(raftcore_group *group, rh_locality locality, const uint8_t *data, size_t len,
                uint32_t timeout_ms, rh_slot *slot);
/* reader is a cgo handle, which is freed also when this fails. */
int32_t rh_read_fn(raftcore_group *group, rh_locality locality, uint64_t reader,
                   uint32_t timeout_ms, rh_slot *slot);
int32_t rh_session_propose(raftcore_session *session, const uint8_t *data, size_t len,
                           uint64_t *number, rh_slot *slot);
int32_t rh_session_repeat(raftcore_session *session, uint64_t number, const uint8_t *data,
                          size_t len, rh_slot *slot);

/* sink and source are cgo handles, which the caller still owns. */
int32_t rh_backup(raftcore_group *group, rh_locality locality, uint64_t sink, uint32_t timeout_ms,
                  rh_slot *slot);
int32_t rh_restore_backup(uint64_t source, const char *path, uint64_t id,
                          const raftcore_address *members, size_t count, raftcore_restored *out,
                          raftcore_error *error);

/* raftcore_output_write and raftcore_input_read, for bytes from Go. */
int32_t rh_output_write(raftcore_output *output, const uint8_t *data, size_t len,
                        raftcore_error *error);
int32_t rh_input_read(raftcore_input *input, uint8_t *buffer, size_t size, size_t *len,
                      raftcore_error *error);

/* Sets the event callback in the options. events is a cgo handle. */
void rh_set_events(raftcore_host_options *options, uint64_t events);
/* Fills the table of a state machine that is behind a cgo handle. */
void rh_set_machine(raftcore_state_machine *table, uint64_t machine, int32_t is_durable,
                    int32_t has_timers, int32_t has_digest);

#endif
