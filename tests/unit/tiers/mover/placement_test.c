/* Placement on a real engine whose clock stands still between windows: what loads do to the tiers.
 * Shares of reads are compared before and after, each over thousands of reads. */
#include "unit/tiers/engine_fixture.h"

#include "tiers/mover/controller.h"
#include "tiers/mover/private.h"
#include "tiers/reader/private.h"
#include "unit/tiers/numbered.h"

#include <math.h>

#define KEYS        4000
#define VALUE_BYTES 1000
#define READS       4000
#define SCAN_SEED   20

struct load {
    struct fixture *f;
    struct model *model;
    struct tiers_reader *reader;
    struct random random;
};

static int set_up(void **state)
{
    struct load *load = calloc(1, sizeof(*load));
    if (load == NULL) {
        abort();
    }
    load->f = fixture_new();
    load->f->options.now_ms = fixture_clock;
    load->f->options.warm_bytes = 2u << 20;
    fixture_open(load->f, false);
    load->model = fixture_model(load->f, 2 * KEYS);
    load->random = random_new();
    fixture_fill(load->f, load->model, 0, KEYS, VALUE_BYTES);
    fixture_settle(load->f);
    assert_int_equal(tiers_reader_open(load->f->tiers, &load->reader), 0);
    *state = load;
    return 0;
}

static int tear_down(void **state)
{
    struct load *load = *state;
    tiers_reader_close(load->reader);
    fixture_free(load->f);
    free(load);
    return 0;
}

static void read_key(struct load *load, size_t number)
{
    char key[32];
    size_t key_len = model_key_text(number, key);
    const struct tiers_record *record = NULL;
    assert_int_equal(tiers_reader_get_wait(load->reader, TIERS_SPACE_USER, key, key_len, &record),
                     0);
    tiers_record_release(record);
}

/* Returns one of the keys [first, first + n). They are spread over the whole store; low ranks come
 * more often. */
static size_t zipf_key(struct load *load, size_t first, size_t n)
{
    double u = (double)(random_next(&load->random) % 1000000) / 1000000;
    size_t rank = (size_t)(pow((double)n, u)) - 1;
    return (first + rank) * 1579 % KEYS;
}

/* Reads for one second. Returns what the tiers have answered. */
static struct tiers_stats window(struct load *load, size_t first, size_t n)
{
    struct tiers_stats before = fixture_stats(load->f);
    for (int i = 0; i < READS; i++) {
        read_key(load, zipf_key(load, first, n));
    }
    struct tiers_stats after = fixture_stats(load->f);
    load->f->clock_ms += CONTROLLER_WINDOW_MS;
    fixture_settle(load->f);
    struct tiers_stats moved = fixture_stats(load->f);
    return (struct tiers_stats){.hits_hot = after.hits_hot - before.hits_hot,
                                .hits_warm = after.hits_warm - before.hits_warm,
                                .hits_cold = after.hits_cold - before.hits_cold,
                                .promoted_warm_keys =
                                    moved.promoted_warm_keys - before.promoted_warm_keys,
                                .demoted_keys = moved.demoted_keys - before.demoted_keys};
}

static struct tiers_stats windows_pass(struct load *load, size_t first, size_t n, int count)
{
    struct tiers_stats last = {0};
    for (int i = 0; i < count; i++) {
        last = window(load, first, n);
    }
    return last;
}

/* Returns the share of zipf reads that the hot tier answers. After each of them come `scan_reads`
 * reads of a scan. A window ends after READS reads of both kinds. */
static double hot_share(struct load *load, unsigned n, unsigned scan_reads, size_t *scan_next)
{
    unsigned answers = 0;
    unsigned reads = 0;
    for (unsigned i = 0; i < n; i++) {
        read_key(load, zipf_key(load, 0, KEYS));
        answers += tiers_reader_tier(load->reader) == TIERS_TIER_HOT;
        for (unsigned j = 0; j < scan_reads; j++) {
            read_key(load, (*scan_next)++ % KEYS);
        }
        reads += 1 + scan_reads;
        if (reads >= READS) {
            reads = 0;
            load->f->clock_ms += CONTROLLER_WINDOW_MS;
            fixture_settle(load->f);
        }
    }
    return (double)answers / n;
}

