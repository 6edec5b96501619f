/* Reads and writes keys in the engine on behalf of commands. Each write of a user key also updates
 * the system rows that list keys by lease and by expiry time (see store.h).
 *
 * A *hidden* key is unreadable because of damage. A *doubtful* command is one whose original result
 * a replay cannot determine; it hides its keys instead of changing them (see replay_doubts.h).
 */
#include "state/machine/store.h"

#include "base/array.h"
#include "base/bytes.h"
#include "state/command/packed_put.h"
#include "tiers/repair.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#define BOUND_KEY "bound"
/* The row that stores struct state_clock, as five little-endian u64. The last is omitted if it is 0. */
#define CLOCK_KEY         "clock"
#define CLOCK_BYTES       40
#define CLOCK_SHORT_BYTES 32

bool store_load(struct store *store, const struct tiers_row *row)
{
    const unsigned char *value = row->value;
    if (store_row_is(row, CLOCK_KEY) && value != NULL &&
        (row->value_len == CLOCK_BYTES || row->value_len == CLOCK_SHORT_BYTES)) {
        store->clock = (struct state_clock){
            bytes_little_endian_get(value, 8), (int64_t)bytes_little_endian_get(value + 8, 8),
            bytes_little_endian_get(value + 16, 8), bytes_little_endian_get(value + 24, 8),
            row->value_len == CLOCK_BYTES ? bytes_little_endian_get(value + 32, 8) : 0};
        return true;
    }
    const bool is_bound = store_row_is(row, BOUND_KEY);
    store->bound = store->bound || is_bound;
    return is_bound;
}

int store_clock_put(struct store *store, const struct state_clock *clock)
{
    unsigned char value[CLOCK_BYTES];
    bytes_little_endian_put(value, clock->time_ms, 8);
    bytes_little_endian_put(value + 8, (uint64_t)clock->unix_ahead_ms, 8);
    bytes_little_endian_put(value + 16, clock->machine, 8);
    bytes_little_endian_put(value + 24, clock->machine_ms, 8);
    bytes_little_endian_put(value + 32, clock->stepped_ms, 8);
    store->clock = *clock;
    return store_row_put(store, CLOCK_KEY, strlen(CLOCK_KEY), value,
                         clock->stepped_ms != 0 ? CLOCK_BYTES : CLOCK_SHORT_BYTES);
}

uint64_t store_revision(struct store *store)
{
    if (!store->taken) {
        store->revision = tiers_revision_next(store->tiers);
        store->taken = true;
    }
    return store->revision;
}

uint64_t store_revision_guess(struct store *store)
{
    store->entry_is_doubtful |= store->replays;
    if (store->replays && !store->taken) {
        replay_doubts_guess(&store->doubts, store->revision + 1);
    }
    return store_revision(store);
}

/* ---- Writing internal records (rows), and the indexes by lease and expiry time ---- */

int store_row_put(struct store *store, const void *key, size_t key_len, const void *value,
                  size_t value_len)
{
    assert(key_len <= STORE_ROW_KEY_BYTES_MAX);
    return tiers_put(store->tiers, TIERS_SPACE_SYSTEM, key, key_len, value, value_len, 0, 0,
                     store->revision);
}

int store_row_delete(struct store *store, const void *key, size_t key_len)
{
    bool existed;
    store->tombstone_bytes += STORE_TOMBSTONE_BYTES + key_len;
    return tiers_delete(store->tiers, TIERS_SPACE_SYSTEM, key, key_len, store->revision, &existed);
}

static int row_exists(struct store *store, const void *key, size_t key_len, bool *ret_exists)
{
    struct tiers_meta meta;
    const int error = tiers_lookup_meta(store->tiers, TIERS_SPACE_SYSTEM, key, key_len, &meta);
    *ret_exists = error == 0;
    return error == TIERS_NOT_FOUND ? 0 : error;
}

int store_rows_scan(struct store *store, enum store_row row,
                    int (*visit)(void *context, const struct tiers_row *row), void *context)
{
    const char from = (char)row, to = (char)(row + 1);
    return tiers_scan(store->tiers, TIERS_SPACE_SYSTEM, &from, 1, &to, 1, visit, context);
}

int store_numbered_put(struct store *store, enum store_row row, uint64_t number, const void *value,
                       size_t value_len)
{
    return store_row_put(store, store_head_of(row, number).bytes, sizeof(struct store_head), value,
                         value_len);
}

