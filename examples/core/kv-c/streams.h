/* streams.h: GET /stream, an endless response in which one node sends its messages to another. A
 * batch of messages then costs one write instead of a request and a response. While there is no
 * stream, messages are sent by POST. */
#ifndef STREAMS_H
#define STREAMS_H

#include "kv.h"

/* The sending end of a message stream. It writes the HTTP response to another member's GET /stream
 * request. `on_broken` is called when the connection is closed. The caller must still free the
 * writer afterwards. */
struct stream_writer;
typedef void (*stream_broken_fn)(void *arg);
struct stream_writer *stream_writer_new(struct evhttp_request *http, stream_broken_fn on_broken,
	void *arg);
void stream_writer_free(struct stream_writer *s);
/* Sends the bytes in `frames` and leaves that buffer empty. */
void stream_writer_send(struct stream_writer *s, struct evbuffer *frames);
size_t stream_writer_unsent(const struct stream_writer *s); /* bytes that are not sent yet */

/* The receiving end of a message stream. It requests the stream from another node, and reopens the
 * stream when it breaks. */
struct stream_reader;
struct stream_reader *stream_reader_new(struct kv *kv, uint64_t from, const char *url);
void stream_reader_free(struct stream_reader *s);
void stream_reader_tick(struct stream_reader *s);

#endif
