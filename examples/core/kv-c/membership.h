/* membership.h: the members with their URLs, and the ids of removed members. A part of the
 * replicated state. */
#ifndef MEMBERSHIP_H
#define MEMBERSHIP_H

#include "codec.h"

struct member_row {
	uint64_t id;
	bool removed;
	bool voter; /* false for a learner or a removed member */
	char *url;  /* "" when it is not known */
};

/* The table of members, sorted by id. A zeroed struct is an empty table. */
struct members {
	struct member_row *rows;
	size_t count;
};

struct member_row *members_find(const struct members *m, uint64_t id); /* NULL if not found */
void members_set(struct members *m, uint64_t id, bool removed, struct view url);
void members_clear(struct members *m);

/* Parses a URL of the form `http://host:port`, without a path. On success it sets *host, which the
 * caller must free, and *port. Either pointer may be NULL. */
bool url_parse(const char *url, char **host, uint16_t *port);

#endif
