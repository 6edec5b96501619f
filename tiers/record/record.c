/* Creates and frees records in memory. One allocation holds the hot tier's entry, the key,
 * the value and the metadata.
 *
 * A record is complete before another thread sees it, and its content never changes. So readers
 * need a reference, but no lock. The thread that releases the last reference frees the record.
 *
 * Fails only if out of memory. Any thread.
 */
#include "record/record.h"

#include "hot/entry.h"
#include "record/record_hash.h"
#include "tiers/description.h"

#include <assert.h>
#include <malloc.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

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
    if (before > 1) {
        return;
    }
    if (record->is_packed) {
        tiers_dictionary_release(record_frame(record)->dictionary);
    }
    free(hot_entry_of(record));
}

uint64_t record_key_hash(enum tiers_space space, const void *key, size_t key_len)
{
    return record_key_hash_inline(space, key, key_len);
}

/* Returns a writable pointer to the record's digest and metadata. Use it only while the record is
 * being created. */
static struct tiers_record_tail *mutable_tail(struct tiers_record *record)
{
    return (struct tiers_record_tail *)(uintptr_t)tiers_record_tail(record);
}

/* Allocates a record with one reference, and copies its key. The caller fills in the value and the
 * claims (lease and lock); the rest is zero. The record is packed unless `frame_len` is 0. Returns
 * NULL if out of memory. */
static struct tiers_record *record_allocate(enum tiers_space space, const void *key, size_t key_len,
                                            size_t value_len, size_t frame_len, bool has_claims)
{
    assert(key_len > 0 && key_len <= TIERS_LONG_KEY_BYTES_MAX &&
           value_len <= TIERS_VALUE_BYTES_MAX);
    const size_t align = alignof(struct tiers_record_tail);
    const size_t stored_len =
        frame_len > 0 ? sizeof(struct record_note) + sizeof(struct record_frame) + frame_len
                      : value_len;
    const size_t size = sizeof(struct hot_entry) + sizeof(struct tiers_record) + key_len +
                        stored_len + align - 1 + sizeof(struct tiers_record_tail) +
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
    record->is_packed = frame_len > 0;
    record->has_note_ =
        record->is_packed || size / align * align + sizeof(struct record_note) <= usable;
    record->charge = (uint32_t)(usable + RECORD_ALLOCATION_OVERHEAD_BYTES);
    memcpy(record->bytes, key, key_len);
    *mutable_tail(record) = (struct tiers_record_tail){0};
    if (record->has_note_) {
        *record_note(record) = (struct record_note){0};
    }
    return record;
}

/* Like record_allocate, and fills in the digest, the metadata and the claims. */
static struct tiers_record *version_allocate(enum tiers_space space, const void *key,
                                             size_t key_len, size_t value_len, size_t frame_len,
                                             const struct tiers_meta *meta,
                                             const struct tiers_claims *claims, uint64_t digest)
{
    const bool has_claims = record_claimed(claims);
    struct tiers_record *record =
        record_allocate(space, key, key_len, value_len, frame_len, has_claims);
    if (record == NULL) {
        return NULL;
    }
    struct tiers_record_tail *tail = mutable_tail(record);
    *tail = (struct tiers_record_tail){.digest = digest, .meta = *meta};
    if (has_claims) {
        memcpy(tail + 1, claims, sizeof(*claims));
    }
    return record;
}

struct tiers_record *record_blank_new(enum tiers_space space, const void *key, size_t key_len,
                                      size_t value_len, const struct tiers_meta *meta,
                                      const struct tiers_claims *claims, uint64_t digest,
                                      void **ret_value)
{
    struct tiers_record *record =
        version_allocate(space, key, key_len, value_len, 0, meta, claims, digest);
    if (record != NULL) {
        *ret_value = record->bytes + key_len;
    }
    return record;
}

static struct tiers_record *plain_new(enum tiers_space space, const void *key, size_t key_len,
                                      const void *value, size_t value_len,
                                      const struct tiers_meta *meta,
                                      const struct tiers_claims *claims, uint64_t digest)
{
    struct tiers_record *record =
        version_allocate(space, key, key_len, value_len, 0, meta, claims, digest);
    if (record != NULL && value_len > 0) {
        memcpy(record->bytes + key_len, value, value_len);
    }
    return record;
}

struct tiers_record *record_new(enum tiers_space space, const void *key, size_t key_len,
                                const void *value, size_t value_len, const struct tiers_meta *meta,
                                const struct tiers_claims *claims)
{
    const uint64_t digest = record_digest(space, key, key_len, value, value_len, meta, claims);
    return plain_new(space, key, key_len, value, value_len, meta, claims, digest);
}

int record_checked_new(enum tiers_space space, const void *key, size_t key_len, const void *value,
                       size_t value_len, const struct tiers_meta *meta,
                       const struct tiers_claims *claims, uint64_t digest,
                       struct tiers_record **ret_record)
{
    if (!record_digest_fits(digest, space, key, key_len, value, value_len, meta, claims)) {
        return TIERS_CORRUPT;
    }
    struct tiers_record *record =
        plain_new(space, key, key_len, value, value_len, meta, claims, digest);
    if (record == NULL) {
        return TIERS_NO_MEMORY;
    }
    *ret_record = record;
    return 0;
}

struct tiers_record *record_split_new(const void *key, size_t key_len, const void *value,
                                      size_t value_len, const struct tiers_meta *meta,
                                      const struct tiers_claims *claims)
{
    const uint64_t value_hash = record_value_hash(value, value_len);
    const uint64_t digest = record_digest_split(key, key_len, value_hash, value_len, meta, claims);
    return plain_new(TIERS_SPACE_USER, key, key_len, value, value_len, meta, claims, digest);
}

struct tiers_record *record_packed_new(const void *key, size_t key_len,
                                       const struct tiers_packed *version)
{
    assert(version->frame_len > 0);
    struct tiers_record *record =
        version_allocate(TIERS_SPACE_USER, key, key_len, version->value_len, version->frame_len,
                         &version->meta, &version->claims, version->digest);
    if (record == NULL) {
        return NULL;
    }
    struct record_frame *frame = record_frame(record);
    tiers_dictionary_retain(version->dictionary);
    frame->dictionary = version->dictionary;
    frame->len = version->frame_len;
    memcpy(frame->bytes, version->frame, version->frame_len);
    return record;
}

struct tiers_record *record_duplicate(const struct tiers_record *record)
{
    assert(!record->tombstone);
    if (record->is_packed) {
        const struct tiers_packed version = tiers_record_version(record);
        return record_packed_new(tiers_record_key(record), record->key_len, &version);
    }
    return plain_new((enum tiers_space)record->space, tiers_record_key(record), record->key_len,
                     tiers_record_value(record), record->value_len, tiers_record_meta(record),
                     tiers_record_claims(record), tiers_record_digest(record));
}

struct tiers_record *record_tombstone_new(enum tiers_space space, const void *key, size_t key_len,
                                          uint64_t revision)
{
    struct tiers_record *record = record_allocate(space, key, key_len, 0, 0, false);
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
