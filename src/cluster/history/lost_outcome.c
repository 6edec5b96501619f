/* Reconstructs the lost outcome of an entry that has only plain puts (lost_outcome.h).
 *
 * Each put looks up its key's previous version: first among the entry's earlier puts, then in the
 * journal. The new version number is one higher. If the lookup fails, the number is recorded as
 * unknown.
 *
 * An entry's outcome records the effects that the log entry does not show, such as its keys' new
 * revisions. The journal is the history's copy of the applied log entries.
 */
#include "cluster/history/lost_outcome.h"

#include "base/array.h"
#include "base/damage_site.h"
#include "state/command/compression.h"

#include <errno.h>
#include <stdlib.h>

/* A key's metadata before or after a put. Version 0: the key does not exist. */
struct known {
    bool known;
    bool is_found; /* The journal or this entry has an earlier change of the key */
    struct tiers_meta meta;
};

/* The entry's puts so far. keys[i] has the metadata after the put in rows.rows[i]. */
struct made {
    struct rows rows;
    struct known *keys;
    size_t capacity;
};

static int newest_seen(void *context, const struct stored_change *change)
{
    struct known *key = context;
    const struct outcome_put *put = &change->entry.put;
    bool deleted = change->entry.op.type == COMMAND_OP_DELETE;
    *key = (struct known){
        .is_found = true,
        .known = deleted || (put->version != 0 && put->claims.holder == 0),
        .meta = {.create_revision = put->created, .version = put->version},
    };
    return 1;
}

static struct known known_before(struct volume_series *journal, const struct made *made,
                                 const struct command_op *op)
{
    struct known key = {.known = volume_series_begin(journal) == 0};
    size_t at = rows_find(&made->rows, op->key, op->key_len, made->rows.n);
    if (made->keys != NULL && at != SIZE_MAX) {
        return made->keys[at];
    }
    int error =
        volume_series_versions(journal, op->key, op->key_len, UINT64_MAX, newest_seen, &key);
    return error == 0 ? key : (struct known){0};
}

/* Adds one put to the outcome, and remembers it for the entry's later puts. */
static int put_derive(struct volume_series *journal, struct made *made, const struct command_op *op,
                      uint64_t revision, struct outcome *outcome)
{
    struct known key = known_before(journal, made, op);
    const struct tree_row row = {.key = op->key, .key_len = op->key_len, .revision = revision};
    if (!array_reserve(&made->keys, &made->capacity, made->rows.n + 1) ||
        rows_add(&made->rows, &row) != 0) {
        return -ENOMEM;
    }
    journal->uncertain_upto = key.known || key.is_found ? journal->uncertain_upto : revision;
    key.is_found = true;
    struct tiers_meta *meta = &key.meta;
    meta->create_revision = meta->version == 0 ? revision : meta->create_revision;
    meta->mod_revision = revision;
    meta->version = key.known ? meta->version + 1 : 0;
    meta->flags = op->flags;
    made->keys[made->rows.n - 1] = key;
    outcome_add_put(outcome, meta, NULL);
    return 0;
}

int outcome_derive(struct volume_series *journal, const struct log_entry *entry,
                   struct outcome *ret_outcome)
{
    const void *plain;
    size_t bytes;
    struct command_entry_view view;
    struct made made = {0};
    uint64_t revision = journal->writer.place.revision;
    int error = command_entry_decompress(journal->writer.decompressor, entry->payload, entry->bytes,
                                         &plain, &bytes);
    if (error == 0) {
        error = command_entry_decode(plain, bytes, &view);
    }
    if (error != 0) {
        return error == TIERS_NO_MEMORY ? -ENOMEM : DAMAGE_FOUND(-EBADMSG);
    }
    if (outcome_is_needed(view)) {
        return -ENODATA;
    }
    outcome_begin(ret_outcome);
    for (size_t i = 0; i < view.count && error == 0; i++) {
        struct command_view command;
        command_entry_view_next(&view, &command);
        revision++;
        for (size_t k = 0; k < command.n_ops && error == 0; k++) {
            struct command_op op;
            command_view_next(&command, &op);
            error = put_derive(journal, &made, &op, revision, ret_outcome);
        }
    }
    rows_free(&made.rows);
    free(made.keys);
    return error == 0 && !outcome_end(ret_outcome, revision) ? -ENOMEM : error;
}