int store_numbered_delete(struct store *store, enum store_row row, uint64_t number)
{
    return store_row_delete(store, store_head_of(row, number).bytes, sizeof(struct store_head));
}

int store_bind(struct store *store)
{
    if (store->bound) {
        return 0;
    }
    store->bound = true;
    return store_row_put(store, BOUND_KEY, strlen(BOUND_KEY), NULL, 0);
}

void store_row_key(enum store_row row, uint64_t number, const void *key, size_t key_len,
                   unsigned char ret_key[static STORE_ROW_KEY_BYTES])
{
    assert(row == STORE_ROW_LEASE_KEY || row == STORE_ROW_EXPIRES || row == STORE_ROW_DELAY ||
           row == STORE_ROW_ORPHAN);
    XXH128_canonical_t hash;
    XXH128_canonicalFromHash(&hash, XXH3_128bits(key, key_len));
    ret_key[0] = (unsigned char)row;
    bytes_big_endian_put(ret_key + 1, number, 8);
    memcpy(ret_key + 1 + 8, &hash, sizeof(hash));
}

int store_list(struct store *store, enum store_row row, uint64_t number, const void *key,
               size_t key_len)
{
    unsigned char row_key[STORE_ROW_KEY_BYTES];
    store_row_key(row, number, key, key_len, row_key);
    return store_row_put(store, row_key, sizeof(row_key), key, key_len);
}

int store_unlist(struct store *store, enum store_row row, uint64_t number, const void *key,
                 size_t key_len)
{
    unsigned char row_key[STORE_ROW_KEY_BYTES];
    store_row_key(row, number, key, key_len, row_key);
    return store_row_delete(store, row_key, sizeof(row_key));
}

/* Adds or removes the row that lists a user key under `number`, a lease or an expiry time. Does
 * nothing if `number` is 0. */
static int row_set(struct store *store, enum store_row row, uint64_t number, const void *key,
                   size_t key_len, bool exists)
{
    if (number == 0) {
        return 0;
    }
    if (!exists) {
        return store_unlist(store, row, number, key, key_len);
    }
    return store_list(store, row, number, key, key_len);
}

/* The properties of a user key under which system rows list it. 0 means none. */
struct indexed_fields {
    uint64_t expires_ms, lease, holder, former_holder;
};

static struct indexed_fields indexed_fields_of(const struct store_key *key)
{
    return (struct indexed_fields){.expires_ms = key->meta.expires_ms,
                                   .lease = key->claims.lease,
                                   .holder = key->claims.holder,
                                   .former_holder = key->former_holder};
}

/* Updates the system rows of a user key whose expiry time, lease or lock changes from `old` to
 * `new`. If the key's lease also holds its lock, one row serves both. */
static int rows_change(struct store *store, const void *key, size_t key_len,
                       const struct indexed_fields *old, const struct indexed_fields *new)
{
    int error = row_set(store, STORE_ROW_ORPHAN, old->former_holder, key, key_len, false);
    if (error != 0) {
        return error;
    }
    if (old->expires_ms != new->expires_ms) {
        error = row_set(store, STORE_ROW_EXPIRES, old->expires_ms, key, key_len, false);
        if (error == 0) {
            error = row_set(store, STORE_ROW_EXPIRES, new->expires_ms, key, key_len, true);
        }
        if (new->expires_ms != 0 && new->expires_ms < store->expires_first_ms) {
            store->expires_first_ms = new->expires_ms;
        }
    }
    const uint64_t before[] = {old->lease, old->holder != old->lease ? old->holder : 0};
    const uint64_t after[] = {new->lease, new->holder != new->lease ? new->holder : 0};
    for (size_t i = 0; i < 2 && error == 0; i++) {
        if (before[i] != after[0] && before[i] != after[1]) {
            error = row_set(store, STORE_ROW_LEASE_KEY, before[i], key, key_len, false);
        }
    }
    for (size_t i = 0; i < 2 && error == 0; i++) {
        if (after[i] != before[0] && after[i] != before[1]) {
            error = row_set(store, STORE_ROW_LEASE_KEY, after[i], key, key_len, true);
        }
    }
    return error;
}

/* ---- User keys ---- */

