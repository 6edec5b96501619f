/* The last QUIET_VERSIONS of each key, beyond the archive. If they do not all fit, the least often written keys keep
 * theirs, and among equals those that came first. But keys whose whole prefix is quiet come before all others.
 *
 * A version's rank says how often its key is written, and that changes. So a shelf that is almost full is sifted now
 * and then, in two passes. The first one ranks each version anew, by its key's present state. If enough is to go,
 * the second one moves the rest to another shelf, which then takes the place of the first. Meanwhile a new version
 * may exceed the limit by what busier keys will give up.
 *
 * Authorship records are kept in the same way, but they do not age: their versions may still be in force. Those with an author or a
 * note come before all others.
 *
 * One thread. The functions return 0 or a negative errno number. After a failure only quiet_close may follow. */
#ifndef TIERKV_CLUSTER_HISTORY_QUIET_H
#define TIERKV_CLUSTER_HISTORY_QUIET_H

#include "cluster/history/prefixes.h"
#include "cluster/history/shelf.h"
#include "tiers/tiers.h"

#define QUIET_VERSIONS 10
#define QUIET_SHELVES  2
#define QUIET_RANKS    64

/* Finds the present version of a key. Zeros: there is none. False: it cannot be read. */
typedef bool (*quiet_find)(void *context, const void *key, size_t key_len,
                           struct tiers_meta *ret_meta);

struct quiet_tally {
    uint64_t bytes[QUIET_RANKS], all_bytes;
    uint64_t spared[QUIET_RANKS]; /* See rank_of */
};

enum quiet_kind { QUIET_VALUES, QUIET_ORIGINS };

struct quiet {
    enum quiet_kind kind;
    const struct archive *archive;
    quiet_find find; /* The owner may set both after quiet_open. Without them, no rank changes */
    void *context;
    /* Their stamps are the times at which the versions ended. `next` has the older ones, during a move */
    struct shelf shelves[QUIET_SHELVES], *kept, *next;
    struct prefixes prefixes;
    struct quiet_tally tally; /* Of the last count, with what has come and gone since */

    enum { QUIET_RESTS, QUIET_COUNTS, QUIET_MOVES } phase;
    uint64_t place; /* Of the pass, on `kept` */
    struct quiet_tally seen;
    uint64_t quotas[QUIET_RANKS]; /* What a move takes of each rank */
    uint64_t volume_ms;           /* The first stamp in the newest volume of `next` */
    uint64_t begun_ms, begun_revision, rests_until_ms;
};

/* What the archive has of a key after a version. */
struct quiet_sequel {
    uint64_t last; /* The revision of the last change */
    uint32_t n;
    bool is_deleted;
};

/* Takes a part of the archive's limit, in folders below its own. Zero it first. */
int quiet_open(struct quiet *quiet, const struct archive *archive, enum quiet_kind kind);
void quiet_close(struct quiet *quiet);
uint64_t quiet_bytes(const struct quiet *quiet);

/* Keeps a version that ended at that time, if its key is quiet enough. As with shelf_add. */
int quiet_keep(struct quiet *quiet, const struct archive_change *version,
               const struct quiet_sequel *sequel, uint64_t ended_ms);
/* Keeps all of a version in force but its value, if its key is quiet enough. As with shelf_add. */
int quiet_keep_origin(struct quiet *quiet, const struct archive_change *version);
/* Removes the volumes whose versions have all ended by then. */
int quiet_expire(struct quiet *quiet, uint64_t ended_ms);
/* Does a bounded part of the sifting, if that is due. `hurries`: many versions are about to come. */
int quiet_sift(struct quiet *quiet, uint64_t now_ms, bool hurries);

#endif
