/* Distinguishes the keys that an import has copied from keys that others have written, so that the
 * import deletes only its own.
 *
 * Each write of an import names its source as the author, such as "import etcd 8e9e05c52164694d",
 * and the history keeps that name. But the history is limited, and may lack the author. A key
 * of unknown origin never counts as a copy.
 */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_ORIGIN_H
#define TIERKV_CLIENT_CLI_MIGRATE_ORIGIN_H

#include "client/cli/migrate/target.h"

/* The end of the message about a skipped key of unknown origin. */
#define ORIGIN_STAYS "is not known to be a copy, so it is not deleted"

/* The functions of type int below return an exit code, and print their errors. target->source->id,
 * which identifies the source store, must already be set. */

/* Makes all later writes of this import carry an author such as "import etcd ID", which identifies
 * the source store. */
void origin_sign(const struct target *target);
int origin_find(struct target *target, const struct tierkv_row *row,
                enum target_origin *ret_origin);

/* Sets *ret_is to whether the cluster's history has the row's value for the row's key, at a
 * revision above `after`. Only the key's last 1,000 versions are searched. */
int origin_in_history(struct target *target, const struct tierkv_row *row, uint64_t after,
                      bool *ret_is);

#define ORIGIN_CENSUS_NAME_BYTES 200

/* Counts keys in the target (the store that is copied into) that are not known to have been copied
 * from the source. The name of the first such key is kept for messages. */
struct origin_strangers {
    size_t n;
    char first[ORIGIN_CENSUS_NAME_BYTES + 1];
    size_t first_len;
};

/* The result of the read-only pass over the target's keys, before --follow writes anything.
 * Initialize it to zeros. */
struct origin_census {
    uint64_t n_common; /* Number of keys that both stores have */
    /* Keys of the target that are not known to be copies, and that the source lacks. They are
     * reported, and not deleted. */
    struct origin_strangers extra;
    /* Keys of the target that are not known to be copies, and have another value in the source.
     * Only the first is counted. */
    struct origin_strangers different;
};

/* Counts the target's row `here`, which has no lease, lock or TTL. `there` is the source's row, or
 * NULL if the source lacks the key. Once many extra keys are found, it calls origin_census_judge()
 * early, and may return CLI_REFUSED. */
int origin_census_count(struct origin_census *census, struct target *target,
                        const struct tierkv_row *there, const struct tierkv_row *here);
/* Decides from the counts whether the import or export may go on. An import gets CLI_REFUSED if
 * both census->extra and census->different have keys. An export gets CLI_REFUSED as soon as
 * census->extra has keys. */
int origin_census_judge(const struct origin_census *census, const struct target *target);

#endif
