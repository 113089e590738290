/* Portability helpers for Unix and Windows. The tests use POSIX threads, which MinGW has. */
#ifndef SYSTEM_H
#define SYSTEM_H

#include "check.h"

#ifdef _WIN32
#include <winsock2.h>
#include <direct.h>
#include <process.h>
#else
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#endif
#include <time.h>

static inline void sleep_ms(long ms)
{
    nanosleep(&(struct timespec){.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000}, NULL);
}

static inline void make_folder(const char *path)
{
#ifdef _WIN32
    CHECK(_mkdir(path) == 0);
#else
    CHECK(mkdir(path, 0700) == 0);
#endif
}

static char test_folder_path[256];

static inline void remove_test_folder(void)
{
    char command[300];
#ifdef _WIN32
    const char *remove = "rmdir /s /q \"%s\"";
#else
    const char *remove = "rm -rf '%s'";
#endif
    snprintf(command, sizeof command, remove, test_folder_path);
    if (system(command) != 0) fputs("could not remove the test's temporary folder\n", stderr);
}

/* Returns the temporary folder for this test's files. The first call creates the folder, and it is
 * removed when the test returns from main. */
static inline const char *test_folder(void)
{
    if (test_folder_path[0] != '\0') return test_folder_path;
#ifdef _WIN32
    snprintf(test_folder_path, sizeof test_folder_path, "%s\\raftcore-test-%d", getenv("TEMP"),
             _getpid());
    make_folder(test_folder_path);
#else
    strcpy(test_folder_path, "/tmp/raftcore-test-XXXXXX");
    CHECK(mkdtemp(test_folder_path) != NULL);
#endif
    atexit(remove_test_folder);
    return test_folder_path;
}

/* Whether an event loop would see the descriptor from raftcore_node_ready_fd as readable. */
static inline int is_readable(int32_t fd)
{
#ifdef _WIN32
    WSAPOLLFD watched = {.fd = (SOCKET)fd, .events = POLLRDNORM};
    int count = WSAPoll(&watched, 1, 0);
    CHECK(count >= 0 && (watched.revents & ~POLLRDNORM) == 0);
#else
    struct pollfd watched = {.fd = fd, .events = POLLIN};
    int count = poll(&watched, 1, 0);
    CHECK(count >= 0 && (watched.revents & ~POLLIN) == 0);
#endif
    return count;
}

/* Whether the descriptor is open, and would not be inherited by a program that this process
 * starts. */
static inline int is_open_here_only(int32_t fd)
{
#ifdef _WIN32
    DWORD flags;
    return GetHandleInformation((HANDLE)(intptr_t)fd, &flags) &&
           (flags & HANDLE_FLAG_INHERIT) == 0;
#else
    int flags = fcntl(fd, F_GETFD);
    return flags >= 0 && (flags & FD_CLOEXEC) != 0;
#endif
}

#endif
