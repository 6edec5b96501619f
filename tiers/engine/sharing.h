/* What the applier and the mover exchange about the shared dictionary (tiers/frames.h). The applier
 * sets the dictionary, and the mover adds it to the warm tier. The mover offers samples, and the
 * program takes them. */
#ifndef TIERS_ENGINE_SHARING_H
#define TIERS_ENGINE_SHARING_H

#include "cold/dictionary.h"
#include "tiers/frames.h"

#include <pthread.h>

struct tiers_shared {
    atomic_size_t references;
    const struct tiers_dictionary *dictionary;
    struct cold_dictionary *trained; /* The same bytes, with the sample keys and compressors */
};

struct sharing {
    atomic_bool is_on; /* tiers_shared_use was called */
    /* Guards the fields below. The applier alone changes `shared`, and reads it without the lock. */
    pthread_mutex_t mutex;
    struct tiers_shared *shared;
    _Atomic(struct cold_samples *) samples; /* Enough for a training, or NULL */
    uint64_t purged;                        /* See tiers_samples_take */
};

void sharing_open(struct sharing *sharing);
void sharing_close(struct sharing *sharing);

/* Turns sharing on, and takes a reference to the dictionary, which may be NULL. */
void sharing_dictionary_set(struct sharing *sharing, struct tiers_shared *shared);
/* Returns a new reference to the shared dictionary, or NULL. */
struct tiers_shared *sharing_dictionary(struct sharing *sharing);
/* Takes over `samples`, which may be NULL, in place of those that nobody has taken. */
void sharing_samples_offer(struct sharing *sharing, struct cold_samples *samples, uint64_t purged);

#endif
