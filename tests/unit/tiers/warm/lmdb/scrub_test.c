/* The warm tier's file verified while it is in use: whatever a read could meet is found and named,
 * and a load that goes on beside it is never taken for damage. The limit above which a file is not
 * checked at opening is one of these tests, not the real one.
 *
 * TIERKV_DAMAGE_RUNS: how many bits are flipped (80); TIERKV_SCRUB_ROUNDS: how long the load goes
 * on beside the scrubber (400).
 */
#include "base/bytes.h"
#include "lib/whole_file.h"
#include "unit/tiers/engine_fixture.h"

#include "src/base/file.h"
#include "tiers/mover/private.h"
#include "tiers/warm/lmdb/layout.h"
#include "tiers/warm/lmdb/scrub.h"
#include "tiers/warm/merge.h"
#include "tiers/warm/row.h"
#include "tiers/warm/runs.h"
#include "unit/tiers/numbered.h"
#include "unit/tiers/warm/rows_index.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define KEYS        1500
#define PAGE_BYTES  4096
#define INTERVAL_MS 3600000
#define CHECK_BYTES 65536
#define ROUNDS      400
#define FLIPS       80

struct scrubbed {
    struct fixture *f;
    struct model *model;
    char path[TEMP_FOLDER_PATH_BYTES + 32];
    struct random random;
};

static uint64_t environment(const char *name, uint64_t otherwise)
{
    const char *given = getenv(name);
    return given != NULL ? strtoull(given, NULL, 10) : otherwise;
}

static size_t value_bytes(struct scrubbed *s)
{
    static const size_t limits[] = {20, 300, 1500, 12000};
    return random_next(&s->random) % limits[random_next(&s->random) % 4];
}

static void change(struct scrubbed *s)
{
    size_t number = random_next(&s->random) % KEYS;
    if (random_next(&s->random) % 4 == 0) {
        model_delete_group(s->f->tiers, s->model, number);
    } else {
        model_put_group(s->f->tiers, s->model, number, value_bytes(s));
    }
}

/* Keys of all sizes, some deleted; nothing was demoted, the file is closed and whole. */
static struct scrubbed *scrubbed_new(void)
{
    struct scrubbed *s = calloc(1, sizeof(*s));
    if (s == NULL) {
        abort();
    }
    s->f = fixture_new();
    s->f->options.now_ms = fixture_clock;
    s->f->options.warm_bytes = 64u << 20;
    s->f->options.scrub_interval_ms = INTERVAL_MS;
    s->random = random_new();
    s->model = fixture_model(s->f, KEYS);
    snprintf(s->path, sizeof(s->path), "%s/data.mdb", s->f->warm_dir);
    fixture_open(s->f, false);
    for (size_t i = 0; i < KEYS; i++) {
        model_put_group(s->f->tiers, s->model, i, value_bytes(s));
    }
    for (int i = 0; i < KEYS; i++) {
        change(s);
    }
    /* No merge may be due later. An engine that has flushed nothing merges the most. */
    fixture_reopen(s->f, false);
    fixture_settle(s->f);
    fixture_close(s->f);
    s->f->options.warm_check_bytes_max = CHECK_BYTES;
    return s;
}

static int set_up(void **state)
{
    *state = scrubbed_new();
    return 0;
}

static int set_up_rows(void **state)
{
    struct scrubbed *s = *state = scrubbed_new();
    rows_index_make(s->f->warm_dir, ROWS_INDEX_AS_STORED);
    return 0;
}

static int tear_down(void **state)
{
    struct scrubbed *s = *state;
    file_faults_set(NULL);
    fixture_free(s->f);
    free(s);
    return 0;
}

/* ---- A whole file ---- */

