/* Runs the hosts of one process in turns and in virtual time, so that their work does not depend on
 * the speed of the machine or on its scheduler. The hosts are the real ones, with their threads,
 * sockets and files. */
#ifndef LOCKSTEP_H
#define LOCKSTEP_H

#include <stdbool.h>

/* How many hosts take part. A host joins when its engine has started; open the next one then. */
int lockstep_engines(void);

/* Gives one turn to each host that has input or a due timer. Returns whether there was any. */
bool lockstep_round(void);

/* Waits for input from a host's other threads, for so much real time. Returns whether some came. */
bool lockstep_await_input(int milliseconds);

/* Sets the clock to the next timer of a host. Nothing else moves it. */
void lockstep_advance(void);

/* Callgrind counts from the first call to the second: all threads, without the turn-taking. */
void lockstep_start_counting(void);
void lockstep_stop_counting(void);

#endif
