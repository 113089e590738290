/* Helpers for the benchmark programs in C: argument parsing, clocks, memory use and the printing of
 * results. */
#ifndef BENCH_H
#define BENCH_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Ends the benchmark with an error if the condition is false. */
#define CHECK(condition)                                                                     \
    do {                                                                                     \
        if (!(condition)) {                                                                  \
            fprintf(stderr, "%s:%d: not so: %s\n", __FILE__, __LINE__, #condition);          \
            exit(1);                                                                         \
        }                                                                                    \
    } while (0)

/* Takes the command line: a workload name, followed by name=value pairs. */
void bench_args(int argc, char **argv);
uint64_t bench_number(const char *name, uint64_t otherwise);
int bench_is(const char *name, const char *value);

/* A summary of the entries that a member has applied. */
struct applied {
    uint64_t count;
    uint64_t sum;
    uint64_t index;
};
static inline void bench_apply(struct applied *applied, uint64_t index, const void *data,
                               size_t len) {
    applied->index = index;
    if (len == 0) return; /* skip a new leader's empty first entry */
    applied->count++;
    applied->sum += index ^ *(const unsigned char *)data;
}
void bench_check(const struct applied *members, size_t stride, unsigned count, uint64_t entries);

/* Time and allocation counters. bench_start returns their current values, and bench_stop returns
 * how much they have grown since then. */
struct meter {
    uint64_t cpu_ns;
    uint64_t wall_ns;
    uint64_t allocs;
    uint64_t alloc_bytes;
};
struct meter bench_start(void);
struct meter bench_stop(const struct meter *started);
void bench_add(struct meter *sum, const struct meter *more);
/* Prints the time per unit of work. A build with -DCOUNT prints allocations instead. */
void bench_report(const char *unit, const struct meter *taken, uint64_t units);
void bench_figure(const char *name, double value);
uint64_t bench_resident_bytes(void);
/* Makes the allocator keep freed memory instead of returning it to the kernel. The benchmark
 * programs in Rust use the same setting. */
void bench_keep_freed_memory(void);
/* Whether this build counts allocations. Such a build is never timed. */
int bench_counts(void);

#endif
