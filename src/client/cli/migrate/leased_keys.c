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
 *
 * The keys and values wait in a temporary file (spool.h). Only a small index is sorted in memory.
 */
#include "client/cli/migrate/leased_keys.h"

#include "base/array.h"
#include "base/progress.h"
#include "client/library/row.h"

#include <stdlib.h>
#include <string.h>

/* Above this size, the buffer is written when the next folder begins. Above twice this size, it is
 * written at once. */
#define BYTES_MAX ((size_t)64 << 20)

/* What the spool holds of a key. The bytes of the key and the value follow. */
struct record {
    struct tierkv_row row; /* Its pointers are not valid in the spool */
    /* The key's revision and creation revision in the target; 0 if the target lacks the key. */
    uint64_t present, created;
    bool is_equal;
};

struct leased_key {
    uint64_t folder;  /* The hash of the key's folder */
    uint64_t created; /* The key's creation revision in the source */
    uint32_t offset;  /* Where its record begins in the spool */
    bool is_misplaced;
};

static uint64_t folder_hash(const struct tierkv_row *row)
{
    const char *slash = memrchr(row->key, '/', row->key_len);
    return source_hash(row->key, slash != NULL ? (size_t)(slash - row->key) + 1 : 0);
}

static int by_creation(const void *one, const void *other)
{
    const struct leased_key *a = one, *b = other;
    if (a->created != b->created) {
        return a->created < b->created ? -1 : 1;
    }
    return (a->offset > b->offset) - (a->offset < b->offset);
}

static int by_folder(const void *one, const void *other)
{
    const struct leased_key *a = one, *b = other;
    if (a->folder != b->folder) {
        return a->folder < b->folder ? -1 : 1;
    }
    return by_creation(one, other);
}

void leased_clear(struct leased *leased)
{
    spool_close(&leased->records);
    free(leased->keys);
    free(leased->ids);
    memset(leased, 0, sizeof(*leased));
}

static int record_append(struct spool *spool, const struct record *record)
{
    int code = spool_add(spool, record, sizeof(*record));
    if (code != CLI_OK) {
        return code;
    }
    code = spool_add(spool, record->row.key, record->row.key_len);
    if (code != CLI_OK) {
        return code;
    }
    return spool_add(spool, record->row.value, record->row.value_len);
}

/* Reads a record with its key and value. The caller frees the row with row_close(), even after a
 * failure. */
static int record_read(const struct spool *spool, size_t offset, struct record *record)
{
    struct tierkv_row *row = &record->row;
    int code = spool_read(spool, offset, record, sizeof(*record));
    row->key = row->value = NULL;
    if (code != CLI_OK) {
        return code;
    }
    row->key = calloc(1, row->key_len + 1);
    row->value = calloc(1, row->value_len + 1);
    if (row->key == NULL || row->value == NULL) {
        return cli_no_memory();
    }
    code = spool_read(spool, offset + sizeof(*record), row->key, row->key_len);
    if (code != CLI_OK) {
        return code;
    }
    return spool_read(spool, offset + sizeof(*record) + row->key_len, row->value, row->value_len);
}

int leased_add(struct leased *leased, struct target *target, const struct tierkv_row *there,
               const struct tierkv_row *here, bool is_equal)
{
    const uint64_t folder = folder_hash(there);
    if (leased->records.n > 2 * BYTES_MAX ||
        (leased->records.n > BYTES_MAX && folder != leased->keys[leased->n - 1].folder)) {
        const int code = leased_write(leased, target);
        if (code != CLI_OK) {
            return code;
        }
    }
    if (!array_reserve(&leased->keys, &leased->capacity, leased->n + 1) ||
        !array_reserve(&leased->ids, &leased->ids_capacity, leased->n_ids + 1)) {
        return cli_no_memory();
    }
    if (leased->n_ids == 0 || leased->ids[leased->n_ids - 1] != there->lease) {
        leased->ids[leased->n_ids++] = there->lease;
    }
    leased->keys[leased->n++] = (struct leased_key){
        .folder = folder, .created = there->created, .offset = (uint32_t)leased->records.n};
    const struct record record = {.row = *there,
                                  .present = here != NULL ? here->revision : 0,
                                  .created = here != NULL ? here->created : 0,
                                  .is_equal = is_equal};
    return record_append(&leased->records, &record);
}

/* Sets `is_misplaced` for each key that is out of order in the target. A key must be created there
 * after all keys of its folder that are older in the source. */
static int misplaced_mark(struct leased *leased)
{
    uint64_t before = 0, newest = 0;
    qsort(leased->keys, leased->n, sizeof(*leased->keys), by_folder);
    for (size_t i = 0; i < leased->n; i++) {
        struct leased_key *key = &leased->keys[i];
        struct record record;
        const int code = spool_read(&leased->records, key->offset, &record, sizeof(record));
        if (code != CLI_OK) {
            return code;
        }
        if (i == 0 || key[-1].folder != key->folder) {
            before = newest = 0;
        } else if (key[-1].created != key->created) {
            before = newest;
        }
        key->is_misplaced = record.present != 0 && before != 0 && record.created <= before;
        const uint64_t place =
            record.present == 0 || key->is_misplaced ? UINT64_MAX : record.created;
        newest = place > newest ? place : newest;
    }
    return CLI_OK;
}

/* Writes one buffered key, unless the target's version is equal and in order. *created holds the
 * source's creation revision of the key that was created last. A new key with another creation
 * revision starts a new transaction. */
static int record_write(struct target *target, const struct record *record, bool is_misplaced,
                        uint64_t *created)
{
    const struct tierkv_row *row = &record->row;
    if (record->is_equal && !is_misplaced) {
        target->n_equal++;
        return leases_find(&target->leases, row->lease) == LEASE_NEW ? TARGET_ANEW : CLI_OK;
    }
    if (target->keeps_revisions || target->cli->dry_run ||
        (record->present != 0 && !is_misplaced)) {
        return target_put(target, row, record->present);
    }
    int code = CLI_OK;
    if (is_misplaced) {
        code = target_delete(target, row, record->present);
    }
    if (code == CLI_OK && (is_misplaced || row->created != *created)) {
        code = target_flush(target);
    }
    *created = row->created;
    if (code != CLI_OK) {
        return code;
    }
    return target_put(target, row, 0);
}

static int key_write(const struct leased *leased, struct target *target,
                     const struct leased_key *key, uint64_t *created)
{
    struct record record;
    int code = record_read(&leased->records, key->offset, &record);
    if (code == CLI_OK) {
        code = record_write(target, &record, key->is_misplaced, created);
    }
    row_close(&record.row);
    return code;
}

static int keys_write(struct leased *leased, struct target *target)
{
    if (!target->keeps_revisions) {
        const int code = misplaced_mark(leased);
        if (code != CLI_OK) {
            return code;
        }
    }
    qsort(leased->keys, leased->n, sizeof(*leased->keys), by_creation);
    uint64_t created = 0;
    int code = target_leases_take(target, leased->ids, leased->n_ids);
    for (size_t i = 0; i < leased->n && code == CLI_OK && !migrate_is_ended(); i++) {
        progress_show(i, leased->n, "key %zu of %zu with a lease", i + 1, leased->n);
        code = key_write(leased, target, &leased->keys[i], &created);
        if (code != CLI_OK) {
            return code;
        }
        code = target_leases_tend(target, false);
    }
    return code;
}

int leased_write(struct leased *leased, struct target *target)
{
    if (leased->n == 0) {
        return CLI_OK;
    }
    const int code = keys_write(leased, target);
    leased_clear(leased);
    return code;
}
