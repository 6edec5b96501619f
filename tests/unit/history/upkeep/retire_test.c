/* A retirement pauses as often as it can, and entries, queries and restarts come in between. */
#include "history/upkeep/retire.h"

#include "lib/test.h"
#include "lib/wait.h"

#include "base/number.h"
#include "history/history.h"
#include "history/versions/kept.h"
#include "history/versions/successors.h"
#include "tiers/frames.h"
#include "tiers/replaced.h"
#include "unit/history/keeper.h"

#include <string.h>

#define LIMIT          (1u << 20)
#define VALUE_BYTES    400
#define BUSY_BYTES_MAX 30000
#define BURST_ENTRIES  8
#define TURNS_MAX      2000000

static struct story story;
static struct keeper keeper;
static struct kept_fetch fetch;
static size_t busy_bytes; /* The size of the values that fill the journal */
/* What the turns have met. */
static struct {
    size_t retirements, batches, entries_before_handover, entries_after_handover;
    size_t restarted; /* The number of the last retirement that a restart has interrupted */
} seen;

static int all_open(void **state)
{
    const int result = temp_folder_set_up(state);
    story_open(&story, false, false);
    keeper_open(&keeper, &story, "history", LIMIT);
    keeper.saves_lists = true;
    memset(&seen, 0, sizeof(seen));
    busy_bytes = 4000;
    fetch = (struct kept_fetch){0};
    story_go_on(&story); /* Raises the cluster's version */
    story_dictionary_tell(&story);
    keeper_follow(&keeper);
    return result;
}

static int all_close(void **state)
{
    kept_fetch_close(&fetch);
    keeper_close(&keeper);
    story_close(&story);
    return temp_folder_tear_down(state);
}

/* Most keys are written about once in the span of the journal, so that many are replaced just while
 * their volume is retired. Two others fill the journal. */
static void entry_tell(void)
{
    static char texts[3][40], value[BUSY_BYTES_MAX + VALUE_BYTES], quiet_value[VALUE_BYTES];
    struct command_op ops[3];
    const size_t n = random_below(&story.random, 3) == 0 ? 3 : 2;
    for (size_t i = 0; i < n; i++) {
        const unsigned key = i < 2 ? i : 2 + random_below(&story.random, STORY_KEYS - 2);
        ops[i] = (struct command_op){.type = COMMAND_OP_PUT,
                                     .key = texts[i],
                                     .key_len = story_key(key, texts[i]),
                                     .value = value + i * VALUE_BYTES,
                                     .value_len = i < 2 ? busy_bytes : VALUE_BYTES};
    }
    random_mix_fill(story.last, value, busy_bytes + VALUE_BYTES);
    if (n == 3) { /* Only this put is packed */
        story_value_fill(&story, quiet_value, VALUE_BYTES);
        ops[2].value = quiet_value;
    }
    story_tell(&story, COMMAND_WRITE, ops, n, 1);
    seen.entries_after_handover += keeper.period.handed_over != 0;
    seen.entries_before_handover += keeper.period.handed_over < keeper.period.retiring_upto;
}

static void trim_step(void)
{
    const size_t n_volumes = keeper.period.journal.n_volumes;
    uint64_t wanted;
    assert_in_range(period_list_trim(&keeper.period, STORY_TIME_MS, UINT64_MAX, 0, &wanted), 0,
                    STEP_PAUSED);
    seen.retirements += keeper.period.journal.n_volumes < n_volumes;
    seen.batches += keeper.period.journal.n_volumes + 2 < n_volumes;
}

static int order_check(void *context, const struct version_store_item *item)
{
    uint64_t *newest = context;
    for (unsigned key = 0; key < STORY_KEYS; key++) {
        char text[40];
        if (story_key(key, text) == item->version.key_len &&
            memcmp(text, item->version.key, item->version.key_len) == 0) {
            assert_true(item->version.revision >= newest[key]);
            newest[key] = item->version.revision;
        }
    }
    return 0;
}

static void assert_oldest_first(struct version_store *store)
{
    uint64_t newest[STORY_KEYS] = {0}, place = 0;
    assert_int_equal(version_store_flush(store), 0);
    if (store->is_open) {
        assert_int_equal(version_store_walk(store, &place, order_check, newest), 0);
    }
}

static void assert_complete(void)
{
    assert_int_equal(period_sync(&keeper.period), 0);
    assert_int_equal(period_oldest(&keeper.period),
                     volume_series_begin(&keeper.period.journal) + 1);
    keeper_check(&keeper);
}

static bool has_seen_enough(void)
{
    return seen.retirements >= 15 && seen.batches >= 2 && seen.entries_before_handover > 50 &&
           seen.entries_after_handover > 20;
}

/* Calls `entry_add` and trim_step at random. Now and then the trim rests, so that it finds several
 * volumes to retire. `dropped` is called after each retirement. */
static void turns_take(void (*entry_add)(void), void (*dropped)(void))
{
    for (size_t turn = 0; !has_seen_enough(); turn++) {
        assert_true(turn < TURNS_MAX && story.last + BURST_ENTRIES < STORY_ENTRIES_MAX);
        const size_t n_retirements = seen.retirements;
        const bool is_full = volume_series_bytes(&keeper.period.journal) > LIMIT / 2 * 3;
        const bool rests = keeper.period.retirement == NULL && seen.retirements % 4 == 3;
        const unsigned one_in = keeper.period.handed_over != 0 ? 3 : 6; /* That phase is short */
        if (!is_full && (rests || random_below(&story.random, one_in) == 0)) {
            entry_add();
        } else {
            trim_step();
        }
        if (seen.retirements > n_retirements) {
            dropped();
        }
    }
}

