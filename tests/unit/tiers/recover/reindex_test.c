/* Damage in LMDB's own pages costs an index that is alone no key. Where rows go too, no look-up gets a wrong answer. */
#include "lib/test.h"

#include "base/file.h"
#include "lib/damage.h"
#include "lib/random.h"
#include "lib/whole_file.h"
#include "tiers/cold/header.h"
#include "tiers/finding.h"
#include "tiers/record/record.h"
#include "tiers/reindex.h"
#include "tiers/salvage.h"
#include "tiers/warm/duplicates.h"
#include "tiers/warm/lmdb/layout.h"
#include "tiers/warm/lmdb/page_size.h"
#include "tiers/warm/lmdb/vital.h"
#include "tiers/warm/merge.h"
#include "tiers/warm/private.h"
#include "unit/tiers/warm/fixture.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define SPACES        2
#define USER_KEYS     1500
#define SYSTEM_KEYS   60
#define FEW_KEYS      6
#define VALUE_MAX     12000
#define PAGE_BYTES    4096
#define SECTOR_BYTES  512
#define SEGMENT       3
#define SEGMENT_BYTES (1u << 20)
#define RECORD_BYTES  128

static struct {
    struct random random;
    bool has_long_keys, are_few_long, are_all_long, begin_alike;
    struct tiers_position position;
    uint64_t digests[SPACES][USER_KEYS]; /* 0: absent */
    uint64_t live_bytes;
    size_t n_failed[SPACES]; /* By keys_expect */
    char path[TEMP_FOLDER_PATH_BYTES + 32];
    unsigned char *image; /* Of the sound file */
    size_t size, page_bytes;
    size_t structure[1024], n_structure; /* Its pages that are no rows, free ones aside */
} story;

static size_t keys_in(enum tiers_space space)
{
    return space == TIERS_SPACE_USER ? USER_KEYS : SYSTEM_KEYS;
}

/* Long names, so that the tree has branches. */
static const char *key_of(enum tiers_space space, size_t number)
{
    static char key[1024];
    const bool is_long =
        story.are_all_long || (story.has_long_keys && space == TIERS_SPACE_USER &&
                               (story.begin_alike ? number / 100 : number) %
                                       (story.are_few_long ? USER_KEYS / FEW_KEYS : 5) ==
                                   0);
    snprintf(key, sizeof(key), "k%04zu/%0*zu",
             is_long && story.begin_alike ? number / 100 * 100 : number, is_long ? 600 : 100,
             number);
    return key;
}

static uint64_t key_put(struct warm_write *write, enum tiers_space space, size_t number)
{
    static unsigned char value[VALUE_MAX];
    const char *key = key_of(space, number);
    struct warm_item item = {
        .meta = {.create_revision = 1, .mod_revision = ++story.position.revision, .version = 1},
        .value = value,
        .value_len = number % 50 == 7    ? VALUE_MAX
                     : number % 300 == 9 ? 2500
                                         : 100};
    random_fill(&story.random, value, item.value_len);
    item.digest =
        record_digest(space, key, strlen(key), value, item.value_len, &item.meta, &item.claims);
    if (space == TIERS_SPACE_USER && number % 10 == 3) {
        item.cold = true;
        item.location = (struct cold_location){.segment = SEGMENT,
                                               .offset = PAGE_BYTES + number * RECORD_BYTES,
                                               .bytes = RECORD_BYTES};
    }
    assert_int_equal(warm_put(write, space, key, strlen(key), &item), 0);
    return item.digest;
}

/* One run, which has one key in `share`. */
static void run_write(struct fixture *f, uint64_t share, uint64_t deleted_eighths)
{
    struct warm_write *write = begin(f);
    story.position.state_hash = 0;
    for (enum tiers_space space = 0; space < SPACES; space++) {
        for (size_t i = 0; i < keys_in(space); i++) {
            uint64_t *digest = &story.digests[space][i];
            const bool changes = random_below(&story.random, share) == 0;
            if (changes && random_below(&story.random, 8) < deleted_eighths) {
                const char *key = key_of(space, i);
                assert_int_equal(warm_delete(write, space, key, strlen(key)), 0);
                *digest = 0;
            } else if (changes) {
                *digest = key_put(write, space, i);
            }
            story.position.state_hash += *digest;
        }
    }
    assert_int_equal(warm_segment_put(write, SEGMENT, SEGMENT_BYTES), 0);
    assert_int_equal(warm_set_position(write, &story.position), 0);
    assert_int_equal(warm_write_commit(write), 0);
}

/* ---- The file ---- */

