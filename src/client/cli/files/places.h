/* Numbers the names of a file in their order, with gaps, so that a later import changes few numbers. No I/O. */
#ifndef TIERKV_CLIENT_CLI_FILES_PLACES_H
#define TIERKV_CLIENT_CLI_FILES_PLACES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* `places` has the stored place of each name, in the order of the file; 0: none. Makes them rise, and keeps as
 * many as it can. If none has a place, they follow `after` if there is room. `n` is at most SETTINGS_NAMES_MAX.
 * False: out of memory. */
bool places_assign(uint32_t *places, size_t n, uint32_t after);

#endif
