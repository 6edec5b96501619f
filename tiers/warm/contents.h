/* Loads the *contents* of an index that is being opened: its format, runs, position, counts,
 * dictionaries and stored Bloom filters.
 *
 * warm/warm.h defines the other terms.
 */
#ifndef TIERS_WARM_CONTENTS_H
#define TIERS_WARM_CONTENTS_H

#include "warm/warm.h"

/* Opens or creates the trees in warm->env, and loads the contents into `warm`, in one write
 * transaction. Returns 0, TIERS_VERSION for an unknown format, TIERS_CORRUPT or another TIERS_*
 * error, with a message in `error_text`. */
[[nodiscard]] int warm_contents_load(struct warm *warm, const char *directory, char *error_text,
                                     size_t error_text_size);

#endif
