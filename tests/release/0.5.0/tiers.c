/* Uses what the headers in include/tiers gained with release 0.5.0, as a program of that time did:
 * `tiers HTTP-ADDRESS RAFT-ADDRESS FOLDER`. damage.c and policy.c have the rest. */
#include <tiers/kept.h>
#include <tiers/placement.h>
#include <tiers/purge.h>
#include <tiers/replaced.h>
#include <tiers/tiers.h>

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

static const char value[3000];

/* The index of the group is its revision. */
static void put(struct tiers *tiers, size_t n)
{
    tiers_apply_begin(tiers, tiers_revision_applied(tiers) + 1);
    CHECK(tiers_put(tiers, USER, "a", 1, value, n, 0, 0, tiers_revision_next(tiers)) == 0);
    tiers_apply_end(tiers);
    CHECK(tiers_flush(tiers) == 0);
}

static void keep(void *context, const struct tiers_record *by, uint64_t revision,
                 const struct tiers_record *record, bool is_durable)
{
    (void)record;
    CHECK(by->value_len == 1 && revision == 1 && is_durable && tiers_keep(context));
}

static struct tiers_former former;

static void note_former(void *context, const struct tiers_record *record)
{
    CHECK(record->value_len == 1 && tiers_apply_former(context, &former));
}

static void replace(struct tiers *tiers)
{
    tiers_keep_begin(tiers);
    tiers_keep_limit(tiers, 1 << 20);
    put(tiers, sizeof(value));
    tiers_apply_want_formers(tiers, true);
    tiers_apply_observe_replaced(tiers, 1, keep, tiers);
    tiers_apply_observe(tiers, note_former, tiers);
    put(tiers, 1);
    tiers_apply_observe(tiers, NULL, NULL);
    CHECK(former.meta.version == 1 && former.claims.lease == 0 &&
          former.value_len == sizeof(value));
}

static struct tiers_kept_status kept_of(struct tiers *tiers)
{
    struct tiers_kept_status status;

    tiers_kept_count(tiers, &status);
    return status;
}

static bool is_same(void *context, const struct tiers_kept *kept)
{
    return tiers_kept_compare(context, kept) == 0;
}

static void take(void *context, size_t i, int status, const struct tiers_record *record)
{
    CHECK(i == 0 && status == 0);
    *(size_t *)context = record->value_len;
}

static void check_kept(struct tiers *tiers)
{
    struct tiers_kept kept;
    size_t length = 0;

    CHECK(tiers_purge_at(tiers, 1, 1, "a", 1, "b", 1) == 0); /* From before the replacement */
    AWAIT(tiers_purged(tiers) == 1);
    CHECK(!tiers_purge_is_stuck(tiers));
    const struct tiers_kept_status status = kept_of(tiers);
    CHECK(status.n == 1 && status.bytes > 0 && status.until_max == 2);
    CHECK(status.lost_until == 0 && status.n_lost == 0 && status.n_releasing == 0);
    CHECK(tiers_kept_find(tiers, "a", 1, 3, &kept) == 0);
    CHECK(kept.revision == 1 && kept.until == 2 && kept.key_len == 1 && kept.bytes > 0);
    CHECK(kept.segment == 0 || kept.offset > 0);
    CHECK(tiers_kept_each(tiers, "", 0, is_same, &kept) == 0);
    CHECK(tiers_kept_read(tiers, &kept, 1, take, &length) == 1 && length == sizeof(value));
    tiers_kept_release(tiers, &kept);
    AWAIT(kept_of(tiers).n == 0);
}

static void check_stats(struct tiers *tiers)
{
    struct tiers_stats stats;

    tiers_stats(tiers, &stats);
    CHECK(stats.warm_commits > 0 && stats.warm_written_bytes > 0);
    CHECK(stats.warm_pages_promotion + stats.warm_pages_demotion + stats.warm_pages_compaction ==
          0);
    CHECK(stats.warm_pages_flush + stats.warm_pages_minor_merge + stats.warm_pages_major_merge +
              stats.warm_pages_other + stats.warm_pages_commit >
          0);
}

static void abandon(struct tiers *tiers)
{
    tiers_apply_begin(tiers, 3);
    CHECK(tiers_put(tiers, USER, "b", 1, "", 0, 0, 0, tiers_revision_next(tiers)) == 0);
    tiers_apply_abandon(tiers);
    (void)tiers_close(tiers);
}

int main(int argc, char **argv)
{
    struct tiers_options options;
    struct tiers *tiers = NULL;
    struct tiers_meta meta;

    CHECK(argc == 4 && chdir(argv[3]) == 0);
    tiers_options_init(&options);
    options.warm_dir = "warm";
    options.cold_dir = "cold";
    options.runs_deferred = true;
    options.placement_rule = tiers_rule_find("recency");
    CHECK(tiers_open(&options, &tiers, NULL, 0) == 0);
    tiers_runs_begin(tiers);
    tiers_wide_begin(tiers);
    replace(tiers);
    check_kept(tiers);
    check_stats(tiers);
    abandon(tiers);
    CHECK(tiers_open(&options, &tiers, NULL, 0) == 0);
    CHECK(tiers_lookup_meta(tiers, USER, "b", 1, &meta) == TIERS_NOT_FOUND);
    CHECK(tiers_close(tiers) == 0);
    return 0;
}
