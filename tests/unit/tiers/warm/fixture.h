/* An open warm tier in a folder of its own, for tests. To be included after lib/test.h. */
#ifndef TIERKV_TESTS_WARM_FIXTURE_H
#define TIERKV_TESTS_WARM_FIXTURE_H

#include "lib/temp_folder.h"
#include "tiers/warm/warm.h"
#include "unit/tiers/warm/rows_index.h"

#include <stdlib.h>
#include <string.h>

#define MAP_BYTES (64u << 20)

struct fixture {
    char folder[TEMP_FOLDER_PATH_BYTES];
    char text[512];
    bool has_rows; /* Each reopening finds the index in an earlier format */
    struct warm *warm;
};

static inline void index_close(struct fixture *f)
{
    if (f->warm != NULL) {
        warm_close(f->warm);
        f->warm = NULL;
    }
    if (f->has_rows) {
        rows_index_make(f->folder, ROWS_INDEX_AS_STORED);
    }
}

static inline void reopen(struct fixture *f)
{
    index_close(f);
    assert_int_equal(warm_open(f->folder, MAP_BYTES, 0, &f->warm, f->text, sizeof(f->text)), 0);
}

static inline int tear_down(void **state)
{
    struct fixture *f = *state;
    if (f->warm != NULL) {
        warm_close(f->warm);
    }
    temp_folder_remove(f->folder);
    free(f);
    return 0;
}

static inline struct warm_write *begin(struct fixture *f)
{
    struct warm_write *write = NULL;
    assert_int_equal(warm_write_begin(f->warm, &write), 0);
    return write;
}

/* As the engine does with the first items; without it they would be taken for damage. */
static inline void position_put(struct fixture *f)
{
    struct tiers_position position = {.index = 1};
    struct warm_write *write = begin(f);
    assert_int_equal(warm_set_position(write, &position), 0);
    assert_int_equal(warm_write_commit(write), 0);
}

static inline struct fixture *fixture_make(bool has_rows)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    temp_folder_make(f->folder);
    reopen(f);
    position_put(f);
    if (has_rows) {
        f->has_rows = true;
        reopen(f);
    }
    return f;
}

static inline int set_up(void **state)
{
    *state = fixture_make(false);
    return 0;
}

static inline int set_up_rows(void **state)
{
    *state = fixture_make(true);
    return 0;
}

#define IN_RUNS(name) TEST_WITH(name, set_up, tear_down)
#define IN_ROWS(name) TEST_VARIANT(name, " (rows)", set_up_rows, tear_down)
#define IN_BOTH(name)                                                                              \
    IN_RUNS(name);                                                                                 \
    IN_ROWS(name)

static const struct tiers_meta some_meta = {
    .create_revision = 5, .mod_revision = 900, .version = 7, .flags = 3, .expires_ms = 1u << 20};

static inline int warm_put_inline(struct warm_write *write, enum tiers_space space, const void *key,
                                  size_t key_len, const struct tiers_meta *meta, uint64_t digest,
                                  const void *value, size_t value_len)
{
    struct warm_item item = {
        .meta = *meta, .digest = digest, .value = value, .value_len = (uint32_t)value_len};
    return warm_put(write, space, key, key_len, &item);
}

static inline void put(struct warm_write *write, const char *key, const char *value)
{
    assert_int_equal(warm_put_inline(write, TIERS_SPACE_USER, key, strlen(key), &some_meta, 77,
                                     value, strlen(value)),
                     0);
}

static inline void put_cold(struct warm_write *write, const char *key, uint64_t segment,
                            uint32_t bytes)
{
    struct warm_item item = {.cold = true,
                             .meta = some_meta,
                             .digest = 77,
                             .value_len = 10,
                             .location = {.segment = segment, .offset = 4096, .bytes = bytes}};
    assert_int_equal(warm_put(write, TIERS_SPACE_USER, key, strlen(key), &item), 0);
}

static inline struct warm_usage usage(struct fixture *f)
{
    struct warm_usage now;
    warm_usage(f->warm, &now);
    return now;
}

static inline uint64_t live_bytes(struct fixture *f, uint64_t id)
{
    struct warm_segment *segments = NULL;
    size_t n = 0;
    uint64_t live = UINT64_MAX;
    assert_int_equal(warm_segments(f->warm, &segments, &n), 0);
    for (size_t i = 0; i < n; i++) {
        if (segments[i].id == id) {
            live = segments[i].live_bytes;
        }
    }
    free(segments);
    return live;
}

#endif
