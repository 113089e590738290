/* The state machine of the host's benchmarks in C. Its user data is a uint64_t, which counts the
 * commands. */
#ifndef COUNTER_H
#define COUNTER_H

#include <raftcore_host.h>

static raftcore_status save(void *counter, raftcore_output *output) {
    return raftcore_output_write(output, counter, sizeof(uint64_t), NULL);
}

static raftcore_status restore(void *counter, raftcore_input *input) {
    size_t len;
    return raftcore_input_read(input, counter, sizeof(uint64_t), &len, NULL);
}

static raftcore_status apply(void *counter, const raftcore_command *command, raftcore_output *out) {
    (void)command;
    ++*(uint64_t *)counter;
    return save(counter, out);
}

static void query(void *counter, raftcore_slice question, raftcore_output *out) {
    (void)question;
    save(counter, out);
}

#endif
