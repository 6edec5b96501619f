/* An unknown version of LMDB is refused, as the library and as the writer of a file. Neither counts
 * as damage, and no file changes. */
#include "tiers/lmdb_version.h"

#include "base/bytes.h"
#include "lib/temp_folder.h"
#include "lib/test.h"
#include "lib/whole_file.h"
#include "tiers/checkpoint.h"
#include "tiers/finding.h"
#include "tiers/reindex.h"
#include "tiers/repair.h"
#include "tiers/salvage.h"
#include "warm/lmdb/layout.h"

#include <lmdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PATH_BYTES (TEMP_FOLDER_PATH_BYTES + 32)

struct version {
    int major, minor, patch;
};

static const struct version real = {MDB_VERSION_MAJOR, MDB_VERSION_MINOR, MDB_VERSION_PATCH};
static struct version reported;
static char warm_dir[PATH_BYTES], cold_dir[PATH_BYTES], index_path[PATH_BYTES];

/* Takes the place of the library's function. */
char *mdb_version(int *major, int *minor, int *patch)
{
    static char text[] = "LMDB";
    if (major != NULL) {
        *major = reported.major;
    }
    if (minor != NULL) {
        *minor = reported.minor;
    }
    if (patch != NULL) {
        *patch = reported.patch;
    }
    return text;
}

static int set_up(void **state)
{
    const int error = temp_folder_set_up(state);
    snprintf(warm_dir, sizeof(warm_dir), "%s/warm", temp_folder);
    snprintf(cold_dir, sizeof(cold_dir), "%s/cold", temp_folder);
    snprintf(index_path, sizeof(index_path), "%s/warm/data.mdb", temp_folder);
    reported = real;
    return error;
}

static struct tiers_options options_make(void)
{
    struct tiers_options options;
    tiers_options_init(&options);
    options.warm_dir = warm_dir;
    options.cold_dir = cold_dir;
    options.hot_bytes = 4u << 20;
    options.repairs = true;
    return options;
}

/* Makes a state with one key, and with copies of the index's vital pages. */
static void state_make(void)
{
    const struct tiers_options options = options_make();
    struct tiers *tiers = NULL;
    assert_int_equal(tiers_open(&options, &tiers, NULL, 0), 0);
    tiers_index_allow_overwrites(tiers, true);
    tiers_apply_begin(tiers, 1);
    assert_int_equal(
        tiers_put(tiers, TIERS_SPACE_USER, "a", 1, "one", 3, 0, 0, tiers_revision_next(tiers)), 0);
    tiers_apply_end(tiers);
    assert_int_equal(tiers_close(tiers), 0);
}

/* Expects that each function refuses the state, and that the messages contain `cause`. */
static void expect_refusals(const char *cause)
{
    const struct tiers_options options = options_make();
    struct tiers *tiers = NULL;
    enum tiers_finding finding;
    struct tiers_reindexed reindexed;
    size_t n_pages;
    char text[1024];

    assert_int_equal(tiers_open_finding(&options, &tiers, &finding, text, sizeof(text)),
                     TIERS_VERSION);
    assert_int_equal(finding, TIERS_FOUND_OTHER);
    assert_non_null(strstr(text, cause));

    assert_int_equal(tiers_index_check(warm_dir, &(uint64_t){0}, text, sizeof(text)),
                     TIERS_FOUND_OTHER);
    assert_non_null(strstr(text, cause));

    assert_int_equal(
        tiers_salvage(&(struct tiers_salvage_options){.warm_dir = warm_dir}, text, sizeof(text)),
        TIERS_VERSION);
    assert_non_null(strstr(text, cause));

    assert_int_equal(tiers_reindex(warm_dir, cold_dir, TIERS_KEY_BYTES_MAX, &reindexed, NULL, 0),
                     TIERS_VERSION);
    assert_int_equal(tiers_vital_restore(warm_dir, &n_pages), TIERS_VERSION);
}

static int source_unread(void *context, void *bytes, size_t n)
{
    fail_msg("the checkpoint is read");
    return TIERS_IO;
}

TEST_WITH(only_lmdb_0_9_before_the_previews_of_1_0_is_known, set_up, temp_folder_tear_down)
{
    static const struct version known[] = {{0, 9, 24}, {0, 9, 35}, {0, 9, 89}};
    static const struct version unknown[] = {{0, 9, 90}, {0, 10, 0}, {1, 0, 0}, {1, 9, 24}};
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        reported = known[i];
        assert_int_equal(tiers_lmdb_version_check(NULL, 0), 0);
    }
    for (size_t i = 0; i < sizeof(unknown) / sizeof(unknown[0]); i++) {
        reported = unknown[i];
        assert_int_equal(tiers_lmdb_version_check(NULL, 0), TIERS_VERSION);
    }
}

TEST_WITH(an_unknown_library_is_refused_before_a_file_is_made, set_up, temp_folder_tear_down)
{
    struct tiers_position position;
    reported = (struct version){1, 0, 2};
    expect_refusals("runs with LMDB 1.0.2");
    assert_int_equal(
        tiers_checkpoint_install(warm_dir, cold_dir, source_unread, NULL, NULL, &position, NULL, 0),
        TIERS_VERSION);
    assert_int_not_equal(access(warm_dir, F_OK), 0);
    assert_int_not_equal(access(cold_dir, F_OK), 0);
}

TEST_WITH(an_unknown_library_finds_no_damage_in_a_sound_state, set_up, temp_folder_tear_down)
{
    state_make();
    reported = (struct version){0, 9, 90};
    expect_refusals("runs with LMDB 0.9.90");
}

/* Rewrites the first `n_pages` meta pages of the index as LMDB 1.0 has them: with the format 2, and
 * behind a header that is 8 bytes longer. Returns the file's bytes. */
static char *metas_rewrite(size_t n_pages, size_t *ret_bytes)
{
    char *file = whole_file_read(index_path, ret_bytes);
    struct layout_meta meta = {0};
    assert_true(layout_meta_get((unsigned char *)file, &meta));
    for (size_t i = 0; i < n_pages; i++) {
        unsigned char *page = (unsigned char *)file + i * meta.page_bytes;
        memmove(page + 16, page + 8, LAYOUT_PAGE_HEADER_BYTES - 8 + LAYOUT_META_BYTES);
        memset(page + 8, 0, 8);
        bytes_little_endian_put(page + LAYOUT_PAGE_HEADER_BYTES + 8 + 4, 2, 4);
    }
    whole_file_write(index_path, file, *ret_bytes);
    return file;
}

TEST_WITH(a_file_of_another_format_is_refused_and_left_alone, set_up, temp_folder_tear_down)
{
    size_t bytes, bytes_after;
    state_make();
    char *before = metas_rewrite(2, &bytes);
    expect_refusals("has LMDB's file format 2");
    char *after = whole_file_read(index_path, &bytes_after);
    assert_int_equal(bytes_after, bytes);
    assert_memory_equal(after, before, bytes);
    free(before);
    free(after);
}

TEST_WITH(one_meta_page_of_another_format_is_damage, set_up, temp_folder_tear_down)
{
    size_t bytes;
    state_make();
    free(metas_rewrite(1, &bytes));
    assert_int_equal(tiers_index_check(warm_dir, &(uint64_t){0}, NULL, 0),
                     TIERS_FOUND_DAMAGED_INDEX);
}
