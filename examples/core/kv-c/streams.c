/* Streams messages to the other nodes over long-lived responses. See streams.h. */
#include "streams.h"

#include <event2/bufferevent.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>

#include "node.h"

/* A stream counts as broken after this many ticks without a frame. The sender sends a frame on
 * every tick. */
#define SILENT_TICKS 20
#define PAUSE_TICKS 5   /* ticks to wait before reopening a broken stream */
#define NO_TIMEOUT_S (365 * 24 * 3600)

/* ---- the sending end */

struct stream_writer {
	struct evhttp_request *http;
	stream_broken_fn on_broken;
	void *arg;
	bool broken; /* the connection is being freed */
};

static void on_closed(struct evhttp_connection *connection, void *arg)
{
	struct stream_writer *s = arg;
	(void)connection;
	s->broken = true;
	s->on_broken(s->arg);
}

struct stream_writer *stream_writer_new(struct evhttp_request *http, stream_broken_fn on_broken,
	void *arg)
{
	struct evhttp_connection *connection = evhttp_request_get_connection(http);
	struct stream_writer *s = xmalloc(sizeof *s);
	int yes = 1;
	*s = (struct stream_writer){ http, on_broken, arg, false };
	/* Disable Nagle's algorithm, which would delay small messages. */
	setsockopt(bufferevent_getfd(evhttp_connection_get_bufferevent(connection)), IPPROTO_TCP,
		TCP_NODELAY, &yes, sizeof yes);
	/* disable the timeout, because the receiver of a stream never sends anything */
	evhttp_connection_set_timeout(connection, NO_TIMEOUT_S);
	evhttp_connection_set_closecb(connection, on_closed, s);
	evhttp_add_header(evhttp_request_get_output_headers(http), "Content-Type",
		"application/octet-stream");
	evhttp_send_reply_start(http, 200, NULL);
	return s;
}

void stream_writer_free(struct stream_writer *s)
{
	struct evhttp_connection *connection;
	if (!s)
		return;
	connection = evhttp_request_get_connection(s->http);
	if (!connection) {
		/* the connection is already closed; this call frees the request */
		evhttp_send_reply_end(s->http);
	} else if (!s->broken) {
		evhttp_connection_set_closecb(connection, NULL, NULL);
		evhttp_connection_free(connection); /* also frees the request */
	}
	free(s);
}

void stream_writer_send(struct stream_writer *s, struct evbuffer *frames)
{
	evhttp_send_reply_chunk(s->http, frames);
}

size_t stream_writer_unsent(const struct stream_writer *s)
{
	struct evhttp_connection *connection = evhttp_request_get_connection(s->http);
	return evbuffer_get_length(
		bufferevent_get_output(evhttp_connection_get_bufferevent(connection)));
}

/* ---- the receiving end */

struct stream_reader {
	struct kv *kv;
	uint64_t from;
	char *url;
	struct evhttp_connection *connection;
	struct evhttp_request *request; /* NULL if no request is in flight */
	struct evbuffer *received;      /* the last frame may be incomplete */
	unsigned pause;                 /* ticks until the stream is opened again */
	bool forbidden;                 /* the peer answered the last stream request with 403 */
};

static void close_stream(struct stream_reader *s)
{
	if (s->request)
		evhttp_cancel_request(s->request);
	s->request = NULL;
	s->pause = PAUSE_TICKS;
	evbuffer_drain(s->received, evbuffer_get_length(s->received));
}

/* Returns the total length of the complete frames received. */
static size_t whole_frames(const struct stream_reader *s, bool *too_long)
{
	size_t end = 0, have = evbuffer_get_length(s->received);
	while (have - end >= 4) {
		struct evbuffer_ptr at;
		uint8_t head[4];
		evbuffer_ptr_set(s->received, &at, end, EVBUFFER_PTR_SET);
		evbuffer_copyout_from(s->received, &at, head, sizeof head);
		struct reader r = reader_of((struct view){ head, sizeof head });
		uint32_t len = take_u32(&r);
		*too_long = len > s->kv->options.max_peer_body;
		if (*too_long || have - end - 4 < len)
			break;
		end += 4 + len;
	}
	return end;
}

