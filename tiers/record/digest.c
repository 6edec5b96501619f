/* Computes and checks digests: see digest.h. The byte order is fixed, because different machines
 * compare the sums of digests. */
#include "record/digest.h"

#include "base/bytes.h"
#include "record/record_hash.h" /* Must precede long_hash.h, to make xxHash inline */

#include "record/long_hash.h"

#include <assert.h>
#include <string.h>

/* The bytes that are hashed before the key: space, key length, value length and five words of
 * metadata. */
#define HEADER_BYTES (1 + 2 + 4 + 5 * 8)
/* The bytes that are hashed after the key, if the key has a lease or lock. */
#define CLAIMS_BYTES (4 * 8)

/* The formula that has fitted last on this thread, and is tried first. Most stores have only one. */
static thread_local bool expects_split;

static inline unsigned char *append_little_endian(unsigned char *to, uint64_t value, size_t n_bytes)
{
    bytes_little_endian_put(to, value, n_bytes);
    return to + n_bytes;
}

/* Hashes key and metadata. Each length comes before its bytes. */
static uint64_t head_of(enum tiers_space space, const void *key, size_t key_len, size_t value_len,
                        const struct tiers_meta *meta, const struct tiers_claims *claims)
{
    unsigned char header[HEADER_BYTES + TIERS_LONG_KEY_BYTES_MAX + CLAIMS_BYTES];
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
    assert(end == header + HEADER_BYTES);
    memcpy(end, key, key_len);
    end += key_len;
    if (record_claimed(claims)) {
        end = append_little_endian(end, claims->lease, 8);
        end = append_little_endian(end, claims->holder, 8);
        end = append_little_endian(end, claims->lock_index, 8);
        end = append_little_endian(end, claims->lock_token, 8);
    }
    return XXH3_64bits(header, (size_t)(end - header));
}

static uint64_t whole_of(uint64_t head, const void *value, size_t value_len)
{
    return record_long_hash(value_len > 0 ? value : "", value_len, head);
}

static uint64_t split_of(uint64_t head, uint64_t value_hash)
{
    unsigned char both[16];
    append_little_endian(append_little_endian(both, head, 8), value_hash, 8);
    return XXH3_64bits(both, sizeof(both));
}

uint64_t record_digest(enum tiers_space space, const void *key, size_t key_len, const void *value,
                       size_t value_len, const struct tiers_meta *meta,
                       const struct tiers_claims *claims)
{
    return whole_of(head_of(space, key, key_len, value_len, meta, claims), value, value_len);
}

uint64_t record_digest_split(const void *key, size_t key_len, uint64_t value_hash, size_t value_len,
                             const struct tiers_meta *meta, const struct tiers_claims *claims)
{
    return split_of(head_of(TIERS_SPACE_USER, key, key_len, value_len, meta, claims), value_hash);
}

uint64_t record_value_hash(const void *value, size_t value_len)
{
    return whole_of(0, value, value_len);
}

static uint64_t either_of(bool is_split, uint64_t head, const void *value, size_t value_len)
{
    if (is_split) {
        return split_of(head, record_value_hash(value, value_len));
    }
    return whole_of(head, value, value_len);
}

bool record_digest_fits(uint64_t digest, enum tiers_space space, const void *key, size_t key_len,
                        const void *value, size_t value_len, const struct tiers_meta *meta,
                        const struct tiers_claims *claims)
{
    const uint64_t head = head_of(space, key, key_len, value_len, meta, claims);
    if (!record_digest_may_split(space, value_len)) {
        return whole_of(head, value, value_len) == digest;
    }
    if (either_of(expects_split, head, value, value_len) == digest) {
        return true;
    }
    expects_split = !expects_split;
    return either_of(expects_split, head, value, value_len) == digest;
}
