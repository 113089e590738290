/* orders.h: reads the disk fault that the test driver currently requests. */
#ifndef ORDERS_H
#define ORDERS_H

/* Returns true if the test currently requests the disk fault named `order` for file descriptor `fd`
 * of process `pid`. */
int is_ordered(const char *order, int pid, int fd);

#endif
