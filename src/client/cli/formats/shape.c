/* See shape.h. */
#include "client/cli/formats/shape.h"

#include "client/cli/formats/outline.h"

#include <string.h>

/* Its bits are SHAPE_QUOTED, SHAPE_BARE, and then one for each slash, from the name's end backwards. */
#define FORMER_SLASH 4u

uint32_t shape_of_key(uint64_t flags, const char *name, size_t name_len)
{
    if (flags >> 32 != SHAPE_FORMER_MARK) {
        return shape_of_flags(flags);
    }
    uint32_t shape = (uint32_t)flags % FORMER_SLASH, slashes = (uint32_t)flags / FORMER_SLASH;
    uint32_t bit = SHAPE_NAME;
    for (const char *slash; slashes != 0 && (slash = memrchr(name, '/', name_len)) != NULL;
         slashes >>= 1, bit <<= 1) {
        const size_t begin = (size_t)(slash - name) + 1;
        if (begin < name_len && outline_is_typed(name + begin, name_len - begin)) {
            bit <<= 1;
        }
        shape |= (slashes & 1) != 0 ? bit : 0;
        name_len = begin - 1;
    }
    return shape % (1u << SHAPE_BITS);
}
