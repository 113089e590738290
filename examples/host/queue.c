/* A replicated job queue: three processes, each of which takes commands from standard input.
 *
 * Run `queue 1`, `queue 2` and `queue 3` in the same directory to form the group. `push JOB` prints
 * the job's number, `pop` takes the oldest job, and `list` shows the remaining jobs. For TLS, pass
 * three more arguments: the CA certificate, certificate and key files. */
#include <raftcore_host.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The queue as text: one line per job, with its number. */
struct jobs {
    size_t len;
    char text[1 << 24];
};

static raftcore_status reject(raftcore_output *answer, const char *why)
{
    raftcore_output_write(answer, why, strlen(why), NULL);
    return RAFTCORE_ERR_REJECTED;
}

static raftcore_status apply(void *user_data, const raftcore_command *command,
                             raftcore_output *answer)
{
    struct jobs *jobs = user_data;
    const char *text = (const char *)command->data.data;
    size_t len = command->data.len;
    if (len >= 5 && memcmp(text, "push ", 5) == 0) {
        char *line = jobs->text + jobs->len;
        if (memchr(text, '\n', len) != NULL) return reject(answer, "a job is one line");
        if (jobs->len + len + 19 > sizeof jobs->text) return reject(answer, "the queue is full");
        size_t digits = sprintf(line, "%llu", (unsigned long long)command->index);
        memcpy(line + digits, text + 4, len - 4); /* the space and the job */
        jobs->len += digits + len - 4;
        jobs->text[jobs->len++] = '\n';
        return raftcore_output_write(answer, line, digits, NULL);
    }
    if (len != 3 || memcmp(text, "pop", 3) != 0)
        return reject(answer, "the commands are: push JOB, pop, list");
    if (jobs->len == 0) return reject(answer, "no job");
    size_t first = (char *)memchr(jobs->text, '\n', jobs->len) - jobs->text;
    raftcore_output_write(answer, jobs->text, first, NULL);
    jobs->len -= first + 1;
    memmove(jobs->text, jobs->text + first + 1, jobs->len);
    return RAFTCORE_OK;
}

static raftcore_status save(void *user_data, raftcore_output *output)
{
    struct jobs *jobs = user_data;
    return raftcore_output_write(output, jobs->text, jobs->len, NULL);
}

static void list(void *user_data, raftcore_slice query, raftcore_output *answer)
{
    (void)query;
    save(user_data, answer);
}

static raftcore_status restore(void *user_data, raftcore_input *input)
{
    struct jobs *jobs = user_data;
    raftcore_status status =
        raftcore_input_read(input, jobs->text, sizeof jobs->text, &jobs->len, NULL);
    /* A full buffer means that the snapshot was too large, and was cut off. */
    return jobs->len < sizeof jobs->text ? status : RAFTCORE_ERR_STORAGE;
}

int main(int argc, char **argv)
{
    static struct jobs jobs;
    const raftcore_address members[] = {
        {1, "127.0.0.1:7101"}, {2, "127.0.0.1:7102"}, {3, "127.0.0.1:7103"}};
    raftcore_host_options options = RAFTCORE_HOST_OPTIONS_INIT;
    options.id = argc > 1 ? strtoull(argv[1], NULL, 10) : 0;
    options.members = members;
    options.member_count = 3;
    if (argc == 5) {
        options.tls_authority = argv[2];
        options.tls_certificate = argv[3];
        options.tls_key = argv[4];
    }
    raftcore_state_machine machine = RAFTCORE_STATE_MACHINE_INIT;
    machine.user_data = &jobs;
    machine.apply = apply;
    machine.read = list;
    machine.save = save;
    machine.restore = restore;
    raftcore_error error = RAFTCORE_ERROR_INIT;
    raftcore_host *host;
    raftcore_group *queue;
    char line[4096];
    snprintf(line, sizeof line, "queue-%d", (int)options.id);
    if (raftcore_host_open(line, &options, &host, &error) != RAFTCORE_OK ||
        raftcore_group_open(host, 1, &machine, &queue, &error) != RAFTCORE_OK) {
        fprintf(stderr, "%s\n", error.message);
        return 1;
    }
    while (fgets(line, sizeof line, stdin) != NULL) {
        raftcore_buffer answer = RAFTCORE_BUFFER_INIT;
        if (strchr(line, '\n') == NULL && !feof(stdin)) { /* Skip the rest of the line. */
            while (fgets(line, sizeof line, stdin) != NULL && strchr(line, '\n') == NULL) continue;
            puts("the line is too long");
            fflush(stdout);
            continue;
        }
        line[strcspn(line, "\n")] = '\0';
        raftcore_status status =
            strcmp(line, "list") == 0
                ? raftcore_group_read(queue, NULL, 0, 0, &answer, &error)
                : raftcore_group_propose(queue, line, strlen(line), 0, &answer, &error);
        puts(status == RAFTCORE_OK ? (const char *)answer.data : error.message);
        fflush(stdout);
        raftcore_buffer_free(&answer);
    }
    raftcore_host_close(host, NULL);
    raftcore_group_destroy(queue);
}
