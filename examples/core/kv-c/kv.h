/* kv.h: declarations that the modules of the service share.
 *
 * examples/core/SERVICES.md lists the modules. kv-go and kv-python have the same modules, except
 * for bytes.c.
 *
 * The service runs on one thread, in one libevent loop. Only disk I/O blocks the loop. */
#ifndef KV_H
#define KV_H

#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/http.h>
#include <stdint.h>

#include "bytes.h"
#include "codec.h"
#include "membership.h"
#include "store.h"

#define KV_VERSION "0.1.0"

enum {
	EXIT_STOPPED = 0, /* stopped on request, or removed from the cluster */
	EXIT_BROKEN = 1,  /* a fatal error */
	EXIT_USAGE = 2,
	EXIT_REFUSED = 3, /* the node may not use this data directory */
};

#define ELECTION_TICKS 10
#define HEARTBEAT_TICKS 1
#define SECRET_MAX 256

struct options {
	uint64_t id;
	struct members cluster; /* the members listed in --cluster */
	const char *listen;
	const char *listen_peers; /* if NULL, listen at this node's own URL */
	const char *data;
	const char *cluster_id;
	const char *secret_file;
	char *secret; /* the content of the secret file, or NULL */
	bool join;
	bool force_new_cluster;
	bool verbose;
	uint64_t tick_ms;
	uint64_t timeout_ms;
	uint64_t snapshot_entries;
	uint64_t catch_up_entries;
	uint64_t max_key;
	uint64_t max_value;
	uint64_t max_pending;
	uint64_t max_gap;
	uint64_t max_peer_body;
	uint64_t peer_queue;
};

struct node;
struct peers;
struct requests;
struct relays;

struct kv {
	struct options options;
	char *own_url;
	struct event_base *base;
	struct store *store;
	struct node *node;
	struct peers *peers;
	struct requests *requests;
	struct relays *relays;
	struct evhttp *client_http;
	struct evhttp *peer_http;
	uint64_t started_ms;
	bool stopping;
	int exit_code;
};

/* ---- options.c, main.c */

/* Parses the command line. Returns false, after printing the reason, if the process must exit with
 * *exit_code. */
bool options_parse(struct options *o, int argc, char **argv, int *exit_code);

void options_free(struct options *o);
void kv_log(const struct kv *kv, const char *format, ...) __attribute__((format(printf, 2, 3)));
uint64_t now_ms(void); /* monotonic */
uint64_t unix_ms(void);
struct timeval timeval_of_ms(uint64_t ms);
uint64_t random_u64(void);
void kv_stop(struct kv *kv,
	int exit_code); /* answers pending requests, sends the responses, ends the loop */

/* ---- clients.c, requests.c, status.c */

void clients_on_request(struct evhttp_request *http, void *kv);

/* Sends the response, with the headers and the body that were added to `http`. */
void reply(struct evhttp_request *http, int code);
/* Responds with a one-line text. The connection stays open. */
void reply_text(struct evhttp_request *http, int code, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Responds with 503 and Retry-After, and names the leader if it is known. `outcome` reports the
 * outcome of a request that changes state, such as "refused"; it is NULL for other requests. */
void reply_not_now(const struct kv *kv, struct evhttp_request *http, const char *outcome,
	const char *why);

struct requests *requests_new(struct kv *kv);
void requests_free(struct requests *r); /* all requests must have been answered */
bool requests_full(const struct requests *r);
void requests_count(const struct requests *r, size_t *writes, size_t *reads);
uint64_t requests_next_serial(struct requests *r);
/* Holds an HTTP request until the log entry with this serial number is applied on this node.
 * `entry` is the encoded log entry, which is kept so that it can be proposed again. Proposing again
 * is safe only for a write with a request id, so pass an empty view for other writes. */
void requests_await_write(struct requests *r, struct evhttp_request *http, uint64_t serial,
	struct view entry);
/* Keeps an HTTP request until the read index is confirmed and applied. */
void requests_await_read(struct requests *r, struct evhttp_request *http, struct view key);
void requests_write_applied(struct requests *r, uint64_t serial, uint64_t index);
void requests_read_confirmed(struct requests *r, struct view context, uint64_t index);
/* Call this when the leader changes. Proposals that were forwarded to the previous leader may be
 * lost, so every pending write that has a request id is proposed again. */
void requests_new_leader(struct requests *r);
/* Call this when an entry of the given term is applied. It responds with "outcome unknown" to every
 * pending write that was proposed in an earlier term. Terms in the log never decrease, so all
 * surviving entries of earlier terms have already been applied. */
void requests_term_applied(struct requests *r, uint64_t term);
void requests_applied(struct requests *r,
	uint64_t index); /* everything up to index is applied and durable */
void requests_tick(struct requests *r);
void requests_answer_all(struct requests *r, const char *why); /* called at shutdown */

/* Responds to a read, linearizable or not, with the key's value. */
void reply_value(struct kv *kv, struct evhttp_request *http, struct view key);
void status_reply(struct kv *kv, struct evhttp_request *http);

/* ---- page.c */

void page_reply(struct evhttp_request *http);
struct relays *relays_new(void);
void relays_free(struct relays *r); /* call after freeing the HTTP server */
/* Responds with the status of the member whose id is `of`, or of this node if `of` is NULL. */
void status_reply_of(struct kv *kv, struct evhttp_request *http, const char *of);

/* ---- peers.c, incoming.c */

struct peers *peers_new(struct kv *kv);
void peers_free(struct peers *p);
/* Connects to new members, and disconnects from removed ones. */
void peers_follow(struct peers *p, const struct members *members);
/* Records the URL of a node that has sent a message but is not in this node's member table yet. */
void peers_learn(struct peers *p, uint64_t id, const char *url);
void peers_send(struct peers *p, uint64_t to, bool is_snapshot,
	struct view message);          /* queues a copy of the message */
void peers_flush(struct peers *p); /* sends what is queued */
void peers_tick(struct peers *p);
/* Adds the headers that identify sender and receiver. */
void peers_add_headers(const struct kv *kv, struct evhttp_request *request, uint64_t to,
	const char *url);
uint64_t peers_snapshots_sent(const struct peers *p);
/* Stops this node if a peer's response reports that this node was removed from the cluster. */
void peers_check_removed(struct kv *kv, struct evhttp_request *answer, const char *url);
/* Handles GET /stream from peer `to`. The HTTP response stays open, and carries all further Raft
 * messages for that peer. Returns false if there is no such peer. */
bool peers_stream(struct peers *p, uint64_t to, struct evhttp_request *http);

void incoming_on_request(struct evhttp_request *http, void *kv);
/* Handles complete frames from a stream. Returns false if they are malformed, or the sender is not
 * a member. */
bool incoming_on_frames(struct kv *kv, uint64_t from, struct view frames);

#endif
