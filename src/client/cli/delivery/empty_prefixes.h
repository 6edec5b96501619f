/* The rule for a prefix without keys in `tierkv sync`, `render` and `exec`. A prefix that --optional
 * names may be empty, however its keys went. Any other empty prefix is a mistake, such as a typing
 * error, so the snapshot is not delivered. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_EMPTY_PREFIXES_H
#define TIERKV_CLIENT_CLI_DELIVERY_EMPTY_PREFIXES_H

#include "client/cli/delivery/snapshot.h"

struct empty_prefixes {
    const struct snapshot_prefixes *prefixes;
    bool is_optional[SNAPSHOT_PREFIXES_MAX];
    size_t n_keys[SNAPSHOT_PREFIXES_MAX]; /* Below each prefix, in the last accepted snapshot */
};

/* Reads the options --optional, and returns an exit code. `prefixes` must outlive the result. */
int empty_prefixes_open(struct empty_prefixes *empty_prefixes, const struct cli *cli,
                        const struct snapshot_prefixes *prefixes);
/* Records the key counts of an accepted snapshot. */
void empty_prefixes_count(struct empty_prefixes *empty_prefixes, const struct snapshot *snapshot);
/* Whether a prefix after the first has lost several keys, but not all. In that case another client
 * may still be deleting them, in several transactions. */
bool empty_prefixes_is_shrinking(const struct empty_prefixes *empty_prefixes,
                                 const struct snapshot *snapshot);
/* Returns the first prefix that must have keys but has none, or NULL. */
const char *empty_prefixes_lacking(const struct empty_prefixes *empty_prefixes,
                                   const struct snapshot *snapshot);
/* Whether each prefix that must have keys has some. If not, prints the cause and the way on. */
bool empty_prefixes_admit(const struct empty_prefixes *empty_prefixes,
                          const struct snapshot *snapshot);

#endif
