/* Shares the current version of an immutable, reference-counted object between threads. See
 * published.h. */
#include "base/published.h"

void published_open(struct published *published, const struct published_kind *kind, void *first)
{
    published->kind = kind;
    pthread_mutex_init(&published->mutex, NULL);
    kind->retain(first);
    atomic_init(&published->present, first);
}

void published_close(struct published *published)
{
    published->kind->release(atomic_load(&published->present));
    pthread_mutex_destroy(&published->mutex);
}

void published_set(struct published *published, void *object)
{
    published->kind->retain(object);
    pthread_mutex_lock(&published->mutex);
    void *before = atomic_exchange(&published->present, object);
    pthread_mutex_unlock(&published->mutex);
    published->kind->release(before);
}

void *published_exchange(struct published *published, void *own)
{
    published->kind->release(own);
    pthread_mutex_lock(&published->mutex);
    void *present = atomic_load(&published->present);
    published->kind->retain(present);
    pthread_mutex_unlock(&published->mutex);
    return present;
}