/* NOLINTNEXTLINE(misc-no-recursion): the file is sound */
static void structure_add(uint64_t number)
{
    const unsigned char *page = story.image + number * story.page_bytes;
    assert_true(story.n_structure < sizeof(story.structure) / sizeof(*story.structure));
    story.structure[story.n_structure++] = number;
    for (size_t at = LAYOUT_PAGE_HEADER_BYTES;
         at < layout_number_get(page, LAYOUT_PAGE_LOWER_AT, 2); at += 2) {
        const unsigned char *node = page + layout_number_get(page, at, 2);
        const unsigned char *data = node + LAYOUT_NODE_HEADER_BYTES + layout_number_get(node, 6, 2);
        if (layout_number_get(page, LAYOUT_PAGE_FLAGS_AT, 2) == LAYOUT_PAGE_BRANCH) {
            structure_add(layout_number_get(node, 0, 6));
        } else if (layout_number_get(node, 4, 2) == LAYOUT_NODE_TREE &&
                   layout_tree_get(data).root != LAYOUT_NO_PAGE) {
            structure_add(layout_tree_get(data).root);
        }
    }
}

static void file_put(const char *path, const void *bytes, size_t n, size_t size)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(write(fd, bytes, n), n);
    assert_int_equal(ftruncate(fd, (off_t)size), 0);
    close(fd);
}

static void alone_set(struct fixture *f)
{
    warm_overwrite_allow(f->warm, true);
    while (warm_duplicates_due(f->warm)) {
        assert_int_equal(warm_duplicates_step(f->warm, UINT32_MAX), 0);
    }
}

static void image_take(void)
{
    struct layout_meta metas[2] = {0};
    story.image = (void *)whole_file_read(story.path, &story.size);
    assert_true(layout_meta_get(story.image, &metas[0]));
    story.page_bytes = metas[0].page_bytes;
    assert_true(layout_meta_get(story.image + story.page_bytes, &metas[1]));
    const struct layout_meta *meta = &metas[metas[1].transaction > metas[0].transaction];
    story.structure[1] = 1;
    story.n_structure = 2;
    structure_add(meta->free.root);
    structure_add(meta->main.root);
}

/* The last two transactions have the same keys. */
static void store_end(struct fixture *f)
{
    run_write(f, UINT64_MAX, 0);
    story.live_bytes = live_bytes(f, SEGMENT);
    index_close(f);
    snprintf(story.path, sizeof(story.path), "%s/%s", f->folder, cold_name_of(SEGMENT).text);
    file_put(story.path, "", 0, SEGMENT_BYTES);
    snprintf(story.path, sizeof(story.path), "%s/data.mdb", f->folder);
    image_take();
}

static void store_make(struct fixture *f, bool was_always_alone)
{
    bool is_last;
    warm_sync_skip(f->warm);
    warm_overwrite_allow(f->warm, was_always_alone);
    run_write(f, 1, 0);
    assert_int_equal(warm_major_step(f->warm, UINT64_MAX, &is_last), 0);
    for (int i = 0; i < 6; i++) {
        run_write(f, 5 + random_below(&story.random, 100), 1);
        assert_int_equal(warm_major_step(f->warm, 30000, &is_last), 0);
    }
    alone_set(f);
    run_write(f, 400, 1);
    store_end(f);
}

/* Puts the sound file back, with `n` zeros at the offset, or else one flipped bit. */
static void damage_put(size_t offset, size_t n)
{
    unsigned char *copy = malloc(story.size);
    memcpy(copy, story.image, story.size);
    copy[offset] ^= (unsigned char)(1u << random_below(&story.random, 8));
    memset(copy + offset, 0, n < story.size - offset ? n : story.size - offset);
    file_put(story.path, copy, story.size, story.size);
    free(copy);
}

/* Returns how many keys fail. Each other one is right. */
static size_t keys_expect(struct fixture *f)
{
    struct warm_read *read = NULL;
    memset(story.n_failed, 0, sizeof(story.n_failed));
    /* Only a sound index may still have rows of an earlier format. */
    assert_true(warm_open_tolerant(f->folder, MAP_BYTES, 0, &f->warm) == 0 ||
                warm_open(f->folder, MAP_BYTES, 0, &f->warm, NULL, 0) == 0);
    assert_int_equal(warm_read_open(f->warm, &read), 0);
    assert_int_equal(warm_read_begin(read), 0);
    for (enum tiers_space space = 0; space < SPACES; space++) {
        for (size_t i = 0; i < keys_in(space); i++) {
            const char *key = key_of(space, i);
            struct warm_item item = {0};
            const void *value;
            int error = warm_get(read, space, key, strlen(key), &item);
            if (error == 0 && !item.cold) {
                error = warm_value_checked(read, space, key, strlen(key), &item, &value);
            }
            story.n_failed[space] += error == TIERS_CORRUPT;
            if (error != TIERS_CORRUPT) {
                assert_int_equal(error, story.digests[space][i] != 0 ? 0 : TIERS_NOT_FOUND);
                assert_int_equal(item.digest, story.digests[space][i]);
            }
        }
    }
    warm_read_close(read);
    struct warm_segment *segments = NULL;
    size_t n = 0;
    assert_int_equal(warm_segments(f->warm, &segments, &n), 0);
    assert_int_equal(n, 1);
    assert_int_equal(segments[0].bytes, SEGMENT_BYTES);
    assert_int_equal(segments[0].live_bytes, story.live_bytes);
    free(segments);
    warm_close(f->warm);
    f->warm = NULL;
    return story.n_failed[TIERS_SPACE_USER] + story.n_failed[TIERS_SPACE_SYSTEM];
}