TEST_WITH(a_file_too_large_to_be_checked_at_opening_is_verified_at_once, set_up, tear_down)
{
    struct scrubbed *s = *test_state;
    fixture_open(s->f, false);
    fixture_settle(s->f);
    struct tiers_stats stats = fixture_stats(s->f);
    assert_int_equal(stats.warm_scrubs, 1);
    assert_true(stats.warm_scrubbed_bytes >= stats.warm_used_bytes);
    s->f->clock_ms += INTERVAL_MS - 1;
    fixture_settle(s->f);
    assert_int_equal(fixture_stats(s->f).warm_scrubs, 1);
    s->f->clock_ms += 1;
    fixture_settle(s->f);
    assert_int_equal(fixture_stats(s->f).warm_scrubs, 2);
    assert_int_equal(fixture_stats(s->f).checksum_errors, 0);
}

TEST_WITH(a_file_that_was_checked_at_opening_is_verified_an_interval_later, set_up, tear_down)
{
    struct scrubbed *s = *test_state;
    s->f->options.warm_check_bytes_max = 0;
    fixture_open(s->f, false);
    fixture_settle(s->f);
    assert_int_equal(fixture_stats(s->f).warm_scrubbed_bytes, 0);
    s->f->clock_ms += INTERVAL_MS;
    fixture_settle(s->f);
    assert_int_equal(fixture_stats(s->f).warm_scrubs, 1);
}

TEST_WITH(the_limit_of_the_scrubber_holds, set_up, tear_down)
{
    struct scrubbed *s = *test_state;
    s->f->options.scrub_bytes_per_second_max = 100000;
    fixture_open(s->f, false);
    uint64_t begun_ms = s->f->clock_ms;
    while (fixture_stats(s->f).warm_scrubs == 0) {
        s->f->clock_ms += 50;
        fixture_settle(s->f);
        uint64_t ms = s->f->clock_ms - begun_ms;
        assert_true(fixture_stats(s->f).warm_scrubbed_bytes <= 100 * (ms + 250) + (300u << 10));
        assert_true(ms < INTERVAL_MS);
    }
}

#define IN_ROWS(name) TEST_VARIANT(name, " (rows)", set_up_rows, tear_down)
#define IN_BOTH(name)                                                                              \
    TEST_WITH(name, set_up, tear_down);                                                            \
    IN_ROWS(name)

/* Flushes, demotion, promotion and compaction between any two pieces. */
IN_BOTH(a_load_that_goes_on_is_not_taken_for_damage)
{
    struct scrubbed *s = *test_state;
    struct tiers_reader *reader = NULL;
    s->f->options.warm_bytes = 2u << 20;
    s->f->options.scrub_interval_ms = 1;
    s->f->options.scrub_bytes_per_second_max = 20u << 20;
    fixture_open(s->f, false);
    assert_int_equal(tiers_reader_open(s->f->tiers, &reader), 0);
    for (uint64_t rounds = environment("TIERKV_SCRUB_ROUNDS", ROUNDS); rounds > 0; rounds--) {
        for (uint64_t n = random_next(&s->random) % 20; n > 0; n--) {
            change(s);
        }
        for (uint64_t n = random_next(&s->random) % 20; n > 0; n--) {
            model_expect(s->model, reader, random_next(&s->random) % KEYS);
        }
        if (random_next(&s->random) % 3 == 0) {
            assert_int_equal(tiers_flush(s->f->tiers), 0);
        }
        s->f->clock_ms += random_next(&s->random) % 40;
        fixture_settle(s->f);
        assert_int_equal(s->f->failures, 0);
    }
    struct tiers_stats stats = fixture_stats(s->f);
    print_message("%llu passes beside %llu demoted, %llu promoted, %llu compacted\n",
                  (unsigned long long)stats.warm_scrubs, (unsigned long long)stats.demoted_keys,
                  (unsigned long long)stats.promoted_warm_keys,
                  (unsigned long long)stats.compacted_segments);
    assert_true(stats.warm_scrubs > 5);
    assert_true(stats.demoted_keys > 0);
    assert_int_equal(stats.checksum_errors, 0);
    tiers_reader_close(reader);
    model_expect_all(s->model, s->f->tiers);
}

