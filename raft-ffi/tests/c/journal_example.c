/* The example examples/core/c/journal.c: its sum outlives a run, and no read after a restart takes
 * the answer to an earlier one. */
#define main example_main
#include "../../../examples/core/c/journal.c"
#undef main

#include "folder.h"

int main(void)
{
    uint64_t before[3];
    char name[] = "journal", path[128];
    char *arguments[] = {name, path};
    strcpy(path, path_to("journal"));
    CHECK_EQ(example_main(2, arguments), 0);
    for (int n = 0; n < 3; n++) before[n] = members[n].read;
    CHECK_EQ(example_main(2, arguments), 0);
    CHECK_EQ(members[0].sum, 84);
    for (int n = 0; n < 3; n++)
        for (int other = 0; other < 3; other++) CHECK(members[n].read - before[other] > 1000);
    return 0;
}