static int reindex(struct fixture *f, struct tiers_reindexed *ret_result)
{
    return tiers_reindex(f->folder, f->folder, strlen(key_of(TIERS_SPACE_SYSTEM, 0)), ret_result,
                         f->text, sizeof(f->text));
}

static void nothing_is_lost(struct fixture *f, size_t offset, size_t n)
{
    struct tiers_reindexed result = {0};
    damage_put(offset, n);
    const int error = reindex(f, &result);
    if (error == TIERS_VERSION && n == 0) {
        return; /* The bit has raised the format, and an older program must leave that file alone */
    }
    if (error != TIERS_NOT_FOUND && (error != 0 || !result.is_whole)) {
        fail_msg("%zu zeros at %zu: %s", n, offset, error != 0 ? f->text : "keys are hidden");
    }
    const size_t n_failed = keys_expect(f);
    /* A wrong length or name of one row can pass for damage in that row, which the engine endures. */
    assert_true(n_failed == 0 || (error == TIERS_NOT_FOUND && n_failed < USER_KEYS / 10));
}

static void each_page_damage(struct fixture *f)
{
    store_make(f, true);
    assert_true(story.n_structure >= 10);
    for (size_t i = 0; i < story.n_structure; i++) {
        const size_t first = story.structure[i] * PAGE_BYTES;
        const size_t lower = i < 2
                                 ? LAYOUT_META_BYTES
                                 : layout_number_get(story.image + first, LAYOUT_PAGE_LOWER_AT, 2);
        const size_t upper =
            i < 2 ? 0 : layout_number_get(story.image + first, LAYOUT_PAGE_UPPER_AT, 2);
        const size_t in_nodes = first + upper + random_below(&story.random, PAGE_BYTES - upper);
        nothing_is_lost(f, first, PAGE_BYTES);
        nothing_is_lost(f, in_nodes - in_nodes % SECTOR_BYTES, SECTOR_BYTES);
        nothing_is_lost(f, first + random_below(&story.random, lower), 0);
        nothing_is_lost(f, in_nodes, 0);
    }
}

/* ---- Tests ---- */

static int story_set_up(void **state)
{
    memset(&story, 0, sizeof(story));
    story.random = random_new();
    return set_up(state);
}

static int story_tear_down(void **state)
{
    free(story.image);
    return tear_down(state);
}

TEST_WITH(no_damaged_page_costs_a_key, story_set_up, story_tear_down)
{
    each_page_damage(*test_state);
}

/* Earlier releases made such a file on a kernel with pages of 64 KiB. */
TEST_WITH(nor_a_meta_page_in_a_file_with_larger_pages, story_set_up, story_tear_down)
{
    enum { LARGE_PAGE_BYTES = 32768 };
    struct fixture *f = *test_state;
    MDB_env *env = NULL;
    int fd = -1;
    warm_close(f->warm);
    f->warm = NULL;
    snprintf(story.path, sizeof(story.path), "%s/data.mdb", f->folder);
    assert_int_equal(unlink(story.path), 0);
    assert_int_equal(mdb_env_create(&env), 0);
    assert_int_equal(mdb_env_open(env, story.path, MDB_NOSUBDIR | MDB_NOLOCK, 0600), 0);
    assert_int_equal(mdb_env_get_fd(env, &fd), 0);
    assert_int_equal(warm_page_size_set(fd, LARGE_PAGE_BYTES), 0);
    mdb_env_close(env);
    reopen(f);
    position_put(f);

    store_make(f, true);
    assert_int_equal(story.page_bytes, LARGE_PAGE_BYTES);
    nothing_is_lost(f, 0, LARGE_PAGE_BYTES);
    nothing_is_lost(f, LARGE_PAGE_BYTES, LARGE_PAGE_BYTES);
}

TEST_WITH(nor_a_long_key, story_set_up, story_tear_down)
{
    story.has_long_keys = true;
    each_page_damage(*test_state);
}

static enum tiers_salvage_role role_of(const void *key, size_t key_len)
{
    return TIERS_SALVAGE_VITAL;
}

static void on_loss(void *context, const struct tiers_loss *loss)
{
}

/* Returns whether keys are hidden. */
static bool no_answer_is_wrong(struct fixture *f, size_t offset, size_t n)
{
    struct tiers_reindexed result = {.is_whole = true};
    char kept[sizeof(story.path) + 16];
    size_t size;
    snprintf(kept, sizeof(kept), "%s.damaged", story.path);
    (void)unlink(kept);
    damage_put(offset, n);
    unsigned char *before = (void *)whole_file_read(story.path, &size);
    const int error = reindex(f, &result);
    const bool is_lossy = error == 0 && !result.is_whole;
    if (error == TIERS_CORRUPT || is_lossy) {
        unsigned char *after = (void *)whole_file_read(is_lossy ? kept : story.path, &size);
        assert_memory_equal(after, before, story.size);
        free(after);
    }
    free(before);
    if (error == 0) {
        assert_true(keys_expect(f) == 0 || is_lossy);
    }
    const struct tiers_salvage_options options = {
        .warm_dir = f->folder, .role = role_of, .on_loss = on_loss};
    if (is_lossy && tiers_salvage(&options, f->text, sizeof(f->text)) == 0) {
        assert_int_equal(access(kept, F_OK), -1);
        assert_int_equal(warm_structure_check(f->folder), 0);
        return true;
    }
    return false;
}

