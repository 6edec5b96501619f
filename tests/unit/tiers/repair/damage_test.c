/* Bits that flip on the disk while the engine is down, and files that are cut: it refuses to open
 * and names the file, or answers reads of what is damaged with an error, or is unharmed; it never
 * serves a wrong value, loses a key in silence, revives a deleted one, or crashes.
 *
 * TIERKV_DAMAGE_RUNS: how many bits are flipped at random in each kind of place (150). The seed is
 * printed; TIERKV_SEED sets it.
 */
#include "unit/tiers/crash_scenario.h"

#include "warm/find.h"
#include "warm/lmdb/layout.h"

#include <fcntl.h>
#include <signal.h>

#define PAGE_BYTES          4096
#define META_TRANSACTION_AT 144
#define STATUS_UNHURT       10
#define STATUS_REFUSED      11

static uint64_t seed;

static uint64_t runs(void)
{
    const char *given = getenv("TIERKV_DAMAGE_RUNS");
#ifdef __SANITIZE_ADDRESS__
    return given != NULL ? strtoull(given, NULL, 10) : 25;
#else
    return given != NULL ? strtoull(given, NULL, 10) : 150;
#endif
}

/* Opens what is damaged, reads and works, and looks at every answer. */
[[noreturn]] static void child(struct scenario *scenario, enum scenario_kind kind)
{
    struct tiers_position position;
    signal(SIGSEGV, SIG_DFL);
    signal(SIGBUS, SIG_DFL);
    signal(SIGABRT, SIG_DFL);
    scenario->failures = true;
    int error = scenario_open(scenario);
    if (error != 0) {
        const char *text = scenario->f->text;
        if (strstr(text, "data.mdb") == NULL && strstr(text, ".seg") == NULL) {
            scenario_defect(scenario, "refused without naming a file: %.400s", text);
        }
        _exit(STATUS_REFUSED);
    }
    tiers_position_applied(scenario->f->tiers, &position);
    if (position.index > SCENARIO_BASE) {
        scenario_defect(scenario, "opened at index %llu", (unsigned long long)position.index);
    }
    scenario_model_set(scenario, kind, position.index);
    scenario_check(scenario);
    /* The number of the newest transaction lost the bit that makes it newer than the one before:
     * nothing tells such a file from one that the last commit never reached. It holds a complete
     * state; what came after stands in the log, or the log says that it does not fit. */
    if (position.index < SCENARIO_BASE) {
        _exit(STATUS_UNHURT);
    }
    if (scenario_run(scenario, kind)) {
        scenario_check(scenario);
    }
    (void)tiers_close(scenario->f->tiers);
    _exit(STATUS_UNHURT);
}

static int outcome(struct scenario *scenario, enum scenario_kind kind)
{
    pid_t pid = crash_fork();
    if (pid == 0) {
        child(scenario, kind);
    }
    return scenario_wait(pid);
}

static off_t file_bytes(const char *path)
{
    struct stat status;
    assert_int_equal(stat(path, &status), 0);
    return status.st_size;
}