/* Both hands move in short steps, and overtake each other. Rows are migrated meanwhile. */
IN_BOTH(merges_are_not_taken_for_damage)
{
    struct scrubbed *s = *test_state;
    struct warm_scrub *scrub = NULL;
    unsigned passes = 0, rounds = 0, minor_steps = 0;
    s->f->options.scrub_interval_ms = 0;
    s->f->options.warm_check_bytes_max = 0;
    fixture_open(s->f, false);
    struct warm *warm = s->f->tiers->warm;
    warm_sync_skip(warm);
    assert_int_equal(warm_scrub_open(warm, &scrub), 0);
    for (unsigned i = 0; passes < 4 || rounds < 2 || minor_steps < 10; i++) {
        struct warm_scrub_piece piece;
        bool is_last = false;
        assert_true(i < 10000);
        for (int n = 0; n < 10; n++) {
            change(s);
        }
        assert_int_equal(tiers_flush(s->f->tiers), 0);
        minor_steps += warm_minor_due(warm, 0);
        assert_int_equal(warm_minor_step(warm, 0, 8u << 10), 0);
        assert_int_equal(warm_major_step(warm, 1 + random_below(&s->random, 96u << 10), &is_last),
                         0);
        rounds += is_last;
        const int error =
            warm_scrub_step(scrub, (48u << 10) + random_below(&s->random, 256u << 10), &piece);
        if (error != 0 && error != TIERS_NOT_FOUND) {
            fail_msg("%s", warm_scrub_error_text(scrub));
        }
        assert_int_equal(piece.values_damaged, 0);
        passes += error == TIERS_NOT_FOUND;
    }
    warm_scrub_close(scrub);
    assert_int_equal(fixture_stats(s->f).warm_unmigrated_keys, 0);
    model_expect_all(s->model, s->f->tiers);
}

/* ---- Damage ---- */

static void file_put(const char *path, size_t at, const void *bytes, size_t n)
{
    int fd = open(path, O_RDWR | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(pwrite(fd, bytes, n, (off_t)at), n);
    close(fd);
}

enum verdict { UNHURT = 10, REFUSED, STOPPED, REPORTED, WRONG, UNSEEN };

static void child_failed(void *context, int error, const char *detail)
{
    struct fixture *f = context;
    f->failures += error == TIERS_CORRUPT && strstr(detail, "data.mdb is damaged") != NULL;
}

/* Opens what is damaged, has it verified, and then reads all of it. */
[[noreturn]] static void child(struct scrubbed *s)
{
    struct tiers_reader *reader = NULL;
    unsigned char *scratch = malloc(MODEL_VALUE_BYTES_MAX);
    struct fixture *f = s->f;
    signal(SIGSEGV, SIG_DFL);
    signal(SIGBUS, SIG_DFL);
    signal(SIGABRT, SIG_DFL);
    f->options.on_failed = child_failed;
    f->options.on_event = NULL;
    if (scratch == NULL || engine_open(&f->options, false, &f->tiers, f->text, sizeof(f->text))) {
        _exit(REFUSED);
    }
    /* No major merge moves the rows away before the scrubber has seen them. */
    f->tiers->mover->merges.has_met_damage = fixture_stats(f).warm_unmigrated_keys > 0;
    fixture_settle(f);
    if (atomic_load(&f->tiers->stopped) != 0) {
        _exit(f->failures == 1 ? STOPPED : WRONG);
    }
    bool reported = fixture_stats(f).checksum_errors > 0;
    bool met = tiers_reader_open(f->tiers, &reader) != 0;
    for (size_t i = 0; i < KEYS && !met; i++) {
        char key[32];
        const struct tiers_record *record = NULL;
        int error =
            tiers_reader_get_wait(reader, TIERS_SPACE_USER, key, model_key_text(i, key), &record);
        if (error == 0 &&
            (!s->model->keys[i].exists ||
             tiers_record_meta(record)->mod_revision != s->model->keys[i].meta.mod_revision ||
             !model_value_check(i, record, scratch))) {
            _exit(WRONG);
        }
        met = error != (s->model->keys[i].exists ? 0 : TIERS_NOT_FOUND);
    }
    _exit(reported ? REPORTED : met ? UNSEEN : UNHURT);
}

static int outcome(struct scrubbed *s)
{
    int status = 0;
    fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) {
        child(s);
    }
    assert_true(pid > 0 && waitpid(pid, &status, 0) == pid);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 256 + WTERMSIG(status);
}