/* Such an index has small blocks in its leaves. */
TEST_WITH(a_leaf_from_a_time_in_a_cluster_brings_no_wrong_answer, story_set_up, story_tear_down)
{
    store_make(*test_state, false);
    for (size_t i = 0; i < story.n_structure; i++) {
        (void)no_answer_is_wrong(*test_state, story.structure[i] * PAGE_BYTES, PAGE_BYTES);
    }
}

/* The first page of the block that a leaf has first or last. NULL: it is no leaf of the base's user keys. */
static unsigned char *edge_block(size_t leaf, bool is_last)
{
    const unsigned char *page = story.image + leaf * PAGE_BYTES;
    const size_t at =
        is_last ? layout_number_get(page, LAYOUT_PAGE_LOWER_AT, 2) - 2 : LAYOUT_PAGE_HEADER_BYTES;
    const unsigned char *node = page + layout_number_get(page, at, 2);
    return layout_number_get(page, LAYOUT_PAGE_FLAGS_AT, 2) == LAYOUT_PAGE_LEAF &&
                   memcmp(node + LAYOUT_NODE_HEADER_BYTES, "\0\0k", 3) == 0
               ? story.image + PAGE_BYTES * layout_number_get(node,
                                                              LAYOUT_NODE_HEADER_BYTES +
                                                                  layout_number_get(node, 6, 2),
                                                              8)
               : NULL;
}

TEST_WITH(a_leaf_that_goes_with_one_of_its_blocks_hides_few_keys, story_set_up, story_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_reindexed result;
    size_t n_tried = 0;
    store_make(f, true);
    for (size_t i = 2; i < story.n_structure; i++) {
        unsigned char *block = edge_block(story.structure[i], false);
        if (block == NULL) {
            continue;
        }
        unsigned char saved[PAGE_BYTES];
        memcpy(saved, block, PAGE_BYTES);
        memset(block, 0, PAGE_BYTES);
        damage_put(story.structure[i] * PAGE_BYTES, PAGE_BYTES);
        assert_int_equal(reindex(f, &result), 0);
        assert_false(result.is_whole);
        assert_in_range(keys_expect(f), 0, USER_KEYS / 10);
        assert_true(no_answer_is_wrong(f, story.structure[i] * PAGE_BYTES, PAGE_BYTES));
        memcpy(block, saved, PAGE_BYTES);
        n_tried++;
    }
    assert_true(n_tried >= 2);
}

static struct {
    ino_t inode;
    uint64_t from, to, times;
} failing;

static int read_fail(void *context, const struct file_op *op)
{
    struct stat status;
    if (op->kind != FILE_READ || op->offset >= failing.to ||
        op->offset + op->bytes <= failing.from || failing.times == 0 ||
        fstat(op->fd, &status) != 0 || status.st_ino != failing.inode) {
        return 0;
    }
    failing.times--;
    return EIO;
}

TEST_WITH(a_read_error_costs_keys_only_if_it_lasts_and_may, story_set_up, story_tear_down)
{
    static const struct file_faults faults = {.before = read_fail};
    struct fixture *f = *test_state;
    struct tiers_reindexed result;
    struct stat status;
    uint64_t offset = 0;
    const unsigned char *block = NULL;
    store_make(f, true);
    for (size_t i = 2; block == NULL && i < story.n_structure; i++) {
        block = edge_block(story.structure[i], false);
    }
    assert_non_null(block);
    assert_int_equal(stat(story.path, &status), 0);
    failing.inode = status.st_ino;
    failing.to = failing.times = UINT64_MAX;
    file_faults_set(&faults);
    assert_int_equal(tiers_index_check(f->folder, &offset, NULL, 0), TIERS_FOUND_READ_ERROR);

    failing.from = (uint64_t)(block - story.image);
    failing.to = failing.from + PAGE_BYTES;
    assert_int_equal(tiers_index_check(f->folder, &offset, NULL, 0), TIERS_FOUND_UNREADABLE_PAGE);
    assert_int_equal(offset, failing.from);
    failing.times = UINT64_MAX;
    assert_int_equal(tiers_reindex_strict(f->folder, f->folder, 200, &result, NULL, 0), TIERS_IO);

    /* The disk recovers when the new index is all but in place. */
    failing.times = UINT64_MAX - failing.times;
    assert_int_equal(reindex(f, &result), TIERS_IO);
    assert_int_equal(tiers_index_check(f->folder, &offset, NULL, 0), TIERS_FOUND_NOTHING);
    assert_int_equal(keys_expect(f), 0);

    failing.times = UINT64_MAX;
    assert_int_equal(reindex(f, &result), 0);
    assert_false(result.is_whole);
    assert_int_equal(tiers_index_check(f->folder, &offset, NULL, 0), TIERS_FOUND_DAMAGED_BLOCKS);
    file_faults_set(NULL);
}

