/* Merges two lists of settings. The *upper* list, such as production values, overrides the *lower*
 * list, such as defaults. No I/O. */
#ifndef TIERKV_CLIENT_CLI_FORMATS_OVERLAY_H
#define TIERKV_CLIENT_CLI_FORMATS_OVERLAY_H

#include "base/syntax/settings.h"

/* An upper setting always replaces the lower setting with the same name. The kind says which other
 * lower settings it replaces. */
enum overlay_kind {
    OVERLAY_FLAT,    /* No other setting is replaced */
    OVERLAY_INDEXED, /* A list is replaced as a whole: a, a[0] and a[1].b count as one value */
    /* Names that conflict in JSON are replaced: a/b replaces a, and a replaces a/b. */
    OVERLAY_NESTED
};

/* Merges `upper` into `lower`. Both must be sorted by name, and `lower` stays sorted. In the output
 * order, a setting takes the position of the setting that it replaces, and new settings come last.
 * Returns false if out of memory, and then leaves `lower` unchanged. */
bool overlay_add(struct settings *lower, const struct settings *upper, enum overlay_kind kind);
/* Removes from `lower` the settings that overlay_add() would replace, and adds none. Returns false
 * if out of memory, and then leaves `lower` unchanged. */
bool overlay_subtract(struct settings *lower, const struct settings *upper, enum overlay_kind kind);
/* Returns the length of the outermost value or map in the setting's name. A setting can replace
 * only those whose names have the same root. */
size_t overlay_root_len(const struct setting *setting, enum overlay_kind kind);

#endif
