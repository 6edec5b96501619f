/* Makes and hashes records (struct tiers_record), which all tiers exchange. */
#ifndef TIERS_RECORD_RECORD_H
#define TIERS_RECORD_RECORD_H

#include "tiers/tiers.h"

#include <assert.h>
#include <stdatomic.h>
#include <string.h>

/* The header of the allocator, which comes on top of the usable size of an allocation. */
#define RECORD_ALLOCATION_OVERHEAD_BYTES sizeof(size_t)

/* The hash of a key for hot shards, heat and policies. Any thread. */
uint64_t record_key_hash(enum tiers_space space, const void *key, size_t key_len);

/* Whether there is any claim. `claims` may be NULL. */
static inline bool record_claimed(const struct tiers_claims *claims)
{
    return claims != NULL &&
           (claims->lease | claims->holder | claims->lock_index | claims->lock_token) != 0;
}

/* Makes a record with one reference. Copies the bytes and computes the digest. Returns NULL if out
 * of memory. `value` may be NULL if value_len is 0, and `claims` if there are none. Here and below the caller has checked the
 * sizes: key_len is 1 to TIERS_LONG_KEY_BYTES_MAX, value_len at most TIERS_VALUE_BYTES_MAX. */
struct tiers_record *record_new(enum tiers_space space, const void *key, size_t key_len,
                                const void *value, size_t value_len, const struct tiers_meta *meta,
                                const struct tiers_claims *claims);

/* Like record_new, but the caller writes the value to *ret_value before others see the record. The
 * caller also makes sure that `digest` is right. */
struct tiers_record *record_blank_new(enum tiers_space space, const void *key, size_t key_len,
                                      size_t value_len, const struct tiers_meta *meta,
                                      const struct tiers_claims *claims, uint64_t digest,
                                      void **ret_value);

/* Makes a record that stands for a deleted key. Its digest is 0. */
struct tiers_record *record_tombstone_new(enum tiers_space space, const void *key, size_t key_len,
                                          uint64_t revision);
/* The same for tiers_hide (tiers/repair.h). */
struct tiers_record *record_hidden_new(const void *key, size_t key_len, uint64_t revision);

/* What a flush must know of the item that a record replaces in the warm tier. It spares the flush a look-up. */
struct record_former {
    uint32_t transaction; /* The low bits of one that had the item */
    enum {
        RECORD_FORMER_UNKNOWN,
        RECORD_FORMER_NONE,
        RECORD_FORMER_DELETED,
        RECORD_FORMER_INLINE,
        RECORD_FORMER_COLD
    } kind : 3;
    uint32_t segment : 29;
    uint64_t item_len : 14;
    uint64_t value_len : 25;
    uint64_t stored_len : 25; /* Of the value, or of the cold record */
};

/* It lies in the links of the eviction policy, so it takes no memory, and lasts only until the record turns clean.
 * The applier sets it before the generation closes. */
struct record_former record_former_get(const struct tiers_record *record);
void record_former_set(const struct tiers_record *record, struct record_former former);

/* The inline item that a flush has made of the record itself. Zeros: unknown. */
struct record_note {
    uint32_t transaction;
    uint16_t item_len, stored_len;
};

/* The mover writes it while the record is dirty. Others read it once the record is clean. NULL: the allocation has no
 * room for it. */
static inline struct record_note *record_note(const struct tiers_record *record)
{
    const uintptr_t end = (uintptr_t)(tiers_record_tail(record) + 1) +
                          (record->has_claims ? sizeof(struct tiers_claims) : 0);
    return record->has_note_ ? (struct record_note *)end : NULL;
}

/* `record` replaces a clean one. The note of that one, if any, describes the former item. */
void record_former_inherit(const struct tiers_record *record, const struct tiers_record *clean);

/* The part that a key with this value has in the state hash. It does not depend on the tier of the
 * value. `claims` may be NULL. */
uint64_t record_digest(enum tiers_space space, const void *key, size_t key_len, const void *value,
                       size_t value_len, const struct tiers_meta *meta,
                       const struct tiers_claims *claims);

static inline bool record_key_equals(const struct tiers_record *record, enum tiers_space space,
                                     const void *key, size_t key_len)
{
    return record->key_len == key_len && record->space == (uint8_t)space &&
           memcmp(record->bytes, key, key_len) == 0;
}

/* tiers_record_retain, inlined: a call would take longer than the work. */
static inline void record_retain(const struct tiers_record *record)
{
    /* Counting references does not change the content of a record. So the interface has `const`. */
    _Atomic uint32_t *references = &((struct tiers_record *)(uintptr_t)record)->references;
    uint32_t before = atomic_fetch_add_explicit(references, 1, memory_order_relaxed);
    assert(before > 0 && before < UINT32_MAX);
    (void)before;
}

#endif
