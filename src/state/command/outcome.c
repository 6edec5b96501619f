/* Encodes and decodes outcomes, which record how a log entry has changed user keys. outcome.h has
 * the format. */
#include "state/command/outcome.h"

#include "base/array.h"

#include <string.h>

#define HEAD_BYTES   8
#define CHANGE_BYTES 14
#define PUT_BYTES    (7 * BYTES_VARINT_MAX) /* The largest encoding of a put's metadata */

bool outcome_is_needed(struct command_entry_view entry)
{
    for (struct command_view command; command_entry_view_take(&entry, &command);) {
        if (command.type != COMMAND_WRITE) {
            return true;
        }
        for (struct command_op op; command_view_take(&command, &op);) {
            if (op.type != COMMAND_OP_PUT) {
                return true;
            }
        }
    }
    return false;
}

static unsigned char *reserve(struct outcome *outcome, size_t bytes)
{
    if (outcome->failed ||
        !array_reserve(&outcome->bytes, &outcome->capacity, outcome->n + bytes)) {
        outcome->failed = true;
        return NULL;
    }
    unsigned char *at = outcome->bytes + outcome->n;
    outcome->n += bytes;
    return at;
}

void outcome_begin(struct outcome *outcome)
{
    outcome->n = 0;
    outcome->failed = false;
    (void)reserve(outcome, HEAD_BYTES);
}

void outcome_add_put(struct outcome *outcome, const struct tiers_meta *meta,
                     const struct tiers_claims *claims)
{
    static const struct tiers_claims none;
    bool more = meta->flags != 0 || claims != NULL;
    unsigned char *at = reserve(outcome, PUT_BYTES);
    if (at == NULL) {
        return;
    }
    at = bytes_varint_put(at, meta->mod_revision - meta->create_revision);
    at = bytes_varint_put(at, 2 * meta->version + more);
    if (more) {
        claims = claims != NULL ? claims : &none;
        at = bytes_varint_put(at, meta->flags);
        at = bytes_varint_put(at, claims->lease);
        at = bytes_varint_put(at, claims->holder);
        at = bytes_varint_put(at, claims->lock_index);
        at = bytes_varint_put(at, claims->lock_token);
    }
    outcome->n = (size_t)(at - outcome->bytes);
}

void outcome_add(struct outcome *outcome, uint32_t command, const struct tiers_record *record,
                 bool with_expiry)
{
    const uint64_t expires_ms =
        with_expiry && !record->tombstone ? tiers_record_meta(record)->expires_ms : 0;
    unsigned char *at = reserve(outcome, CHANGE_BYTES + record->key_len);
    if (at == NULL) {
        return;
    }
    bytes_little_endian_put(at, tiers_record_meta(record)->mod_revision, 8);
    bytes_little_endian_put(at + 8, 2 * (uint64_t)command + record->tombstone, 4);
    bytes_little_endian_put(at + 12, record->key_len | (expires_ms != 0 ? OUTCOME_EXPIRES : 0), 2);
    memcpy(at + CHANGE_BYTES, tiers_record_key(record), record->key_len);
    if (!record->tombstone) {
        outcome_add_put(outcome, tiers_record_meta(record), tiers_record_claims(record));
    }
    if (expires_ms != 0 && (at = reserve(outcome, bytes_varint_size(expires_ms))) != NULL) {
        (void)bytes_varint_put(at, expires_ms);
    }
}

bool outcome_end(struct outcome *outcome, uint64_t revision)
{
    if (!outcome->failed) {
        bytes_little_endian_put(outcome->bytes, revision | OUTCOME_PUTS, HEAD_BYTES);
    }
    return !outcome->failed;
}

int outcome_open(const void *bytes, size_t n, struct outcome_reader *ret_reader)
{
    struct bytes_reader in = bytes_reader_of(bytes, n);
    const uint64_t head = bytes_get(&in, HEAD_BYTES);
    if (in.failed) {
        return TIERS_CORRUPT;
    }
    *ret_reader = (struct outcome_reader){
        .rest = in, .revision = head & ~OUTCOME_PUTS, .has_puts = (head & OUTCOME_PUTS) != 0};
    return 0;
}

int outcome_next_put(struct outcome_reader *reader, uint64_t revision, struct outcome_put *ret_put)
{
    *ret_put = (struct outcome_put){0};
    if (!reader->has_puts || bytes_left(&reader->rest) == 0) {
        return TIERS_NOT_FOUND;
    }
    uint64_t age = bytes_get_varint_lax(&reader->rest);
    uint64_t version = bytes_get_varint_lax(&reader->rest);
    if (age >= revision) {
        return TIERS_CORRUPT;
    }
    ret_put->created = version < 2 ? 0 : revision - age;
    ret_put->version = version / 2;
    if (version % 2 != 0) {
        ret_put->flags = bytes_get_varint_lax(&reader->rest);
        ret_put->claims.lease = bytes_get_varint_lax(&reader->rest);
        ret_put->claims.holder = bytes_get_varint_lax(&reader->rest);
        ret_put->claims.lock_index = bytes_get_varint_lax(&reader->rest);
        ret_put->claims.lock_token = bytes_get_varint_lax(&reader->rest);
    }
    return 0;
}

int outcome_next(struct outcome_reader *reader, struct outcome_change *ret_change)
{
    struct bytes_reader in = reader->rest;
    if (bytes_left(&in) == 0) {
        return TIERS_NOT_FOUND;
    }
    const uint64_t revision = bytes_get(&in, 8);
    const uint32_t command = (uint32_t)bytes_get(&in, 4);
    const size_t marked_len = bytes_get(&in, 2), key_len = marked_len & ~OUTCOME_EXPIRES;
    const void *key = bytes_take(&in, key_len);
    if (in.failed || key_len == 0 || key_len > TIERS_LONG_KEY_BYTES_MAX) {
        return TIERS_CORRUPT;
    }
    *ret_change = (struct outcome_change){.revision = revision,
                                          .command = command / 2,
                                          .deleted = command % 2 != 0,
                                          .key = key,
                                          .key_len = key_len};
    reader->rest = in;
    if (ret_change->deleted || !reader->has_puts) {
        return 0;
    }
    int error = outcome_next_put(reader, ret_change->revision, &ret_change->put);
    if ((marked_len & OUTCOME_EXPIRES) != 0) {
        ret_change->put.expires_ms = bytes_get_varint_lax(&reader->rest);
    }
    return error == TIERS_NOT_FOUND ? TIERS_CORRUPT : error;
}