/* A scan reads every key once, in key order, beside the usual reads: first as fast as they come,
 * then four times as fast. */
TEST_WITH(the_hot_share_of_a_load_holds_while_a_scan_goes_on, set_up, tear_down)
{
    struct load *load = *test_state;
    random_init(&load->random, SCAN_SEED);
    size_t scan_next = 0;
    (void)hot_share(load, 8 * READS, 0, &scan_next);
    for (unsigned scan_reads = 1; scan_reads <= 4; scan_reads *= 4) {
        double before = hot_share(load, 2 * READS, 0, &scan_next);
        double during = hot_share(load, KEYS / scan_reads, scan_reads, &scan_next);
        double after = hot_share(load, READS, 0, &scan_next);
        print_message("hot share before %.3f, during %.3f, after %.3f\n", before, during, after);
        assert_true(before > 0.5);
        assert_true(fabs(during - before) <= 0.05);
        assert_true(fabs(after - before) <= 0.05);
    }
    assert_int_equal(scan_next, 2 * KEYS);
}

/* Returns the share of zipf reads that the hot tier answers while an equal number of new keys is
 * written. A flush follows after each hundred. */
static double hot_share_beside_writes(struct load *load, size_t first, size_t n)
{
    unsigned answers = 0;
    for (size_t i = 0; i < n; i++) {
        model_put_group(load->f->tiers, load->model, first + i, VALUE_BYTES);
        read_key(load, zipf_key(load, 0, KEYS));
        answers += tiers_reader_tier(load->reader) == TIERS_TIER_HOT;
        if (i % 100 == 99) {
            assert_int_equal(tiers_flush(load->f->tiers), 0);
            fixture_settle(load->f);
        }
    }
    load->f->clock_ms += CONTROLLER_WINDOW_MS;
    fixture_settle(load->f);
    return (double)answers / (double)n;
}

/* The new keys take four times hot_bytes. A tenth of hot_bytes is pinned until each flush. */
TEST_WITH(the_hot_share_of_a_load_holds_while_new_keys_are_written, set_up, tear_down)
{
    struct load *load = *test_state;
    random_init(&load->random, SCAN_SEED);
    size_t scan_next = 0;
    (void)hot_share(load, 8 * READS, 0, &scan_next);
    double before = hot_share(load, 2 * READS, 0, &scan_next);
    double during = hot_share_beside_writes(load, KEYS, KEYS);
    double after = hot_share(load, READS, 0, &scan_next);
    print_message("hot share before %.3f, during %.3f, after %.3f\n", before, during, after);
    assert_true(before > 0.5);
    assert_true(fabs(during - before) <= 0.05);
    assert_true(fabs(after - before) <= 0.05);
}

/* The mover has made no step since there was room. */
TEST_WITH(a_scan_takes_the_room_that_there_is_and_no_more, set_up, tear_down)
{
    struct load *load = *test_state;
    tiers_reader_close(load->reader);
    fixture_reopen(load->f, false);
    assert_int_equal(tiers_reader_open(load->f->tiers, &load->reader), 0);
    for (size_t i = 0; i < KEYS; i++) {
        read_key(load, i);
    }
    struct tiers_stats stats = fixture_stats(load->f);
    print_message("%llu keys in hot, %llu evicted\n", (unsigned long long)stats.hot_keys,
                  (unsigned long long)stats.evictions);
    assert_true(stats.hot_keys > 500);
    assert_int_equal(stats.evictions, 0);
}

TEST_WITH(what_is_read_once_does_not_become_warm, set_up, tear_down)
{
    struct load *load = *test_state;
    uint64_t before = fixture_stats(load->f).promoted_warm_keys;
    for (size_t i = 0; i < KEYS; i++) {
        read_key(load, i);
        if (i % 500 == 499) {
            load->f->clock_ms += CONTROLLER_WINDOW_MS;
            fixture_settle(load->f);
        }
    }
    struct tiers_stats stats = fixture_stats(load->f);
    assert_true(stats.hits_cold > KEYS / 4);
    print_message("%llu of %llu cold reads promoted\n",
                  (unsigned long long)(stats.promoted_warm_keys - before),
                  (unsigned long long)stats.hits_cold);
    assert_true(stats.promoted_warm_keys - before < stats.hits_cold / 50);
}