/* Who only looks changes nothing, however it looks. */
static void assert_file_is(const char *path, const unsigned char *bytes, size_t n)
{
    size_t now_n = 0;
    char *now = whole_file_read(path, &now_n);
    assert_int_equal(now_n, n);
    assert_memory_equal(now, bytes, n);
    free(now);
}

/* A bit of any page but the meta pages. What LMDB reads at opening was looked at before: it never
 * crashes. */
IN_BOTH(whatever_a_read_would_meet_is_found_before)
{
    struct scrubbed *s = *test_state;
    size_t n = 0;
    unsigned outcomes[UNSEEN] = {0};
    unsigned char *good = (unsigned char *)whole_file_read(s->path, &n);
    for (uint64_t i = environment("TIERKV_DAMAGE_RUNS", FLIPS); i > 0; i--) {
        uint64_t page = 2 + random_next(&s->random) % (n / PAGE_BYTES - 2);
        /* Every second one where the page says what it is. */
        uint64_t part = i % 2 == 0 ? PAGE_BYTES : 64;
        size_t at = page * PAGE_BYTES + random_next(&s->random) % part;
        unsigned bit = random_next(&s->random) % 8;
        unsigned char byte = good[at] ^ (unsigned char)(1u << bit);
        file_put(s->path, at, &byte, 1);
        int status = outcome(s);
        file_put(s->path, at, &good[at], 1);
        assert_file_is(s->path, good, n);
        if (status == WRONG || status < UNHURT || status >= UNSEEN) {
            fail_msg("page %zu, byte %zu, bit %u: %d", at / PAGE_BYTES, at % PAGE_BYTES, bit,
                     status);
        }
        outcomes[status]++;
    }
    free(good);
    print_message("%u unhurt, %u refused, %u stopped, %u reported\n", outcomes[UNHURT],
                  outcomes[REFUSED], outcomes[STOPPED], outcomes[REPORTED]);
    assert_true(outcomes[STOPPED] + outcomes[REPORTED] > 0);
    assert_int_equal(outcome(s), UNHURT);
}

/* Renames a tree, or a row of the store's own, wherever pages have it. */
static unsigned name_change(unsigned char *bytes, size_t n, const char *name)
{
    size_t name_len = strlen(name);
    unsigned n_changed = 0;
    for (size_t at = 2 * PAGE_BYTES; at < n; at += PAGE_BYTES) {
        unsigned char *page = bytes + at;
        size_t nodes =
            (layout_number_get(page, LAYOUT_PAGE_LOWER_AT, 2) - LAYOUT_PAGE_HEADER_BYTES) / 2;
        if (layout_number_get(page, 0, 8) != at / PAGE_BYTES ||
            layout_number_get(page, LAYOUT_PAGE_FLAGS_AT, 2) != LAYOUT_PAGE_LEAF) {
            continue;
        }
        for (size_t i = 0; i < nodes; i++) {
            unsigned char *node =
                page + layout_number_get(page, LAYOUT_PAGE_HEADER_BYTES + 2 * i, 2);
            if (layout_number_get(node, 6, 2) == name_len &&
                memcmp(node + LAYOUT_NODE_HEADER_BYTES, name, name_len) == 0) {
                node[LAYOUT_NODE_HEADER_BYTES + name_len - 1] ^= 1;
                n_changed++;
            }
        }
    }
    return n_changed;
}

