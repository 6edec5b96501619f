/* Uses what the headers in include/tiers gained with release 0.3.0, as a program of that time did:
 * `tiers HTTP-ADDRESS RAFT-ADDRESS FOLDER`. */
#include <tiers/cold_disk.h>
#include <tiers/cost.h>
#include <tiers/hints.h>
#include <tiers/observer.h>
#include <tiers/preload.h>
#include <tiers/range.h>
#include <tiers/replaced.h>
#include <tiers/stats.h>
#include <tiers/testing.h>
#include <tiers/tiers.h>

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "tiers.c:%d: not so: %s\n", __LINE__, #condition);                     \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define USER    TIERS_SPACE_USER
#define WAIT_MS 60000

static char long_key[TIERS_LONG_KEY_BYTES_MAX], text[4096];

static void put(struct tiers *tiers, const char *key, size_t key_len, const char *value, size_t n)
{
    static uint64_t index = 1;

    tiers_apply_begin(tiers, ++index);
    CHECK(tiers_put(tiers, USER, key, key_len, value, n, 0, 0, tiers_revision_next(tiers)) == 0);
    tiers_apply_end(tiers);
}

static void wait_for(struct tiers_reader *reader, const bool *is_done)
{
    while (!*is_done) {
        struct pollfd polled = {.fd = tiers_reader_fd(reader), .events = POLLIN};
        CHECK(poll(&polled, 1, WAIT_MS) == 1);
        tiers_reader_complete(reader);
    }
}

static void check_revisions(struct tiers *tiers)
{
    bool existed = false;

    CHECK(tiers_revision_deleted(tiers) == 0);
    tiers_apply_begin(tiers, 1);
    tiers_revision_skip(tiers, 100);
    CHECK(tiers_put(tiers, USER, "x", 1, "", 0, 0, 0, tiers_revision_next(tiers)) == 0);
    CHECK(tiers_delete(tiers, USER, "x", 1, tiers_revision_next(tiers), &existed) == 0 && existed);
    tiers_apply_end(tiers);
    CHECK(tiers_revision_applied(tiers) == 102 && tiers_revision_deleted(tiers) == 102);
}

/* Leaves the keys a/1, a/2, b and a long one. */
static void check_compression(struct tiers *tiers)
{
    struct tiers_stats stats;

    tiers_compression_begin(tiers);
    put(tiers, "a/1", 3, "one", 3);
    put(tiers, "a/2", 3, "two", 3);
    put(tiers, "b", 1, "a Needle", 8);
    put(tiers, long_key, sizeof(long_key), text, sizeof(text));
    CHECK(tiers_flush(tiers) == 0);
    tiers_stats(tiers, &stats);
    CHECK(stats.warm_stored_bytes < stats.warm_value_bytes && stats.cold_value_bytes == 0);
    CHECK(stats.keep_warm_keys <= 2 && stats.keep_warm_bytes < 4096);
    CHECK(stats.keep_warm_cold_keys + stats.keep_warm_over_budget + stats.fetched_keys == 0);
}

static int visit(void *context, const struct tiers_row *row)
{
    *(size_t *)context += row->value == NULL;
    return 0;
}

static void folders_done(struct tiers_range *range, int status)
{
    const struct tiers_row *row = &range->rows[1];

    CHECK(status == 0 && range->n == 2 && range->rows[0].value == NULL);
    CHECK(row->matches && row->match_at == 2 && row->tier != TIERS_TIER_COLD && row->heat <= 15);
    *(bool *)range->owner = true;
}

static void check_ranges(struct tiers *tiers, struct tiers_reader *reader)
{
    const struct tiers_range_options options = {.details = true,
                                                .skips_cold = true,
                                                .contains = {.bytes = "needle", .len = 6},
                                                .separator = {.bytes = "/", .len = 1},
                                                .prefix_len = 0};
    size_t n = 0;

    CHECK(tiers_scan_keys(tiers, USER, "", 0, "", 0, visit, &n) == 0 && n == 4);
    CHECK(TIERS_CONTAINS_BYTES_MAX >= 256);
    for (int is_warm = 0; is_warm < 2; is_warm++) {
        bool is_done = false;
        struct tiers_range range = {.space = USER,
                                    .to = "c",
                                    .to_len = 1,
                                    .keys_max = 10,
                                    .bytes_max = 1000,
                                    .values = true,
                                    .done = folders_done,
                                    .owner = &is_done,
                                    .options = options};
        CHECK((is_warm ? tiers_reader_range_warm(reader, &range)
                       : tiers_reader_range_with_options(reader, &range)) == 0);
        wait_for(reader, &is_done);
    }
}

