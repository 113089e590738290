/* The clients' requests that wait for an answer.
 *
 * A write waits until the log entry with its serial number is applied on this node. A read waits
 * until the leader has confirmed a read index and that index is applied. Reads that arrive while a
 * read index request is in flight share the next request. A thousand reads thus need only one round
 * of heartbeats. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "node.h"

#define RETRY_TICKS 3

struct request {
	TAILQ_ENTRY(request) link;
	struct evhttp_request *http;
	uint64_t deadline_ms;
	uint64_t serial;     /* identifies a write's log entry, or a read's read index request */
	bool confirmed;      /* for reads: whether `read_index` is known */
	uint64_t read_index; /* for reads: the index that must be applied before responding */
	uint64_t term;       /* for writes: the term in which the write was proposed */
	size_t len;
	uint8_t bytes[]; /* for reads: the key; for writes that may be retried: the entry */
};

TAILQ_HEAD(request_list, request);

struct requests {
	struct kv *kv;
	/* The waiting writes and reads, each in order of arrival. That is also the order of their
	 * deadlines, and nearly the order in which they are answered. */
	struct request_list writes, reads;
	size_t write_count, read_count;
	uint64_t next_serial;
	/* The number of the next read index request, and of the last one that was sent. */
	uint64_t next_read_request, last_read_request;
	bool is_requested; /* the last read index request has no response yet */
	unsigned read_request_ticks;
};

struct requests *requests_new(struct kv *kv)
{
	struct requests *r = xmalloc(sizeof *r);
	r->kv = kv;
	TAILQ_INIT(&r->writes);
	TAILQ_INIT(&r->reads);
	/* Start the write and read counters at random values, so that numbers from before a restart are
	 * not reused: see PROTOCOL.md. */
	r->next_serial = random_u64();
	/* read request numbers are compared with < and >, so they must not wrap */
	r->next_read_request = random_u64() >> 1;
	return r;
}

void requests_free(struct requests *r) { free(r); }

bool requests_full(const struct requests *r)
{
	return r->write_count + r->read_count >= r->kv->options.max_pending;
}

void requests_count(const struct requests *r, size_t *writes, size_t *reads)
{
	*writes = r->write_count;
	*reads = r->read_count;
}

uint64_t requests_next_serial(struct requests *r) { return r->next_serial++; }

static struct request *new_request(struct requests *r, struct evhttp_request *http,
	struct view bytes)
{
	struct request *q = xmalloc(sizeof *q + bytes.len);
	q->http = http;
	q->deadline_ms = now_ms() + r->kv->options.timeout_ms;
	q->len = bytes.len;
	if (bytes.len)
		memcpy(q->bytes, bytes.data, bytes.len);
	return q;
}

static void drop_write(struct requests *r, struct request *q)
{
	TAILQ_REMOVE(&r->writes, q, link);
	r->write_count--;
	free(q);
}

static void drop_read(struct requests *r, struct request *q)
{
	TAILQ_REMOVE(&r->reads, q, link);
	r->read_count--;
	free(q);
}

/* ---- writes */

void requests_await_write(struct requests *r, struct evhttp_request *http, uint64_t serial,
	struct view entry)
{
	struct request *q = new_request(r, http, entry);
	q->serial = serial;
	q->term = r->kv->node->term;
	TAILQ_INSERT_TAIL(&r->writes, q, link);
	r->write_count++;
}

void requests_write_applied(struct requests *r, uint64_t serial, uint64_t index)
{
	struct request *q;
	/* Writes are applied nearly in their order of arrival, so this linear search ends early. */
	TAILQ_FOREACH(q, &r->writes, link)
	{
		if (q->serial != serial)
			continue;
		char text[24];
		snprintf(text, sizeof text, "%" PRIu64, index);
		evhttp_add_header(evhttp_request_get_output_headers(q->http), "Raft-Index", text);
		reply(q->http, 204);
		drop_write(r, q);
		return;
	}
}

void requests_new_leader(struct requests *r)
{
	struct request *q;
	TAILQ_FOREACH(q, &r->writes, link)
	{
		if (q->len > 0 && node_propose(r->kv->node, (struct view){ q->bytes, q->len }, NULL, 0))
			q->term = r->kv->node->term;
	}
}