/* Without its name a tree, or a row, looks as if there had never been any. */
TEST_WITH(what_has_lost_its_name_is_not_made_anew, set_up, tear_down)
{
    static const char *const names[] = {WARM_USER_TREE,   WARM_SYSTEM_TREE, WARM_SEGMENTS_TREE,
                                        WARM_META_TREE,   WARM_META_FORMAT, WARM_META_POSITION,
                                        WARM_BLOCKS_TREE, WARM_VALUES_TREE, WARM_META_RUNS};
    struct scrubbed *s = *test_state;
    size_t n = 0;
    unsigned char *good = (unsigned char *)whole_file_read(s->path, &n);
    for (size_t i = 0; i < 2 * (sizeof(names) / sizeof(*names)); i++) {
        unsigned char *bad = malloc(n);
        assert_non_null(bad);
        memcpy(bad, good, n);
        assert_true(name_change(bad, n, names[i / 2]) > 0);
        file_put(s->path, 0, bad, n);
        s->f->options.warm_check_bytes_max = i % 2 == 0 ? CHECK_BYTES : 0;
        assert_int_equal(outcome(s), REFUSED);
        assert_file_is(s->path, bad, n);
        free(bad);
    }
    file_put(s->path, 0, good, n);
    free(good);
    assert_int_equal(outcome(s), UNHURT);
}

/* The leaf page loses the node that was added last, as if it had never been there. */
static bool node_lose(unsigned char *page)
{
    uint64_t lower = layout_number_get(page, LAYOUT_PAGE_LOWER_AT, 2);
    uint64_t upper = layout_number_get(page, LAYOUT_PAGE_UPPER_AT, 2);
    size_t n = (lower - LAYOUT_PAGE_HEADER_BYTES) / 2;
    for (size_t i = 0; i < n && n > 1; i++) {
        unsigned char *offset = page + LAYOUT_PAGE_HEADER_BYTES + 2 * i;
        if (layout_number_get(offset, 0, 2) != upper) {
            continue;
        }
        const unsigned char *node = page + upper;
        uint64_t inside = layout_number_get(node, 4, 2) == LAYOUT_NODE_ELSEWHERE
                              ? 8
                              : layout_number_get(node, 0, 4);
        uint64_t bytes =
            (LAYOUT_NODE_HEADER_BYTES + layout_number_get(node, 6, 2) + inside + 1) / 2 * 2;
        memmove(offset, offset + 2, 2 * (n - i - 1));
        bytes_little_endian_put(page + LAYOUT_PAGE_LOWER_AT, lower - 2, 2);
        bytes_little_endian_put(page + LAYOUT_PAGE_UPPER_AT, upper + bytes, 2);
        return true;
    }
    return false;
}

static bool is_item_leaf(const unsigned char *page, size_t number)
{
    size_t first = layout_number_get(page, LAYOUT_PAGE_HEADER_BYTES, 2);
    return layout_number_get(page, 0, 8) == number &&
           layout_number_get(page, LAYOUT_PAGE_FLAGS_AT, 2) == LAYOUT_PAGE_LEAF &&
           layout_number_get(page, LAYOUT_PAGE_LOWER_AT, 2) > LAYOUT_PAGE_HEADER_BYTES + 2 &&
           first < PAGE_BYTES - 32 &&
           memcmp(page + first + LAYOUT_NODE_HEADER_BYTES, "key/", 4) == 0;
}

/* Pages that are free now look like others: those are unhurt. */
IN_ROWS(a_key_that_is_lost_without_a_trace_is_missed_in_the_sum)
{
    struct scrubbed *s = *test_state;
    size_t n = 0;
    unsigned stopped = 0;
    unsigned char *good = (unsigned char *)whole_file_read(s->path, &n);
    for (size_t i = 2; i < n / PAGE_BYTES && stopped < 5; i++) {
        unsigned char page[PAGE_BYTES];
        memcpy(page, good + i * PAGE_BYTES, PAGE_BYTES);
        if (!is_item_leaf(page, i) || !node_lose(page)) {
            continue;
        }
        file_put(s->path, i * PAGE_BYTES, page, PAGE_BYTES);
        int status = outcome(s);
        file_put(s->path, i * PAGE_BYTES, good + i * PAGE_BYTES, PAGE_BYTES);
        assert_true(status == STOPPED || status == UNHURT);
        stopped += status == STOPPED;
    }
    free(good);
    assert_int_equal(stopped, 5);
}

