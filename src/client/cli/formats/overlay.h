/* Lays one set of settings over another, as production over defaults. No I/O. */
#ifndef TIERKV_CLIENT_CLI_FORMATS_OVERLAY_H
#define TIERKV_CLIENT_CLI_FORMATS_OVERLAY_H

#include "base/syntax/settings.h"

/* What an upper setting replaces, besides the lower one of its name. */
enum overlay_kind {
    OVERLAY_FLAT,    /* Nothing */
    OVERLAY_INDEXED, /* The whole list: a, a[0] and a[1].b are one value */
    OVERLAY_NESTED   /* What cannot stand beside it in JSON: a/b replaces a, and the reverse */
};

/* Both are sorted, and `lower` stays so. A setting takes the place of what it replaces, and new ones come last.
 * False: out of memory, and `lower` is unchanged. */
bool overlay_add(struct settings *lower, const struct settings *upper, enum overlay_kind kind);

#endif
