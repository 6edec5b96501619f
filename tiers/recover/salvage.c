/* Replaces a damaged index by a sound one without the unreadable keys. See tiers/salvage.h. Runs on
 * the caller's thread.
 *
 * 1. Find and report the losses (recover/readable.h). A preview ends here.
 * 2. Write the dictionaries, the surviving items and the rows of the cold segments to a new index.
 * 3. Rename the new index over the old one (recover/draft.h).
 *
 * Step 1 fails with TIERS_CORRUPT if a system key that the state needs is lost, or if the losses
 * cannot be determined. After any failure before the rename, the old index is unchanged.
 */
#include "tiers/salvage.h"

#include "base/damage_site.h"
#include "base/error_text.h"
#include "base/number.h"
#include "recover/draft.h"
#include "recover/readable.h"
#include "tiers/lmdb_version.h"
#include "warm/block/item.h"
#include "warm/private.h"

#include <assert.h>
#include <stdlib.h>

struct salvage {
    const struct tiers_salvage_options *options;
    struct warm *warm;
    struct warm_copy *copy;
    struct readable *readable;
    struct warm_fill *fill;
};

/* Writes one key with its item (metadata, and the value or its location) to the new index.
 * `context` is the struct warm_fill. */
static int write_item(void *context, enum tiers_space space, const MDB_val *key,
                      const struct warm_item *item)
{
    struct warm_write *write = NULL;
    const int error = warm_fill_write(context, key->mv_size + warm_item_size(item), &write);
    if (error != 0) {
        return error;
    }
    return warm_put(write, space, key->mv_data, key->mv_size, item);
}

/* Copies what the index has besides items and dictionaries: the sizes of the cold segments, and the
 * revisions up to which replaced versions are kept or lost. */
static int copy_bookkeeping(struct salvage *salvage)
{
    struct warm *warm = salvage->warm;
    struct warm_segment *segments = NULL;
    struct warm_write *write = NULL;
    size_t n = 0;
    int error = warm_segments(warm, &segments, &n);
    if (error == 0) {
        error = warm_fill_write(salvage->fill, 0, &write);
    }
    for (size_t i = 0; i < n && error == 0; i++) {
        error = warm_segment_put(write, segments[i].id, segments[i].bytes);
    }
    free(segments);
    if (error != 0) {
        return error;
    }
    const bool has_lost_kept =
        readable_lacks_kept(salvage->readable) && warm->kept.n > write->kept.n;
    warm_kept_lose(write, warm->kept.lost_until);
    warm_kept_lose(write, has_lost_kept ? warm->kept.until_max : 0);
    write->kept.until_max = warm->kept.until_max;
    return 0;
}

/* Fills the new index, and commits it. Its log position and revision stay those of the old index;
 * the state hash is recomputed from the keys written. */
static int write_index(struct salvage *salvage)
{
    struct warm_copy_row row;
    int error = warm_copy_table(salvage->copy, WARM_COPY_DICTIONARIES);
    while (error == 0 && (error = warm_copy_next(salvage->copy, &row)) == 0) {
        error = warm_fill_row(salvage->fill, WARM_COPY_DICTIONARIES, &row);
    }
    if (error != TIERS_NOT_FOUND) {
        return error;
    }
    struct tiers_position position;
    warm_copy_position(salvage->copy, &position);
    error = readable_pass(salvage->readable, write_item, salvage->fill, &position.state_hash);
    if (error != 0) {
        return error;
    }
    error = copy_bookkeeping(salvage);
    if (error != 0) {
        return error;
    }
    return warm_fill_end(salvage->fill, &position);
}

/* Writes the new index in a subfolder, and moves it in place. First deletes the damaged file that
 * an earlier reindex has kept. */
static int replace_index(struct salvage *salvage, char *error_text, size_t error_text_size)
{
    assert(!salvage->options->is_preview);
    assert(salvage->readable != NULL && salvage->fill == NULL);
    struct recover_draft draft = {0};
    int error = recover_draft_begin(&draft, salvage->options->warm_dir);
    if (error != 0) {
        goto done;
    }
    recover_draft_remove_damaged(&draft);
    error = warm_fill_open(draft.path, 0, &salvage->fill, error_text, error_text_size);
    if (error != 0) {
        goto done;
    }
    error = write_index(salvage);
    warm_fill_close(salvage->fill);

done:
    return recover_draft_end(&draft, error, false);
}

int tiers_salvage(const struct tiers_salvage_options *options, char *error_text,
                  size_t error_text_size)
{
    struct salvage salvage = {.options = options};
    bool lacks_vital = false;
    damage_site_clear();
    int error = tiers_lmdb_version_check(error_text, error_text_size);
    if (error != 0) {
        return error;
    }
    error = warm_open_damaged(options->warm_dir, &salvage.warm, error_text, error_text_size);
    if (error) {
        return error;
    }
    if ((error = warm_copy_open(salvage.warm, &salvage.copy)) == 0) {
        error = readable_open(salvage.copy, options, &salvage.readable, &lacks_vital);
        if (error == 0 && !options->is_preview) {
            error = replace_index(&salvage, error_text, error_text_size);
        }
        readable_close(salvage.readable);
        warm_copy_close(salvage.copy);
    }
    const struct damage_site site = damage_site_take();
    if (error != 0 && error != TIERS_NOT_FOUND) {
        error_text_print(
            error_text, error_text_size, "cannot salvage %s/data.mdb: %s%s", options->warm_dir,
            lacks_vital ? "it lacks a record that the state needs" : tiers_strerror(error),
            error == TIERS_CORRUPT ? site.text : "");
    }
    warm_close(salvage.warm);
    return error;
}
