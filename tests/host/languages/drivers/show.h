/* Formats the responses that driver.c and driver.cpp give to the lines of a test script. Each
 * function writes to the buffer `shown`. */
#ifndef SHOW_H
#define SHOW_H

#include <raftcore_host.h>

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* The response to the current script line, without the response's first word. */
static char shown[1 << 16];

static void show(const char *format, ...)
{
    const size_t used = strlen(shown);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(shown + used, sizeof shown - used, format, arguments);
    va_end(arguments);
}

static void show_bytes(const void *data, size_t len)
{
    if (len > 0) show("%.*s", (int)len, (const char *)data);
}

#define SHOW(from, field) show(" " #field "=%lld", (long long)(from)->field)

static void show_ids(const char *name, const uint64_t *ids, size_t count)
{
    show(" %s=", name);
    for (size_t i = 0; i < count; i++) show(i ? ",%lld" : "%lld", (long long)ids[i]);
}

#define SHOW_IDS(from, field) show_ids(#field, (from)->field.items, (from)->field.count)

static void show_status(const raftcore_group_state *it)
{
    SHOW(it, group), SHOW(it, host), SHOW(it, number), SHOW(it, leader), SHOW(it, term);
    SHOW(it, commit), SHOW(it, applied), SHOW(it, last), SHOW(it, commands);
    SHOW(it, is_ready), SHOW(it, is_resting), SHOW(it, machine_version), SHOW(it, failed_command);
    SHOW(it, saves), SHOW(it, restores), SHOW(it, persists);
    show(" members=");
    for (size_t i = 0; i < it->members.count; i++)
        show(i ? ",%lld" : "%lld", (long long)raftcore_member_at(&it->members, i)->host);
    SHOW_IDS(it, waits_for), SHOW_IDS(it, skipped_commands);
    show(" stopped=%s", it->stopped ? it->stopped : "");
}

static void show_member(const raftcore_member *it)
{
    static const char *const healths[] = {"",          "healthy",     "slow_disk", "behind",
                                          "disk_full", "not_running", "down",      "lost"};
    show(" health=%s", healths[it->health]);
    SHOW(it, host), SHOW(it, number), SHOW(it, lag), SHOW(it, last_contact_ms);
    SHOW(it, is_voter), SHOW(it, is_lost), SHOW(it, never_votes);
    SHOW(it, snapshot_sent_bytes), SHOW(it, snapshot_total_bytes);
    show(" address=%s metadata=", it->address);
    show_bytes(it->metadata.data, it->metadata.len);
}

static void show_metric_values(const raftcore_metric_values *it)
{
    SHOW(it, answered), SHOW(it, not_accepted), SHOW(it, unknown), SHOW(it, rejected);
    SHOW(it, connections), SHOW(it, log_syncs), SHOW(it, log_bytes_written);
    SHOW(it, log_unfinished_writes), SHOW(it, log_segments), SHOW(it, log_bytes_in_memory);
    SHOW(it, is_space_short);
    show(" certificate_days=%g authority_days=%g", it->certificate_days, it->authority_days);
}

static void show_recovered(const raftcore_recovered *it, const char *folder)
{
    SHOW(it, group), SHOW(it, last);
    show(" folder=%s", folder);
}

/* Logs to standard error that the leader-only task has started or stopped. This is the task that
 * the `lead` command of a test script registers. */
static void tell_task(uint64_t host, const char *verb, uint64_t term)
{
    fprintf(stderr, "host %lld %s its task in term %lld\n", (long long)host, verb, (long long)term);
}

/* Writes the current response to standard output, and clears `shown` for the next response. */
static void reply(raftcore_status status, int32_t detail, const char *message)
{
    const char *kind = status == RAFTCORE_OK                    ? "ok"
                       : status == RAFTCORE_ERR_NOT_ACCEPTED    ? "not_accepted"
                       : status == RAFTCORE_ERR_OUTCOME_UNKNOWN ? "unknown"
                       : status == RAFTCORE_ERR_CANNOT_CONTINUE ? "cannot_continue"
                       : status == RAFTCORE_ERR_REJECTED        ? "rejected"
                       : status == RAFTCORE_ERR_MISUSE          ? "misuse"
                                                                : "other";
    for (char *at = shown; (at = strchr(at, '\n')) != NULL;) *at = ' ';
    if (status == RAFTCORE_ERR_MISUSE && detail == RAFTCORE_MISUSE_REQUEST_ID_REUSED)
        kind = "misuse request_id_reused";
    printf("%s %s\n", kind, status == RAFTCORE_OK ? shown : message);
    fflush(stdout);
    shown[0] = '\0';
}

#endif
