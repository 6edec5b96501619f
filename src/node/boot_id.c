/* Computes the boot ID as a hash of the random boot_id of Linux. */
#include "node/boot_id.h"

#include "base/file.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

uint64_t boot_id_read(void)
{
    char text[64];
    const ssize_t n = file_load(AT_FDCWD, "/proc/sys/kernel/random/boot_id", text, sizeof(text));
    return n > 0 ? XXH3_64bits(text, (size_t)n) : 0;
}