void requests_term_applied(struct requests *r, uint64_t term)
{
	for (struct request *q = TAILQ_FIRST(&r->writes), *next; q; q = next) {
		next = TAILQ_NEXT(q, link);
		if (q->term >= term)
			continue;
		reply_not_now(r->kv, q->http, "unknown",
			"outcome unknown: the leader changed, the write may be lost with the old one");
		drop_write(r, q);
	}
}

/* ---- reads */

/* Sends a read index request. A request may be lost when the leader changes, so this function is
 * called again if no response arrives within some ticks. The response to the new request also
 * confirms the reads that waited for the lost one. */
static void request_read_index(struct requests *r)
{
	struct buffer context = { 0 };
	put_u64(&context, r->next_read_request);
	r->last_read_request = r->next_read_request++;
	r->read_request_ticks = 0;
	r->is_requested = true;
	node_read_index(r->kv->node, (struct view){ context.data, context.len });
	buffer_free(&context);
}

void requests_await_read(struct requests *r, struct evhttp_request *http, struct view key)
{
	struct request *q = new_request(r, http, key);
	q->serial = r->next_read_request;
	TAILQ_INSERT_TAIL(&r->reads, q, link);
	r->read_count++;
	if (!r->is_requested)
		request_read_index(r);
}

void requests_read_confirmed(struct requests *r, struct view context, uint64_t index)
{
	struct reader reader = reader_of(context);
	uint64_t number = take_u64(&reader);
	struct request *q;
	bool more = false;
	/* Ignore a response to a read request that this process has not sent yet. It answers a request
	 * from before a restart, so its read index is stale. */
	if (number > r->last_read_request)
		return;
	TAILQ_FOREACH(q, &r->reads, link)
	{
		if (!q->confirmed && q->serial <= number) {
			q->confirmed = true;
			q->read_index = index;
		}
		more = more || !q->confirmed;
	}
	if (number == r->last_read_request)
		r->is_requested = false;
	if (more && !r->is_requested)
		request_read_index(r);
}

void requests_applied(struct requests *r, uint64_t index)
{
	struct request *q;
	while ((q = TAILQ_FIRST(&r->reads)) && q->confirmed && q->read_index <= index) {
		reply_value(r->kv, q->http, (struct view){ q->bytes, q->len });
		drop_read(r, q);
	}
}

/* ---- time */

void requests_tick(struct requests *r)
{
	uint64_t now = now_ms();
	struct request *q;
	char why[400];
	while ((q = TAILQ_FIRST(&r->writes)) && q->deadline_ms <= now) {
		const char *reason = node_unavailable(r->kv->node);
		snprintf(why, sizeof why, "outcome unknown: not applied within %" PRIu64 " ms%s%s",
			r->kv->options.timeout_ms, reason ? ": " : "", reason ? reason : "");
		reply_not_now(r->kv, q->http, "unknown", why);
		drop_write(r, q);
	}
	while ((q = TAILQ_FIRST(&r->reads)) && q->deadline_ms <= now) {
		snprintf(why, sizeof why, "no leader confirmed the read within %" PRIu64 " ms",
			r->kv->options.timeout_ms);
		reply_not_now(r->kv, q->http, NULL, why);
		drop_read(r, q);
	}
	if (r->is_requested && ++r->read_request_ticks >= RETRY_TICKS) {
		r->is_requested = false;
		TAILQ_FOREACH(q, &r->reads, link)
		{
			if (!q->confirmed) {
				request_read_index(r);
				break;
			}
		}
	}
}

void requests_answer_all(struct requests *r, const char *why)
{
	struct request *q;
	char text[200];
	snprintf(text, sizeof text, "outcome unknown: %s", why);
	while ((q = TAILQ_FIRST(&r->writes))) {
		reply_not_now(r->kv, q->http, "unknown", text);
		drop_write(r, q);
	}
	while ((q = TAILQ_FIRST(&r->reads))) {
		reply_not_now(r->kv, q->http, NULL, why);
		drop_read(r, q);
	}
}
