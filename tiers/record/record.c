/* Creates, hashes and frees records in memory. One allocation holds the hot tier's entry, the key,
 * the value and the metadata.
 *
 * A record is complete before another thread sees it, and its content never changes. So readers
 * need a reference, but no lock. The thread that releases the last reference frees the record.
 *
 * Fails only if out of memory. Any thread.
 */
#include "record/record.h"

#include "base/bytes.h"
#include "hot/entry.h"
#include "record/record_hash.h" /* Must precede long_hash.h, to make xxHash inline */
#include "tiers/description.h"

#include "record/long_hash.h"

#include <assert.h>
#include <malloc.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

/* The bytes that record_digest hashes before the key: space, key length, value length and five
 * words of metadata. */
#define DIGEST_HEADER_BYTES (1 + 2 + 4 + 5 * 8)
/* The bytes hashed after the key, if the key has a lease or lock (its "claims"). */
#define DIGEST_CLAIMS_BYTES (4 * 8)

/* Casts const away. The interface uses const records, because counting references does not change
 * their content. */
static struct tiers_record *mutable_record(const struct tiers_record *record)
{
    return (struct tiers_record *)(uintptr_t)record;
}

void tiers_record_retain(const struct tiers_record *record)
{
    record_retain(record);
}

void tiers_record_release(const struct tiers_record *record)
{
    uint32_t before =
        atomic_fetch_sub_explicit(&mutable_record(record)->references, 1, memory_order_acq_rel);
    assert(before > 0);
    if (before == 1) {
        free(hot_entry_of(record));
    }
}

uint64_t record_key_hash(enum tiers_space space, const void *key, size_t key_len)
{
    return record_key_hash_inline(space, key, key_len);
}

static inline unsigned char *append_little_endian(unsigned char *to, uint64_t value, size_t n_bytes)
{
    bytes_little_endian_put(to, value, n_bytes);
    return to + n_bytes;
}

/* Hashes the value, with the hash of key and metadata as the seed. Each length comes before its
 * bytes. The byte order is fixed, because different machines compare the sums of these hashes (the
 * digests). */
uint64_t record_digest(enum tiers_space space, const void *key, size_t key_len, const void *value,
                       size_t value_len, const struct tiers_meta *meta,
                       const struct tiers_claims *claims)
{
    unsigned char header[DIGEST_HEADER_BYTES + TIERS_LONG_KEY_BYTES_MAX + DIGEST_CLAIMS_BYTES];
    unsigned char *end = header;

    assert(key_len <= TIERS_LONG_KEY_BYTES_MAX && value_len <= TIERS_VALUE_BYTES_MAX);
    end = append_little_endian(end, (uint64_t)space, 1);
    end = append_little_endian(end, key_len, 2);
    end = append_little_endian(end, value_len, 4);
    end = append_little_endian(end, meta->create_revision, 8);
    end = append_little_endian(end, meta->mod_revision, 8);
    end = append_little_endian(end, meta->version, 8);
    end = append_little_endian(end, meta->flags, 8);
    end = append_little_endian(end, meta->expires_ms, 8);
    assert(end == header + DIGEST_HEADER_BYTES);
    memcpy(end, key, key_len);
    end += key_len;
    if (record_claimed(claims)) {
        end = append_little_endian(end, claims->lease, 8);
        end = append_little_endian(end, claims->holder, 8);
        end = append_little_endian(end, claims->lock_index, 8);
        end = append_little_endian(end, claims->lock_token, 8);
    }
    uint64_t seed = XXH3_64bits(header, (size_t)(end - header));
    return record_long_hash(value_len > 0 ? value : "", value_len, seed);
}

/* Returns a writable pointer to the record's digest and metadata. Use it only while the record is
 * being created. */
static struct tiers_record_tail *mutable_tail(struct tiers_record *record)
{
    return (struct tiers_record_tail *)(uintptr_t)tiers_record_tail(record);
}

/* Allocates a record with one reference, and copies its key. The caller fills in the value and the
 * claims (lease and lock); the rest is zero. Returns NULL if out of memory. */
static struct tiers_record *record_allocate(enum tiers_space space, const void *key, size_t key_len,
                                            size_t value_len, bool has_claims)
{
    assert(key_len > 0 && key_len <= TIERS_LONG_KEY_BYTES_MAX &&
           value_len <= TIERS_VALUE_BYTES_MAX);
    const size_t align = alignof(struct tiers_record_tail);
    const size_t size = sizeof(struct hot_entry) + sizeof(struct tiers_record) + key_len +
                        value_len + align - 1 + sizeof(struct tiers_record_tail) +
                        (has_claims ? sizeof(struct tiers_claims) : 0);
    /* Rounding the size up costs nothing, since allocators do so anyway. Unless `size` is a
     * multiple of 8 already, the rounding leaves room for the optional struct record_note at the
     * end. */
    struct hot_entry *entry = malloc((size + align - 1) / align * align);
    if (entry == NULL) {
        return NULL;
    }
    *entry = (struct hot_entry){.state = HOT_NEW};
    struct tiers_record *record = mutable_record(hot_entry_record(entry));
    memset(record, 0, sizeof(*record));
    atomic_init(&record->references, 1);
    record->value_len = (uint32_t)value_len;
    record->key_len = (uint16_t)key_len;
    record->space = (uint8_t)space;
    record->has_claims = has_claims;
    const size_t usable = malloc_usable_size(entry);
    record->has_note_ = size / align * align + sizeof(struct record_note) <= usable;
    record->charge = (uint32_t)(usable + RECORD_ALLOCATION_OVERHEAD_BYTES);
    memcpy(record->bytes, key, key_len);
    *mutable_tail(record) = (struct tiers_record_tail){0};
    if (record->has_note_) {
        *record_note(record) = (struct record_note){0};
    }
    return record;
}

