/* Tells the keys that an import has copied from those of others, so that it deletes only its own.
 *
 * Each write of an import names its source as the author, such as "import etcd 8e9e05c52164694d", and the history
 * keeps that. But the history has a limit, and release 0.3 names no author. A key of unknown origin is never
 * taken for a copy. */
#ifndef TIERKV_CLIENT_CLI_IMPORT_ORIGIN_H
#define TIERKV_CLIENT_CLI_IMPORT_ORIGIN_H

#include "client/cli/import/target.h"

/* Functions return an exit code, and report their failures. They need the source's `id`. */

/* Names the source as the author of all later writes. */
void origin_sign(const struct target *target);
int origin_find(struct target *target, const struct tierkv_row *row, enum origin *ret_origin);

/* Whether the cluster's history has the row's value among the last versions of its key after that revision. */
int origin_in_history(struct target *target, const struct tierkv_row *row, uint64_t after,
                      bool *ret_is);

/* What a comparison without writes has found. Begins as zeros. */
struct census {
    uint64_t n_common; /* Keys that the source has, too */
    size_t n_foreign;  /* Keys that the import would delete, and is not known to have copied */
};

/* The source lacks this key. It is named if it is foreign. CLI_REFUSED: enough keys were named. */
int census_extra(struct census *census, struct target *target, const struct tierkv_row *row);
/* CLI_REFUSED: there are foreign keys. */
int census_judge(const struct census *census);

#endif
