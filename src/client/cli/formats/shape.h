/* A key has only a name and a text. Where a writer of JSON or YAML would guess wrong from those, the key's flags
 * say how it stood in its file. Such flags have a mark, which tells them from those of applications. They are
 * stored, so their bits must not change. */
#ifndef TIERKV_CLIENT_CLI_FORMATS_SHAPE_H
#define TIERKV_CLIENT_CLI_FORMATS_SHAPE_H

#include <stdint.h>

#define SHAPE_MARK UINT64_C(0x544b) /* Above the shape's 32 bits */

#define SHAPE_QUOTED 1u /* A string that looks like something else: "1.10" */
#define SHAPE_BARE   2u /* Quotes would change its meaning in YAML: no, ~, 0644 */
/* The last slash opens no level, as in kubernetes.io/name. Each higher bit stands for the slash before. */
#define SHAPE_SLASH 4u

static inline uint32_t shape_of_flags(uint64_t flags)
{
    return flags >> 32 == SHAPE_MARK ? (uint32_t)flags : 0;
}

static inline uint64_t shape_to_flags(uint32_t shape)
{
    return shape != 0 ? SHAPE_MARK << 32 | shape : 0;
}

#endif
