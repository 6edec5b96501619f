/* See outcome.h. */
#include "command/outcome.h"

#include "command/little_endian.h"
#include "command/varint.h"

#include <stdlib.h>
#include <string.h>

#define HEAD_BYTES   8
#define CHANGE_BYTES 14
#define PUT_BYTES    (7 * VARINT_BYTES_MAX) /* At most */

bool outcome_is_needed(struct command_entry_view entry)
{
    for (size_t i = 0; i < entry.count; i++) {
        struct command_view command;
        command_entry_view_next(&entry, &command);
        if (command.type != COMMAND_WRITE) {
            return true;
        }
        for (size_t k = 0; k < command.n_ops; k++) {
            struct command_op op;
            command_view_next(&command, &op);
            if (op.type != COMMAND_OP_PUT) {
                return true;
            }
        }
    }
    return false;
}

static unsigned char *reserve(struct outcome *outcome, size_t bytes)
{
    if (outcome->n + bytes > outcome->capacity) {
        size_t capacity = 2 * outcome->capacity + bytes + 4096;
        void *grown = realloc(outcome->bytes, capacity);
        if (grown == NULL) {
            outcome->failed = true;
            return NULL;
        }
        outcome->bytes = grown;
        outcome->capacity = capacity;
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
    unsigned char *at = outcome->failed ? NULL : reserve(outcome, PUT_BYTES);
    if (at == NULL) {
        return;
    }
    at = varint_put(at, meta->mod_revision - meta->create_revision);
    at = varint_put(at, 2 * meta->version + more);
    if (more) {
        claims = claims != NULL ? claims : &none;
        at = varint_put(at, meta->flags);
        at = varint_put(at, claims->lease);
        at = varint_put(at, claims->holder);
        at = varint_put(at, claims->lock_index);
        at = varint_put(at, claims->lock_token);
    }
    outcome->n = (size_t)(at - outcome->bytes);
}

void outcome_add(struct outcome *outcome, uint32_t command, const struct tiers_record *record,
                 bool with_expiry)
{
    const uint64_t expires_ms =
        with_expiry && !record->tombstone ? tiers_record_meta(record)->expires_ms : 0;
    unsigned char *at = outcome->failed ? NULL : reserve(outcome, CHANGE_BYTES + record->key_len);
    if (at == NULL) {
        return;
    }
    little_endian_put(at, tiers_record_meta(record)->mod_revision, 8);
    little_endian_put(at + 8, 2 * (uint64_t)command + record->tombstone, 4);
    little_endian_put(at + 12, record->key_len | (expires_ms != 0 ? OUTCOME_EXPIRES : 0), 2);
    memcpy(at + CHANGE_BYTES, tiers_record_key(record), record->key_len);
    if (!record->tombstone) {
        outcome_add_put(outcome, tiers_record_meta(record), tiers_record_claims(record));
    }
    if (expires_ms != 0 && (at = reserve(outcome, VARINT_BYTES_MAX)) != NULL) {
        outcome->n = (size_t)(varint_put(at, expires_ms) - outcome->bytes);
    }
}

bool outcome_end(struct outcome *outcome, uint64_t revision)
{
    if (!outcome->failed) {
        little_endian_put(outcome->bytes, revision | OUTCOME_PUTS, HEAD_BYTES);
    }
    return !outcome->failed;
}

int outcome_open(const void *bytes, size_t n, struct outcome_reader *ret_reader)
{
    if (n < HEAD_BYTES) {
        return TIERS_CORRUPT;
    }
    uint64_t head = little_endian_get(bytes, HEAD_BYTES);
    *ret_reader = (struct outcome_reader){.next = (const unsigned char *)bytes + HEAD_BYTES,
                                          .end = (const unsigned char *)bytes + n,
                                          .revision = head & ~OUTCOME_PUTS,
                                          .has_puts = (head & OUTCOME_PUTS) != 0};
    return 0;
}

int outcome_next_put(struct outcome_reader *reader, uint64_t revision, struct outcome_put *ret_put)
{
    *ret_put = (struct outcome_put){0};
    if (!reader->has_puts || reader->next == reader->end) {
        return TIERS_NOT_FOUND;
    }
    uint64_t age = varint_get(&reader->next, reader->end);
    uint64_t version = varint_get(&reader->next, reader->end);
    if (age >= revision) {
        return TIERS_CORRUPT;
    }
    ret_put->created = version < 2 ? 0 : revision - age;
    ret_put->version = version / 2;
    if (version % 2 != 0) {
        ret_put->flags = varint_get(&reader->next, reader->end);
        ret_put->claims.lease = varint_get(&reader->next, reader->end);
        ret_put->claims.holder = varint_get(&reader->next, reader->end);
        ret_put->claims.lock_index = varint_get(&reader->next, reader->end);
        ret_put->claims.lock_token = varint_get(&reader->next, reader->end);
    }
    return 0;
}

int outcome_next(struct outcome_reader *reader, struct outcome_change *ret_change)
{
    const unsigned char *next = reader->next;
    size_t left = (size_t)(reader->end - next);
    if (left == 0) {
        return TIERS_NOT_FOUND;
    }
    if (left < CHANGE_BYTES) {
        return TIERS_CORRUPT;
    }
    const size_t marked_len = little_endian_get(next + 12, 2);
    const size_t key_len = marked_len & ~OUTCOME_EXPIRES;
    if (left - CHANGE_BYTES < key_len || key_len == 0 || key_len > TIERS_LONG_KEY_BYTES_MAX) {
        return TIERS_CORRUPT;
    }
    uint32_t command = (uint32_t)little_endian_get(next + 8, 4);
    *ret_change = (struct outcome_change){.revision = little_endian_get(next, 8),
                                          .command = command / 2,
                                          .deleted = command % 2 != 0,
                                          .key = next + CHANGE_BYTES,
                                          .key_len = key_len};
    reader->next += CHANGE_BYTES + key_len;
    if (ret_change->deleted || !reader->has_puts) {
        return 0;
    }
    int error = outcome_next_put(reader, ret_change->revision, &ret_change->put);
    if ((marked_len & OUTCOME_EXPIRES) != 0) {
        ret_change->put.expires_ms = varint_get(&reader->next, reader->end);
    }
    return error == TIERS_NOT_FOUND ? TIERS_CORRUPT : error;
}
