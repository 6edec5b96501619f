/* Copies all readable rows of an index with damaged LMDB pages to a new file. See tiers/reindex.h.
 * Runs on the caller's thread.
 *
 * One *attempt* has these steps:
 *
 * 1. Copy the rows of the tree "meta", so that the new index knows its runs.
 * 2. Copy the blocks (reindex_runs.c), and then the rows of an earlier format (reindex_rows.c).
 * 3. Copy the large values. The blocks tell the number under which each belongs in the tree
 *    "values".
 * 4. Read all keys. If none is unreadable, their digests must add up to the state hash.
 * 5. Write the rows of the cold segments, sync the new index, and check its structure.
 *
 * If a tree leads to a free page, nothing tells whether the tree or the free list is wrong. The
 * last transaction may also be unreadable. So after TIERS_CORRUPT another attempt starts with other
 * assumptions, the best first. Any other error ends the reindex. The first attempt that succeeds
 * replaces the old file.
 *
 * A read error may be temporary. So before a loss is accepted, the unreadable pages are read again.
 * If one is readable by then, the result is TIERS_IO.
 *
 * warm/warm.h defines the terms.
 */
#include "tiers/reindex.h"

#include "base/damage_site.h"
#include "base/error_text.h"
#include "base/file.h"
#include "base/number.h"
#include "cold/header.h"
#include "recover/draft.h"
#include "recover/reindex.h"
#include "tiers/lmdb_version.h"
#include "warm/block/item.h"
#include "warm/duplicates.h"
#include "warm/filter_file.h"
#include "warm/find.h"
#include "warm/lmdb/layout.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define TRANSACTION_BYTES (16u << 20)

struct attempt {
    struct reindex reindex;
    const char *warm_dir, *cold_dir, *new_dir;
    struct raw_reader_failed_reads *failed_reads; /* The failed reads of all attempts so far */
    bool may_lose_unreadable;
    bool has_found_trees; /* The meta page and the roots of the old file's trees were readable */
    bool is_whole;        /* No key is unreadable */
    struct warm_segment_tallies segments; /* `stored` has the row of the damaged index, or zeros */
    bool lacks_segment_rows;
};

/* ---- Writing to the new index, in transactions of limited size ---- */

int reindex_commit(struct reindex *reindex)
{
    if (reindex->write == NULL) {
        return 0;
    }
    const int error = warm_write_commit(reindex->write);
    reindex->write = NULL;
    return error;
}

int reindex_begin(struct reindex *reindex)
{
    assert(reindex->warm != NULL);
    if (reindex->write != NULL && reindex->write->changed_bytes < TRANSACTION_BYTES) {
        return 0;
    }
    const int error = reindex_commit(reindex);
    if (error != 0) {
        return error;
    }
    return warm_transaction_begin(reindex->warm, &reindex->write);
}

int reindex_put(struct reindex *reindex, enum warm_tree tree, const MDB_val *key,
                const MDB_val *row, uint64_t part)
{
    const int error = reindex_begin(reindex);
    if (error != 0) {
        return error;
    }
    return warm_row_put(reindex->write, tree, key, row, part);
}

/* ---- Creating the new index, and copying the LMDB tree "meta" ---- */

struct meta_copy {
    MDB_txn *txn;
    MDB_dbi tree;
};

/* Copies one row of "meta" unchecked; opening the new index checks it later. Skips the rows of long
 * keys, which reindex_long.c copies. */
static int copy_meta_row(void *context, const MDB_val *key, size_t len, MDB_val *bytes)
{
    const struct meta_copy *copy = context;
    MDB_val name = *key, row = warm_val(bytes->mv_data, len <= bytes->mv_size ? len : 0);
    if (warm_long_is_row(key)) {
        return 0;
    }
    return warm_error(mdb_put(copy->txn, copy->tree, &name, &row, 0));
}

/* Handles a damaged page of "meta". The attempt fails, unless the page held only rows of long keys.
 */