TEST_WITH(a_shifted_hotspot_is_followed_within_three_windows, set_up, tear_down)
{
    struct load *load = *test_state;
    struct tiers_stats settled = windows_pass(load, 0, KEYS / 8, 10);
    struct tiers_stats shifted = windows_pass(load, KEYS / 2, KEYS / 8, 1);
    struct tiers_stats after = windows_pass(load, KEYS / 2, KEYS / 8, 3);
    print_message("hot share settled %.3f, shifted %.3f, followed %.3f; cold %.3f\n",
                  (double)settled.hits_hot / READS, (double)shifted.hits_hot / READS,
                  (double)after.hits_hot / READS, (double)after.hits_cold / READS);
    assert_true(shifted.hits_hot < settled.hits_hot);
    assert_true(after.hits_hot + READS / 20 >= settled.hits_hot);
    assert_true(after.hits_cold <= READS / 20);
}

TEST_WITH(a_steady_load_settles_within_budgets_and_target, set_up, tear_down)
{
    struct load *load = *test_state;
    windows_pass(load, 0, KEYS / 4, 30);
    uint64_t moves = 0;
    uint64_t cold = 0;
    for (int i = 0; i < 20; i++) {
        struct tiers_stats last = window(load, 0, KEYS / 4);
        struct tiers_stats stats = fixture_stats(load->f);
        moves += last.promoted_warm_keys + last.demoted_keys;
        cold += last.hits_cold;
        assert_true(stats.hot_bytes <= load->f->options.hot_bytes);
        assert_true(stats.warm_used_bytes <=
                    load->f->options.warm_bytes + load->f->options.warm_bytes / 8);
    }
    print_message("moves %llu, cold reads %llu, in %d reads\n", (unsigned long long)moves,
                  (unsigned long long)cold, 20 * READS);
    assert_true(moves < 20 * READS / 100);
    assert_true(cold <= 20 * READS / 20);
}

TEST_WITH(placement_tells_the_threshold_and_its_reason, set_up, tear_down)
{
    struct load *load = *test_state;
    struct tiers_placement placement;
    windows_pass(load, 0, 10, 10);
    tiers_placement(load->f->tiers, &placement);
    assert_string_equal(placement.control.reason,
                        controller_reason_text(CONTROLLER_COLD_SHARE_LOW));
    assert_int_equal(placement.control.cold_read_permille_max, 50);
    assert_true(placement.promote_heat_min > 2);
    assert_true(fixture_stats(load->f).promotion_tightened > 0);
}

/* Each window has one reason of promotion and one of admission. */
TEST_WITH(every_window_is_counted_with_its_reasons, set_up, tear_down)
{
    struct load *load = *test_state;
    struct tiers_stats before = fixture_stats(load->f);
    struct tiers_placement placement;
    windows_pass(load, 0, 10, 5);
    load->f->clock_ms += CONTROLLER_WINDOW_MS;
    fixture_settle(load->f);
    struct tiers_stats after = fixture_stats(load->f);
    uint64_t low = after.windows_cold_share_low - before.windows_cold_share_low;
    uint64_t promotion = after.windows_few_reads - before.windows_few_reads + low +
                         after.windows_cold_share_high - before.windows_cold_share_high +
                         after.windows_cold_share_held - before.windows_cold_share_held +
                         after.windows_warm_hotter - before.windows_warm_hotter;
    uint64_t admission = after.windows_hot_calm - before.windows_hot_calm +
                         after.windows_hot_steady - before.windows_hot_steady +
                         after.windows_hot_crowded - before.windows_hot_crowded;
    assert_int_equal(promotion, 6);
    assert_int_equal(admission, 6);
    assert_true(low >= 3);
    tiers_placement(load->f->tiers, &placement);
    assert_string_equal(placement.control.admit_reason,
                        controller_admission_text(CONTROLLER_HOT_CALM));
}

static unsigned lines_told;
static unsigned changes_told;

