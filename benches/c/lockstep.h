/* Runs the hosts of one process in turns and in virtual time, so that their work does not depend on
 * the speed of the machine or on its scheduler. The hosts are the real ones, with their threads,
 * sockets and files. */
#ifndef LOCKSTEP_H
#define LOCKSTEP_H

#include <stdbool.h>

/* The number of hosts in lockstep. A host is counted once its engine has started; wait for that
 * before opening the next host. */
int lockstep_engines(void);

/* Runs one loop iteration of each host that has input or a due timer. Returns whether any host
 * ran. */
bool lockstep_round(void);

/* Waits up to this much real time for input from a host's other threads. Returns whether input
 * arrived. */
bool lockstep_await_input(int milliseconds);

/* Advances the virtual clock to the earliest timer of any host. Nothing else advances the clock. */
void lockstep_advance(void);

/* Callgrind counts the instructions of all threads between these two calls, except those of the
 * lockstep scheduler. */
void lockstep_start_counting(void);
void lockstep_stop_counting(void);

#endif