/* The leaf before still names its last block, which must not vouch for the gap behind it. */
TEST_WITH(so_it_does_behind_a_damaged_block, story_set_up, story_tear_down)
{
    size_t i = 2;
    store_make(*test_state, true);
    while (edge_block(story.structure[i], true) == NULL ||
           edge_block(story.structure[i + 1], false) == NULL) {
        assert_true(++i + 1 < story.n_structure);
    }
    memset(edge_block(story.structure[i], true), 0, PAGE_BYTES);
    memset(edge_block(story.structure[i + 1], false), 0, PAGE_BYTES);
    assert_true(no_answer_is_wrong(*test_state, story.structure[i + 1] * PAGE_BYTES, PAGE_BYTES));
}

TEST_WITH(a_block_with_a_long_name_takes_only_its_keys, story_set_up, story_tear_down)
{
    struct tiers_reindexed result;
    size_t n_lossy = 0;
    story.are_all_long = true;
    store_make(*test_state, true);
    for (size_t at = 0; at < story.size && n_lossy < 10; at += PAGE_BYTES) {
        if (layout_number_get(story.image + at, LAYOUT_PAGE_FLAGS_AT, 2) != LAYOUT_PAGE_OVERFLOW ||
            !warm_key_is_long(layout_number_get(story.image + at, LAYOUT_PAGE_HEADER_BYTES, 8)) ||
            layout_number_get(story.image + at, LAYOUT_PAGE_HEADER_BYTES, 8) >
                WARM_NAME_BYTES_MAX) {
            continue;
        }
        damage_put(at, SECTOR_BYTES);
        const int error = reindex(*test_state, &result);
        assert_true(error == 0 || error == TIERS_NOT_FOUND); /* The page may be free */
        (void)keys_expect(*test_state);
        assert_int_equal(story.n_failed[TIERS_SPACE_SYSTEM], 0);
        n_lossy += error == 0 && !result.is_whole;
    }
    assert_int_equal(n_lossy, 10);
}

TEST_WITH(many_zeroed_pages_bring_no_wrong_answer, story_set_up, story_tear_down)
{
    store_make(*test_state, true);
    for (size_t i = 0; i < story.n_structure; i++) {
        (void)no_answer_is_wrong(*test_state, story.structure[i] * PAGE_BYTES,
                                 (2 + random_below(&story.random, 14)) * PAGE_BYTES);
    }
}

/* ---- With copies of the vital pages ---- */

static const char *vital_path(const struct fixture *f)
{
    static char path[sizeof(story.path)];
    snprintf(path, sizeof(path), "%s/" WARM_VITAL_FILE, f->folder);
    return path;
}

static size_t pages_restore(const struct fixture *f)
{
    size_t n = 0;
    assert_int_equal(tiers_vital_restore(f->folder, &n), 0);
    return n;
}

TEST_WITH(no_zeroed_stretch_takes_more_than_user_keys, story_set_up, story_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_reindexed result;
    const struct tiers_salvage_options options = {
        .warm_dir = f->folder, .is_preview = true, .role = role_of, .on_loss = on_loss};
    size_t size;
    store_make(f, true);
    assert_int_equal(pages_restore(f), 0);
    char *copies = whole_file_read(vital_path(f), &size);
    for (size_t at = 0; at < story.size; at += (1 + random_below(&story.random, 8)) * PAGE_BYTES) {
        const size_t n = (2 + random_below(&story.random, 31)) * PAGE_BYTES;
        file_put(vital_path(f), copies, size, size);
        damage_put(at, n);
        (void)pages_restore(f);
        const int error = reindex(f, &result);
        if (error != 0 && error != TIERS_NOT_FOUND) {
            fail_msg("%zu zeros at %zu: %s", n, at, f->text);
        }
        (void)keys_expect(f);
        assert_int_equal(story.n_failed[TIERS_SPACE_SYSTEM], 0);
        const int salvaged = tiers_salvage(&options, f->text, sizeof(f->text));
        if (salvaged != 0 && salvaged != TIERS_NOT_FOUND) {
            fail_msg("%zu zeros at %zu: %s", n, at, f->text);
        }
    }
    free(copies);
}

TEST_WITH(nor_does_one_among_long_keys, story_set_up, story_tear_down)
{
    story.has_long_keys = true;
    story.are_all_long = random_below(&story.random, 2) == 0;
    no_zeroed_stretch_takes_more_than_user_keys(test_state);
}