static void on_event_count_changes(void *context, enum tiers_event_level level, const char *event,
                                   const char *detail)
{
    if (strcmp(event, "thresholds_changed") == 0) {
        const char *number = strrchr(detail, ' ');
        assert_non_null(number);
        lines_told++;
        changes_told += (unsigned)strtoul(number, NULL, 10);
    }
}

/* Few log lines tell of many changes, and leave none out. */
TEST_WITH(the_log_tells_every_change_of_a_threshold_in_a_line_each_ten_seconds, set_up, tear_down)
{
    struct load *load = *test_state;
    enum { WINDOWS = 60 };
    lines_told = 0;
    changes_told = 0;
    load->f->tiers->options.on_event = on_event_count_changes;
    struct tiers_stats before = fixture_stats(load->f);
    for (int i = 0; i < WINDOWS / 10; i++) {
        windows_pass(load, 0, i % 2 == 0 ? 10 : KEYS, 10);
    }
    struct tiers_stats after = fixture_stats(load->f);
    /* The next line tells of the remaining changes. */
    for (int i = 0; i < 12; i++) {
        load->f->clock_ms += CONTROLLER_WINDOW_MS;
        fixture_settle(load->f);
    }
    struct tiers_stats end = fixture_stats(load->f);
    uint64_t changes = after.promotion_eased + after.promotion_tightened + after.admission_eased +
                       after.admission_tightened - before.promotion_eased -
                       before.promotion_tightened - before.admission_eased -
                       before.admission_tightened;
    uint64_t later = end.promotion_eased + end.promotion_tightened + end.admission_eased +
                     end.admission_tightened - after.promotion_eased - after.promotion_tightened -
                     after.admission_eased - after.admission_tightened;
    print_message("%llu changes and %llu more, %u told in %u lines\n", (unsigned long long)changes,
                  (unsigned long long)later, changes_told, lines_told);
    assert_true(changes > lines_told);
    assert_in_range(lines_told, 2, (WINDOWS + 12) / 10 + 1);
    assert_true(changes_told >= changes && changes_told <= changes + later);
}

/* The cold share cannot be met. Moves go on, but within their limits. */
TEST_WITH(a_load_too_large_for_the_tiers_moves_little, set_up, tear_down)
{
    struct load *load = *test_state;
    random_init(&load->random, SCAN_SEED);
    windows_pass(load, 0, KEYS, 30);
    uint64_t moves = 0;
    for (int i = 0; i < 20; i++) {
        struct tiers_stats last = window(load, 0, KEYS);
        moves += last.promoted_warm_keys + last.demoted_keys;
    }
    print_message("moves %llu in %d reads\n", (unsigned long long)moves, 20 * READS);
    assert_true(moves < 20 * READS / 20);
}

static void reopen(struct load *load, const char *placement)
{
    tiers_reader_close(load->reader);
    load->f->options.placement = placement;
    fixture_reopen(load->f, false);
    assert_int_equal(tiers_reader_open(load->f->tiers, &load->reader), 0);
}

/* Reads `n` scattered keys once each, in ten parts with `pause_ms` behind each. Returns the cold reads. */
static uint64_t poll_keys(struct load *load, size_t n, uint64_t pause_ms)
{
    uint64_t before = fixture_stats(load->f).hits_cold;
    for (size_t i = 0; i < n; i++) {
        read_key(load, i * 1579 % KEYS);
        if (i % (n / 10) == n / 10 - 1) {
            load->f->clock_ms += pause_ms;
            fixture_settle(load->f);
        }
    }
    return fixture_stats(load->f).hits_cold - before;
}

TEST_WITH(keys_that_are_read_every_hour_leave_the_cold_tier, set_up, tear_down)
{
    struct load *load = *test_state;
    enum { POLLED = 500, PAUSE_MS = 360000 };
    assert_true(poll_keys(load, POLLED, PAUSE_MS) > POLLED / 3);
    poll_keys(load, POLLED, PAUSE_MS);
    poll_keys(load, POLLED, PAUSE_MS);
    assert_in_range(poll_keys(load, POLLED, PAUSE_MS), 0, POLLED / 100);
}

