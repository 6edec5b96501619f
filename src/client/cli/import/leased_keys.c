/* Buffers the keys that have a lease, and creates them in the target in the order of their creation
 * in the source.
 *
 * etcd's clients queue for a lock or an election by the create_revision of their keys, which share
 * a *folder* (the key up to its last slash). To preserve these queues, leased_write() does the
 * following:
 *
 * - It marks the keys that the target already has, but in the wrong order.
 * - It creates all the leases in the target.
 * - It writes the keys, oldest first, with a separate transaction for each create_revision. A
 *   marked key is deleted and created again.
 */
#include "client/cli/import/leased_keys.h"

#include "base/array.h"
#include "base/key.h"
#include "base/progress.h"

#include <stdlib.h>
#include <string.h>

/* Above this size, the buffer is written when the next folder begins. Above twice this size, it is
 * written at once. */
#define BYTES_MAX ((size_t)64 << 20)

struct leased_key {
    struct tierkv_row row; /* The key and value share one allocation, owned by row.key */
    size_t folder_len;
    /* The key's revision and creation revision in the target; 0 if the target lacks the key. */
    uint64_t present, created;
    bool is_equal, is_misplaced;
};

static size_t folder_measure(const struct tierkv_row *row)
{
    const char *slash = memrchr(row->key, '/', row->key_len);
    return slash != NULL ? (size_t)(slash - row->key) + 1 : 0;
}

static int folder_compare(const struct leased_key *a, const struct leased_key *b)
{
    return key_compare(a->row.key, a->folder_len, b->row.key, b->folder_len);
}

static int by_creation(const void *one, const void *other)
{
    const struct leased_key *a = one, *b = other;
    return a->row.created < b->row.created ? -1 : a->row.created > b->row.created;
}

static int by_folder(const void *one, const void *other)
{
    const int order = folder_compare(one, other);
    return order != 0 ? order : by_creation(one, other);
}

void leased_clear(struct leased *leased)
{
    for (size_t i = 0; i < leased->n; i++) {
        free(leased->keys[i].row.key);
    }
    free(leased->keys);
    *leased = (struct leased){0};
}

int leased_add(struct leased *leased, struct target *target, const struct tierkv_row *there,
               const struct tierkv_row *here, bool is_equal)
{
    struct leased_key key = {.row = *there,
                             .folder_len = folder_measure(there),
                             .present = here != NULL ? here->revision : 0,
                             .created = here != NULL ? here->created : 0,
                             .is_equal = is_equal};
    if (leased->bytes > 2 * BYTES_MAX ||
        (leased->bytes > BYTES_MAX && folder_compare(&key, &leased->keys[leased->n - 1]) != 0)) {
        const int code = leased_write(leased, target);
        if (code != CLI_OK) {
            return code;
        }
    }
    const size_t bytes = there->key_len + there->value_len + 2;
    if (!array_reserve(&leased->keys, &leased->capacity, leased->n + 1)) {
        return cli_no_memory();
    }
    key.row.key = calloc(1, bytes);
    if (key.row.key == NULL) {
        return cli_no_memory();
    }
    key.row.value = key.row.key + there->key_len + 1;
    memcpy(key.row.key, there->key, there->key_len);
    memcpy(key.row.value, there->value, there->value_len);
    leased->keys[leased->n++] = key;
    leased->bytes += bytes + sizeof(key);
    return CLI_OK;
}

/* Sets `is_misplaced` for each key that is out of order in the target. A key must be created there
 * after all keys of its folder that are older in the source. */
static void misplaced_mark(struct leased *leased)
{
    uint64_t before = 0, newest = 0;
    qsort(leased->keys, leased->n, sizeof(*leased->keys), by_folder);
    for (size_t i = 0; i < leased->n; i++) {
        struct leased_key *key = &leased->keys[i];
        if (i == 0 || folder_compare(key - 1, key) != 0) {
            before = newest = 0;
        } else if (by_creation(key - 1, key) != 0) {
            before = newest;
        }
        key->is_misplaced = key->present != 0 && before != 0 && key->created <= before;
        const uint64_t place = key->present == 0 || key->is_misplaced ? UINT64_MAX : key->created;
        newest = place > newest ? place : newest;
    }
}

static int copy_leases(const struct leased *leased, struct target *target)
{
    uint64_t *ids = calloc(leased->n, sizeof(*ids));
    if (ids == NULL) {
        return cli_no_memory();
    }
    for (size_t i = 0; i < leased->n; i++) {
        ids[i] = leased->keys[i].row.lease;
    }
    const int code = target_leases_take(target, ids, leased->n);
    free(ids);
    return code;
}

/* Writes one buffered key, unless the target's version is equal and in order. *created holds the
 * source's creation revision of the key that was created last. A new key with another creation
 * revision starts a new transaction. */
static int key_write(struct target *target, const struct leased_key *key, uint64_t *created)
{
    const struct tierkv_row *row = &key->row;
    if (key->is_equal && !key->is_misplaced) {
        target->n_equal++;
        return leases_find(&target->leases, row->lease) == LEASE_NEW ? TARGET_ANEW : CLI_OK;
    }
    if (target->keeps_revisions || target->cli->dry_run ||
        (key->present != 0 && !key->is_misplaced)) {
        return target_put(target, row, key->present);
    }
    int code = CLI_OK;
    if (key->is_misplaced) {
        code = target_delete(target, row, key->present);
    }
    if (code == CLI_OK && (key->is_misplaced || row->created != *created)) {
        code = target_flush(target);
    }
    *created = row->created;
    if (code != CLI_OK) {
        return code;
    }
    return target_put(target, row, 0);
}

int leased_write(struct leased *leased, struct target *target)
{
    if (leased->n == 0) {
        return CLI_OK;
    }
    if (!target->keeps_revisions) {
        misplaced_mark(leased);
    }
    qsort(leased->keys, leased->n, sizeof(*leased->keys), by_creation);
    uint64_t created = 0;
    int code = copy_leases(leased, target);
    for (size_t i = 0; i < leased->n && code == CLI_OK && !import_is_ended(); i++) {
        progress_show(i, leased->n, "key %zu of %zu with a lease", i + 1, leased->n);
        code = key_write(target, &leased->keys[i], &created);
        if (code != CLI_OK) {
            break;
        }
        code = target_leases_tend(target, false);
    }
    leased_clear(leased);
    return code;
}