TEST_WITH(copies_of_an_earlier_commit_change_nothing, story_set_up, story_tear_down)
{
    struct fixture *f = *test_state;
    size_t size;
    store_make(f, true);
    char *copies = whole_file_read(vital_path(f), &size);
    for (int commits = 1; commits <= 3; commits++) {
        reopen(f);
        run_write(f, 10, 1);
        warm_close(f->warm);
        f->warm = NULL;
        file_put(vital_path(f), copies, size, size);
        assert_int_equal(pages_restore(f), 0);
    }
    free(copies);
}

TEST_WITH(later_commits_copy_no_damage, story_set_up, story_tear_down)
{
    struct fixture *f = *test_state;
    struct warm_write *write = NULL;
    size_t n_zeroed = 0;
    store_make(f, true);
    reopen(f);
    const int fd = open(story.path, O_WRONLY | O_CLOEXEC);
    for (size_t at = 0; at < story.size; at += PAGE_BYTES) {
        static const char zeros[PAGE_BYTES];
        struct warm_name name = {0};
        MDB_val block = warm_val(story.image + at + LAYOUT_PAGE_HEADER_BYTES, WARM_BLOCK_BYTES_MAX);
        if (warm_block_identify(&block, &name) > 0 && name.bytes[1] == TIERS_SPACE_SYSTEM) {
            n_zeroed += pwrite(fd, zeros, PAGE_BYTES, (off_t)at) == PAGE_BYTES;
        }
    }
    close(fd);
    assert_true(n_zeroed >= 2);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(warm_transaction_begin(f->warm, &write), 0);
        assert_int_equal(warm_write_commit(write), 0);
    }
    warm_close(f->warm);
    f->warm = NULL;
    assert_true(pages_restore(f) > 0);
    (void)keys_expect(f);
    assert_int_equal(story.n_failed[TIERS_SPACE_SYSTEM], 0);
}

TEST_WITH(a_check_writes_damaged_copies_again, story_set_up, story_tear_down)
{
    struct fixture *f = *test_state;
    size_t size;
    store_make(f, true);
    char *copies = whole_file_read(vital_path(f), &size);
    damage_put(0, story.size);
    const size_t n_pages = pages_restore(f);
    memset(copies + size / 2, 0xff, size - size / 2);
    file_put(vital_path(f), copies, size, size);
    free(copies);
    file_put(story.path, story.image, story.size, story.size);
    reopen(f);
    warm_overwrite_allow(f->warm, true);
    warm_vital_save(f->warm, true);
    warm_close(f->warm);
    f->warm = NULL;
    damage_put(0, story.size);
    assert_int_equal(pages_restore(f), n_pages);
}

TEST_WITH(damaged_copies_harm_no_sound_index, story_set_up, story_tear_down)
{
    struct fixture *f = *test_state;
    size_t size, index_size;
    store_make(f, true);
    char *copies = whole_file_read(vital_path(f), &size);
    for (size_t i = 0; i < 200; i++) {
        /* Half of them hit the head of the file. */
        const size_t at = random_below(&story.random, i % 2 == 0 ? SECTOR_BYTES : size);
        file_put(vital_path(f), copies, size, size);
        (void)damage_place(vital_path(f), at, i % 4 < 3 ? DAMAGE_FLIP : DAMAGE_ZERO);
        assert_int_equal(pages_restore(f), 0);
    }
    char *image = whole_file_read(story.path, &index_size);
    assert_memory_equal(image, story.image, story.size);
    free(image);
    free(copies);
}

TEST_WITH(a_member_of_a_cluster_keeps_no_copies, story_set_up, story_tear_down)
{
    struct fixture *f = *test_state;
    store_make(f, true);
    reopen(f);
    warm_overwrite_allow(f->warm, false);
    run_write(f, 10, 1);
    assert_int_equal(access(vital_path(f), F_OK), -1);
}

/* ---- Rows of an earlier format ---- */

/* Like store_end, but leaves the keys in rows. */
static void rows_end(struct fixture *f)
{
    f->has_rows = true;
    store_end(f);
    f->has_rows = false;
}

static void rows_make(struct fixture *f)
{
    warm_sync_skip(f->warm);
    run_write(f, 1, 0);
    rows_end(f);
}

