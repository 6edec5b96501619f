/* What the engine knows of kept versions (include/tiers/kept.h) beside the index.
 *
 * keeping.c notes requests, reader/kept.c finds and reads versions, and mover/kept.c changes the index. */
#ifndef TIERS_KEEPING_H
#define TIERS_KEEPING_H

#include "tiers/kept.h"

#include <pthread.h>
#include <stdatomic.h>

#define KEPT_CHAINS (1u << 14)

/* A version that is to be kept. Until the flush of its successor it is the key's item in the user space. */
struct kept_pending {
    struct kept_pending *next;  /* Noted later */
    struct kept_pending *older; /* In its chain */
    struct kept_pending **link; /* What points to it there */
    uint64_t index;             /* Of the group that has replaced it */
    uint64_t revision;
    const struct tiers_record *by; /* Its successor, which has the key and the revision `until` */
    bool is_one_of_many;           /* Of that revision. For the mover */
};

/* The part of a purge that concerns kept versions. They are hidden until the mover has removed them. */
struct kept_erasure {
    struct kept_erasure *next;
    uint64_t serial, index;
    uint64_t revision; /* It covers the versions that were replaced up to here */
    size_t from_len, to_len;
    unsigned char bounds[];
};

struct kept {
    atomic_bool has_begun;
    _Atomic uint64_t bytes_max;
    /* The applier's, inside tiers_replaced */
    const struct tiers_record *by;
    uint64_t revision;

    pthread_mutex_t mutex; /* For the rest. Only the mover takes anything out of the lists */
    struct kept_pending *first, *last;
    uint64_t n_pending, until_max, n_lost;
    uint64_t missed_until;                    /* A loss that the index has yet to note; or 0 */
    struct kept_pending *chains[KEPT_CHAINS]; /* By the hash of the key, the newest first */
    struct kept_erasure *erasures, *last_erasure;
    size_t n_erasures;
    uint64_t erased_all;                  /* The last revision of kept_erase_all; or 0 */
    const struct tiers_record **released; /* Tombstones that name key and revision */
    size_t n_released, released_capacity;
    size_t n_releasing; /* With those that the mover has taken */
};

struct kept *kept_new(void);
void kept_free(struct kept *kept);

/* For tiers_purge. Applier. */
void kept_erase(struct tiers *tiers, uint64_t serial, uint64_t revision, const void *from,
                size_t from_len, const void *to, size_t to_len);
/* The same for all keys. That counts as a loss. */
void kept_erase_all(struct tiers *tiers, uint64_t revision);
bool kept_is_erased(struct kept *kept, const void *key, size_t key_len, uint64_t until);
/* The newest pending version of the key before that revision. False: there is none. */
bool kept_pending_find(struct kept *kept, const void *key, size_t key_len, uint64_t before,
                       uint64_t *ret_revision, uint64_t *ret_until);
/* After the flush of the groups up to that one. */
void kept_pending_remove(struct kept *kept, uint64_t index);

#endif