static void bit_flip(const char *path, off_t at, unsigned bit)
{
    unsigned char byte;
    int fd = open(path, O_RDWR | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(pread(fd, &byte, 1, at), 1);
    byte ^= (unsigned char)(1u << bit);
    assert_int_equal(pwrite(fd, &byte, 1, at), 1);
    close(fd);
}

/* Flips one bit of a fresh copy. True if it was refused. */
static bool flip_try(struct scenario *scenario, const char *name, off_t at, unsigned bit)
{
    char path[TEMP_FOLDER_PATH_BYTES + 64];
    enum scenario_kind kind = (at + bit) % 2 == 0 ? SCENARIO_DEMOTION : SCENARIO_COMPACTION;
    snprintf(path, sizeof(path), "%s/%s", scenario->work, name);
    scenario_reset(scenario, kind);
    bit_flip(path, at, bit);
    int status = outcome(scenario, kind);
    if (status != STATUS_UNHURT && status != STATUS_REFUSED) {
        fail_msg("%s, page %lld byte %lld bit %u (seed %llu): status %d: %s", name,
                 (long long)at / PAGE_BYTES, (long long)at % PAGE_BYTES, bit,
                 (unsigned long long)seed, status, scenario->report->text);
    }
    return status == STATUS_REFUSED;
}

static off_t base_bytes(const struct scenario *scenario, const char *name)
{
    char path[TEMP_FOLDER_PATH_BYTES + 64];
    snprintf(path, sizeof(path), "%s/%s", scenario->base, name);
    return file_bytes(path);
}

/* Random bits in the first `part` bytes of the pages of a file. */
static void flips_try(struct scenario *scenario, const char *name, uint64_t part)
{
    uint64_t state = seed;
    uint64_t pages = (uint64_t)base_bytes(scenario, name) / PAGE_BYTES;
    uint64_t refused = 0;
    for (uint64_t i = 0; i < runs(); i++) {
        off_t at = (off_t)(random_mix(&state) % pages * PAGE_BYTES + random_mix(&state) % part);
        refused += flip_try(scenario, name, at, random_mix(&state) % 8);
    }
    print_message("%llu flips, %llu refused at opening\n", (unsigned long long)runs(),
                  (unsigned long long)refused);
}

TEST_GROUP(scenario_set_up, scenario_tear_down)

TEST(any_bit_of_a_warm_page_may_flip)
{
    flips_try(*test_state, "warm/data.mdb", PAGE_BYTES);
}

TEST(any_bit_of_the_header_of_a_warm_page_may_flip)
{
    flips_try(*test_state, "warm/data.mdb", 16);
}

TEST(any_bit_of_the_offsets_in_a_warm_page_may_flip)
{
    flips_try(*test_state, "warm/data.mdb", 80);
}

/* What stands in them: a header, magic and version, sizes, two trees, last page, transaction. */
TEST(any_byte_of_the_meta_pages_may_flip)
{
    uint64_t random = seed;
    uint64_t refused = 0;
    for (off_t at = 0; at < 152; at++) {
        refused += flip_try(*test_state, "warm/data.mdb", at, random_mix(&random) % 8);
        refused += flip_try(*test_state, "warm/data.mdb", PAGE_BYTES + at, random_mix(&random) % 8);
    }
    /* Few flips bring back the commit before the last one, so none is left to chance. */
    for (unsigned bit = 0; bit < 8; bit++) {
        refused += flip_try(*test_state, "warm/data.mdb", META_TRANSACTION_AT, bit);
        refused += flip_try(*test_state, "warm/data.mdb", PAGE_BYTES + META_TRANSACTION_AT, bit);
    }
    print_message("320 flips, %llu refused at opening\n", (unsigned long long)refused);
    assert_true(refused > 80);
}

SCENARIO_IN_ROWS(any_bit_of_a_warm_page_may_flip);

SCENARIO_IN_MIXED(any_bit_of_the_offsets_in_a_warm_page_may_flip);

/* ---- Runs, in a file that is too large for the check at opening ---- */

#define PLACES_MAX 256

/* The data of the rows of a tree. */
struct places {
    size_t n;
    struct {
        off_t at;
        size_t bytes;
    } rows[PLACES_MAX];
};

/* `name` NULL: of all rows. Data begins on a page that has its own number. */
static void places_find(const struct scenario *scenario, const char *tree, const char *name,
                        struct places *places)
{
    char path[TEMP_FOLDER_PATH_BYTES + 64];
    MDB_env *env = NULL;
    MDB_txn *txn = NULL;
    MDB_cursor *cursor = NULL;
    MDB_dbi dbi;
    MDB_val key, data;
    snprintf(path, sizeof(path), "%s/warm", scenario->base);
    assert_int_equal(mdb_env_create(&env), 0);
    assert_int_equal(mdb_env_set_maxdbs(env, 8), 0);
    assert_int_equal(mdb_env_open(env, path, MDB_RDONLY | MDB_NOLOCK, 0600), 0);
    assert_int_equal(mdb_txn_begin(env, NULL, MDB_RDONLY, &txn), 0);
    assert_int_equal(mdb_dbi_open(txn, tree, 0, &dbi), 0);
    assert_int_equal(mdb_cursor_open(txn, dbi, &cursor), 0);
    places->n = 0;
    while (mdb_cursor_get(cursor, &key, &data, MDB_NEXT) == 0) {
        const size_t in_page = (uintptr_t)data.mv_data % PAGE_BYTES;
        const uint64_t page = layout_number_get((unsigned char *)data.mv_data - in_page, 0, 8);
        if (name == NULL ||
            (key.mv_size == strlen(name) && memcmp(key.mv_data, name, key.mv_size) == 0)) {
            assert_true(places->n < PLACES_MAX);
            places->rows[places->n].at = (off_t)(page * PAGE_BYTES + in_page);
            places->rows[places->n++].bytes = data.mv_size;
        }
    }
    assert_true(places->n > 0);
    mdb_cursor_close(cursor);
    mdb_txn_abort(txn);
    mdb_env_close(env);
}

/* Reads and merges meet the damage first. Many keys have an older version below, which must not show. */
static bool unchecked_flip_try(struct scenario *scenario, off_t at, unsigned bit)
{
    scenario->f->options.warm_check_bytes_max = 1;
    const bool is_refused = flip_try(scenario, "warm/data.mdb", at, bit);
    scenario->f->options.warm_check_bytes_max = 0;
    return is_refused;
}

/* Either the opening or the scrubber must notice it. */
static void flip_expect_noticed(struct scenario *scenario, off_t at, unsigned bit)
{
    struct fixture *f = scenario->f;
    char path[TEMP_FOLDER_PATH_BYTES + 64];
    struct warm *warm = NULL;
    struct warm_scrub *scrub = NULL;
    struct warm_scrub_piece piece = {0};
    snprintf(path, sizeof(path), "%s/data.mdb", f->warm_dir);
    bit_flip(path, at, bit);
    int error = warm_open(f->warm_dir, SCENARIO_MAP_BYTES, 1, &warm, f->text, sizeof(f->text));
    if (error == 0) {
        assert_int_equal(warm_scrub_open(warm, &scrub), 0);
        error = warm_scrub_step(scrub, UINT64_MAX, &piece);
        warm_scrub_close(scrub);
        warm_close(warm);
    }
    bit_flip(path, at, bit);
    if (error != TIERS_CORRUPT && piece.values_damaged == 0) {
        fail_msg("page %lld byte %lld bit %u (seed %llu): %s", (long long)at / PAGE_BYTES,
                 (long long)at % PAGE_BYTES, bit, (unsigned long long)seed, tiers_strerror(error));
    }
}

/* Every second one is near the beginning, where a block has its directory and a value its head. */
static void rows_flip(struct scenario *scenario, const char *tree)
{
    static struct places places;
    uint64_t random = seed;
    places_find(scenario, tree, NULL, &places);
    for (uint64_t i = 0; i < runs(); i++) {
        const size_t row = random_mix(&random) % places.n, bytes = places.rows[row].bytes;
        const off_t at = places.rows[row].at +
                         (off_t)(random_mix(&random) % (i % 2 == 0 && bytes > 100 ? 100 : bytes));
        const unsigned bit = random_mix(&random) % 8;
        (void)unchecked_flip_try(scenario, at, bit);
        scenario_reset(scenario, SCENARIO_FLUSH);
        flip_expect_noticed(scenario, at, bit);
    }
}

SCENARIO_IN_MIXED(any_bit_of_a_block_may_flip)
{
    rows_flip(*test_state, WARM_BLOCKS_TREE);
}

SCENARIO_IN_MIXED(any_bit_of_a_large_value_may_flip)
{
    rows_flip(*test_state, WARM_VALUES_TREE);
}

/* Many blocks end with the key of a row in the tree "values". */
SCENARIO_IN_MIXED(the_scrubber_notices_a_flip_in_the_way_to_a_large_value)
{
    static struct places places;
    places_find(*test_state, WARM_BLOCKS_TREE, NULL, &places);
    scenario_reset(*test_state, SCENARIO_FLUSH);
    for (size_t row = 0; row < places.n; row++) {
        for (size_t back = 1; back <= WARM_VALUE_KEY_BYTES; back++) {
            flip_expect_noticed(*test_state,
                                places.rows[row].at + (off_t)(places.rows[row].bytes - back),
                                back % 8);
        }
    }
}

SCENARIO_IN_MIXED(any_flip_in_the_list_of_runs_is_refused)
{
    static struct places places;
    uint64_t random = seed;
    places_find(*test_state, WARM_META_TREE, WARM_META_RUNS, &places);
    for (size_t at = random % 2; at < places.rows[0].bytes; at += 2) {
        assert_true(unchecked_flip_try(*test_state, places.rows[0].at + (off_t)at,
                                       random_mix(&random) % 8));
    }
}

/* ---- Segments, and files that are cut ---- */

/* Of the oldest segment in the prepared state. */
static const char *segment_name(const struct scenario *scenario)
{
    static char name[32];
    char path[TEMP_FOLDER_PATH_BYTES + 64];
    unsigned id = 0;
    do {
        assert_true(++id < 100);
        snprintf(name, sizeof(name), "cold/%016x.seg", id);
        snprintf(path, sizeof(path), "%s/%s", scenario->base, name);
    } while (access(path, F_OK) != 0);
    return name;
}

TEST(any_bit_of_a_segment_may_flip)
{
    flips_try(*test_state, segment_name(*test_state), PAGE_BYTES);
}

TEST(any_bit_of_a_segments_header_may_flip)
{
    uint64_t refused = 0;
    for (off_t at = 0; at < 32; at++) {
        refused += flip_try(*test_state, segment_name(*test_state), at, (unsigned)at % 8);
    }
    assert_int_equal(refused, 32);
}

static void cut_try(struct scenario *scenario, const char *name, off_t bytes)
{
    char path[TEMP_FOLDER_PATH_BYTES + 64];
    scenario_reset(scenario, SCENARIO_DEMOTION);
    snprintf(path, sizeof(path), "%s/%s", scenario->work, name);
    assert_int_equal(truncate(path, bytes), 0);
    int status = outcome(scenario, SCENARIO_DEMOTION);
    if (status != STATUS_UNHURT && status != STATUS_REFUSED) {
        fail_msg("%s of %lld bytes: status %d: %s", name, (long long)bytes, status,
                 scenario->report->text);
    }
}

TEST(a_file_may_be_cut_anywhere)
{
    const char *const names[] = {"warm/data.mdb", segment_name(*test_state)};
    for (size_t i = 0; i < 2; i++) {
        off_t size = base_bytes(*test_state, names[i]);
        for (int part = 1; part <= 20; part++) {
            cut_try(*test_state, names[i], size * part / 21);
            cut_try(*test_state, names[i], size * part / 21 / PAGE_BYTES * PAGE_BYTES);
        }
    }
}

int main(void)
{
    seed = random_seed();
    return test_run();
}
