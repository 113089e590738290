/* codec.h: the encoding of log entries, membership change contexts and snapshots (PROTOCOL.md). */
#ifndef CODEC_H
#define CODEC_H

#include "bytes.h"

#define NODE_ID_MAX ((uint64_t)INT64_MAX)
#define REQUEST_ID_MAX 64
#define REQUEST_ID_WINDOW 65536
#define URL_MAX 512
#define VALUE_MAX 999000000 /* SQLite stores rows of up to 1,000,000,000 bytes */
#if REQUEST_ID_MAX > UINT8_MAX || URL_MAX > UINT16_MAX || VALUE_MAX > UINT32_MAX
#error "a limit does not fit the field that holds its length"
#endif

enum operation { OP_PUT = 1, OP_DELETE = 2 };

/* A log entry: one write to the store. */
struct write {
	uint8_t operation;
	uint64_t origin;
	uint64_t serial;
	struct view request_id; /* empty when the client gave none */
	struct view key;
	struct view value;
};

void write_encode(struct buffer *out, const struct write *w);
bool write_decode(struct view bytes, struct write *w); /* the views point into `bytes` */

/* The data that this service attaches to a membership change as its context. */
struct change {
	uint64_t origin; /* id of the proposing node; 0 in a bootstrap entry */
	uint64_t serial;
	struct view url;
};

void change_encode(struct buffer *out, const struct change *c);
bool change_decode(struct view bytes, struct change *c);

/* A snapshot's data consists of `member` records, then `request_seen` records, then `pair`
 * records. */
struct member {
	uint64_t id;
	bool removed;
	struct view url;
};
struct request_seen {
	uint64_t index;
	struct view id;
};
struct pair {
	struct view key;
	struct view value;
};

/* writes the magic bytes; returns the offset after them */
size_t snapshot_begin(struct buffer *out);
void snapshot_put_member(struct buffer *out, const struct member *m);
void snapshot_put_request(struct buffer *out, const struct request_seen *s);
void snapshot_put_pair(struct buffer *out, const struct pair *p);
void snapshot_end(struct buffer *out, uint32_t crc); /* crc: checksum of all bytes in `out` */

/* Returns true if the snapshot data is valid. The data stores the number of records of each kind.
 * On valid data, a snapshot_take_ function cannot fail if it is called exactly once per record of
 * its kind. */
bool snapshot_check(struct view data);
struct reader snapshot_reader(struct view data); /* skips the magic bytes at the start */
struct member snapshot_take_member(struct reader *r);
struct request_seen snapshot_take_request(struct reader *r);
struct pair snapshot_take_pair(struct reader *r);

#endif
