/* GET /_/: a web page that shows the cluster's status. This node fetches the other members' status
 * on the browser's behalf. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "node.h"

#define STATUS_TIMEOUT_MS 1000
#define STATUS_BYTES (1 << 20)

/* The bytes of page.html. The Makefile converts that file to page.inc. */
static const uint8_t page[] = {
#include "page.inc"
};

void page_reply(struct evhttp_request *http)
{
	struct evkeyvalq *headers = evhttp_request_get_output_headers(http);
	evhttp_add_header(headers, "Content-Type", "text/html; charset=utf-8");
	evhttp_add_header(headers, "Cache-Control", "no-cache");
	evbuffer_add_reference(evhttp_request_get_output_buffer(http), page, sizeof page, NULL, NULL);
	reply(http, 200);
}

/* A browser's request that waits for another member's status. */
struct relay {
	LIST_ENTRY(relay) link;
	struct kv *kv;
	uint64_t to;
	struct evhttp_request *http;
	struct evhttp_connection *connection; /* NULL if the connection could not be created */
};

LIST_HEAD(relays, relay);

struct relays *relays_new(void)
{
	struct relays *r = xmalloc(sizeof *r);
	LIST_INIT(r);
	return r;
}

static void drop(evutil_socket_t fd, short what, void *arg)
{
	struct relay *r = arg;
	(void)fd, (void)what;
	LIST_REMOVE(r, link);
	if (r->connection)
		evhttp_connection_free(r->connection);
	free(r);
}

/* Frees the relays (status requests forwarded to other members). The browser requests that waited
 * for them were already freed with the HTTP server. */
void relays_free(struct relays *r)
{
	if (!r)
		return;
	while (!LIST_EMPTY(r))
		drop(-1, 0, LIST_FIRST(r));
	free(r);
}

static void on_status(struct evhttp_request *answer, void *arg)
{
	struct relay *r = arg;
	int code = answer ? evhttp_request_get_response_code(answer) : 0;
	char why[80] = "";
	if (code == 200) {
		evhttp_add_header(evhttp_request_get_output_headers(r->http), "Content-Type",
			"application/json");
		evbuffer_add_buffer(evhttp_request_get_output_buffer(r->http),
			evhttp_request_get_input_buffer(answer));
		reply(r->http, 200);
	} else {
		char number[16] = "nothing";
		if (code)
			snprintf(number, sizeof number, "%d", code);
		snprintf(why, sizeof why, "node %" PRIu64 " answers %s", r->to, number);
		reply_not_now(r->kv, r->http, NULL, why);
	}
	/* libevent still uses the connection after this callback returns, so free the connection from a
	 * timer with zero delay. Do not use evhttp_connection_free_on_completion: it would leak a
	 * connection that failed to connect. */
	struct timeval at_once = { 0, 0 };
	event_base_once(r->kv->base, -1, EV_TIMEOUT, drop, r, &at_once);
}

static void fetch_status(struct kv *kv, struct evhttp_request *http,
	const struct member_row *member)
{
	char *host = NULL;
	uint16_t port = 0;
	struct timeval timeout = timeval_of_ms(STATUS_TIMEOUT_MS);
	struct relay *r = xmalloc(sizeof *r);
	struct evhttp_request *request = evhttp_request_new(on_status, r);
	*r = (struct relay){ .kv = kv, .to = member->id, .http = http };
	if (url_parse(member->url, &host, &port))
		r->connection = evhttp_connection_base_new(kv->base, NULL, host, port);
	free(host);
	LIST_INSERT_HEAD(kv->relays, r, link);
	if (!request || !r->connection) {
		if (request)
			evhttp_request_free(request);
		on_status(NULL, r);
		return;
	}
	evhttp_connection_set_timeout_tv(r->connection, &timeout);
	evhttp_connection_set_max_body_size(r->connection, STATUS_BYTES);
	peers_add_headers(kv, request, member->id, member->url);
	if (evhttp_make_request(r->connection, request, EVHTTP_REQ_GET, "/status") != 0)
		on_status(NULL, r); /* libevent has already freed the failed request */
}

void status_reply_of(struct kv *kv, struct evhttp_request *http, const char *of)
{
	uint64_t id = kv->options.id;
	if (of && !parse_u64(of, strlen(of), &id)) {
		reply_text(http, 400, "of= is not a node id");
		return;
	}
	const struct member_row *member = members_find(&kv->node->members, id);
	if (id == kv->options.id)
		status_reply(kv, http);
	else if (member && !member->removed)
		fetch_status(kv, http, member);
	else
		reply_text(http, 404, "no member has the id %" PRIu64, id);
}
