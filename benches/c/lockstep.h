/* Runs the hosts of one process one at a time and in virtual time, so that their work does not
 * depend on the machine's speed or scheduler. The hosts are not mocked: they use real threads,
 * sockets and files. */
#ifndef LOCKSTEP_H
#define LOCKSTEP_H

#include <stdbool.h>

/* Returns the number of hosts whose event loop has started. After opening a host, wait for this
 * number to increase before opening the next host. */
int lockstep_engines(void);

/* Runs one loop iteration of each host that has input or a due timer. Returns whether any host
 * ran. */
bool lockstep_round(void);

/* Waits up to `milliseconds` of real time for input from any host's background threads. Returns
 * whether input arrived. */
bool lockstep_await_input(int milliseconds);

/* Advances the virtual clock to the earliest timer of any host. Nothing else advances the clock. */
void lockstep_advance(void);

/* Between lockstep_start_counting and lockstep_stop_counting, Callgrind counts the instructions of
 * all threads, except the instructions of the lockstep scheduler. */
void lockstep_start_counting(void);
void lockstep_stop_counting(void);

#endif
