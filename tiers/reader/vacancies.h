/* Remembers key ranges that have only deleted keys, so that a list need not step over their
 * tombstones again. Such a range is called a vacancy.
 *
 * For example, a consumer reads the first key of a queue, and deletes it. Until a flush and a merge
 * have removed the tombstones, each such read would step over all of them. So a list that has
 * skipped many tombstones before its first key notes a vacancy, and later lists begin at its end.
 * The applier (the one thread that changes keys) shortens a vacancy when it creates a key there.
 *
 * A list reads a snapshot while the applier goes on writing, so its result may be outdated. The
 * first note therefore only starts to watch the range for new keys. A later list then extends the
 * vacancy, but not beyond the lowest key that was created meanwhile.
 *
 * All functions need the applier's mutex, and none fails.
 */
#ifndef TIERS_READER_VACANCIES_H
#define TIERS_READER_VACANCIES_H

#include "tiers/tiers.h"

/* A list notes a vacancy only if it has skipped at least this many deleted keys. */
#define VACANCY_DELETES_MIN 32
#define VACANCIES_MAX       16

struct vacancy_bound {
    size_t len;
    unsigned char bytes[TIERS_LONG_KEY_BYTES_MAX];
};

struct vacancy {
    enum tiers_space space;
    uint64_t noted;                   /* vacancies.serial when this vacancy was last noted */
    struct vacancy_bound from, until; /* No key exists in the range [from, until) */
    /* No key was created in [from, limit) since the last note. An empty limit means no end. */
    struct vacancy_bound limit;
};

/* The table of vacancies. A zeroed struct is an empty table. */
struct vacancies {
    uint64_t serial; /* Incremented each time a vacancy is noted */
    size_t n;
    struct vacancy all[VACANCIES_MAX];
};

/* Where a list begins after it has skipped a vacancy. */
struct vacancy_start {
    uint64_t serial;
    /* The list's own start key, or the end of a vacancy. In the second case it points into
     * `buffer`. */
    struct tiers_key key;
    unsigned char buffer[TIERS_LONG_KEY_BYTES_MAX];
};

/* Finds where a list that starts at `from` can really begin: at the end of the vacancy that
 * contains `from`, if any. Call it when the list takes its snapshot. */
void vacancies_pass(const struct vacancies *vacancies, enum tiers_space space,
                    struct tiers_key from, struct vacancy_start *ret_start);
/* Notes that a list of the range [from, to) has found no key below `first`. `start` is that list's
 * result from vacancies_pass. */
void vacancies_note(struct vacancies *vacancies, enum tiers_space space, struct tiers_key from,
                    struct tiers_key to, const struct vacancy_start *start, struct tiers_key first);
void vacancies_fill(struct vacancies *vacancies, enum tiers_space space, struct tiers_key created);

#endif