/* Memory has room, so only the first read of each key gets past it. Then new keys fill the SSD. */
TEST_WITH(what_is_read_from_memory_is_on_the_ssd_after_a_restart, set_up, tear_down)
{
    struct load *load = *test_state;
    enum { USED = 400 };
    reopen(load, NULL);
    assert_true(poll_keys(load, USED, CONTROLLER_WINDOW_MS) > USED / 3);
    assert_int_equal(poll_keys(load, USED, CONTROLLER_WINDOW_MS), 0);
    fixture_fill(load->f, load->model, KEYS, KEYS + KEYS / 2, VALUE_BYTES);
    fixture_settle(load->f);
    reopen(load, NULL);
    assert_int_equal(poll_keys(load, USED, CONTROLLER_WINDOW_MS), 0);
}

/* The mover makes no step during the reads. */
TEST_WITH(under_an_eager_rule_one_seek_serves_each_value_of_a_burst, set_up, tear_down)
{
    struct load *load = *test_state;
    reopen(load, "recency");
    for (size_t i = 0; i < (size_t)2 * KEYS; i++) {
        read_key(load, i % KEYS);
    }
    struct tiers_stats read = fixture_stats(load->f);
    assert_true(read.cold_keys > 2000);
    assert_int_equal(read.hits_cold, read.cold_keys);
    fixture_settle(load->f);
    assert_int_equal(fixture_stats(load->f).promoted_warm_keys, read.cold_keys);
    model_expect_all(load->model, load->f->tiers);
}

TEST_WITH(a_value_that_waits_for_promotion_hides_no_write, set_up, tear_down)
{
    struct load *load = *test_state;
    reopen(load, "recency");
    for (size_t i = 0; i < KEYS; i++) {
        read_key(load, i);
    }
    fixture_fill(load->f, load->model, 0, KEYS, VALUE_BYTES);
    while (mover_demote_due(load->f->tiers->mover)) {
        mover_demote(load->f->tiers->mover);
    }
    assert_int_equal(fixture_stats(load->f).promoted_warm_keys, 0);
    model_expect_all(load->model, load->f->tiers);
}

/* Reads each key twice, 200 keys apart. Returns the cold reads. */
static uint64_t read_twice(struct load *load, size_t from, size_t to)
{
    const uint64_t before = fixture_stats(load->f).hits_cold;
    for (size_t i = from; i < to; i++) {
        read_key(load, (i + 200) * 1579 % KEYS);
        read_key(load, i * 1579 % KEYS);
        if (i % 50 == 49) {
            load->f->clock_ms += CONTROLLER_WINDOW_MS;
            fixture_settle(load->f);
        }
    }
    return fixture_stats(load->f).hits_cold - before;
}

TEST_WITH(the_default_rule_learns_that_a_first_read_foretells_a_second, set_up, tear_down)
{
    struct load *load = *test_state;
    (void)read_twice(load, 0, KEYS / 4);
    const uint64_t cold = read_twice(load, KEYS / 4, KEYS / 2);
    print_message("%llu cold reads of %d keys\n", (unsigned long long)cold, KEYS / 4);
    assert_in_range(cold, 1, KEYS / 4);
    struct tiers_placement placement;
    tiers_placement(load->f->tiers, &placement);
    assert_string_equal(placement.rule.name, "density");
    assert_true(placement.rule.automatic);
}

static void window_end(struct load *load)
{
    assert_int_equal(tiers_flush(load->f->tiers), 0);
    load->f->clock_ms += CONTROLLER_WINDOW_MS;
    fixture_settle(load->f);
}

static void job_write(struct load *load, size_t from, size_t to, size_t value_len)
{
    for (size_t i = from; i < to; i += 100) {
        model_put_range(load->f->tiers, load->model, i, i + 100, value_len);
        window_end(load);
    }
}

static void range_read(struct load *load, size_t from, size_t to, unsigned times)
{
    for (size_t i = 0; i < times * (to - from); i++) {
        read_key(load, from + i % (to - from));
        if (i % 100 == 99) {
            window_end(load);
        }
    }
}

