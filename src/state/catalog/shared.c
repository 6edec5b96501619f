/* Counts the references to a value in a header in front of it. */
#include "state/catalog/shared.h"

#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>

struct header {
    _Atomic uint32_t references;
    uint32_t bytes;
};

static struct header *header_of(const void *value)
{
    return (struct header *)(uintptr_t)value - 1;
}

void *catalog_shared_new(size_t bytes)
{
    struct header *header = malloc(sizeof(*header) + bytes);
    if (header == NULL) {
        return NULL;
    }
    atomic_init(&header->references, 1);
    header->bytes = (uint32_t)bytes;
    return header + 1;
}

const void *catalog_shared_retain(const void *value)
{
    if (value != NULL) {
        atomic_fetch_add(&header_of(value)->references, 1);
    }
    return value;
}

void catalog_shared_release(const void *value)
{
    if (value != NULL && atomic_fetch_sub(&header_of(value)->references, 1) == 1) {
        free(header_of(value));
    }
}

size_t catalog_shared_bytes(const void *value)
{
    return header_of(value)->bytes;
}
