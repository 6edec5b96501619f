/* An engine with an empty memory, whose keys [0, COLD) are on the hard disk. */
#ifndef TIERKV_TESTS_TIERS_IN_USE_FIXTURE_H
#define TIERKV_TESTS_TIERS_IN_USE_FIXTURE_H

#include "unit/tiers/fetcher/fetcher_fixture.h"

#include "base/file.h"
#include "fetcher/in_use_file.h"
#include "mover/private.h"
#include "unit/tiers/small_disk.h"

#include <errno.h>
#include <unistd.h>

#define COLD    1600
#define USED    300
#define SAVE_MS 3000

#define LIST_PATH_BYTES (TEMP_FOLDER_PATH_BYTES + 32)

static inline int in_use_set_up(void **state)
{
    struct fixture *f = *state = store_new();
    small_disk_begin(f);
    fixture_open(f, false);
    store_fill(f);
    fixture_reopen(f, false);
    assert_int_equal(store_cold_keys(f, 0, COLD), COLD);
    return 0;
}

static inline int in_use_tear_down(void **state)
{
    file_faults_set(NULL);
    return fixture_tear_down(state);
}

/* Lets time pass in which only the fetcher works. So no value is promoted. */
static inline void fetcher_pass(struct fixture *f, uint64_t ms)
{
    const uint64_t end_ms = f->clock_ms + ms;
    for (unsigned steps = 0; f->clock_ms < end_ms; steps++) {
        assert_true(steps < 100000);
        f->clock_ms += fetcher_step(f->tiers->fetcher);
    }
}

/* Reads the cold keys [from, to) twice, and refuses to promote them. */
static inline void cold_keys_use(struct fixture *f, size_t from, size_t to)
{
    (void)store_read(f, from, to);
    assert_int_equal(store_read(f, from, to), 0);
    mover_promote_allow(f->tiers->mover, 0);
    mover_promote_batch(f->tiers->mover);
    assert_int_equal(store_cold_keys(f, from, to), to - from);
}

/* Restarts with the list that a kill at this moment would leave. */
static inline void killed_reopen(struct fixture *f)
{
    char path[LIST_PATH_BYTES], aside[LIST_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/" IN_USE_FILE_NAME, f->warm_dir);
    snprintf(aside, sizeof(aside), "%s/aside", f->folder);
    const bool has_list = link(path, aside) == 0;
    fixture_close(f);
    assert_true(unlink(path) == 0 || errno == ENOENT);
    assert_true(!has_list || rename(aside, path) == 0);
    fixture_open(f, false);
}

/* Returns the number of keys in the saved list. */
static inline size_t listed_count(struct fixture *f)
{
    struct in_use_reader *reader = in_use_reader_open(f->warm_dir);
    size_t n = 0;
    for (struct tiers_key key; reader != NULL && in_use_reader_next(reader, &key);) {
        n++;
    }
    in_use_reader_close(reader);
    return n;
}

#endif
