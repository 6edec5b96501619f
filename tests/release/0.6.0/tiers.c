/* Uses what the headers in include/tiers gained with release 0.6.0, as a program of that time did:
 * `tiers HTTP-ADDRESS RAFT-ADDRESS FOLDER`. checkpoint.c has the rest. */
#include <tiers/cold_disk.h>
#include <tiers/finding.h>
#include <tiers/kept.h>
#include <tiers/lists.h>
#include <tiers/placement.h>
#include <tiers/range.h>
#include <tiers/reindex.h>
#include <tiers/repair.h>
#include <tiers/stats.h>

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "tiers.c:%d: not so: %s\n", __LINE__, #condition);                     \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define AWAIT(condition)                                                                           \
    for (int tries = 0; !(condition); tries++) {                                                   \
        CHECK(tries < 6000 && poll(NULL, 0, 10) == 0);                                             \
    }

#define USER TIERS_SPACE_USER

_Static_assert(TIERS_FOUND_NOTHING == 0 && TIERS_FOUND_READ_ERROR == 1 &&
                   TIERS_FOUND_UNREADABLE_PAGE == 2 && TIERS_FOUND_NO_INDEX == 3 &&
                   TIERS_FOUND_DAMAGED_BLOCKS == 4 && TIERS_FOUND_DAMAGED_INDEX == 5 &&
                   TIERS_FOUND_NO_SEGMENTS == 6 && TIERS_FOUND_MISMATCH == 7 &&
                   TIERS_FOUND_OTHER == 8,
               "findings keep their numbers");
_Static_assert(offsetof(struct tiers_key_use, count) == 0 &&
                   offsetof(struct tiers_key_use, recency) == 1 &&
                   offsetof(struct tiers_key_use, gap) == 2 &&
                   offsetof(struct tiers_key_use, written) == 3 &&
                   offsetof(struct tiers_key_use, density) == 4 &&
                   offsetof(struct tiers_key_use, listed) == 5 &&
                   offsetof(struct tiers_key_use, stored_bytes) == 8 &&
                   offsetof(struct tiers_key_use, mean_bytes) == 12,
               "plug-ins find each field in its place");

static void note_key(void *context, const void *key, size_t key_len)
{
    CHECK(key_len == 1);
    *(char *)context = *(const char *)key;
}

static void put_observed(struct tiers *tiers)
{
    char changed = 0;

    tiers_observe_keys(tiers, note_key, &changed);
    tiers_apply_begin(tiers, 1);
    CHECK(tiers_put(tiers, USER, "a", 1, "one", 3, 0, 0, tiers_revision_next(tiers)) == 0);
    tiers_apply_end(tiers);
    tiers_observe_keys(tiers, NULL, NULL);
    CHECK(changed == 'a' && tiers_flush(tiers) == 0);
}

static struct tiers_placement_hits hits_of(struct tiers *tiers)
{
    struct tiers_placement placement;

    tiers_placement(tiers, &placement);
    return placement.total;
}

static void check_counts(struct tiers *tiers, struct tiers_reader *reader)
{
    const struct tiers_access access = {.key = "a", .key_len = 1, .value = "one", .value_len = 3};
    uint64_t evict_bytes = 1000;

    tiers_reader_stash(reader, USER, &access, &evict_bytes);
    CHECK(evict_bytes == 1000);
    tiers_reader_scanned(reader, TIERS_TIER_WARM, 5);
    tiers_reader_heat_add(reader, TIERS_TIER_HOT, &access, 1);
    AWAIT(hits_of(tiers).warm == 5 && hits_of(tiers).hot == 1);
}

static void page_done(struct tiers_range *range, int status)
{
    CHECK(status == 0 && range->n == 1 && tiers_reader_range_seeks(range->owner) == 0);
    range->owner = NULL;
}

static void check_pages(struct tiers_reader *reader)
{
    struct tiers_range range = {.space = USER,
                                .from = "a",
                                .from_len = 1,
                                .to = "b",
                                .to_len = 1,
                                .keys_max = 1,
                                .bytes_max = 100,
                                .values = true,
                                .done = page_done,
                                .owner = reader};
    struct tiers_range abandoned = range;
    struct pollfd ready = {.fd = tiers_reader_fd(reader), .events = POLLIN};

    CHECK(tiers_reader_range(reader, &abandoned) == 0);
    tiers_reader_range_abandon(reader, &abandoned, 1000);
    CHECK(tiers_reader_range(reader, &range) == 0);
    while (range.owner != NULL) {
        CHECK(poll(&ready, 1, 60000) == 1);
        tiers_reader_complete(reader);
    }
    CHECK(abandoned.owner == reader);
}

static void check_lists(struct tiers *tiers, const struct tiers_options *options)
{
    struct tiers_reader *reader = NULL;
    const uint64_t loan_bytes = tiers_hot_loan_max(tiers);

    CHECK(tiers_reader_open(tiers, &reader) == 0);
    CHECK(tiers_reader_budget(reader, TIERS_TIER_WARM) == options->warm_bytes);
    CHECK(loan_bytes > 0 && loan_bytes <= options->hot_bytes);
    check_counts(tiers, reader);
    tiers_hot_loan_set(tiers, loan_bytes);
    check_pages(reader);
    tiers_hot_loan_set(tiers, 0);
    tiers_reader_close(reader);
}

static void check_nothing_is_away(struct tiers *tiers)
{
    const struct tiers_damaged value = {.space = USER, .key = "a", .key_len = 1, .revision = 1};
    const struct tiers_kept version = {.key = "a", .key_len = 1, .revision = 1, .until = 2};

    CHECK(!tiers_cold_is_away(tiers, &value) && !tiers_kept_is_away(tiers, &version));
}

static void check_closed_index(void)
{
    struct tiers_reindexed result;
    uint64_t offset = 0;
    char error[256];

    CHECK(tiers_index_check("warm", &offset, error, sizeof(error)) == TIERS_FOUND_NOTHING);
    CHECK(tiers_reindex_strict("warm", "cold", 100, &result, error, sizeof(error)) ==
          TIERS_NOT_FOUND);
    CHECK(unlink("warm/data.mdb") == 0);
    CHECK(tiers_index_check("warm", &offset, error, sizeof(error)) == TIERS_FOUND_NO_INDEX);
}

int main(int argc, char **argv)
{
    struct tiers_options options;
    struct tiers *tiers = NULL;
    enum tiers_finding finding = TIERS_FOUND_OTHER;

    CHECK(argc == 4 && chdir(argv[3]) == 0);
    tiers_options_init(&options);
    options.warm_dir = "warm";
    options.cold_dir = "cold";
    options.hot_bytes = 16 << 20;
    options.warm_bytes = 32 << 20;
    CHECK(tiers_open_finding(&options, &tiers, &finding, NULL, 0) == 0);
    CHECK(finding == TIERS_FOUND_NOTHING && tiers_finding(tiers) == TIERS_FOUND_NOTHING);
    put_observed(tiers);
    check_lists(tiers, &options);
    check_nothing_is_away(tiers);
    CHECK(tiers_close(tiers) == 0);
    check_closed_index();
    return 0;
}