static void rows_damage(struct fixture *f, bool is_migrating)
{
    struct tiers_reindexed result;
    size_t n_whole = 0, n_lossy = 0;
    bool is_last;
    warm_sync_skip(f->warm);
    run_write(f, 1, 0);
    run_write(f, 5, 1);
    if (is_migrating) {
        index_close(f);
        rows_index_make(f->folder, ROWS_INDEX_AS_STORED);
        reopen(f);
        warm_sync_skip(f->warm);
        run_write(f, 20, 1);
        assert_int_equal(warm_major_step(f->warm, 100000, &is_last), 0);
        run_write(f, 20, 1);
        store_end(f);
    } else {
        rows_end(f);
    }
    for (size_t i = 0; i < story.n_structure; i++) {
        const size_t first = story.structure[i] * PAGE_BYTES;
        const unsigned char *page = story.image + first;
        const bool is_leaf = layout_number_get(page, LAYOUT_PAGE_FLAGS_AT, 2) == LAYOUT_PAGE_LEAF;
        const bool is_zeroed = !is_leaf || random_below(&story.random, 2) == 0;
        damage_put(first + (is_zeroed ? 0 : random_below(&story.random, PAGE_BYTES)),
                   is_zeroed ? PAGE_BYTES : 0);
        const int error = reindex(f, &result);
        /* Without duplicates, the small blocks of runs lie in their leaves. */
        const bool has_blocks =
            is_leaf && (signed char)page[layout_number_get(page, LAYOUT_PAGE_HEADER_BYTES, 2) +
                                         LAYOUT_NODE_HEADER_BYTES] < ' ';
        if (error == 0) {
            const size_t n_failed = keys_expect(f);
            assert_true(has_blocks || n_failed <= (result.is_whole ? 0 : USER_KEYS / 10));
            assert_true(is_leaf || result.is_whole);
            *(result.is_whole ? &n_whole : &n_lossy) += 1;
        } else if (error != TIERS_NOT_FOUND) {
            /* No state does without its last system keys. */
            assert_true(has_blocks || memmem(page, PAGE_BYTES, "k005", 4) != NULL);
        }
    }
    assert_true(n_whole >= 4 && n_lossy >= 20);
}

TEST_WITH(a_damaged_page_of_rows_hides_only_its_keys, story_set_up, story_tear_down)
{
    rows_damage(*test_state, false);
}

TEST_WITH(so_does_one_below_a_damaged_branch, story_set_up, story_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_reindexed result;
    size_t n_branches = 0, n_lossy = 0;
    rows_make(f);
    for (size_t i = 2; i + 1 < story.n_structure; i++) {
        unsigned char *branch = story.image + story.structure[i] * PAGE_BYTES, saved[PAGE_BYTES];
        if (layout_number_get(branch, LAYOUT_PAGE_FLAGS_AT, 2) == LAYOUT_PAGE_BRANCH) {
            memcpy(saved, branch, PAGE_BYTES);
            memset(branch, 0, PAGE_BYTES);
            damage_put(story.structure[i + 1] * PAGE_BYTES, PAGE_BYTES);
            memcpy(branch, saved, PAGE_BYTES);
            /* The system keys come first. Nothing tells whether their last ones are lost. */
            assert_int_equal(reindex(f, &result), n_branches++ == 0 ? TIERS_CORRUPT : 0);
            if (n_branches == 1) {
                continue;
            }
            assert_in_range(keys_expect(f), 0, result.is_whole ? 0 : USER_KEYS / 20);
            n_lossy += !result.is_whole;
        }
    }
    assert_true(n_lossy >= 2);
}

TEST_WITH(a_second_reindexing_keeps_them_hidden, story_set_up, story_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_reindexed result;
    rows_make(f);
    damage_put(story.structure[story.n_structure / 2] * PAGE_BYTES, 2 * PAGE_BYTES);
    assert_int_equal(reindex(f, &result), 0);
    assert_true(keys_expect(f) > 0);
    free(story.image);
    image_take();
    for (size_t i = 2; i < story.n_structure; i++) {
        damage_put(story.structure[i] * PAGE_BYTES, PAGE_BYTES);
        if (reindex(f, &result) == 0) {
            assert_false(result.is_whole);
            assert_true(keys_expect(f) > 0);
        }
    }
}

TEST_WITH(so_it_does_while_the_rows_move_into_runs, story_set_up, story_tear_down)
{
    rows_damage(*test_state, true);
}

TEST_WITH(and_among_long_keys, story_set_up, story_tear_down)
{
    story.has_long_keys = true;
    rows_damage(*test_state, random_below(&story.random, 2) == 0);
}

TEST_WITH(also_if_they_begin_alike, story_set_up, story_tear_down)
{
    story.begin_alike = true;
    and_among_long_keys(test_state);
}

/* A stretch may take a link together with its leaf. */
TEST_WITH(zeroed_stretches_of_long_rows_bring_no_wrong_answer, story_set_up, story_tear_down)
{
    struct fixture *f = *test_state;
    size_t n_lossy = 0;
    story.has_long_keys = true;
    story.are_all_long = random_below(&story.random, 3) == 0;
    story.begin_alike = !story.are_all_long && random_below(&story.random, 2) == 0;
    warm_sync_skip(f->warm);
    for (int i = 0; i < 4; i++) {
        run_write(f, 8, 1);
    }
    rows_end(f);
    for (size_t i = 0; i < story.n_structure;
         i += 1 + random_below(&story.random, story.n_structure / 20)) {
        n_lossy += no_answer_is_wrong(f, story.structure[i] * PAGE_BYTES,
                                      (1 + random_below(&story.random, 12)) * PAGE_BYTES);
    }
    assert_true(n_lossy >= 10);
}