static int on_damaged_meta_page(void *, const MDB_val *low, const MDB_val *)
{
    if (!warm_long_is_row(low)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return 0;
}

/* Replaces the tree "meta" of the new index by that of the old one. The copy uses a plain LMDB
 * transaction, because warm_write_commit would write its own rows to "meta". */
static int meta_copy(struct reindex *reindex)
{
    struct meta_copy copy = {.tree = reindex->warm->meta};
    const struct raw_reader_visitor visitor = {copy_meta_row, on_damaged_meta_page, &copy};
    int error = warm_error(mdb_txn_begin(reindex->warm->env, NULL, 0, &copy.txn));
    if (error != 0) {
        return error;
    }
    error = warm_error(mdb_drop(copy.txn, copy.tree, 0));
    if (error == 0) {
        error = raw_reader_walk(reindex->reader, WARM_META_TREE, &visitor);
    }
    if (error != 0) {
        mdb_txn_abort(copy.txn);
        return error;
    }
    return warm_error(mdb_txn_commit(copy.txn));
}

static void close_new_index(struct reindex *reindex)
{
    if (reindex->write != NULL) {
        warm_write_abort(reindex->write);
    }
    if (reindex->warm != NULL) {
        warm_close(reindex->warm);
    }
    reindex->write = NULL;
    reindex->warm = NULL;
}

/* Prepares the new index's counts of keys and rows for the copying. Also computes how many keys
 * above LMDB's length limit are expected in the old format of one row per key. Formats before
 * WARM_FORMAT_RUNS store no counts, and counting the new index's empty trees has given 0. So in
 * that case the counts are taken from the old file's trees. */
static void prepare_totals(struct reindex *reindex)
{
    assert(reindex->write == NULL);
    struct warm *warm = reindex->warm;
    struct warm_totals *totals = &warm->runs->totals;
    const uint64_t n_system = raw_reader_row_count(reindex->reader, WARM_SYSTEM_TREE),
                   n_short = raw_reader_row_count(reindex->reader, WARM_USER_TREE) + n_system;
    if (warm->format < WARM_FORMAT_RUNS) {
        totals->system_keys = n_system;
        totals->rows = totals->keys += n_short;
        warm->sweep_state.counted = false;
    }
    reindex->n_long_rows = totals->rows - number_min(totals->rows, n_short);
    totals->rows = 0;
    totals->sum = 0;
}

/* Creates the new index, copies "meta" into it, and reopens it so that it loads those rows. Then
 * loads the old index's Bloom filters, and begins a transaction. */
static int open_new_index(struct attempt *attempt)
{
    assert(attempt->reindex.reader != NULL);
    assert(attempt->reindex.warm == NULL && attempt->reindex.write == NULL);
    struct reindex *reindex = &attempt->reindex;
    int error = warm_open(attempt->new_dir, 0, 0, &reindex->warm, NULL, 0);
    if (error == 0) {
        error = meta_copy(reindex);
    }
    close_new_index(reindex);
    if (error == 0) {
        error = warm_open_damaged(attempt->new_dir, &reindex->warm, NULL, 0);
    }
    if (error == TIERS_VERSION) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (error != 0) {
        return error;
    }
    MDB_txn *txn = NULL;
    if (mdb_txn_begin(reindex->warm->env, NULL, MDB_RDONLY, &txn) == 0) {
        warm_filter_files_load(reindex->warm, txn, attempt->warm_dir,
                               raw_reader_transaction(reindex->reader));
        mdb_txn_abort(txn);
    }
    warm_sync_skip(reindex->warm);
    prepare_totals(reindex);
    return reindex_begin(reindex);
}

/* ---- Copying the large values, which have rows in the tree "values" ---- */

/* Returns the revision of a row of "values" plus 1, or 0 if the row fails its check. */
static uint64_t value_revision(const MDB_val *row)
{
    struct warm_entry entry;
    struct warm_item item;
    if (warm_value_row_decode(row, &entry) != 0) {
        return 0;
    }
    const MDB_val key = warm_key_plain(&entry.key);
    return warm_item_decode(&key, &entry.item, &item) == 0 ? item.meta.mod_revision + 1 : 0;
}

/* Stores a large value under the number `id`. A key may have two rows, if damage once kept a write
 * from finding the old row; the newer row wins. With `may_have_duplicate`, a row of the same
 * revision is stored as the value's redundant second copy (warm/duplicates.h). */
static int put_value(struct reindex *reindex, uint64_t id, bool may_have_duplicate,
                     const MDB_val *row)
{
    assert(reindex->write != NULL);
    unsigned char bytes[WARM_VALUE_KEY_BYTES];
    const MDB_val key = warm_segment_key(id, bytes);
    MDB_val other;
    if (warm_table_get(&reindex->write->view, WARM_TREE_VALUES, &key, &other) != 0) {
        return reindex_put(reindex, WARM_TREE_VALUES, &key, row, id);
    }
    if (value_revision(row) > value_revision(&other)) {
        return reindex_put(reindex, WARM_TREE_VALUES, &key, row, 0);
    }
    warm_segment_key(id | WARM_DUPLICATE_VALUE, bytes);
    if (may_have_duplicate && value_revision(row) == value_revision(&other) &&
        warm_table_get(&reindex->write->view, WARM_TREE_VALUES, &key, &other) != 0) {
        return reindex_put(reindex, WARM_TREE_VALUES, &key, row, id | WARM_DUPLICATE_VALUE);
    }
    return 0;
}

/* Copies a row of "values" if it is intact, and if the newest entry of its key refers to that tree.
 * The row's number comes from that entry, because the LMDB key may be damaged. */
static int copy_value(void *context, const MDB_val *, size_t len, MDB_val *bytes)
{
    struct reindex *reindex = context;
    struct warm_entry entry;
    struct warm_name name;
    if (warm_value_row_decode(bytes, &entry) != 0) {
        return TIERS_NOT_FOUND;
    }
    const size_t head = bytes->mv_size - entry.item.mv_size, item = warm_item_measure(&entry.item);
    const MDB_val row = warm_val(bytes->mv_data, item > 0 ? head + item : len);
    if (row.mv_size > bytes->mv_size || value_revision(&row) == 0) {
        return TIERS_NOT_FOUND;
    }
    *bytes = row;
    warm_name_key_set(&name, &entry.key);
    int error = reindex_begin(reindex);
    if (error == 0) {
        error = warm_find_entry(&reindex->write->view, &name, &entry);
    }
    if (error || !entry.is_elsewhere) {
        return error == TIERS_NOT_FOUND || error == TIERS_CORRUPT ? 0 : error;
    }
    return put_value(reindex, warm_segment_id(&entry.item), name.bytes[1] == TIERS_SPACE_SYSTEM,
                     &row);
}

/* Copies the large values, from their tree and from pages that no tree reaches, and commits. A lost
 * row needs no placeholder: a read of its key fails just as with a damaged row. */
static int copy_values(struct reindex *reindex)
{
    const struct raw_reader_visitor visitor = {copy_value, raw_reader_ignore_span, reindex};
    int error = raw_reader_walk(reindex->reader, WARM_VALUES_TREE, &visitor);
    if (error != 0) {
        return error;
    }
    error = raw_reader_visit_strays(reindex->reader, &visitor);
    if (error != 0) {
        return error;
    }
    return reindex_commit(reindex);
}

/* ---- Rebuilding the rows that describe the cold tier's segment files ---- */

/* Remembers a row of the old tree "segments", or notes that a row is lost. */
static int note_segment_row(void *context, const MDB_val *key, size_t len, MDB_val *bytes)
{
    struct attempt *attempt = context;
    const MDB_val data = warm_val(bytes->mv_data, len <= bytes->mv_size ? len : 0);
    struct warm_segment_row row;
    if (warm_segment_row_decode(key, &data, &row) != 0) {
        attempt->lacks_segment_rows = true;
        return TIERS_NOT_FOUND;
    }
    struct warm_segment_tally *segment =
        warm_segment_tally_of(&attempt->segments, warm_segment_id(key));
    if (segment == NULL) {
        return TIERS_NO_MEMORY;
    }
    segment->stored = row;
    return 0;
}

static int on_damaged_segment_page(void *context, const MDB_val *, const MDB_val *)
{
    ((struct attempt *)context)->lacks_segment_rows = true;
    return 0;
}

/* Sets the file size in the segment's new row. If the old row is lost or its size is too small,
 * uses the real size of the file, because at startup the engine truncates each segment file to the
 * size in its row. */
static int find_segment_size(const struct attempt *attempt, struct warm_segment_tally *segment)
{
    assert(attempt->is_whole);
    const struct file_path path =
        file_path_of("%s/%s", attempt->cold_dir, cold_name_of(segment->id).text);
    struct stat status = {.st_size = (off_t)segment->stored.bytes};
    if (segment->stored.bytes < segment->counted.bytes && stat(path.text, &status) != 0) {
        return TIERS_IO;
    }
    segment->counted.bytes = number_max(cold_align_up(segment->counted.bytes),
                                        cold_align_down((uint64_t)status.st_size));
    return 0;
}

/* Writes the row of one segment: the recomputed row if all keys are readable, or else the old row.
 */
static int put_segment(struct attempt *attempt, struct warm_segment_tally *segment)
{
    assert(attempt->reindex.write != NULL);
    assert(segment == attempt->segments.items || segment[-1].id < segment->id);
    struct reindex *reindex = &attempt->reindex;
    if (attempt->is_whole) {
        const int error = find_segment_size(attempt, segment);
        if (error != 0) {
            return error;
        }
    } else if (segment->stored.bytes < segment->counted.bytes) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    unsigned char id[WARM_SEGMENT_KEY_BYTES], bytes[WARM_SEGMENT_ROW_BYTES];
    warm_segment_key(segment->id, id);
    warm_segment_row_encode(attempt->is_whole ? &segment->counted : &segment->stored, id, bytes);
    MDB_val key = warm_val(id, sizeof(id)), row = warm_val(bytes, sizeof(bytes));
    const int rc = mdb_put(reindex->write->view.txn, reindex->warm->segments, &key, &row, 0);
    return warm_write_error(reindex->write, rc);
}

/* Writes the rows of the cold segments. If all keys are readable, the rows are recomputed from the
 * locations of their values. Otherwise the records of unreadable keys cannot be counted, so all old
 * rows must be intact: at startup the engine deletes a segment that has no row. */
static int put_segments(struct attempt *attempt)
{
    struct reindex *reindex = &attempt->reindex;
    const struct raw_reader_visitor visitor = {note_segment_row, on_damaged_segment_page, attempt};
    int error = raw_reader_walk(reindex->reader, WARM_SEGMENTS_TREE, &visitor);
    if (error != 0) {
        return error;
    }
    if (attempt->lacks_segment_rows && !attempt->is_whole) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    error = reindex_begin(reindex);
    for (size_t i = 0; i < attempt->segments.n && error == 0; i++) {
        error = put_segment(attempt, &attempt->segments.items[i]);
    }
    return error;
}

/* ---- Running attempts, and checking their results ---- */

struct sums {
    uint64_t digests, short_keys;
};

/* Sums up the keys of one space of the new index, and counts their cold records. At the first
 * unreadable key it clears `is_whole`, and returns 0. */
static int sum_key_space(struct attempt *attempt, struct warm_read *read, enum tiers_space space,
                         struct sums *sums)
{
    const void *key = NULL;
    size_t key_len = 0;
    struct warm_item item;
    int error = 0;
    while (error == 0 &&
           (error = warm_next(read, space, key, key_len, &key, &key_len, &item)) == 0) {
        sums->digests += item.digest;
        sums->short_keys += !warm_key_is_long(key_len);
        if (item.cold) {
            error = warm_segment_tallies_add(&attempt->segments, &item);
        }
    }
    attempt->is_whole &= error == TIERS_NOT_FOUND;
    return error == TIERS_NOT_FOUND || error == TIERS_CORRUPT ? 0 : error;
}

/* Reads the keys of the new index, and sets `is_whole`. Returns TIERS_CORRUPT if all keys are
 * readable but do not add up to the state hash, or if system keys are missing. */
static int check_keys(struct attempt *attempt)
{
    assert(attempt->reindex.write == NULL);
    assert(attempt->segments.n == 0);
    struct warm *warm = attempt->reindex.warm;
    struct warm_read *read = NULL;
    struct sums sums[WARM_SPACE_KEPT + 1] = {0};
    int error = warm_snapshot_open(warm, &read);
    attempt->is_whole = !attempt->reindex.lacks_blocks;
    for (enum tiers_space space = 0; space <= WARM_SPACE_KEPT && error == 0; space++) {
        error = sum_key_space(attempt, read, space, &sums[space]);
    }
    warm_read_close(read);
    if (error != 0) {
        return error;
    }
    const uint64_t digests = sums[TIERS_SPACE_USER].digests + sums[TIERS_SPACE_SYSTEM].digests;
    if (attempt->is_whole && !warm->is_inexact && digests != warm->position.state_hash) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (attempt->reindex.may_lack_system_keys &&
        sums[TIERS_SPACE_SYSTEM].short_keys != warm->runs->totals.system_keys) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    warm->is_inexact = warm->is_inexact || !attempt->is_whole;
    return 0;
}

/* The assumptions of one attempt. `age` 0 reads the old file's last transaction, and 1 the
 * transaction before. With `trusts_free_list`, a page in LMDB's free list belongs to no tree. */
struct strategy {
    unsigned age;
    bool trusts_free_list;
    bool
        accepts_loss; /* Accept a loss even if the opposite `trusts_free_list` might have avoided it */
};

/* Opens the old file and the new index, and copies the rows: steps 1 to 3 in the head of this file.
 * The caller closes both, also after a failure. */
static int copy_index(struct attempt *attempt, int fd, const struct strategy *strategy)
{
    struct reindex *reindex = &attempt->reindex;
    int error = raw_reader_open(fd, strategy->age, strategy->trusts_free_list,
                                attempt->failed_reads, &reindex->reader);
    if (error != 0) {
        return error;
    }
    attempt->has_found_trees = true;
    error = open_new_index(attempt);
    if (error != 0) {
        return error;
    }
    /* Reopen the old file: the long keys need a second walk through "meta", and a tree can be
     * walked only once. */
    raw_reader_close(reindex->reader);
    reindex->reader = NULL;
    error = raw_reader_open(fd, strategy->age, strategy->trusts_free_list, attempt->failed_reads,
                            &reindex->reader);
    if (error != 0) {
        return error;
    }
    error = reindex_runs(reindex);
    if (error != 0) {
        return error;
    }
    error = reindex_rows(reindex);
    if (error != 0) {
        return error;
    }
    return copy_values(reindex);
}

/* Makes one attempt, with the steps in the head of this file. Leaves the new index closed in
 * `new_dir`. */
static int run_attempt(struct attempt *attempt, int fd, const struct strategy *strategy,
                       struct tiers_reindexed *ret_result)
{
    assert(attempt->reindex.reader == NULL && attempt->segments.items == NULL);
    struct reindex *reindex = &attempt->reindex;
    int error = copy_index(attempt, fd, strategy);
    if (error != 0) {
        goto done;
    }
    error = check_keys(attempt);
    if (error != 0) {
        goto done;
    }
    /* Refuse a loss for now if an attempt that treats the free list differently may do better. */
    if (!attempt->is_whole && !strategy->accepts_loss &&
        (!strategy->trusts_free_list || raw_reader_has_conflict(reindex->reader))) {
        error = DAMAGE_FOUND(TIERS_CORRUPT);
        goto done;
    }
    error = put_segments(attempt);
    if (error != 0) {
        goto done;
    }
    error = reindex_commit(reindex);
    if (error != 0) {
        goto done;
    }
    *ret_result = (struct tiers_reindexed){reindex->warm->position, attempt->is_whole};
    error = warm_error(mdb_env_sync(reindex->warm->env, 1));

done:
    close_new_index(reindex);
    raw_reader_close(reindex->reader);
    free(attempt->segments.items);
    if (error != 0) {
        return error;
    }
    return warm_structure_check(attempt->new_dir);
}

/* Decides whether a loss may be accepted despite read errors. Returns 0 if no read has failed, or
 * if unreadable pages may be given up and all still fail. Otherwise returns TIERS_IO. */
static int recheck_failed_reads(const struct attempt *attempt, int fd)
{
    assert(attempt->failed_reads->page_bytes <= LAYOUT_PAGE_MAX);
    const struct raw_reader_failed_reads *failed_reads = attempt->failed_reads;
    if (failed_reads->is_incomplete || (failed_reads->n > 0 && !attempt->may_lose_unreadable)) {
        return TIERS_IO;
    }
    unsigned char *page = malloc(LAYOUT_PAGE_MAX);
    int error = page != NULL ? 0 : TIERS_NO_MEMORY;
    for (size_t i = 0; i < failed_reads->n && error == 0; i++) {
        error = file_read(fd, page, failed_reads->page_bytes, failed_reads->offsets[i]) < 0
                    ? 0
                    : TIERS_IO;
    }
    free(page);
    return error;
}

/* The failed check that the error text of a reindex names. */
struct cause {
    struct damage_site site;
    /* The attempt that failed at `site` could read the old file's meta page and the roots of its
     * trees. */
    bool has_found_trees;
};

/* Stores the check at which an attempt has just failed in `cause`, if it is the best explanation so
 * far. The first attempt that accepts losses and has found the trees explains most. Other attempts
 * may fail only because they refuse a loss, or before they see a row, or on weaker assumptions. */
static void note_cause(struct cause *cause, const struct attempt *attempt,
                       const struct strategy *strategy)
{
    const struct damage_site site = damage_site_take();
    const bool is_better =
        cause->site.text[0] == '\0' || (attempt->has_found_trees && !cause->has_found_trees);
    if (strategy->accepts_loss && is_better) {
        *cause = (struct cause){site, attempt->has_found_trees};
    }
}

/* Makes attempts until one ends with another result than TIERS_CORRUPT. A successful attempt
 * replaces the old index. Each attempt starts as a copy of `initial`. */
static int replace_index(const struct attempt *initial, int fd, struct cause *cause,
                         struct tiers_reindexed *ret_result)
{
    static const struct strategy strategies[] = {
        {0, true, false}, {0, false, false}, {0, true, true}, {0, false, true},
        {1, true, false}, {1, false, false}, {1, true, true}, {1, false, true}};
    int error = TIERS_CORRUPT;
    for (size_t i = 0; i < sizeof(strategies) / sizeof(*strategies) && error == TIERS_CORRUPT;
         i++) {
        struct recover_draft draft = {0};
        struct attempt attempt = *initial;
        attempt.new_dir = draft.path;
        damage_site_clear();
        error = recover_draft_begin(&draft, attempt.warm_dir);
        if (error == 0) {
            error = run_attempt(&attempt, fd, &strategies[i], ret_result);
        }
        if (error == 0 &&
            (!attempt.is_whole || strategies[i].age > 0 || initial->failed_reads->has_meta_page)) {
            error = recheck_failed_reads(initial, fd);
        }
        if (error == TIERS_CORRUPT) {
            note_cause(cause, &attempt, &strategies[i]);
        }
        error = recover_draft_end(&draft, error, error == 0 && !attempt.is_whole);
    }
    if (error == TIERS_CORRUPT && recheck_failed_reads(initial, fd) == TIERS_IO) {
        return TIERS_IO;
    }
    return error;
}

/* Checks the structure of the old index, and gets the status of its file. `fd` is the result of
 * opening that file: -1 with errno after a failure. */
static int check_old_index(const char *warm_dir, int fd, struct stat *ret_status)
{
    if (fd < 0 || fstat(fd, ret_status) != 0) {
        return warm_error(errno);
    }
    if (ret_status->st_size == 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return warm_structure_check(warm_dir);
}

/* Reindexes if the structure of the index is damaged or unreadable, and sets the error text. With
 * `may_lose_unreadable`, keys on unreadable pages may be lost. */
static int reindex_run(const char *warm_dir, const char *cold_dir, size_t system_key_bytes_max,
                       bool may_lose_unreadable, struct tiers_reindexed *ret_result,
                       char *error_text, size_t error_text_size)
{
    struct raw_reader_failed_reads failed_reads = {0};
    const struct attempt initial = {.reindex.may_have_long_system_keys =
                                        warm_key_is_long(system_key_bytes_max),
                                    .warm_dir = warm_dir,
                                    .cold_dir = cold_dir,
                                    .failed_reads = &failed_reads,
                                    .may_lose_unreadable = may_lose_unreadable};
    struct stat status = {0};
    struct cause cause = {0};
    int lock_fd = -1;
    int error = tiers_lmdb_version_check(error_text, error_text_size);
    if (error != 0) {
        return error;
    }
    const struct file_path path = file_path_of("%s/data.mdb", warm_dir);
    const int fd = file_open(AT_FDCWD, path.text, O_RDONLY, 0);
    error = check_old_index(warm_dir, fd, &status);
    if (error == TIERS_CORRUPT || (error == TIERS_IO && fd >= 0)) {
        error = warm_directory_lock(warm_dir, &lock_fd, NULL, 0);
        if (error == 0) {
            error = replace_index(&initial, fd, &cause, ret_result);
        }
    } else if (error == 0) {
        error = TIERS_NOT_FOUND;
    }
    if (error == TIERS_NO_SPACE) {
        error_text_print(error_text, error_text_size,
                         "cannot reindex %s: free up to %llu MiB on its disk, for a second copy",
                         path.text, (unsigned long long)status.st_blocks / 2048 + 1);
    } else if (error == TIERS_CORRUPT) {
        error_text_print(error_text, error_text_size,
                         "cannot reindex %s: the damage may have taken something vital, or "
                         "lies in too many places. Restore a backup%s",
                         path.text, cause.site.text);
    } else if (error != 0 && error != TIERS_NOT_FOUND) {
        error_text_print(error_text, error_text_size, "cannot reindex %s: %s", path.text,
                         tiers_strerror(error));
    }
    /* Clear this thread's note of where damage was found, so that a later error message does not
     * name damage that the reindex has skipped. */
    damage_site_clear();
    if (lock_fd >= 0) {
        (void)close(lock_fd);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    free(failed_reads.offsets);
    return error;
}

int tiers_reindex(const char *warm_dir, const char *cold_dir, size_t system_key_bytes_max,
                  struct tiers_reindexed *ret_result, char *error_text, size_t error_text_size)
{
    return reindex_run(warm_dir, cold_dir, system_key_bytes_max, true, ret_result, error_text,
                       error_text_size);
}

int tiers_reindex_strict(const char *warm_dir, const char *cold_dir, size_t system_key_bytes_max,
                         struct tiers_reindexed *ret_result, char *error_text,
                         size_t error_text_size)
{
    return reindex_run(warm_dir, cold_dir, system_key_bytes_max, false, ret_result, error_text,
                       error_text_size);
}
