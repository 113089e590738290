/* A replacement for Windows' bcryptprimitives.dll, which older versions of wine do not have. It
 * provides the one function that Rust calls. */
#include <windows.h>

#include <ntsecapi.h>

__declspec(dllexport) BOOL WINAPI ProcessPrng(PBYTE data, SIZE_T size) {
    return RtlGenRandom(data, (ULONG)size);
}