static void replaced(void *context, const struct tiers_record *by, uint64_t revision,
                     const struct tiers_record *record, bool is_durable)
{
    CHECK(by != NULL && revision > 0 && (is_durable || record != NULL));
    ++*(unsigned *)context;
}

static void former(void *context, const struct tiers_record *record)
{
    *(unsigned *)context += record != NULL;
}

static void peek_done(struct tiers_read *read, int status, const struct tiers_record *record)
{
    CHECK(status == 0 && record->value_len == 3);
    *(bool *)read->owner = true;
}

static void check_replaced(struct tiers *tiers, struct tiers_reader *reader)
{
    const tiers_replaced on_replaced = replaced;
    unsigned n_replaced = 0, n_former = 0;
    struct tiers_meta meta;

    tiers_apply_observe_replaced(tiers, tiers_revision_applied(tiers), on_replaced, &n_replaced);
    tiers_apply_observe_former(tiers, former, &n_former);
    put(tiers, "a/1", 3, "uno", 3);
    put(tiers, "a/1", 3, "ein", 3);
    tiers_apply_observe_replaced(tiers, 0, NULL, NULL);
    tiers_apply_observe_former(tiers, NULL, NULL);
    CHECK(n_replaced == 1 && n_former >= 1);
    CHECK(tiers_reader_peek_meta(reader, USER, "a/1", 3, &meta) == 0 && meta.version == 3);
    for (int is_durable = 0; is_durable < 2; is_durable++) {
        const struct tiers_record *record = NULL;
        bool is_done = false;
        struct tiers_read read = {.done = peek_done, .owner = &is_done};
        const int status = is_durable
                               ? tiers_reader_peek_durable(reader, USER, "a/1", 3, &read, &record)
                               : tiers_reader_peek(reader, USER, "a/1", 3, &read, &record);
        if (status != TIERS_PENDING) {
            peek_done(&read, status, record);
            tiers_record_release(record);
        }
        wait_for(reader, &is_done);
    }
}

static void observed(void *context, const struct tiers_observed *read)
{
    CHECK(read->key_len > 0 && read->key != NULL && read->tier != TIERS_TIER_COLD);
    *(uint64_t *)context += read->weight;
}

static void check_observer(struct tiers_reader *reader)
{
    const struct tiers_access access = {.key = "a/1", .key_len = 3, .value = "ein", .value_len = 3};
    const struct tiers_observed own = {
        .key = "b", .key_len = 1, .tier = TIERS_TIER_HOT, .weight = 1};
    tiers_observer *observer = observed;
    uint64_t weight = 0;

    CHECK(!tiers_reader_observer_draw(reader));
    tiers_reader_observe(reader, observer, &weight);
    for (unsigned i = 0; i < 100 * TIERS_OBSERVED_SHARE; i++) {
        tiers_reader_touch(reader, USER, &access, 1);
    }
    CHECK(weight > 0);
    tiers_reader_hits_add(reader, 1);
    for (unsigned i = 0; !tiers_reader_observer_draw(reader); i++) {
        CHECK(i < 100 * TIERS_OBSERVED_SHARE);
    }
    weight = 0;
    tiers_reader_observer_tell(reader, &own);
    CHECK(weight == 1);
    tiers_reader_observe(reader, NULL, NULL);
}

static void check_hints(struct tiers *tiers)
{
    /* A batch of format 1, as the release has written it. */
    static const char stored[] = "TKVHINT\1\17\3\0a/1";
    static char batch[TIERS_HINTS_BYTES_MAX];
    struct tiers_stats stats;
    size_t n = 0;

    for (unsigned i = 0; (n = tiers_hints_take(tiers, batch, TIERS_HINTS_ROOM_MIN)) == 0; i++) {
        CHECK(i < WAIT_MS / 10);
        tiers_hints_repeat(tiers);
        poll(NULL, 0, 10);
    }
    CHECK(tiers_hints_put(tiers, batch, n) == 0);
    CHECK(tiers_hints_put(tiers, stored, sizeof(stored) - 1) == 0);
    CHECK(tiers_hints_put(tiers, "no batch at all", 15) == TIERS_CORRUPT);
    tiers_stats(tiers, &stats);
    CHECK(stats.hints_sent > 0 && stats.hints_received > 1 && stats.hints_dropped <= 1);
}

