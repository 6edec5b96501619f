/* Hides a key, salvages the index, copies the state and tries repairs, as a program for release 0.5.0 did:
 * `damage HTTP-ADDRESS RAFT-ADDRESS FOLDER`. */
#include <tiers/checkpoint.h>
#include <tiers/reindex.h>
#include <tiers/repair.h>
#include <tiers/salvage.h>
#include <tiers/tiers.h>

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "damage.c:%d: not so: %s\n", __LINE__, #condition);                    \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define AWAIT(condition)                                                                           \
    for (int tries = 0; !(condition); tries++) {                                                   \
        CHECK(tries < 6000 && poll(NULL, 0, 10) == 0);                                             \
    }

#define USER TIERS_SPACE_USER

static char error[256];
static size_t n_losses;

static struct tiers *engine_open(void)
{
    struct tiers_options options;
    struct tiers *tiers = NULL;

    tiers_options_init(&options);
    options.warm_dir = "warm";
    options.cold_dir = "cold";
    options.repairs = true;
    options.scrub_interval_ms = 3600000; /* Only the scrubber names hidden keys */
    CHECK(tiers_open(&options, &tiers, error, sizeof(error)) == 0);
    tiers_index_allow_overwrites(tiers, true);
    return tiers;
}

/* ---- A hidden key ---- */

static void note_hidden(void *context, const struct tiers_record *record)
{
    *(bool *)context = tiers_record_is_hidden(record);
}

static int note_b(void *context, const struct tiers_row *row)
{
    *(bool *)context |= *(const char *)row->key == 'b';
    return 0;
}

static void hide(struct tiers *tiers)
{
    bool is_hidden = false;

    tiers_apply_begin(tiers, 1);
    CHECK(tiers_put(tiers, USER, "a", 1, "one", 3, 0, 0, tiers_revision_next(tiers)) == 0);
    CHECK(tiers_put(tiers, USER, "b", 1, "two", 3, 0, 0, tiers_revision_next(tiers)) == 0);
    tiers_apply_end(tiers);
    CHECK(tiers_flush(tiers) == 0 && !tiers_index_is_damaged(tiers));
    tiers_apply_observe(tiers, note_hidden, &is_hidden);
    tiers_apply_begin(tiers, 2);
    CHECK(tiers_hide(tiers, "a", 1, tiers_revision_next(tiers)) == 0 && is_hidden);
    tiers_apply_end(tiers);
    tiers_apply_observe(tiers, NULL, NULL);
    CHECK(tiers_flush(tiers) == 0);
}

static void check_hidden(struct tiers *tiers)
{
    struct tiers_hidden hidden[TIERS_HIDDEN_MAX];
    bool has_b = false;

    CHECK(tiers_index_hides(tiers, "a", 1, "b", 1, 1) &&
          !tiers_index_hides(tiers, "b", 1, "", 0, 1));
    AWAIT(tiers_index_is_damaged(tiers) && tiers_index_hidden(tiers, hidden) == 1);
    CHECK(!hidden[0].is_range && hidden[0].last_len == 1 && hidden[0].last[0] == 'a');
    CHECK(hidden[0].after_len <= TIERS_HIDDEN_KEY_BYTES &&
          sizeof(hidden[0].after) == TIERS_HIDDEN_KEY_BYTES);
    CHECK(tiers_scan_readable(tiers, "", 0, "", 0, note_b, &has_b) == 0 && has_b);
}

/* ---- Salvage ---- */

static enum tiers_salvage_role role(const void *key, size_t key_len)
{
    static const enum tiers_salvage_role roles[] = {TIERS_SALVAGE_VITAL, TIERS_SALVAGE_SPARE,
                                                    TIERS_SALVAGE_REFERS, TIERS_SALVAGE_REPLACED};
    (void)key;
    return roles[key_len % 4];
}

static bool range_is_spare(const struct tiers_loss *range)
{
    return range->before.len > 0;
}

static size_t stand_in(const void *key, size_t key_len, uint64_t revision,
                       unsigned char ret_value[TIERS_STAND_IN_BYTES_MAX])
{
    (void)key;
    (void)key_len;
    memcpy(ret_value, &revision, sizeof(revision));
    return sizeof(revision);
}

static void on_loss(void *context, const struct tiers_loss *loss)
{
    CHECK(loss->space == USER && !loss->is_range && !loss->is_vital && loss->key.len == 1);
    ++*(size_t *)context;
}

static const struct tiers_salvage_options salvage = {.warm_dir = "warm",
                                                     .role = role,
                                                     .range_is_spare = range_is_spare,
                                                     .stand_in = stand_in,
                                                     .on_loss = on_loss,
                                                     .context = &n_losses,
                                                     .mark = "salvaged"};

static void check_salvage(void)
{
    struct tiers_salvage_options preview = salvage;
    struct tiers_reindexed reindexed = {.position = {0}, .is_whole = false};
    size_t n_pages = 1;

    preview.is_preview = true;
    n_losses = 0;
    CHECK(tiers_vital_restore("warm", &n_pages) == 0 && n_pages == 0);
    CHECK(tiers_reindex("warm", "cold", TIERS_KEY_BYTES_MAX, &reindexed, error, sizeof(error)) ==
          TIERS_NOT_FOUND);
    CHECK(tiers_salvage(&preview, error, sizeof(error)) == 0 && n_losses == 1);
    CHECK(tiers_salvage(&salvage, error, sizeof(error)) == 0 && n_losses == 2);
    CHECK(tiers_salvage(&salvage, error, sizeof(error)) == TIERS_NOT_FOUND);
}

