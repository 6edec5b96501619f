/* Makes and hashes records (struct tiers_record), which all tiers exchange. A record is *dirty*
 * until a flush has written it to disk, and *clean* afterwards. An *item* is a key's entry in the
 * warm index. The *applier* is the thread that applies writes, and the *mover* is the thread that
 * flushes. */
#ifndef TIERS_RECORD_RECORD_H
#define TIERS_RECORD_RECORD_H

#include "record/digest.h"
#include "tiers/tiers.h"

#include <assert.h>
#include <stdatomic.h>
#include <string.h>

/* The header of the allocator, which comes on top of the usable size of an allocation. */
#define RECORD_ALLOCATION_OVERHEAD_BYTES sizeof(size_t)

/* Returns the hash of a key that the hot tier, the access statistics and the eviction policies use.
 * Any thread. */
uint64_t record_key_hash(enum tiers_space space, const void *key, size_t key_len);

/* Makes a record with one reference. Copies the bytes, and computes the whole digest. Returns NULL if
 * out of memory. `value` may be NULL if value_len is 0, and `claims` if the key has no lease or lock.
 *
 * For this and the following functions, key_len must be 1 to TIERS_LONG_KEY_BYTES_MAX, and
 * value_len at most TIERS_VALUE_BYTES_MAX.
 */
struct tiers_record *record_new(enum tiers_space space, const void *key, size_t key_len,
                                const void *value, size_t value_len, const struct tiers_meta *meta,
                                const struct tiers_claims *claims);

/* Like record_new, for a value whose digest is known. Returns 0, TIERS_NO_MEMORY, or TIERS_CORRUPT
 * if the value does not fit the digest. */
[[nodiscard]] int record_checked_new(enum tiers_space space, const void *key, size_t key_len,
                                     const void *value, size_t value_len,
                                     const struct tiers_meta *meta,
                                     const struct tiers_claims *claims, uint64_t digest,
                                     struct tiers_record **ret_record);

/* Like record_new for a user key, but with the split digest. */
struct tiers_record *record_split_new(const void *key, size_t key_len, const void *value,
                                      size_t value_len, const struct tiers_meta *meta,
                                      const struct tiers_claims *claims);

/* Makes a packed record, with a copy of the version's frame and a reference to its dictionary. */
struct tiers_record *record_packed_new(const void *key, size_t key_len,
                                       const struct tiers_packed *version);

/* Like record_new, but the caller writes the value to *ret_value before others see the record. The
 * caller also makes sure that `digest` is right. */
struct tiers_record *record_blank_new(enum tiers_space space, const void *key, size_t key_len,
                                      size_t value_len, const struct tiers_meta *meta,
                                      const struct tiers_claims *claims, uint64_t digest,
                                      void **ret_value);

/* Like record_new, for a description (tiers/description.h) of a value with `value_len` bytes. */
struct tiers_record *record_description_new(enum tiers_space space, const void *key, size_t key_len,
                                            size_t value_len, const struct tiers_meta *meta,
                                            const struct tiers_claims *claims);

/* Makes a record that stands for a deleted key. Its digest is 0. */
struct tiers_record *record_tombstone_new(enum tiers_space space, const void *key, size_t key_len,
                                          uint64_t revision);
/* Makes the special tombstone with which tiers_hide (tiers/repair.h) marks a user key as
 * unreadable. */
struct tiers_record *record_hidden_new(const void *key, size_t key_len, uint64_t revision);

/* Describes the item (entry of the warm index) that a dirty record replaces. This saves the flush a
 * look-up. */
struct record_former {
    uint32_t transaction; /* Low bits of the ID of an LMDB transaction in which the item existed */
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
    /* Bytes on disk: of the value if it is inline, else the cold record's share (cold_share). */
    uint64_t stored_len : 25;
};

/* Get and set the description of the item that a dirty record replaces. It is stored in the
 * record's list links for the eviction policy, which are unused while the record is dirty. So it
 * takes no memory, and is lost when the record turns clean. The applier sets it before the record
 * is queued for flushing. */
struct record_former record_former_get(const struct tiers_record *record);
void record_former_set(const struct tiers_record *record, struct record_former former);

/* Returns a copy of a clean record in a new allocation, with one reference. The copy has not been
 * in the hot tier. Returns NULL if out of memory. */
struct tiers_record *record_duplicate(const struct tiers_record *record);

/* Describes the item that a flush has written for this record, if the value is inline in the warm
 * index. All zero if unknown. */
struct record_note {
    uint32_t transaction;
    uint16_t item_len, stored_len;
};

/* Returns the struct record_note at the end of the record, or NULL if the allocation has no room
 * for one. The mover writes the note while the record is dirty. Other threads read it only once the
 * record is clean. */
static inline struct record_note *record_note(const struct tiers_record *record)
{
    const uintptr_t end = (uintptr_t)(tiers_record_tail(record) + 1) +
                          (record->has_claims ? sizeof(struct tiers_claims) : 0);
    return record->has_note_ ? (struct record_note *)end : NULL;
}

/* The value of a packed record. It follows the struct record_note, which each such record has. */
struct record_frame {
    const struct tiers_dictionary *dictionary; /* The record holds a reference */
    uint32_t len;
    unsigned char bytes[];
};

static inline struct record_frame *record_frame(const struct tiers_record *record)
{
    assert(record->is_packed);
    return (struct record_frame *)(void *)(record_note(record) + 1);
}

/* `record` overwrites `clean`, a flushed record of the same key. Copies the description of the
 * key's index item from the struct record_note of `clean` to the struct record_former of `record`.
 * Does nothing if that note is missing or empty. */
void record_former_inherit(const struct tiers_record *record, const struct tiers_record *clean);

static inline bool record_key_equals(const struct tiers_record *record, enum tiers_space space,
                                     const void *key, size_t key_len)
{
    return record->key_len == key_len && record->space == (uint8_t)space &&
           memcmp(record->bytes, key, key_len) == 0;
}

/* Takes a reference. This is the inline version of tiers_record_retain, whose call would take
 * longer than its work. */
static inline void record_retain(const struct tiers_record *record)
{
    /* Cast const away: counting references does not change the content of a record. */
    _Atomic uint32_t *references = &((struct tiers_record *)(uintptr_t)record)->references;
    uint32_t before = atomic_fetch_add_explicit(references, 1, memory_order_relaxed);
    assert(before > 0 && before < UINT32_MAX);
}

#endif
