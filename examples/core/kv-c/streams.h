/* streams.h: GET /stream, an endless response in which one node sends its messages to another. A
 * batch of messages then costs one write instead of a request and a response. While there is no
 * stream, messages are sent by POST. */
#ifndef STREAMS_H
#define STREAMS_H

#include "kv.h"

/* The sending end of a stream: the response to a member's GET /stream. `on_broken` is called when
 * the connection is closed. The writer must still be freed then. */
struct stream_writer;
typedef void (*stream_broken_fn)(void *arg);
struct stream_writer *stream_writer_new(struct evhttp_request *http, stream_broken_fn on_broken,
	void *arg);
void stream_writer_free(struct stream_writer *s);
void stream_writer_send(struct stream_writer *s, struct evbuffer *frames); /* takes the bytes */
size_t stream_writer_unsent(const struct stream_writer *s); /* bytes that are not sent yet */

/* The receiving end of a stream: requests it from another node, and again when it breaks. */
struct stream_reader;
struct stream_reader *stream_reader_new(struct kv *kv, uint64_t from, const char *url);
void stream_reader_free(struct stream_reader *s);
void stream_reader_tick(struct stream_reader *s);

#endif
