/* Detects corrupted data on the disk.
 *
 * SQLite detects damage to its own structure, but not to the stored values. So each row has a CRC
 * over its other columns, enforced by a constraint. At startup, `PRAGMA integrity_check` verifies
 * the CRCs of all rows.
 *
 * SQLite treats the first invalid frame of its write-ahead log as the end of the log. After a power
 * loss that is correct, because the later frames were never synced. But a flipped bit would
 * silently drop synced transactions. To detect that, a separate file (the sync mark) records what
 * the database must contain. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "store_impl.h"

/* Implements the SQL function crc32(column, ...). It hashes an integer as eight bytes, and any
 * other value as its length followed by its bytes. */
static void sql_crc32(sqlite3_context *context, int count, sqlite3_value **values)
{
	struct buffer all = { 0 };
	for (int i = 0; i < count; i++) {
		if (sqlite3_value_type(values[i]) == SQLITE_INTEGER) {
			put_u64(&all, (uint64_t)sqlite3_value_int64(values[i]));
		} else {
			const uint8_t *data = sqlite3_value_blob(values[i]);
			size_t len = (size_t)sqlite3_value_bytes(values[i]);
			put_u64(&all, len);
			put_bytes(&all, (struct view){ data, len });
		}
	}
	sqlite3_result_int64(context, crc32_of((struct view){ all.data, all.len }));
	buffer_free(&all);
}

bool integrity_add_crc32(struct store *s)
{
	return sqlite3_create_function_v2(s->db, "crc32", -1,
			   SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_INNOCUOUS, NULL, sql_crc32, NULL, NULL,
			   NULL) == SQLITE_OK;
}

/* ---- the mark */

enum { MARK_BYTES = 4 * 8 + 4 };

enum store_open_result mark_open(struct mark *m, const char *path, char *why, size_t why_size)
{
	struct flock all = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
	uint8_t bytes[MARK_BYTES];
	m->file = open(path, O_RDWR | O_CREAT, 0666);
	if (m->file < 0 || fcntl(m->file, F_SETLK, &all) != 0) {
		bool in_use = m->file >= 0 && (errno == EACCES || errno == EAGAIN);
		if (in_use)
			snprintf(why, why_size, "the data directory is in use by another process");
		else
			snprintf(why, why_size, "%s: %s", path, strerror(errno));
		return in_use ? STORE_REFUSED : STORE_BROKEN;
	}
	/* Read the sync mark (the record of the last sync), if there is one. A data directory written
	 * by an older release has none. */
	if (pread(m->file, bytes, sizeof bytes, 0) == sizeof bytes) {
		struct reader r = reader_of((struct view){ bytes, sizeof bytes });
		uint64_t term = take_u64(&r), vote = take_u64(&r);
		uint64_t last_index = take_u64(&r), last_term = take_u64(&r);
		if (take_u32(&r) == crc32_of((struct view){ bytes, MARK_BYTES - 4 }))
			*m = (struct mark){ m->file, term, vote, last_index, last_term };
	}
	return STORE_OPENED;
}

bool mark_write(const struct mark *m)
{
	struct buffer b = { 0 };
	put_u64(&b, m->term);
	put_u64(&b, m->vote);
	put_u64(&b, m->last_index);
	put_u64(&b, m->last_term);
	put_u32(&b, crc32_of((struct view){ b.data, b.len }));
	bool written = pwrite(m->file, b.data, b.len, 0) == (ssize_t)b.len;
	int error = errno;
	buffer_free(&b);
	errno = error;
	return written;
}

bool mark_forget_log(struct mark *m)
{
	m->last_index = m->last_term = 0;
	return mark_write(m) && fdatasync(m->file) == 0;
}
