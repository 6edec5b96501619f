/* Counts how much of an index has each format. Asserts nothing, so that child processes can use it. */
#ifndef TIERKV_TESTS_WARM_CENSUS_H
#define TIERKV_TESTS_WARM_CENSUS_H

#include "warm/private.h"
#include "warm/source.h"

struct census {
    size_t item_blocks, column_blocks;
    size_t base_item_blocks;
    /* Of the users' keys. */
    size_t whole_frames, headless_frames;
    uint64_t stored_bytes;
};

static inline int census_blocks_count(struct warm_view *view, uint8_t run, struct census *census)
{
    static struct warm_source source;
    warm_source_begin(&source, run);
    int error = warm_source_enter(&source, view, &(MDB_val){1, &(char){0}}, true);
    for (; error == 0 && !source.is_done; error = warm_source_next(&source, view)) {
        if (warm_block_is_at_end(&source.block)) {
            census->column_blocks += source.block.has_columns;
            census->item_blocks += !source.block.has_columns;
        }
    }
    return error;
}

static inline int census_frames_count(struct warm_read *read, struct census *census)
{
    const void *key = NULL;
    size_t key_len = 0;
    struct warm_item item;
    int error;
    while ((error = warm_next(read, TIERS_SPACE_USER, key, key_len, &key, &key_len, &item)) == 0) {
        census->headless_frames += item.frame != NULL && item.is_headless;
        census->whole_frames += item.frame != NULL && !item.is_headless;
        census->stored_bytes += item.cold ? 0 : warm_stored_len(&item);
    }
    return error == TIERS_NOT_FOUND ? 0 : error;
}

static inline int census_count(struct warm *warm, struct census *ret_census)
{
    struct warm_read *read = NULL;
    *ret_census = (struct census){0};
    int error = warm_read_open(warm, &read);
    if (error) {
        return error;
    }
    error = warm_read_begin(read);
    for (size_t i = 0; error == 0 && i < warm_read_view(read)->runs->n; i++) {
        struct warm_view *view = warm_read_view(read);
        error = census_blocks_count(view, view->runs->runs[i].id, ret_census);
        if (i == 0) {
            ret_census->base_item_blocks = ret_census->item_blocks;
        }
    }
    if (error == 0) {
        error = census_frames_count(read, ret_census);
    }
    warm_read_close(read);
    return error;
}

#endif
