/* Uses what the headers in include/tiers gained with release 0.2.0, as a program of that time did:
 * `tiers HTTP-ADDRESS RAFT-ADDRESS FOLDER`. */
#define TIERS_POLICY_PREFIXED
#include <tiers/checkpoint.h>
#include <tiers/policy.h>
#include <tiers/range.h>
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

static struct tiers_policy_type own;
TIERS_POLICY_EXTERN const struct tiers_policy_export tiers_policy_exported;
TIERS_POLICY_EXPORT(own);

static void check_policies(void)
{
    own = *tiers_policy_find("lru");
    own.name = "own";
    CHECK(tiers_policy_register(tiers_policy_exported.type) && tiers_policy_find("own") == &own);
    CHECK(tiers_policy_exported.interface_version == TIERS_POLICY_INTERFACE_VERSION);
    CHECK(tiers_policy_at(0) != NULL && strcmp(tiers_policy_auto.name, "auto") == 0);
    CHECK(TIERS_POLICY_REGISTERED_MAX >= 16 && TIERS_POLICY_LATE_HITS_DIVISOR == 8);
}

static void changed(void *context, const struct tiers_record *record)
{
    *(unsigned *)context += tiers_record_claims(record) != NULL;
}

/* Puts "a", "b" and "c". Only "a" has claims. */
static void check_claims(struct tiers *tiers)
{
    const struct tiers_claims claims = {.lease = 1, .holder = 2, .lock_index = 3, .lock_token = 1};
    struct tiers_meta meta;
    struct tiers_claims found;
    unsigned n_claimed = 0;

    tiers_apply_observe(tiers, changed, &n_claimed);
    tiers_apply_begin(tiers, 1);
    const uint64_t revision = tiers_revision_next(tiers);
    CHECK(tiers_put_claimed(tiers, TIERS_SPACE_USER, "a", 1, "1", 1, 0, 0, &claims, revision) == 0);
    CHECK(tiers_lookup(tiers, TIERS_SPACE_USER, "a", 1, &meta, &found) == 0);
    CHECK(memcmp(&found, &claims, sizeof(found)) == 0);
    CHECK(tiers_put_meta(tiers, TIERS_SPACE_USER, "b", 1, "2", 1, &meta, NULL) == 0);
    CHECK(tiers_put_meta(tiers, TIERS_SPACE_USER, "c", 1, "3", 1, &meta, NULL) == 0);
    tiers_apply_end(tiers);
    tiers_apply_observe(tiers, NULL, NULL);
    CHECK(n_claimed == 1);
    const struct tiers_record *record = tiers_record_make("k", 1, "v", 1, &meta, &claims);
    CHECK(record != NULL && record->has_claims && tiers_record_claims(record)->holder == 2);
    CHECK(offsetof(struct tiers_record_tail_alignment_, tail) > 0);
    tiers_record_release(record);
}

static int visit(void *context, const struct tiers_row *row)
{
    CHECK(row->key_len == 1 && row->value_len == 1 && row->meta.version == 1);
    *(uint64_t *)context += 10 + row->claims.lease;
    return 0;
}

static void page_done(struct tiers_range *range, int status)
{
    CHECK(status == 0 && range->n == 1 && range->more && range->position.index == 1);
    CHECK(memcmp(range->rows[0].key, "b", 1) == 0 && memcmp(range->rows[0].value, "2", 1) == 0);
    *(bool *)range->owner = true;
}

static void check_ranges(struct tiers *tiers)
{
    struct tiers_reader *reader = NULL;
    uint64_t sum = 0;
    bool is_done = false;
    struct tiers_range range = {.space = TIERS_SPACE_USER,
                                .from = "b",
                                .from_len = 1,
                                .to = "d",
                                .to_len = 1,
                                .keys_max = 1,
                                .bytes_max = 100,
                                .values = true,
                                .done = page_done,
                                .owner = &is_done};
    struct tiers_range cancelled = range;

    CHECK(tiers_scan(tiers, TIERS_SPACE_USER, "a", 1, "c", 1, visit, &sum) == 0 && sum == 21);
    CHECK(tiers_reader_open(tiers, &reader) == 0);
    CHECK(tiers_reader_range(reader, &cancelled) == 0);
    tiers_reader_range_cancel(reader, &cancelled);
    CHECK(tiers_reader_range(reader, &range) == 0);
    while (!is_done) {
        CHECK(poll(&(struct pollfd){.fd = tiers_reader_fd(reader), .events = POLLIN}, 1, 60000) ==
              1);
        tiers_reader_complete(reader);
    }
    tiers_reader_close(reader);
}

static int count_bytes(void *context, const void *bytes, size_t n)
{
    (void)bytes;
    *(size_t *)context += n;
    return 0;
}

static void check_storage(struct tiers *tiers)
{
    struct tiers_checkpoint *checkpoint = NULL;
    struct tiers_stats stats;
    uint64_t container_bytes = 0, machine_bytes = 0;
    size_t whole = 0, rest = 0;

    tiers_flush_limit(tiers, 2);
    CHECK(tiers_flush(tiers) == 0);
    CHECK(tiers_checkpoint_open(tiers, &checkpoint) == 0);
    CHECK(tiers_checkpoint_write_again(checkpoint, 0, count_bytes, &whole) == 0);
    CHECK(tiers_checkpoint_write_again(checkpoint, 10, count_bytes, &rest) == 0);
    CHECK(rest + 10 == whole);
    tiers_checkpoint_close(checkpoint);
    tiers_stats(tiers, &stats);
    CHECK(stats.io_uring == 0 && stats.warm_free_bytes < 1 << 30);
    CHECK(tiers_reusable_bytes(tiers, TIERS_TIER_HOT) == 0);
    tiers_memory_limits(&container_bytes, &machine_bytes);
    CHECK(container_bytes > 0 && machine_bytes > 0);
}

int main(int argc, char **argv)
{
    struct tiers_options options;
    struct tiers *tiers = NULL;
    char warm[4096], cold[4096];

    CHECK(argc == 4 && strcmp(tiers_version(), TIERKV_VERSION) == 0);
    snprintf(warm, sizeof(warm), "%s/warm", argv[3]);
    snprintf(cold, sizeof(cold), "%s/cold", argv[3]);
    check_policies();
    tiers_io_uring_refuse(true);
    tiers_options_init(&options);
    options.warm_dir = warm;
    options.cold_dir = cold;
    options.policy = "own";
    CHECK(tiers_open(&options, &tiers, NULL, 0) == 0);
    check_claims(tiers);
    check_ranges(tiers);
    check_storage(tiers);
    CHECK(tiers_close(tiers) == 0);
    return 0;
}