/* Zeros each page with long rows only. So the names of most long keys are gone, and any key may be missing. */
static void long_rows_lose(struct fixture *f)
{
    story.has_long_keys = story.are_few_long = true;
    rows_make(f);
    for (size_t i = 2; i < story.n_structure; i++) {
        unsigned char *page = story.image + story.structure[i] * PAGE_BYTES;
        const unsigned char *node = page + layout_number_get(page, LAYOUT_PAGE_HEADER_BYTES, 2);
        const MDB_val first =
            warm_val(node + LAYOUT_NODE_HEADER_BYTES, layout_number_get(node, 6, 2));
        if (layout_number_get(page, LAYOUT_PAGE_FLAGS_AT, 2) == LAYOUT_PAGE_LEAF &&
            warm_long_is_row(&first)) {
            memset(page, 0, PAGE_BYTES);
        }
    }
    file_put(story.path, story.image, story.size, story.size);
}

TEST_WITH(a_long_key_without_a_name_takes_no_other_key, story_set_up, story_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_reindexed result;
    const struct tiers_salvage_options options = {
        .warm_dir = f->folder, .role = role_of, .on_loss = on_loss};
    long_rows_lose(f);
    assert_int_equal(reindex(f, &result), 0);
    assert_int_equal(keys_expect(f), FEW_KEYS);
    assert_int_equal(tiers_salvage(&options, f->text, sizeof(f->text)), 0);
    for (size_t i = 0; i < USER_KEYS; i += USER_KEYS / FEW_KEYS) {
        story.digests[TIERS_SPACE_USER][i] = 0;
    }
    assert_int_equal(keys_expect(f), 0);
}

TEST_WITH(it_is_vital_if_system_keys_may_be_long, story_set_up, story_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_reindexed result;
    long_rows_lose(f);
    assert_int_equal(
        tiers_reindex(f->folder, f->folder, TIERS_LONG_KEY_BYTES_MAX, &result, NULL, 0),
        TIERS_CORRUPT);
}

TEST_WITH(a_failed_index_check_names_one_check, story_set_up, story_tear_down)
{
    struct fixture *f = *test_state;
    uint64_t offset = 0;
    long_rows_lose(f);
    assert_int_equal(tiers_index_check(f->folder, &offset, f->text, sizeof(f->text)),
                     TIERS_FOUND_DAMAGED_INDEX);
    const char *site = strstr(f->text, "(found at lmdb/");
    assert_true(site != NULL && strstr(site + 1, "(found at ") == NULL);
}

TEST_WITH(a_failed_reindex_names_its_check, story_set_up, story_tear_down)
{
    struct fixture *f = *test_state;
    struct tiers_reindexed result;
    long_rows_lose(f);
    assert_int_equal(tiers_reindex(f->folder, f->folder, TIERS_LONG_KEY_BYTES_MAX, &result, f->text,
                                   sizeof(f->text)),
                     TIERS_CORRUPT);
    assert_non_null(strstr(f->text, "Restore a backup (found at recover/reindex_runs.c:"));

    damage_put(0, 2 * (size_t)PAGE_BYTES); /* Both meta pages */
    assert_int_equal(reindex(f, &result), TIERS_CORRUPT);
    assert_non_null(strstr(f->text, "Restore a backup (found at lmdb/raw_reader.c:"));
}

TEST_WITH(a_flipped_bit_before_the_rows_of_a_leaf_costs_none, story_set_up, story_tear_down)
{
    story.has_long_keys = story.are_few_long = true;
    rows_make(*test_state);
    for (size_t i = 2; i < story.n_structure; i += i < 20 ? 1 : 10) {
        const size_t first = story.structure[i] * PAGE_BYTES;
        const size_t lower = layout_number_get(story.image + first, LAYOUT_PAGE_LOWER_AT, 2);
        nothing_is_lost(*test_state, first + random_below(&story.random, lower), 0);
    }
}

/* A sector has parts of five rows at most. The last leaves have the users' rows. */
TEST_WITH(a_zeroed_sector_of_a_leaf_costs_only_its_rows, story_set_up, story_tear_down)
{
    struct tiers_reindexed result;
    rows_make(*test_state);
    for (size_t i = story.n_structure - 20; i < story.n_structure; i++) {
        const size_t sector = 1 + random_below(&story.random, PAGE_BYTES / SECTOR_BYTES - 1);
        damage_put(story.structure[i] * PAGE_BYTES + sector * SECTOR_BYTES, SECTOR_BYTES);
        const int error = reindex(*test_state, &result);
        assert_true(error == 0 || error == TIERS_NOT_FOUND);
        assert_in_range(keys_expect(*test_state), 0, 5);
    }
}

TEST_WITH(a_sound_index_stays_as_it_is, story_set_up, story_tear_down)
{
    struct tiers_reindexed result;
    size_t size;
    store_make(*test_state, true);
    assert_int_equal(reindex(*test_state, &result), TIERS_NOT_FOUND);
    unsigned char *image = (void *)whole_file_read(story.path, &size);
    assert_memory_equal(image, story.image, story.size);
    free(image);
}

int main(void)
{
    /* It syncs hundreds of indexes, which memory does faster. */
    if (access("/dev/shm", W_OK) == 0) {
        setenv("TMPDIR", "/dev/shm", 0);
    }
    return test_run();
}
