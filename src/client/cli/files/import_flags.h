/* Chooses the format flags that an import gives the keys of a file. They record each key's type and
 * position in the file: see document/flat/format_flags.h. A key whose flags are right keeps them,
 * whatever their layout, so importing an unchanged file changes no key. */
#ifndef TIERKV_CLIENT_CLI_FILES_IMPORT_FLAGS_H
#define TIERKV_CLIENT_CLI_FILES_IMPORT_FLAGS_H

#include "client/cli/files/input.h"

/* Sets the format flags of all keys of `input`, from input->origins. `highest` is the highest
 * position that the flags of the cluster's keys under the same prefix record. Prints errors and
 * warnings, and returns an exit code. */
int import_flags_set(const struct input *input, uint32_t highest);
/* Whether the cluster's key `stored` has the value, type and nesting of a file's key `own`,
 * and its flags record no position. */
bool import_flags_lack_only_place(const struct tierkv_row *own, const struct tierkv_row *stored);

#endif
