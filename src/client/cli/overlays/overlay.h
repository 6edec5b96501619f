/* Merges two lists of settings. The *upper* list, such as production values, overrides the *lower*
 * list, such as defaults. No I/O. */
#ifndef TIERKV_CLIENT_CLI_OVERLAYS_OVERLAY_H
#define TIERKV_CLIENT_CLI_OVERLAYS_OVERLAY_H

#include "document/flat/settings.h"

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
/* Like overlay_add(), if `lower` is only a part of a list. It ends up sorted by place, and the places
 * are not renumbered. A setting of `upper` has the place that it takes over, or else UINT32_MAX. Its
 * `line` orders equal places. The `line` of each other setting is 0. */
bool overlay_add_to_part(struct settings *lower, const struct settings *upper,
                         enum overlay_kind kind);
/* Numbers the places from 1, in the order of place and line. Then sorts the list by name. */
void overlay_places_renumber(struct settings *settings);
/* Removes from `lower` the settings that overlay_add() would replace, and adds none. Returns false
 * if out of memory, and then leaves `lower` unchanged. */
bool overlay_subtract(struct settings *lower, const struct settings *upper, enum overlay_kind kind);
/* Returns the length of the outermost value or map in the setting's name. A setting can replace
 * only those whose names have the same root. */
size_t overlay_root_len(const struct setting *setting, enum overlay_kind kind);

#endif
