/* A sample C application that uses the host: it runs a single-member group in a new data folder. */
#include <raftcore_host.h>
#include <stdio.h>
#include <stdlib.h>

#define DO(call) \
    if ((call) != RAFTCORE_OK) { \
        fprintf(stderr, "%s: %s\n", #call, error.message); \
        return 1; \
    }

static raftcore_status apply(void *user_data, const raftcore_command *command,
                             raftcore_output *answer)
{
    (void)user_data;
    return raftcore_output_write(answer, command->data.data, command->data.len, NULL);
}

static raftcore_status save(void *user_data, raftcore_output *output)
{
    (void)user_data, (void)output;
    return RAFTCORE_OK;
}

static raftcore_status restore(void *user_data, raftcore_input *input)
{
    (void)user_data, (void)input;
    return RAFTCORE_OK;
}

int main(void)
{
    raftcore_error error = RAFTCORE_ERROR_INIT;
    const raftcore_address self = {1, "127.0.0.1:0"};
    raftcore_host_options options = RAFTCORE_HOST_OPTIONS_INIT;
    raftcore_state_machine machine = RAFTCORE_STATE_MACHINE_INIT;
    raftcore_buffer answer = RAFTCORE_BUFFER_INIT;
    raftcore_host *host;
    raftcore_group *group;
    options.id = 1;
    options.members = &self;
    options.member_count = 1;
    machine.apply = apply;
    machine.save = save;
    machine.restore = restore;
    DO(raftcore_host_open(getenv("FOLDER"), &options, &host, &error));
    DO(raftcore_group_open(host, 1, &machine, &group, &error));
    DO(raftcore_group_propose(group, "applied", 7, 0, &answer, &error));
    printf("raftcore %s: %s\n", raftcore_version(), (const char *)answer.data);
    raftcore_buffer_free(&answer);
    DO(raftcore_host_close(host, &error));
    raftcore_group_destroy(group);
    return 0;
}
