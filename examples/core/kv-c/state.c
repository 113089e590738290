/* The applied state (members, remembered request ids and keys), and snapshots of that state.
 * kv-c stores the state in the node's SQLite file. */
#include "store_impl.h"

#include <stdlib.h>

/* ---- reading */

bool state_read_members(struct store *s, store_member_fn fn, void *arg)
{
	store_fresh(s);
	sqlite3_stmt *st = s->statements[READ_MEMBERS];
	while (store_row(s, READ_MEMBERS)) {
		struct member m = { store_column_number(st, 0), store_column_number(st, 1) != 0,
			store_column_bytes(st, 2) };
		fn(arg, &m);
	}
	store_finish(s, READ_MEMBERS);
	return !s->failed;
}

enum store_found state_get(struct store *s, struct view key, struct buffer *value)
{
	store_fresh(s);
	store_bind_bytes(s, GET, 1, key);
	bool found = store_row(s, GET);
	if (found)
		put_bytes(value, store_column_bytes(s->statements[GET], 0));
	store_finish(s, GET);
	return s->failed ? STORE_UNREADABLE : found ? STORE_FOUND : STORE_ABSENT;
}

uint64_t state_count(const struct store *s) { return s->keys; }

/* ---- dumping the whole state for a snapshot */

struct dump {
	struct store *reader;
	struct buffer data;
	uint32_t crc; /* checksum of the first `summed` bytes of `data` */
	size_t summed;
	uint64_t left; /* number of keys not yet read into the snapshot */
};

static void dump_request(struct buffer *out, sqlite3_stmt *st)
{
	struct request_seen r = { store_column_number(st, 0), store_column_bytes(st, 1) };
	snapshot_put_request(out, &r);
}

static void dump_member(struct buffer *out, sqlite3_stmt *st)
{
	struct member m = { store_column_number(st, 0), store_column_number(st, 1) != 0,
		store_column_bytes(st, 2) };
	snapshot_put_member(out, &m);
}

static void dump_table(struct store *s, enum statement which, struct buffer *out,
	void (*put)(struct buffer *, sqlite3_stmt *))
{
	size_t count_at = out->len;
	uint32_t count = 0;
	put_u32(out, 0);
	for (; store_row(s, which); count++)
		put(out, s->statements[which]);
	store_finish(s, which);
	set_u32(out, count_at, count);
}

static void add_to_crc(struct dump *d)
{
	d->crc = crc32_add(d->crc, (struct view){ d->data.data + d->summed, d->data.len - d->summed });
	d->summed = d->data.len;
}

/* Starts dumping the state for a snapshot. The members and the request ids are few, so they are all
 * read here. dump_step then reads the keys in batches. */
struct dump *dump_new(struct store *s)
{
	struct store *reader = store_open_reader(s);
	if (!reader)
		return NULL;
	struct dump *d = xmalloc(sizeof *d);
	d->reader = reader;
	d->left = s->keys;
	snapshot_begin(&d->data);
	dump_table(reader, READ_MEMBERS, &d->data, dump_member);
	dump_table(reader, READ_REQUESTS, &d->data, dump_request);
	put_u64(&d->data, d->left);
	return d;
}

enum dump_result dump_step(struct dump *d, size_t bytes)
{
	sqlite3_stmt *st = d->reader->statements[READ_PAIRS];
	size_t start = d->data.len;
	while (d->left > 0 && d->data.len - start < bytes && store_row(d->reader, READ_PAIRS)) {
		struct pair p = { store_column_bytes(st, 0), store_column_bytes(st, 1) };
		snapshot_put_pair(&d->data, &p);
		d->left--;
	}
	add_to_crc(d);
	if (d->reader->failed)
		return DUMP_FAILED;
	if (d->left > 0 && d->data.len - start >= bytes)
		return DUMP_MORE;
	if (d->left > 0 || store_row(d->reader, READ_PAIRS)) {
		store_contradiction(d->reader,
			"the number of keys in the database differs from the recorded key count");
		return DUMP_FAILED;
	}
	snapshot_end(&d->data, d->crc);
	return DUMP_DONE;
}

struct view dump_data(const struct dump *d) { return (struct view){ d->data.data, d->data.len }; }

const char *dump_error(const struct dump *d) { return store_error(d->reader); }

void dump_free(struct dump *d)
{
	if (!d)
		return;
	store_close(d->reader);
	buffer_free(&d->data);
	free(d);
}

/* ---- changing */

void state_set_member(struct store *s, const struct member *m)
{
	if (s->failed)
		return;
	store_bind_number(s, SET_MEMBER, 1, m->id);
	store_bind_number(s, SET_MEMBER, 2, m->removed);
	store_bind_bytes(s, SET_MEMBER, 3, m->url);
	store_run(s, SET_MEMBER);
}

void state_put(struct store *s, struct view key, struct view value)
{
	if (s->failed)
		return;
	store_bind_bytes(s, UPDATE, 1, key);
	store_bind_bytes(s, UPDATE, 2, value);
	store_run(s, UPDATE);
	if (s->failed || sqlite3_changes(s->db) > 0)
		return;
	store_bind_bytes(s, INSERT, 1, key);
	store_bind_bytes(s, INSERT, 2, value);
	store_run(s, INSERT);
	s->keys++;
}

void state_delete(struct store *s, struct view key)
{
	if (s->failed)
		return;
	store_bind_bytes(s, DELETE, 1, key);
	store_run(s, DELETE);
	if (!s->failed)
		s->keys -= (uint64_t)sqlite3_changes(s->db);
}

static void remember(struct store *s, struct view request_id, uint64_t index)
{
	store_bind_bytes(s, REMEMBER, 1, request_id);
	store_bind_number(s, REMEMBER, 2, index);
	store_run(s, REMEMBER);
}

bool state_seen_before(struct store *s, struct view request_id, uint64_t index, uint64_t *seen_at)
{
	if (s->failed || request_id.len == 0)
		return false;
	/* Expire old request ids before each lookup. If they expired only at the end of a transaction,
	 * the lookup's result would depend on how the entries are divided into transactions. */
	if (index > REQUEST_ID_WINDOW) {
		store_bind_number(s, FORGET, 1, index - REQUEST_ID_WINDOW);
		store_run(s, FORGET);
	}
	store_bind_bytes(s, SEEN, 1, request_id);
	bool seen = !s->failed && store_row(s, SEEN);
	if (seen)
		*seen_at = store_column_number(s->statements[SEEN], 0);
	store_finish(s, SEEN);
	if (!seen && !s->failed)
		remember(s, request_id, index);
	return seen;
}

void state_restore(struct store *s, struct view snapshot_data)
{
	struct reader r = snapshot_reader(snapshot_data);
	for (enum statement clear = CLEAR_MEMBERS; clear <= CLEAR_PAIRS && !s->failed; clear++)
		store_run(s, clear);
	s->keys = 0;
	for (uint64_t n = take_u32(&r); n > 0 && !s->failed && !r.bad; n--) {
		struct member m = snapshot_take_member(&r);
		state_set_member(s, &m);
	}
	for (uint64_t n = take_u32(&r); n > 0 && !s->failed && !r.bad; n--) {
		struct request_seen seen = snapshot_take_request(&r);
		remember(s, seen.id, seen.index);
	}
	for (uint64_t n = take_u64(&r); n > 0 && !s->failed && !r.bad; n--) {
		struct pair p = snapshot_take_pair(&r);
		state_put(s, p.key, p.value);
	}
	if (r.bad)
		store_contradiction(s, "the data of a snapshot does not decode");
}
