/* How Spring reads the names of a file: which of them mean one property, which documents are
 * conditional, and which names make it load more. No I/O. All lists must be sorted, and their names
 * lack the folder of a document, unless a function says otherwise. */
#ifndef TIERKV_CLIENT_CLI_OVERLAYS_SPRING_H
#define TIERKV_CLIENT_CLI_OVERLAYS_SPRING_H

#include "client/cli/overlays/overlay.h"

/* A *directive* is a property that Spring obeys in every document, instead of taking its last
 * value. */
#define SPRING_IMPORT  1u /* spring.config.import. The imported file overrides its document */
#define SPRING_INCLUDE 2u /* spring.profiles.include */

/* Whether the setting is an activation condition, such as spring.config.activate.on-profile. If
 * `is_nested` is set, a slash counts as a dot. The name may have a document's folder. */
bool spring_is_condition(const struct setting *setting, bool is_nested);
/* Returns the bit of the directive that the setting belongs to, or 0. The name may have a
 * document's folder. */
unsigned spring_directive_of(const struct setting *setting);
/* Returns the bits of all directives in the list, whose names may have documents' folders. */
unsigned spring_directives_of(const struct settings *settings);

/* Fills the empty list `spellings` with a sorted index that reveals different spellings of one
 * property. It has an entry for each setting but the conditions:
 *
 * - The entry's name is normalized, and is the same for all items of a list: db/max-size and
 *   db.maxSize[0] both give db.maxsize.
 * - The entry's value is the exact spelling that a later layer must use to replace the setting.
 * - The entry's `line` is the setting's index in `settings`.
 *
 * Two different properties may get the same name, which only prevents a merge. Returns false if out
 * of memory. Free `spellings` even then. */
bool spring_spellings_collect(const struct settings *settings, enum overlay_kind kind,
                              struct settings *spellings);

/* Writes the name of the setting's entry in such an index, with a dot between its levels. `ret_name`
 * must hold name_len + 1 bytes. Returns the length. */
size_t spring_name_normalize(const struct setting *setting, char *ret_name);

/* Whether merging `upper` into `lower` as YAML would lose a property, because a name is a map in
 * one of them, and a plain value in the other. Spring keeps both, but one document cannot. */
bool spring_has_clash(const struct settings *lower, const struct settings *upper);

/* Adds to `contested` the entry of such an index for each property of `lower` that `upper` sets only
 * in another spelling. Its `line` is the index of that setting in `upper`. Returns false if out of
 * memory. */
bool spring_respellings_add(const struct settings *lower, const struct settings *upper,
                            struct settings *contested);

/* Fills the empty list `contested` with the normalized names, sorted, that Spring reads differently
 * from the `n` layers than from their merge into one YAML document. Those are the names that clash,
 * and those that two layers spell differently. Returns false if out of memory. Free `contested`
 * even then. */
bool spring_contested_collect(const struct settings *layers, size_t n, struct settings *contested);

/* Whether each setting of the later layers is one of the first layer, with dots where that has
 * nesting, or the reverse. An example is server.port over server: {port: 1}. */
bool spring_differ_only_in_nesting(const struct settings *layers, size_t n);

/* Whether two documents have the same activation conditions, in any spelling. */
bool spring_conditions_agree(const struct settings *a, const struct settings *b);

/* Returns the bits of the directives that lose an entry if the `n` layers are merged key by key. An
 * entry is an imported file or an included profile. The names may have documents' folders, and may
 * be those of variables, such as SPRING_CONFIG_IMPORT. */
unsigned spring_directives_lost(const struct settings *layers, size_t n);

#endif
