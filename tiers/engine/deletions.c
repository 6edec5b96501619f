/* Keeps the revisions of the last deletions by key prefix (deletions.h). */
#include "engine/deletions.h"

#include "base/number.h"

/* Returns the hash of a prefix, given the hash of the prefix without its last byte. */
static uint64_t hash_extend(uint64_t hash, unsigned char byte)
{
    return (hash + byte + 1) * UINT64_C(0x9e3779b97f4a7c15);
}

static size_t slot_of(uint64_t hash)
{
    return (size_t)(hash >> (64 - DELETIONS_SLOT_BITS));
}

void deletions_note(struct deletions *deletions, struct tiers_key key, uint64_t revision)
{
    const unsigned char *bytes = key.bytes;
    uint64_t hash = 0;
    for (size_t i = 0; i < number_min(key.len, DELETIONS_PREFIX_BYTES_MAX); i++) {
        hash = hash_extend(hash, bytes[i]);
        /* A page is read under the applier's mutex, which orders this store before its reader. */
        atomic_store_explicit(&deletions->slots[i][slot_of(hash)], revision, memory_order_relaxed);
    }
    atomic_store(&deletions->last, revision);
}

uint64_t deletions_find(const struct deletions *deletions, struct tiers_key from,
                        struct tiers_key to)
{
    const unsigned char *low = from.bytes, *high = to.bytes;
    const size_t n = number_min(number_min(from.len, to.len), DELETIONS_PREFIX_BYTES_MAX);
    uint64_t revision = atomic_load(&deletions->last);
    uint64_t hash = 0;
    for (size_t i = 0; i < n && low[i] == high[i]; i++) {
        hash = hash_extend(hash, low[i]);
        revision = number_min(revision, atomic_load(&deletions->slots[i][slot_of(hash)]));
    }
    return number_max(revision, atomic_load(&deletions->unknown));
}
