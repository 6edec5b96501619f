/* Decides whether a state with an empty prefix may be delivered.
 *
 * The first prefix needs keys. A later one, an overlay, may be empty, and may lose its keys one by one. If it loses several at
 * once and has none left, it has vanished: that is taken for a mistake, which must not give the defaults to the application. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_CENSUS_H
#define TIERKV_CLIENT_CLI_DELIVERY_CENSUS_H

#include "client/cli/delivery/snapshot.h"

struct census {
    struct cli *cli;
    const struct prefixes *prefixes;
    size_t n_keys[PREFIXES_MAX]; /* Below each prefix, in the last good state */
};

/* Counts the keys of a good state. */
void census_take(struct census *census, const struct snapshot *snapshot);
/* Whether an overlay has lost several keys, but not all. A command that deletes in steps may still be at work then. */
bool census_is_shrinking(const struct census *census, const struct snapshot *snapshot);
/* Whether an overlay has vanished. May ask the cluster. */
bool census_misses_overlay(const struct census *census, const struct snapshot *snapshot);
/* Whether the state may be delivered. Reports empty prefixes; one that was empty before only if `is_start`. */
bool census_admits(const struct census *census, const struct snapshot *snapshot, bool is_start);

#endif