struct tiers_record *record_blank_new(enum tiers_space space, const void *key, size_t key_len,
                                      size_t value_len, const struct tiers_meta *meta,
                                      const struct tiers_claims *claims, uint64_t digest,
                                      void **ret_value)
{
    bool has_claims = record_claimed(claims);
    struct tiers_record *record = record_allocate(space, key, key_len, value_len, has_claims);
    if (record == NULL) {
        return NULL;
    }
    struct tiers_record_tail *tail = mutable_tail(record);
    *tail = (struct tiers_record_tail){.digest = digest, .meta = *meta};
    if (has_claims) {
        memcpy(tail + 1, claims, sizeof(*claims));
    }
    *ret_value = record->bytes + key_len;
    return record;
}

struct tiers_record *record_new(enum tiers_space space, const void *key, size_t key_len,
                                const void *value, size_t value_len, const struct tiers_meta *meta,
                                const struct tiers_claims *claims)
{
    void *room = NULL;
    uint64_t digest = record_digest(space, key, key_len, value, value_len, meta, claims);
    struct tiers_record *record =
        record_blank_new(space, key, key_len, value_len, meta, claims, digest, &room);
    if (record != NULL && value_len > 0) {
        memcpy(room, value, value_len);
    }
    return record;
}

struct tiers_record *record_duplicate(const struct tiers_record *record)
{
    const struct tiers_record_tail *tail = tiers_record_tail(record);
    const struct tiers_claims *claims = record->has_claims ? (const void *)(tail + 1) : NULL;
    void *room = NULL;

    assert(!record->tombstone);
    struct tiers_record *copy =
        record_blank_new((enum tiers_space)record->space, tiers_record_key(record), record->key_len,
                         record->value_len, &tail->meta, claims, tail->digest, &room);
    if (copy == NULL) {
        return NULL;
    }
    memcpy(room, record->bytes + record->key_len, record->value_len);
    if (copy->has_note_ && record->has_note_) {
        *record_note(copy) = *record_note(record);
    }
    return copy;
}

struct tiers_record *record_tombstone_new(enum tiers_space space, const void *key, size_t key_len,
                                          uint64_t revision)
{
    struct tiers_record *record = record_allocate(space, key, key_len, 0, false);
    if (record == NULL) {
        return NULL;
    }
    record->tombstone = true;
    mutable_tail(record)->meta.mod_revision = revision;
    return record;
}

struct tiers_record *record_hidden_new(const void *key, size_t key_len, uint64_t revision)
{
    struct tiers_record *record = record_tombstone_new(TIERS_SPACE_USER, key, key_len, revision);
    if (record != NULL) {
        mutable_tail(record)->meta.flags = 1;
    }
    return record;
}

static_assert(sizeof(struct record_former) <= offsetof(struct policy_node, key_hash),
              "the former item fits into the links");

struct record_former record_former_get(const struct tiers_record *record)
{
    struct record_former former;
    assert(hot_entry_of(record)->node.list == 0);
    memcpy(&former, &hot_entry_of(record)->node, sizeof(former));
    return former;
}

void record_former_set(const struct tiers_record *record, struct record_former former)
{
    assert(hot_entry_of(record)->node.list == 0);
    memcpy(&hot_entry_of(record)->node, &former, sizeof(former));
}

void record_former_inherit(const struct tiers_record *record, const struct tiers_record *clean)
{
    const struct record_note *note = record_note(clean);
    if (note != NULL && note->item_len > 0) {
        record_former_set(record, (struct record_former){.transaction = note->transaction,
                                                         .kind = RECORD_FORMER_INLINE,
                                                         .item_len = note->item_len,
                                                         .value_len = clean->value_len,
                                                         .stored_len = note->stored_len});
    }
}

const struct tiers_record *tiers_record_make(const void *key, size_t key_len, const void *value,
                                             size_t value_len, const struct tiers_meta *meta,
                                             const struct tiers_claims *claims)
{
    if (key_len < 1 || key_len > TIERS_LONG_KEY_BYTES_MAX || value_len > TIERS_VALUE_BYTES_MAX) {
        return NULL;
    }
    return record_new(TIERS_SPACE_USER, key, key_len, value, value_len, meta, claims);
}

struct tiers_record *record_description_new(enum tiers_space space, const void *key, size_t key_len,
                                            size_t value_len, const struct tiers_meta *meta,
                                            const struct tiers_claims *claims)
{
    void *value = NULL;
    struct tiers_record *record =
        record_blank_new(space, key, key_len, 0, meta, claims, value_len, &value);
    if (record != NULL) {
        record->charge = 0;
    }
    return record;
}

const struct tiers_record *tiers_description_make(const void *key, size_t key_len, size_t value_len,
                                                  const struct tiers_meta *meta,
                                                  const struct tiers_claims *claims)
{
    if (key_len < 1 || key_len > TIERS_LONG_KEY_BYTES_MAX) {
        return NULL;
    }
    return record_description_new(TIERS_SPACE_USER, key, key_len, value_len, meta, claims);
}
