/* Hands an object that never changes, and counts its references, from one thread to many. The one lock is held only
 * to count a reference, and a reader takes it only after a change. */
#ifndef TIERKV_BASE_PUBLISHED_H
#define TIERKV_BASE_PUBLISHED_H

#include <pthread.h>
#include <stdatomic.h>

/* `release` takes NULL, too. */
struct published_kind {
    void (*retain)(void *object);
    void (*release)(void *object);
};

struct published {
    const struct published_kind *kind;
    pthread_mutex_t mutex; /* For a change of `present`, and to take a reference to it */
    _Atomic(void *) present;
};

/* Both take a reference of their own. `kind` is borrowed. */
void published_open(struct published *published, const struct published_kind *kind, void *first);
void published_set(struct published *published, void *object);
/* Once no other thread uses it. */
void published_close(struct published *published);

/* Any thread. Gives up the caller's reference to `own`, which may be NULL, for one to the present object. */
void *published_exchange(struct published *published, void *own);
/* The same, but cheap while nothing changes. The caller's reference keeps the address of `own` from being used again. */
static inline void *published_renew(struct published *published, void *own)
{
    return atomic_load(&published->present) == own ? own : published_exchange(published, own);
}

#endif