/* As a list does: it reads the values first, and counts them afterwards. */
static void range_list(struct load *load, size_t from, size_t to)
{
    for (size_t i = from; i < to; i++) {
        char key[32];
        struct tiers_access access = {.key = key, .key_len = model_key_text(i, key)};
        const struct tiers_record *record = NULL;
        load->reader->quiet = true;
        assert_int_equal(
            tiers_reader_get_wait(load->reader, TIERS_SPACE_USER, key, access.key_len, &record), 0);
        load->reader->quiet = false;
        access.value = tiers_record_value(record);
        access.value_len = record->value_len;
        tiers_reader_touch(load->reader, TIERS_SPACE_USER, &access, 1);
        tiers_record_release(record);
        if (i % 100 == 99) {
            window_end(load);
        }
    }
}

/* After the waiting promotions. */
static size_t cold_count(struct load *load, size_t from, size_t to)
{
    struct warm_read *read = load->reader->warm_read;
    size_t n = 0;
    load->f->clock_ms += 60000;
    fixture_settle(load->f);
    assert_int_equal(warm_read_begin(read), 0);
    for (size_t i = from; i < to; i++) {
        char key[32];
        struct warm_item item;
        assert_int_equal(warm_get(read, TIERS_SPACE_USER, key, model_key_text(i, key), &item), 0);
        n += item.cold;
    }
    warm_read_end(read);
    return n;
}

/* One read brings none of them into memory. */
TEST_WITH(overwrites_and_small_new_keys_displace_nothing_that_is_read, set_up, tear_down)
{
    const size_t first = KEYS - 600;
    struct load *load = *test_state;
    range_read(load, first, KEYS, 1);
    job_write(load, 0, first, VALUE_BYTES);
    job_write(load, KEYS, (size_t)2 * KEYS, VALUE_BYTES / 4);
    assert_int_equal(cold_count(load, first, KEYS), 0);
}

TEST_WITH(one_read_from_memory_protects_a_new_value_from_writes, set_up, tear_down)
{
    struct load *load = *test_state;
    reopen(load, NULL);
    job_write(load, KEYS, KEYS + 100, VALUE_BYTES / 4);
    model_put_range(load->f->tiers, load->model, KEYS + 100, KEYS + 200, VALUE_BYTES);
    range_read(load, KEYS + 100, KEYS + 200, 1);
    range_read(load, KEYS, KEYS + 100, 1);
    const size_t before = cold_count(load, KEYS, KEYS + 200);
    assert_in_range(before, 0, 100);
    job_write(load, 0, KEYS, VALUE_BYTES);
    assert_int_equal(cold_count(load, KEYS, KEYS + 200), before);
}

/* The lists before it have taught that a first read foretells more. */
TEST_WITH(one_pass_of_lists_over_all_keys_displaces_nothing, set_up, tear_down)
{
    enum { FIRST = 1000, END = 1900 };
    struct load *load = *test_state;
    for (size_t i = 4 * FIRST / 100; i < 4 * END / 100; i++) {
        range_list(load, i / 4 * 100, i / 4 * 100 + 100);
    }
    assert_int_equal(cold_count(load, FIRST, END), 0);
    const uint64_t promoted = fixture_stats(load->f).promoted_warm_keys;
    range_list(load, 0, KEYS);
    assert_int_equal(cold_count(load, FIRST, END), 0);
    assert_in_range(fixture_stats(load->f).promoted_warm_keys - promoted, 0, KEYS / 50);
}

TEST_WITH(small_values_win_over_large_ones_that_are_read_as_often, set_up, tear_down)
{
    enum { SMALL = 2000, ALL = SMALL + 200 };
    struct load *load = *test_state;
    random_init(&load->random, SCAN_SEED);
    job_write(load, 0, SMALL, 200);
    fixture_fill(load->f, load->model, SMALL, ALL, 30000);
    for (size_t i = 0; i < (size_t)6 * ALL; i++) {
        read_key(load, random_next(&load->random) % ALL);
        if (i % 200 == 0) {
            window_end(load);
        }
    }
    assert_in_range(cold_count(load, 0, SMALL), 0, SMALL / 10);
}