/* The applier reports the replaced versions. */
static void reported_entry_add(void)
{
    entry_tell();
    keeper_take(&keeper);
}

static void assert_complete_and_in_order(void)
{
    assert_complete();
    assert_oldest_first(&keeper.period.replaced);
    assert_oldest_first(keeper.period.quiet.kept);
}

TEST_WITH(no_version_is_lost_that_is_replaced_during_a_retirement, all_open, all_close)
{
    turns_take(reported_entry_add, assert_complete_and_in_order);
}

TEST_WITH(volumes_that_share_their_search_lose_nothing_either, all_open, all_close)
{
    keeper.period.journal.options.memory_bytes = 3 * SUCCESSORS_VOLUME_BYTES;
    turns_take(reported_entry_add, assert_complete_and_in_order);
}

/* Each retirement is interrupted once at most, so that it ends. */
static void entry_add_or_restart(void)
{
    reported_entry_add();
    if (keeper.period.retirement != NULL && seen.restarted != seen.retirements + 1 &&
        random_below(&story.random, 20) == 0) {
        seen.restarted = seen.retirements + 1;
        assert_int_equal(period_sync(&keeper.period), 0);
        keeper_reopen(&keeper);
    }
}

TEST_WITH(a_restart_during_a_retirement_loses_nothing, all_open, all_close)
{
    turns_take(entry_add_or_restart, assert_complete);
}

/* ---- Versions that the engine keeps ---- */

static void version_keep(void *context, const struct tiers_record *by, uint64_t revision,
                         const struct tiers_record *record, bool is_durable)
{
    assert_true(tiers_keep(story.tiers));
}

static bool has_released(void)
{
    struct tiers_kept_status status;
    tiers_kept_count(story.tiers, &status);
    return status.n_releasing == 0;
}

static void round_run(void)
{
    assert_int_equal(tiers_flush(story.tiers), 0);
    WAIT_UNTIL(has_released());
    do {
        assert_int_equal(kept_fetch_step(&fetch, &keeper.period, 0, STEP_UNLIMITED), 0);
    } while (fetch.round != NULL);
}

/* The engine keeps the replaced versions. */
static void kept_entry_add(void)
{
    struct period *period = &keeper.period;
    const uint64_t limit = number_max(period->retiring_upto, volume_series_begin(&period->journal));
    tiers_apply_observe_replaced(story.tiers, limit, version_keep, NULL);
    entry_tell();
    assert_int_equal(tiers_flush(story.tiers), 0);
    const struct log_entry *outcome = &story.outcomes[story.last];
    writer_dictionary_set(&period->journal.writer,
                          tiers_shared_dictionary(state_dictionary(story.state)));
    assert_int_equal(volume_series_add(&period->journal, story.last, &story.entries[story.last],
                                       outcome->payload, outcome->bytes),
                     0);
}

static void keeping_begin(void)
{
    keeper.period.tiers = story.tiers;
    tiers_keep_begin(story.tiers);
    tiers_keep_limit(story.tiers, 64u << 20);
}

/* After a handover, adds many entries, and fetches their versions before the volumes are dropped. */
static void entries_add_and_fetch_at_once(void)
{
    const bool fetches = keeper.period.handed_over != 0;
    for (size_t i = 0; i < (fetches ? BURST_ENTRIES : 1); i++) {
        kept_entry_add();
    }
    if (fetches) {
        round_run();
    }
}

TEST_WITH(a_kept_version_is_needed_as_soon_as_its_volume_is_handed_over, all_open, all_close)
{
    keeping_begin();
    turns_take(entries_add_and_fetch_at_once, assert_complete_and_in_order);
}

/* Fetches after a handover, but only once in each turnover of the journal. */
static void entry_add_and_fetch_late(void)
{
    static uint64_t turnover_end;
    if (keeper.period.handed_over > turnover_end) {
        turnover_end = period_end(&keeper.period);
        round_run();
    }
    kept_entry_add();
}

TEST_WITH(a_late_kept_version_is_not_stored_behind_its_successor, all_open, all_close)
{
    keeping_begin();
    turns_take(entry_add_and_fetch_late, assert_complete_and_in_order);
}

/* ---- The bound on growth ---- */

TEST_WITH(a_journal_that_outgrows_its_retirement_has_to_wait, all_open, all_close)
{
    while (keeper.period.retirement == NULL) {
        reported_entry_add();
        trim_step();
    }
    assert_false(retire_is_outrun(&keeper.period));
    const uint64_t bytes = volume_series_bytes(&keeper.period.journal);
    busy_bytes = BUSY_BYTES_MAX;
    while (!retire_is_outrun(&keeper.period)) {
        assert_true(volume_series_bytes(&keeper.period.journal) < bytes + 17 * LIMIT);
        reported_entry_add();
    }
    assert_true(volume_series_bytes(&keeper.period.journal) > bytes + 15 * LIMIT);
    assert_int_equal(keeper_trim(&keeper.period, STORY_TIME_MS), 0);
    assert_false(retire_is_outrun(&keeper.period));
    assert_in_range(period_bytes(&keeper.period), 0, LIMIT);
    assert_complete();
}
