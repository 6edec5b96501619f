/* Shares the current version of an immutable, reference-counted object: one thread publishes
 * versions, and many threads read them. The mutex is held only to swap the pointer or to take a
 * reference. A reader locks it only after a new version was published. */
#ifndef TIERKV_BASE_PUBLISHED_H
#define TIERKV_BASE_PUBLISHED_H

#include <pthread.h>
#include <stdatomic.h>

/* The callbacks that count an object's references. `release` must accept NULL. */
struct published_kind {
    void (*retain)(void *object);
    void (*release)(void *object);
};

struct published {
    const struct published_kind *kind;
    pthread_mutex_t mutex; /* Held while replacing `present`, or taking a reference to it */
    _Atomic(void *) present;
};

/* Initializes `published`, and takes a new reference to `first`. `kind` is not copied, and must
 * stay valid. */
void published_open(struct published *published, const struct published_kind *kind, void *first);
/* Publishes `object`: takes a new reference to it, and releases the previous version. */
void published_set(struct published *published, void *object);
/* Releases the current version. No other thread may still use `published`. */
void published_close(struct published *published);

/* Releases the caller's reference to `own`, which may be NULL, and returns a new reference to the
 * current version. Any thread may call. */
void *published_exchange(struct published *published, void *own);
/* Like published_exchange(), but takes no lock if `own` is still the current version. Comparing
 * addresses is safe, because the caller's reference keeps the address of `own` from being reused.
 */
static inline void *published_renew(struct published *published, void *own)
{
    if (atomic_load(&published->present) == own) {
        return own;
    }
    return published_exchange(published, own);
}

#endif
