/* `tierkv sync`, `render` and `exec` read the keys below several prefixes (a "snapshot"), and
 * "deliver" them to an application as files or environment variables. This module decides whether a
 * snapshot may be delivered although one of its prefixes has no keys.
 *
 * The first prefix must have keys. Each later prefix is an "overlay", which overrides the earlier
 * ones. An overlay may be empty, and may lose its keys one at a time. If it loses several keys at
 * once and has none left, it has "vanished". That counts as a mistake and is not delivered, so that
 * the application does not fall back to the defaults.
 */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_EMPTY_PREFIXES_H
#define TIERKV_CLIENT_CLI_DELIVERY_EMPTY_PREFIXES_H

#include "client/cli/delivery/snapshot.h"

struct census {
    struct cli *cli;
    const struct prefixes *prefixes;
    size_t n_keys[PREFIXES_MAX]; /* Keys below each prefix in the last accepted snapshot */
};

/* Records the key counts of an accepted snapshot. */
void census_take(struct census *census, const struct snapshot *snapshot);
/* Whether an overlay has lost several keys, but not all. In that case another client may still be
 * deleting them, in several transactions. */
bool census_is_shrinking(const struct census *census, const struct snapshot *snapshot);
/* Whether an overlay has vanished. May ask the cluster. */
bool census_misses_overlay(const struct census *census, const struct snapshot *snapshot);
/* Whether the snapshot may be delivered. Prints a message about empty prefixes. An overlay that was
 * already empty is mentioned only if `is_start`. */
bool census_admits(const struct census *census, const struct snapshot *snapshot, bool is_start);

#endif