TEST_WITH(a_large_value_in_use_takes_the_room_of_unread_ones, set_up, tear_down)
{
    struct load *load = *test_state;
    const size_t key = KEYS / 4;
    fixture_fill(load->f, load->model, key, key + 1, 60000);
    job_write(load, key + 100, KEYS, VALUE_BYTES);
    assert_int_equal(cold_count(load, key, key + 1), 1);
    range_read(load, key, key + 1, 3);
    assert_int_equal(cold_count(load, key, key + 1), 0);
}

TEST_WITH(one_read_swaps_no_values_of_neighbouring_ranks, set_up, tear_down)
{
    struct load *load = *test_state;
    struct tiers *tiers = load->f->tiers;
    const struct tiers_record record = {.value_len = VALUE_BYTES / 10};
    const struct cold_location location = {.bytes = VALUE_BYTES};
    const uint64_t hash = UINT64_C(7) << 32;
    for (unsigned reads = 1; reads <= 2; reads++) {
        (void)heat_touch(tiers->heat, hash);
        tiers->deserving_rank =
            heat_use(tiers->heat, hash, record.value_len, tiers->mover->placer.mean_bytes).density;
        assert_int_equal(placer_cold_read(tiers, hash, reads, &record, &location).deserves,
                         reads > 1);
    }
}

TEST(scan_keeps_a_written_value_longer_than_an_unused_one)
{
    const struct tiers_rule *scan = tiers_rule_find("scan");
    const struct tiers_key_use unused = {0}, written = {.recency = HEAT_USE_MAX, .written = true};
    assert_true(scan->rank(&written) > scan->rank(&unused));
}

static unsigned first_read_rank(const struct tiers_key_use *use)
{
    return use->count == 1 && use->gap == TIERS_RANK_MAX ? 1000 : 0;
}

static unsigned lowest_rank(const struct tiers_key_use *use)
{
    return 0;
}

/* Returns the values that a policy promotes while each key is read once. */
static uint64_t promoted_under(struct load *load, const struct tiers_rule *rule)
{
    load->f->options.placement_rule = rule;
    reopen(load, NULL);
    (void)poll_keys(load, KEYS, CONTROLLER_WINDOW_MS);
    struct tiers_placement placement;
    tiers_placement(load->f->tiers, &placement);
    assert_string_equal(placement.rule.name, rule->name);
    assert_false(placement.rule.automatic);
    model_expect_all(load->model, load->f->tiers);
    return fixture_stats(load->f).promoted_warm_keys;
}

TEST_WITH(a_rule_of_ones_own_may_promote_and_rank_too_high, set_up, tear_down)
{
    static const struct tiers_rule rule = {.name = "first", .rank = first_read_rank, .eager = true};
    assert_true(promoted_under(*test_state, &rule) > KEYS / 2);
}

/* Values that enter the empty memory return under any policy. */
TEST_WITH(a_rule_of_ones_own_may_refuse_promotions, set_up, tear_down)
{
    static const struct tiers_rule rule = {.name = "none", .rank = lowest_rank, .eager = true};
    assert_true(promoted_under(*test_state, &rule) < KEYS / 4);
}

TEST_WITH(an_unknown_rule_is_refused, set_up, tear_down)
{
    struct load *load = *test_state;
    struct tiers_options options = load->f->options;
    struct tiers *tiers = NULL;
    options.placement = "random";
    assert_int_equal(tiers_open(&options, &tiers, load->f->text, sizeof(load->f->text)),
                     TIERS_INVALID);
    assert_string_equal(load->f->text, "no placement rule has the given name");
    options.placement_rule = tiers_rule_find("scan");
    assert_int_equal(tiers_open(&options, &tiers, load->f->text, sizeof(load->f->text)),
                     TIERS_INVALID);
    assert_string_equal(load->f->text, "set placement or placement_rule, not both");
    options.placement = NULL;
    options.placement_rule = &(const struct tiers_rule){.name = "empty"};
    assert_int_equal(tiers_open(&options, &tiers, load->f->text, sizeof(load->f->text)),
                     TIERS_INVALID);
    assert_string_equal(load->f->text, "placement_rule needs a name and a rank function");
}