/* Deletes the row at this part of a tree, through LMDB: the file is well-formed afterwards. */
static void row_lose(const struct scrubbed *s, const char *tree, unsigned quarters)
{
    MDB_env *env = NULL;
    MDB_txn *txn = NULL;
    MDB_cursor *cursor = NULL;
    MDB_dbi dbi;
    MDB_stat stat;
    MDB_val key, data;
    assert_int_equal(mdb_env_create(&env), 0);
    assert_int_equal(mdb_env_set_maxdbs(env, 8), 0);
    assert_int_equal(mdb_env_open(env, s->f->warm_dir, MDB_NOSYNC, 0600), 0);
    assert_int_equal(mdb_txn_begin(env, NULL, 0, &txn), 0);
    assert_int_equal(mdb_dbi_open(txn, tree, 0, &dbi), 0);
    assert_int_equal(mdb_stat(txn, dbi, &stat), 0);
    assert_int_equal(mdb_cursor_open(txn, dbi, &cursor), 0);
    for (size_t i = 0; i <= (stat.ms_entries - 1) * quarters / 4; i++) {
        assert_int_equal(mdb_cursor_get(cursor, &key, &data, MDB_NEXT), 0);
    }
    assert_int_equal(mdb_cursor_del(cursor, 0), 0);
    assert_int_equal(mdb_txn_commit(txn), 0);
    mdb_env_close(env);
}

TEST_WITH(a_lost_block_or_large_value_is_missed_in_the_sum, set_up, tear_down)
{
    struct scrubbed *s = *test_state;
    size_t n = 0;
    unsigned char *good = (unsigned char *)whole_file_read(s->path, &n);
    for (unsigned i = 0; i < 10; i++) {
        struct warm *warm = NULL;
        struct warm_scrub *scrub = NULL;
        row_lose(s, i % 2 == 0 ? WARM_BLOCKS_TREE : WARM_VALUES_TREE, i / 2);
        assert_int_equal(warm_open(s->f->warm_dir, FIXTURE_MAP_BYTES, CHECK_BYTES, &warm,
                                   s->f->text, sizeof(s->f->text)),
                         0);
        assert_int_equal(warm_scrub_open(warm, &scrub), 0);
        assert_int_equal(warm_scrub_step(scrub, UINT64_MAX, &(struct warm_scrub_piece){0}),
                         TIERS_CORRUPT);
        assert_non_null(strstr(warm_scrub_error_text(scrub), "do not match"));
        warm_scrub_close(scrub);
        warm_close(warm);
        file_put(s->path, 0, good, n);
    }
    free(good);
    assert_int_equal(outcome(s), UNHURT);
}

static int page_unreadable(void *context, const struct file_op *op)
{
    return op->kind == FILE_READ && op->offset >= (uint64_t)8 * PAGE_BYTES ? EIO : 0;
}

/* LMDB would end the process by a signal when it comes there. */
TEST_WITH(a_page_that_the_disk_cannot_read_stops_the_engine_by_name, set_up, tear_down)
{
    static const struct file_faults faults = {.before = page_unreadable};
    struct scrubbed *s = *test_state;
    struct tiers_reader *reader = NULL;
    const struct tiers_record *record = NULL;
    struct tiers_read read = {0};
    fixture_open(s->f, false);
    assert_int_equal(tiers_reader_open(s->f->tiers, &reader), 0);
    file_faults_set(&faults);
    for (int second = 0; second <= 5; second++, s->f->clock_ms += 1000) {
        assert_int_equal(s->f->failures, 0);
        fixture_settle(s->f);
    }
    file_faults_set(NULL);
    assert_int_equal(s->f->failures, 1);
    assert_int_equal(tiers_finding(s->f->tiers), TIERS_FOUND_READ_ERROR);
    assert_false(tiers_index_is_damaged(s->f->tiers));
    assert_int_equal(tiers_flush(s->f->tiers), TIERS_STOPPED);
    assert_int_equal(tiers_reader_get(reader, TIERS_SPACE_USER, "key/0", 5, &read, &record),
                     TIERS_NOT_FOUND);
    tiers_reader_close(reader);
    assert_int_equal(tiers_close(s->f->tiers), TIERS_STOPPED);
    s->f->tiers = NULL;
}
