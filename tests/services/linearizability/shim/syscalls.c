/* syscalls.c: disk faults for a program that bypasses libc, as Go programs do.
 *
 * If DISK_SYSCALLS is set, the program starts under a seccomp filter that passes each fsync and
 * fdatasync to a supervisor process. The supervisor fails the call with EIO while the test requests
 * that fault, and allows it at other times. Full disks are not simulated, because that would
 * require intercepting socket writes too.
 *
 * If the environment variable DISK_SYNCED names a file, the path of each synced file is appended to
 * it. */
#define _GNU_SOURCE
#include <errno.h>
#include <limits.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "orders.h"

static void fail(const char *what)
{
	perror(what);
	_exit(1);
}

/* Installs the seccomp filter for sync calls. Returns the notification descriptor. */
static int filter_syncs(void)
{
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, __NR_fsync, 1, 0),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, __NR_fdatasync, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
	};
	struct sock_fprog program = { sizeof code / sizeof *code, code };
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
		fail("no_new_privs");
	int asks = (int)syscall(__NR_seccomp, SECCOMP_SET_MODE_FILTER,
		SECCOMP_FILTER_FLAG_NEW_LISTENER, &program);
	if (asks < 0)
		fail("seccomp");
	return asks;
}

static void note_synced(int pid, int fd)
{
	const char *synced = getenv("DISK_SYNCED");
	char link[64], path[PATH_MAX];
	FILE *file = synced ? fopen(synced, "a") : NULL;
	if (!file)
		return;
	snprintf(link, sizeof link, "/proc/%d/fd/%d", pid, fd);
	ssize_t len = readlink(link, path, sizeof path);
	fprintf(file, "%.*s\n", len > 0 ? (int)len : 0, path);
	fclose(file);
}

/* Handles seccomp notifications until the supervised program exits, which ends this process too. */
static void answer(int asks)
{
	for (;;) {
		struct seccomp_notif asked = { 0 };
		struct seccomp_notif_resp said = { 0 };
		if (ioctl(asks, SECCOMP_IOCTL_NOTIF_RECV, &asked) != 0) {
			if (errno == EINTR || errno == ENOENT)
				continue; /* interrupted, or the thread that made the system call has exited */
			fail("receiving a seccomp notification");
		}
		said.id = asked.id;
		note_synced((int)asked.pid, (int)asked.data.args[0]);
		if (is_ordered("fsync", (int)asked.pid, (int)asked.data.args[0]))
			said.error = -EIO;
		else
			said.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
		ioctl(asks, SECCOMP_IOCTL_NOTIF_SEND, &said);
	}
}

__attribute__((constructor)) static void start(void)
{
	if (!getenv("DISK_SYSCALLS"))
		return;
	pid_t program = getpid();
	int asks = filter_syncs();
	pid_t child = fork();
	if (child < 0)
		fail("fork");
	if (child > 0) {
		close(asks);
		return;
	}
	/* This child process answers the program's sync calls. The program still syncs while it shuts
	 * down, so the child must survive the shutdown signals. */
	signal(SIGTERM, SIG_IGN);
	signal(SIGINT, SIG_IGN);
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() == program)
		answer(asks);
	_exit(0);
}
