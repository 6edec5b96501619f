/* Implements volume_series_add, which reconstructs the lost outcome of an entry that has only plain
 * puts. An outcome is lost if the engine has flushed its entry, and a crash has followed before the
 * history stored it.
 *
 * Each put looks up its key's previous version: first among the entry's earlier puts, then in the
 * journal. The new version number is one higher. If the lookup fails, the number is recorded as
 * unknown.
 *
 * history.h defines the terms.
 */
#include "history/journal/volume_series.h"

#include "base/damage_site.h"
#include "document/flat/format_flags.h"
#include "history/journal/search_many.h"
#include "state/command/compression.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

/* A key's metadata before or after a put. Version 0: the key does not exist. */
struct known {
    bool known;
    bool is_found; /* The journal or this entry has an earlier change of the key */
    struct tiers_meta meta;
};

/* The entry's puts, in order. */
struct entry_puts {
    struct rows keys;
    /* For each, the journal's last change of its key; revision 0: there is none. */
    struct search_many_key *last;
    bool has_failed; /* The journal's indexes could not be read */
    /* For each, the key's metadata: first as the journal has it, and then after the put. */
    struct known *known;
};

static int newest_seen(void *context, const struct volume_series_change *change)
{
    struct known *key = context;
    const struct outcome_put *put = &change->entry.put;
    bool deleted = change->entry.op.type == COMMAND_OP_DELETE;
    *key = (struct known){
        .is_found = true,
        .known = deleted || (put->version != 0 && put->claims.holder == 0),
        .meta = {.create_revision = put->created, .version = put->version, .flags = put->flags},
    };
    return 1;
}

static int key_add(void *keys, const struct command_view *, const struct command_op *op)
{
    return rows_add(keys, &(struct tree_row){.key = op->key, .key_len = op->key_len});
}

static int revisions_compare(const void *a, const void *b, void *last)
{
    const struct search_many_key *all = last;
    const uint64_t x = all[*(const size_t *)a].row.revision,
                   y = all[*(const size_t *)b].row.revision;
    return (x > y) - (x < y);
}

static struct known journal_ask(struct volume_series *journal, const struct entry_puts *all,
                                size_t i)
{
    struct known key = {.known = volume_series_begin(journal) == 0};
    const struct tree_row *last = &all->last[i].row;
    int error = 0;
    if (all->has_failed || last->revision != 0) {
        const uint64_t before = all->has_failed ? UINT64_MAX : last->revision + 1;
        error =
            volume_series_versions(journal, last->key, last->key_len, before, newest_seen, &key);
    }
    return error == 0 ? key : (struct known){0};
}

/* Looks up all keys in the journal. Their versions are read in file order, so that each entry is
 * read once. If an index is damaged, each key is sought by itself, and only those fail that need
 * it. */
static int known_find(struct volume_series *journal, struct entry_puts *all)
{
    const size_t n = all->keys.n;
    size_t *order = calloc(n + 1, sizeof(*order));
    all->last = calloc(n + 1, sizeof(*all->last));
    all->known = calloc(n + 1, sizeof(*all->known));
    if (order == NULL || all->last == NULL || all->known == NULL) {
        free(order);
        return -ENOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        rows_get(&all->keys, i, &all->last[i].row);
        all->last[i].before = UINT64_MAX;
        order[i] = i;
    }
    all->has_failed = search_many_run(journal, all->last, n) != 0;
    qsort_r(order, n, sizeof(*order), revisions_compare, all->last);
    for (size_t i = 0; i < n; i++) {
        all->known[order[i]] = journal_ask(journal, all, order[i]);
    }
    free(order);
    return 0;
}

/* Adds put `i` to the outcome, and remembers it for the entry's later puts. */
static void put_derive(struct volume_series *journal, struct entry_puts *all, size_t i,
                       const struct command_op *op, uint64_t revision, struct outcome *outcome)
{
    assert(i < all->keys.n);
    const size_t earlier = rows_find(&all->keys, op->key, op->key_len, i);
    struct known key = all->known[earlier != SIZE_MAX ? earlier : i];
    journal->uncertain_upto = key.known || key.is_found ? journal->uncertain_upto : revision;
    key.is_found = true;
    struct tiers_meta *meta = &key.meta;
    meta->create_revision = meta->version == 0 ? revision : meta->create_revision;
    meta->mod_revision = revision;
    meta->version = key.known ? meta->version + 1 : 0;
    /* The journal does not know the entry's cluster version, so it assumes today's rule. */
    const uint64_t kept_flags = format_flags_kept(meta->flags);
    meta->flags = op->flags != 0 ? op->flags : kept_flags;
    all->known[i] = key;
    outcome_add_put(outcome, meta, NULL);
}

static int outcome_make(struct volume_series *journal, struct command_entry_view view,
                        struct entry_puts *all, struct outcome *ret_outcome)
{
    uint64_t revision = journal->writer.place.revision;
    size_t n_puts = 0;
    outcome_begin(ret_outcome);
    for (size_t i = 0; i < view.count; i++) {
        struct command_view command;
        command_entry_view_next(&view, &command);
        revision++;
        for (size_t k = 0; k < command.n_ops; k++) {
            struct command_op op;
            command_view_next(&command, &op);
            put_derive(journal, all, n_puts++, &op, revision, ret_outcome);
        }
    }
    return outcome_end(ret_outcome, revision) ? 0 : -ENOMEM;
}

/* Reconstructs the outcome of the entry that follows the journal's last one. The outcome has no
 * version numbers for keys that were last changed before the journal begins, nor for keys that were
 * locked, since the lock may have ended. Returns -ENODATA unless the entry has only plain puts. */
static int outcome_derive(struct volume_series *journal, const struct log_entry *entry,
                          struct outcome *ret_outcome)
{
    struct command_entry_view view;
    int error = writer_entry_decode(&journal->writer, entry, &view);
    if (error != 0) {
        return error;
    }
    if (outcome_is_needed(view)) {
        return -ENODATA;
    }
    struct entry_puts all = {0};
    error = volume_entry_ops_visit(view, key_add, &all.keys);
    if (error == 0) {
        error = known_find(journal, &all);
    }
    if (error == 0) {
        error = outcome_make(journal, view, &all, ret_outcome);
    }
    rows_free(&all.keys);
    free(all.last);
    free(all.known);
    return error;
}

int volume_series_add(struct volume_series *series, uint64_t index, const struct log_entry *entry,
                      const void *outcome, size_t outcome_bytes)
{
    if (outcome == NULL && entry->type == series->options.command_type) {
        int error = outcome_derive(series, entry, &series->derived);
        if (error != 0) {
            return error;
        }
        outcome = series->derived.bytes;
        outcome_bytes = series->derived.n;
    }
    return volume_series_add_outlined(series, index, entry, NULL, outcome, outcome_bytes);
}