static void check_preload(struct tiers *tiers)
{
    struct tiers_preload *preload = NULL;

    CHECK(tiers_preload_open(tiers, &preload) == 0);
    const bool has_key = tiers_preload_key(preload, USER, "b", 1);
    const bool has_range = tiers_preload_range(preload, USER, "a", 1, "b", 1, 10);
    CHECK(tiers_preload_is_needed(preload) || !(has_key || has_range));
    for (unsigned i = 0; !tiers_preload_run(preload); i++) {
        CHECK(i < WAIT_MS / 10);
        poll(NULL, 0, 10);
    }
    CHECK(tiers_preload_progress(preload) == 0);
    tiers_preload_clear(preload);
    tiers_preload_close(preload);
}

static void check_cold_disk(struct tiers *tiers)
{
    uint64_t reads = 1, writes = 0;
    char error[256];

    tiers_cold_watch(tiers);
    tiers_cold_suspend(tiers, true);
    tiers_cold_suspend(tiers, false);
    CHECK(tiers_cold_check(tiers, true, error, sizeof(error)) == 0);
    tiers_cold_progress(tiers, &reads, &writes);
    CHECK(reads == 0);
}

static void check_placement(struct tiers *tiers)
{
    struct tiers_cost_input input = {.hdd_bytes_per_byte = 1};
    struct tiers_placement placement;

    tiers_placement(tiers, &placement);
    const struct tiers_placement_rule *rule = &placement.rule;
    CHECK(strcmp(rule->name, tiers_placement_rule_at(0)) == 0 && !rule->automatic);
    CHECK(rule->reason != NULL && rule->switches == 0);
    CHECK(rule->n_predicted == 0 || rule->cold_shares[0] <= 1);
    CHECK(tiers_placement_rule_at(TIERS_PLACEMENT_RULES_MAX) == NULL);
    CHECK(tiers_cost_measure_policy(tiers, "no such policy", &input) == TIERS_NOT_FOUND);
}

static uint64_t virtual_now_ms(void *context)
{
    (void)context;
    return 1000;
}

static void check_simulation(struct tiers_options *options)
{
    struct tiers_cold_traffic traffic = {.seeks = 0, .read_bytes = 0, .written_bytes = 0};
    struct tiers *tiers = NULL;

    options->now_ms = virtual_now_ms;
    options->long_keys = false;
    CHECK(tiers_open(options, &tiers, NULL, 0) == TIERS_VERSION);
    options->long_keys = true;
    tiers_cold_traffic_count(&traffic);
    CHECK(tiers_simulation_open(options, &tiers, NULL, 0) == 0);
    tiers_simulation_step(tiers);
    CHECK(tiers_revision_applied(tiers) > 102 && tiers_close(tiers) == 0);
    tiers_cold_traffic_count(NULL);
}

int main(int argc, char **argv)
{
    const struct tiers_key kept = {.bytes = "a/", .len = 2};
    struct tiers_options options;
    struct tiers_reader *reader = NULL;
    struct tiers *tiers = NULL;
    char warm[4096], cold[4096];

    CHECK(argc == 4);
    snprintf(warm, sizeof(warm), "%s/warm", argv[3]);
    snprintf(cold, sizeof(cold), "%s/cold", argv[3]);
    memset(long_key, 'k', sizeof(long_key));
    tiers_options_init(&options);
    options.warm_dir = warm;
    options.cold_dir = cold;
    options.compression_deferred = true;
    options.keep_warm = &kept;
    options.n_keep_warm = 1;
    options.placement = tiers_placement_rule_at(0);
    options.long_keys = true;
    CHECK(tiers_open(&options, &tiers, NULL, 0) == 0);
    CHECK(tiers_reader_open(tiers, &reader) == 0);
    check_revisions(tiers);
    check_compression(tiers);
    check_ranges(tiers, reader);
    check_replaced(tiers, reader);
    check_observer(reader);
    check_hints(tiers);
    check_preload(tiers);
    check_cold_disk(tiers);
    check_placement(tiers);
    tiers_reader_close(reader);
    tiers_flush_limit_abandon(tiers);
    CHECK(tiers_close(tiers) == 0);
    check_simulation(&options);
    return 0;
}
