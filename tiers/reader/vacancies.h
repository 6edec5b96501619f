/* Remembers ranges that have no key, so that a list need not pass their deletes again.
 *
 * A consumer reads the head of a queue, and deletes it. Until a flush and a merge have removed them, each read of the
 * head would pass all those deletes. A list that has passed many before its first key therefore notes the *vacancy*, and
 * the next one begins at its end. The applier shortens a vacancy when it creates a key there.
 *
 * A list works on a view while the applier goes on. So its first note only begins to watch the range for new keys.
 * What a later list finds is then true up to the lowest of those.
 *
 * All functions need the applier's mutex, and none fails.
 */
#ifndef TIERS_READER_VACANCIES_H
#define TIERS_READER_VACANCIES_H

#include "tiers/tiers.h"

/* A list notes a vacancy of at least this many deleted keys. */
#define VACANCY_DELETES_MIN 32
#define VACANCIES_MAX       16

struct vacancy_bound {
    size_t len;
    unsigned char bytes[TIERS_LONG_KEY_BYTES_MAX];
};

struct vacancy {
    enum tiers_space space;
    uint64_t noted;                   /* The serial of its last note */
    struct vacancy_bound from, until; /* No key lies from the first up to the second */
    struct vacancy_bound
        limit; /* Nor has one been created up to this since the note. Empty: no end */
};

/* Begins as zeros. */
struct vacancies {
    uint64_t serial; /* Counts the notes */
    size_t n;
    struct vacancy all[VACANCIES_MAX];
};

/* Where a list begins. */
struct vacancy_start {
    uint64_t serial;
    struct tiers_key key; /* The list's own first key, or `room` */
    unsigned char room[TIERS_LONG_KEY_BYTES_MAX];
};

/* Call it when the list takes its view. */
void vacancies_pass(const struct vacancies *vacancies, enum tiers_space space,
                    struct tiers_key from, struct vacancy_start *ret_start);
/* That list, which ends at `to`, has found no key below `first`. */
void vacancies_note(struct vacancies *vacancies, enum tiers_space space, struct tiers_key from,
                    struct tiers_key to, const struct vacancy_start *start, struct tiers_key first);
void vacancies_fill(struct vacancies *vacancies, enum tiers_space space, struct tiers_key created);

#endif
