/* The in-memory state of *kept versions*: replaced versions of keys that the engine holds until the
 * program has read them (include/tiers/kept.h).
 *
 * kept_versions.c queues the requests, and kept/reader_kept.c finds and reads versions. The mover, the
 * engine's background thread, changes the index in kept/mover_kept.c.
 */
#ifndef TIERS_KEPT_KEPT_VERSIONS_H
#define TIERS_KEPT_KEPT_VERSIONS_H

#include "tiers/kept.h"

#include <pthread.h>
#include <stdatomic.h>

#define KEPT_CHAINS (1u << 14)

struct engine_current;

/* A *pending* version: a replaced version that a coming flush must store as a kept version. Until
 * its successor is flushed, the index still has it as the key's ordinary entry. */
struct kept_pending {
    struct kept_pending *next;  /* Next newer entry in the list of all pending versions */
    struct kept_pending *older; /* Next older entry in the same hash chain */
    struct kept_pending **link; /* The pointer in the hash chain that points to this entry */
    uint64_t index;             /* Log index of the change that replaced the version */
    uint64_t revision;
    /* The successor's record, which provides the key and the replacing revision. */
    const struct tiers_record *by;
    /* The revision that replaced this version also changed many other keys. Only the mover uses
     * this. */
    bool is_one_of_many;
    /* A copy of the version's encoded index entry, which saves the flush a look-up. It is valid
     * unless the value has moved after the index's transaction `transaction` (warm/moves.h).
     * `item_len` is 0 if there is no copy. */
    uint16_t item_len;
    uint32_t transaction;
    unsigned char item[];
};

/* A request to erase the kept versions in a key range, made by tiers_purge_at. Reads skip these
 * versions until the mover has removed them. */
struct kept_erasure {
    struct kept_erasure *next;
    uint64_t serial, index;
    uint64_t revision; /* Only versions replaced at or before this revision are removed */
    size_t from_len, to_len;
    unsigned char bounds[];
};

struct kept {
    atomic_bool has_begun;
    _Atomic uint64_t bytes_max;
    /* Input for tiers_keep: the new record, and the version that it replaces. Valid
     * only on the thread that applies changes, inside a tiers_replaced callback. */
    const struct tiers_record *by;
    const struct engine_current *replaced;
    _Atomic size_t items_bytes; /* Size of the copies in all pending versions */

    /* Protects the fields below. Only the mover removes entries from the lists. */
    pthread_mutex_t mutex;
    struct kept_pending *first, *last;
    uint64_t n_pending, until_max, n_lost;
    /* If a replaced version could not be queued as pending, it is lost. This is the revision of the
     * latest change that replaced such a version, or 0. The next flush records the loss in the
     * index. */
    uint64_t missed_until;
    /* Hash table of the pending versions by key; each chain has the newest first. */
    struct kept_pending *chains[KEPT_CHAINS];
    struct kept_erasure *erasures, *last_erasure;
    size_t n_erasures;
    uint64_t erased_all; /* All versions replaced at or before this revision are erased; 0: none */
    /* Versions that the program no longer needs, and that the mover must remove. Each is given as a
     * tombstone with its key and revision. */
    const struct tiers_record **released;
    size_t n_released, released_capacity;
    size_t n_releasing; /* n_released, plus the versions that the mover is removing now */
};

struct kept *kept_new(void);
void kept_free(struct kept *kept);

/* Queues the removal of the kept versions in [from, to) that were replaced at or before `revision`.
 * tiers_purge calls this on the thread that applies changes. */
void kept_erase(struct tiers *tiers, uint64_t serial, uint64_t revision, const void *from,
                size_t from_len, const void *to, size_t to_len);
/* Like kept_erase, for all keys. The removed versions count as lost. */
void kept_erase_all(struct tiers *tiers, uint64_t revision);
bool kept_is_erased(struct kept *kept, const void *key, size_t key_len, uint64_t until);
/* Finds the key's newest pending version with a revision below `before`. Returns false if there is
 * none. */
bool kept_pending_find(struct kept *kept, const void *key, size_t key_len, uint64_t before,
                       uint64_t *ret_revision, uint64_t *ret_until);
/* Frees the pending versions that were replaced up to log index `index`. Call it once those changes
 * are flushed. */
void kept_pending_remove(struct kept *kept, uint64_t index);

#endif
