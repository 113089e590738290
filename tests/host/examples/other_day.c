/* An LD_PRELOAD library that moves SQLite's clock by $DAYS_AHEAD days. The host reads the time with
 * `clock_gettime`, so its clock stays correct, as `at.time` requires. */

#define _DEFAULT_SOURCE
#include <stdlib.h>
#include <sys/time.h>
#include <time.h>

int gettimeofday(struct timeval *restrict now, void *restrict zone) {
    (void)zone;
    const char *days = getenv("DAYS_AHEAD");
    now->tv_sec = time(NULL) + (days ? strtol(days, NULL, 10) : 0) * 86400;
    now->tv_usec = 0;
    return 0;
}
