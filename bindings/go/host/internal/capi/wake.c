/* Writing to a pipe that Go has opened. */
#include "shim.h"

#ifdef _WIN32
#include <windows.h>

void rh_wake(uintptr_t writer)
{
    DWORD written;
    WriteFile((HANDLE)writer, "", 1, &written, NULL);
}
#else
#include <errno.h>
#include <unistd.h>

void rh_wake(uintptr_t writer)
{
    while (write((int)writer, "", 1) < 0 && errno == EINTR) continue;
}
#endif
