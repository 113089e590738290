/* orders.h: reads the disk fault that the test driver currently requests. */
#ifndef ORDERS_H
#define ORDERS_H

/* Whether this fault is requested and applies to the file fd of the process pid. */
int is_ordered(const char *order, int pid, int fd);

#endif