int store_lease_exists(struct store *store, uint64_t lease, bool *ret_exists)
{
    return row_exists(store, store_head_of(STORE_ROW_LEASE, lease).bytes, sizeof(struct store_head),
                      ret_exists);
}

/* Whether the key is still listed among the keys of the lease. This is false after the lease has
 * ended, even if a new lease has the same id. */
static int key_is_claimed(struct store *store, uint64_t lease, const void *key, size_t key_len,
                          bool *ret_claimed)
{
    unsigned char row_key[STORE_ROW_KEY_BYTES];
    store_row_key(STORE_ROW_LEASE_KEY, lease, key, key_len, row_key);
    return row_exists(store, row_key, sizeof(row_key), ret_claimed);
}

int store_look(struct store *store, const void *key, size_t key_len, struct store_key *ret_key)
{
    struct store_key found = {0};
    int error =
        tiers_lookup(store->tiers, TIERS_SPACE_USER, key, key_len, &found.meta, &found.claims);
    found.exists = error == 0;
    found.is_hidden = store_tolerates(store, error);
    if (error == 0 && found.claims.holder != 0) {
        bool holds;
        error = key_is_claimed(store, found.claims.holder, key, key_len, &holds);
        if (!holds) {
            found.former_holder = found.claims.holder;
            found.claims.holder = found.claims.lock_token = 0;
        }
    }
    *ret_key = found;
    return error == TIERS_NOT_FOUND || found.is_hidden ? 0 : error;
}

/* Updates the system rows for the expiry time, lease and lock that a put gives to its key. */
static int update_rows_for_put(struct store *store, const struct command_op *op,
                               const struct indexed_fields *old, uint64_t expires_ms,
                               const struct tiers_claims *claims)
{
    const struct indexed_fields new = {
        .expires_ms = expires_ms, .lease = claims->lease, .holder = claims->holder};
    if (new.expires_ms != 0 || new.lease != 0 || new.holder != 0) {
        const int error = store_bind(store);
        if (error != 0) {
            return error;
        }
    }
    return rows_change(store, op->key, op->key_len, old, &new);
}

/* Scan callback: whether a STORE_ROW_LEASE_KEY row is for the same user key as the row key in
 * `context`, whatever its lease. */
static int row_matches(void *context, const struct tiers_row *row)
{
    return row->key_len == STORE_ROW_KEY_BYTES &&
           memcmp((const char *)row->key + 1 + 8, (const char *)context + 1 + 8,
                  STORE_ROW_KEY_BYTES - 1 - 8) == 0;
}

/* Called when a replay of the log has put a key whose previous version is unreadable. The first
 * execution of this put may have kept the lock, lease, flags or expiry time of that version. If
 * that is possible, these fields are now unknown, and the key is marked as unreadable again. If it
 * can be ruled out, the function only records that the key's create revision and version are
 * unknown. */
static int finish_hidden_put(struct store *store, const struct command_op *op)
{
    static const unsigned char from = STORE_ROW_LEASE_KEY, to = STORE_ROW_LEASE_KEY + 1;
    unsigned char row[STORE_ROW_KEY_BYTES];
    store_row_key(STORE_ROW_LEASE_KEY, 0, op->key, op->key_len, row);
    const bool may_have_kept =
        (op->options & (COMMAND_KEEP_LEASE | COMMAND_KEEP_FLAGS | COMMAND_KEEP_EXPIRY)) != 0 ||
        tiers_scan_keys(store->tiers, TIERS_SPACE_SYSTEM, &from, 1, &to, 1, row_matches, row) != 0;
    if (may_have_kept) {
        return tiers_hide(store->tiers, op->key, op->key_len, store->revision);
    }
    return replay_doubts_anew_add(&store->doubts, store->revision);
}

/* Puts a plain or a packed value into the engine. */
static int value_put(struct store *store, const struct command_op *op, uint64_t flags,
                     const struct tiers_claims *claims)
{
    struct tiers_frame frame;
    if (op->packed == NULL) {
        return tiers_put_claimed(store->tiers, TIERS_SPACE_USER, op->key, op->key_len, op->value,
                                 op->value_len, flags, op->expires_ms, claims, store->revision);
    }
    if (command_op_frame(op, tiers_shared_dictionary(store->dictionary), &frame)) {
        return tiers_put_frame(store->tiers, op->key, op->key_len, &frame, flags, op->expires_ms,
                               claims, store->revision);
    }
    /* Only damage can have cost the dictionary, and with it this value. */
    if (store_tolerates(store, TIERS_CORRUPT)) {
        return tiers_hide(store->tiers, op->key, op->key_len, store->revision);
    }
    return TIERS_CORRUPT;
}