static void remove_mark(struct tiers *tiers)
{
    bool existed = false;

    tiers_amend_begin(tiers);
    CHECK(tiers_delete(tiers, TIERS_SPACE_SYSTEM, salvage.mark, strlen(salvage.mark),
                       tiers_revision_next(tiers), &existed) == 0 &&
          existed);
    tiers_apply_end(tiers);
}

/* ---- Checkpoints ---- */

static int sink(void *context, const void *bytes, size_t n)
{
    return fwrite(bytes, 1, n, context) == n ? 0 : -1;
}

static int source(void *context, void *bytes, size_t n)
{
    return fread(bytes, 1, n, context) == n ? 0 : -1;
}

static int count_lost(void *context, const struct tiers_damaged *damaged)
{
    CHECK(damaged->key_len == 1 && damaged->key[0] == 'a');
    ++*(size_t *)context;
    return 0;
}

static void check_checkpoint(struct tiers *tiers)
{
    const tiers_checkpoint_report report = count_lost;
    struct tiers_checkpoint *checkpoint = NULL;
    struct tiers_position position;
    size_t n = 0;
    const struct tiers_checkpoint_findings findings = {
        .lost = report, .damaged = NULL, .context = &n};
    FILE *file = fopen("stream", "w+");

    CHECK(file != NULL && tiers_checkpoint_open_purged(tiers, &checkpoint) == 0);
    (void)tiers_checkpoint_is_in_the_way(checkpoint); /* Depends on the disk */
    tiers_checkpoint_allow_lost(checkpoint);
    tiers_checkpoint_observe_lost(checkpoint, report, &n);
    CHECK(tiers_checkpoint_skip_hidden(checkpoint, &salvage) == 0);
    CHECK(tiers_checkpoint_write(checkpoint, sink, file) == 0 && n_losses > 0);
    n = 0;
    tiers_checkpoint_close(checkpoint);
    rewind(file);
    CHECK(tiers_checkpoint_verify(source, file, ".", &findings, &position, error, sizeof(error)) ==
              0 &&
          n == 1);
    rewind(file);
    CHECK(tiers_checkpoint_install_with("warm2", "cold2", source, file, report, &n, &position,
                                        error, sizeof(error)) == 0 &&
          n == 2);
    rewind(file);
    CHECK(tiers_checkpoint_salvage("warm3", "cold3", source, file, &position, error,
                                   sizeof(error)) == 0);
    CHECK(position.index == 2 && fclose(file) == 0);
}

/* ---- Repairs ---- */

static void found(void *context)
{
    (void)context;
}

static void check_repairs(struct tiers *tiers)
{
    const struct tiers_record *record = NULL;
    struct tiers_reader *reader = NULL;
    struct tiers_damaged damaged, lost;
    struct tiers_stats stats;
    char awaited[TIERS_AWAITED_BYTES];

    tiers_repair_attend(tiers, found, NULL);
    CHECK(tiers_reader_open(tiers, &reader) == 0);
    tiers_reader_await_repairs(reader);
    CHECK(tiers_reader_get_wait(reader, USER, "a", 1, &record) == TIERS_CORRUPT);
    tiers_reader_close(reader);
    CHECK(tiers_repair_take_awaited(tiers, &damaged) == TIERS_NOT_FOUND);
    AWAIT(tiers_repair_take(tiers, &damaged) == 0);
    CHECK(damaged.space == USER && !tiers_repair_is_awaited(tiers, &damaged));
    CHECK(tiers_repair_put(tiers, &damaged, "wrong", 5) == TIERS_CORRUPT);
    tiers_repair_postpone(tiers, &damaged, "n1");
    CHECK(tiers_repair_waiting(tiers, awaited) == 1 && strcmp(awaited, "n1") == 0);
    AWAIT(tiers_repair_take(tiers, &damaged) == 0);
    CHECK(damaged.is_retry);
    tiers_repair_fail(tiers, &damaged);
    CHECK(tiers_repair_lost(tiers, &lost, 1) == 1 && lost.digest == damaged.digest);
    CHECK(lost.revision == damaged.revision && lost.value_len == damaged.value_len);
    tiers_stats(tiers, &stats);
    CHECK(stats.damaged_values == 1 && stats.lost_values == 1 && stats.repaired_values == 0);
    CHECK(stats.damages_found <= TIERS_DAMAGED_MAX && stats.damaged_segments == 0);
}

int main(int argc, char **argv)
{
    CHECK(argc == 4 && chdir(argv[3]) == 0);
    struct tiers *tiers = engine_open();
    hide(tiers);
    check_hidden(tiers);
    check_checkpoint(tiers);
    CHECK(tiers_close(tiers) == 0);
    check_salvage();
    tiers = engine_open();
    remove_mark(tiers);
    check_repairs(tiers);
    CHECK(tiers_close(tiers) == 0);
    return 0;
}