/* Logs the reason when a peer starts refusing this node's stream requests with status 403. A
 * refused POST would log the same reason, but this node may never send a POST to that peer. */
static void note_forbidden(struct stream_reader *s, struct evhttp_request *answer)
{
	bool forbidden = evhttp_request_get_response_code(answer) == 403;
	if (forbidden && !s->forbidden) {
		char why[160] = "";
		evbuffer_remove(evhttp_request_get_input_buffer(answer), why, sizeof why - 1);
		why[strcspn(why, "\r\n")] = 0;
		kv_log(s->kv, "peer %" PRIu64 " at %s: refuses a stream: %s", s->from, s->url, why);
	}
	s->forbidden = forbidden;
}

static void on_chunk(struct evhttp_request *answer, void *arg)
{
	struct stream_reader *s = arg;
	bool too_long = false;
	note_forbidden(s, answer);
	if (evhttp_request_get_response_code(answer) != 200 || s->kv->stopping)
		return;
	evbuffer_add_buffer(s->received, evhttp_request_get_input_buffer(answer));
	size_t len = whole_frames(s, &too_long);
	struct view frames = { len ? evbuffer_pullup(s->received, (ev_ssize_t)len) : NULL, len };
	if (too_long || !incoming_on_frames(s->kv, s->from, frames))
		close_stream(s);
	else
		evbuffer_drain(s->received, len);
}

/* The stream broke or was refused. */
static void on_end(struct evhttp_request *answer, void *arg)
{
	struct stream_reader *s = arg;
	s->request = NULL;
	close_stream(s);
	if (answer && !s->kv->stopping)
		peers_check_removed(s->kv, answer, s->url);
}

static void open_stream(struct stream_reader *s)
{
	s->request = evhttp_request_new(on_end, s);
	if (!s->request)
		return;
	evhttp_request_set_chunked_cb(s->request, on_chunk);
	peers_add_headers(s->kv, s->request, s->from, s->url);
	if (evhttp_make_request(s->connection, s->request, EVHTTP_REQ_GET, "/stream") != 0) {
		s->request = NULL; /* libevent has already freed the request */
		s->pause = PAUSE_TICKS;
	}
}

struct stream_reader *stream_reader_new(struct kv *kv, uint64_t from, const char *url)
{
	struct stream_reader *s = xmalloc(sizeof *s);
	char *host = NULL;
	uint16_t port = 0;
	struct timeval timeout = timeval_of_ms(kv->options.tick_ms * SILENT_TICKS);
	s->kv = kv;
	s->from = from;
	s->url = xstrdup(url);
	s->received = evbuffer_new();
	if (url_parse(url, &host, &port))
		s->connection = evhttp_connection_base_new(kv->base, NULL, host, port);
	free(host);
	if (!s->received || !s->connection) {
		stream_reader_free(s);
		return NULL;
	}
	evhttp_connection_set_timeout_tv(s->connection, &timeout);
	/* no size limit, because the stream's response never ends */
	evhttp_connection_set_max_body_size(s->connection, -1);
	open_stream(s);
	return s;
}

void stream_reader_free(struct stream_reader *s)
{
	if (!s)
		return;
	if (s->connection)
		evhttp_connection_free(s->connection); /* also frees the request */
	if (s->received)
		evbuffer_free(s->received);
	free(s->url);
	free(s);
}

void stream_reader_tick(struct stream_reader *s)
{
	/* libevent keeps an HTTP chunk in the socket's input buffer until the chunk is complete. To
	 * limit the size of a chunk, close the stream if that buffer grows too large. */
	struct bufferevent *socket = evhttp_connection_get_bufferevent(s->connection);
	size_t unread = evbuffer_get_length(bufferevent_get_input(socket));
	if (s->request && unread > s->kv->options.max_peer_body + 64)
		close_stream(s);
	if (!s->request && (s->pause == 0 || --s->pause == 0))
		open_stream(s);
}