int store_put(struct store *store, const struct command_op *op, uint64_t flags,
              const struct tiers_claims *claims, const struct store_key *old)
{
    const struct indexed_fields was =
        old != NULL ? indexed_fields_of(old) : (struct indexed_fields){0};
    if (store->is_doubtful) {
        /* It is unknown whether this put originally happened, so mark the key as unreadable. Do not
         * list it by expiry time, because expiry would delete it. Listing it under its lease is
         * safe: the end of a lease does not delete an unreadable key, and only increments the
         * revision. */
        const int error = update_rows_for_put(store, op, &was, 0, claims);
        if (error != 0) {
            return error;
        }
        return tiers_hide(store->tiers, op->key, op->key_len, store->revision);
    }
    (void)store_revision(store);
    int error = update_rows_for_put(store, op, &was, op->expires_ms, claims);
    if (error != 0) {
        return error;
    }
    error = value_put(store, op, flags, claims);
    if (error != 0) {
        return error;
    }
    if (store->replays && old != NULL && old->is_hidden) {
        return finish_hidden_put(store, op);
    }
    return 0;
}

int store_put_meta(struct store *store, const struct command_op *op, const struct tiers_meta *meta,
                   const struct tiers_claims *claims, const struct store_key *old)
{
    /* The caller must have set the store's revision already. The key gets its revisions from
     * `meta`. */
    assert(store->taken);
    const struct indexed_fields was =
        old != NULL ? indexed_fields_of(old) : (struct indexed_fields){0};
    int error = update_rows_for_put(store, op, &was, meta->expires_ms, claims);
    if (error != 0) {
        return error;
    }
    return tiers_put_meta(store->tiers, TIERS_SPACE_USER, op->key, op->key_len, op->value,
                          op->value_len, meta, claims);
}

int store_delete(struct store *store, const void *key, size_t key_len, bool *ret_existed)
{
    struct store_key old = {0};
    int error = store_look(store, key, key_len, &old);
    *ret_existed = old.exists;
    old.is_hidden |= !old.exists && store_may_have_lost(store, 0);
    if (error != 0 || (!old.exists && !old.is_hidden)) {
        return error;
    }
    if (store->is_doubtful) {
        return tiers_hide(store->tiers, key, key_len, store->revision);
    }
    uint64_t revision;
    if (old.is_hidden) {
        revision = store_revision_guess(store);
    } else {
        revision = store_revision(store);
    }
    if (store->bound) {
        const struct indexed_fields was = indexed_fields_of(&old);
        error = rows_change(store, key, key_len, &was, &(struct indexed_fields){0});
        if (error != 0) {
            return error;
        }
    }
    store->n_deleted++;
    store->tombstone_bytes += STORE_TOMBSTONE_BYTES + key_len;
    return tiers_delete(store->tiers, TIERS_SPACE_USER, key, key_len, revision, ret_existed);
}

/* ---- Lists of keys ---- */

void store_keys_free(struct store_keys *keys)
{
    free(keys->bytes);
    *keys = (struct store_keys){0};
}

int store_keys_add(struct store_keys *keys, const void *key, size_t key_len)
{
    uint16_t length = (uint16_t)key_len;
    if (!array_reserve(&keys->bytes, &keys->capacity, keys->used + sizeof(length) + key_len)) {
        return TIERS_NO_MEMORY;
    }
    memcpy(keys->bytes + keys->used, &length, sizeof(length));
    memcpy(keys->bytes + keys->used + sizeof(length), key, key_len);
    keys->used += sizeof(length) + key_len;
    keys->n++;
    return 0;
}

bool store_keys_next(const struct store_keys *keys, struct tiers_key *key)
{
    const size_t at = key->bytes != NULL
                          ? (size_t)((const unsigned char *)key->bytes - keys->bytes) + key->len
                          : 0;
    uint16_t length;
    assert(at <= keys->used);
    if (at == keys->used) {
        return false;
    }
    memcpy(&length, keys->bytes + at, sizeof(length));
    *key = (struct tiers_key){keys->bytes + at + sizeof(length), length};
    return true;
}
