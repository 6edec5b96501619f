/* The journal beside a model: random entries, crashes that lose what was not durable, and damage. */
#include "lib/temp_folder.h"
#include "lib/test.h"

#include "history/history.h"
#include "history/period_list.h"
#include "history/versions/replaced.h"
#include "tiers/replaced.h"

#include "unit/history/keeper.h"
#include "unit/history/story.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static struct story story;
static struct period period;
static struct volume_series_options options;
static char directory[TEMP_FOLDER_PATH_BYTES + 16];
/* What a crash cannot lose */
static uint64_t synced_volume;
static off_t synced_bytes;

/* ---- The journal ---- */

static off_t newest_bytes(void)
{
    struct stat status;
    assert_int_equal(fstat(period.journal.writer.volume.fd, &status), 0);
    return status.st_size;
}

static void synced(void)
{
    synced_volume = period.journal.writer.volume.number;
    synced_bytes = newest_bytes();
}

static void volume_series_begin_again(void)
{
    assert_int_equal(period_list_open(&period, &options), 0);
    assert_in_range(period.journal.writer.place.index, 0, story.last);
    synced();
}

/* Feeds what the journal lacks, as after a start. */
static void volume_series_feed(void)
{
    while (period.journal.writer.place.index < story.last) {
        uint64_t index = period.journal.writer.place.index + 1;
        uint64_t volume = period.journal.writer.volume.number;
        const struct log_entry *outcome = &story.outcomes[index];
        bool lost = outcome->bytes == 0 || (story.loses && outcome->type != STORY_OUTCOME_NEEDED);
        assert_int_equal(volume_series_add(&period.journal, index, &story.entries[index],
                                           lost ? NULL : outcome->payload, outcome->bytes),
                         0);
        if (period.journal.writer.volume.number != volume) {
            synced_volume = period.journal.writer.volume.number;
            synced_bytes = 0;
        }
    }
    struct tiers_position position;
    tiers_position_applied(story.tiers, &position);
    assert_int_equal(period.journal.writer.place.revision, position.revision);
}

static void trim(uint64_t now_ms)
{
    const uint64_t volume = period.journal.writer.volume.number;
    assert_int_equal(keeper_trim(&period, now_ms), 0);
    synced_bytes = period.journal.writer.volume.number == volume ? synced_bytes : 0;
}

static void volume_path(uint64_t number, char ret_path[600])
{
    snprintf(ret_path, 600, "%s/" VOLUME_NAME, directory, (unsigned long long)number);
}

/* The power fails: the newest file loses a part of what was not synced. */
static void crash(void)
{
    char path[600];
    uint64_t newest = period.journal.writer.volume.number;
    uint64_t durable = period.journal.writer.synced;
    off_t bytes = newest_bytes();
    off_t kept = newest == synced_volume ? synced_bytes : 0;
    period_list_close(&period);
    volume_path(newest, path);
    kept += (off_t)random_below(&story.random, (uint64_t)(bytes - kept) + 1);
    assert_int_equal(truncate(path, kept), 0);
    volume_series_begin_again();
    assert_in_range(period.journal.writer.place.index, durable, story.last);
}

/* ---- Checks ---- */

/* What a search must show, in its order. */
struct check {
    const struct story_change *changes[STORY_CHANGES_MAX];
    size_t n, seen, enough;
};

static struct check check;

/* Whether a later operation of the same command changes the key again. */
static bool replaced(size_t i)
{
    for (size_t k = i + 1;
         k < story.n_changes && story.changes[k].revision == story.changes[i].revision; k++) {
        if (story.changes[k].key == story.changes[i].key) {
            return true;
        }
    }
    return false;
}

static void assert_put(const struct tiers_meta *meta, const struct tiers_claims *claims,
                       const struct volume_series_change *change)
{
    static const struct tiers_claims none;
    const struct outcome_put *put = &change->entry.put;
    if (put->version == 0) {
        assert_true(story.is_old);
        assert_int_equal(put->created, 0);
        return;
    }
    assert_int_equal(put->created, meta->create_revision);
    assert_int_equal(put->version, meta->version);
    assert_int_equal(change->entry.op.flags, meta->flags);
    assert_memory_equal(&put->claims, claims != NULL ? claims : &none, sizeof(none));
}

static void assert_change(const struct story_change *wanted,
                          const struct volume_series_change *change)
{
    char key[40];
    size_t key_len = story_key(wanted->key, key);
    assert_int_equal(change->revision, wanted->revision);
    assert_int_equal(change->entry.time_ms, wanted->time_ms);
    assert_int_equal(change->key_len, key_len);
    assert_memory_equal(change->key, key, key_len);
    const struct tiers_record *record = wanted->record;
    assert_int_equal(change->entry.op.type == COMMAND_OP_DELETE, record->tombstone);
    if (!record->tombstone) {
        assert_int_equal(change->entry.op.value_len, record->value_len);
        assert_memory_equal(change->entry.op.value, tiers_record_value(record), record->value_len);
        assert_put(tiers_record_meta(record), tiers_record_claims(record), change);
    }
}

static int change_seen(void *context, const struct volume_series_change *change)
{
    (void)context;
    assert_true(check.seen < check.n);
    assert_change(check.changes[check.seen++], change);
    return check.seen == check.enough;
}

static void versions_check(void)
{
    struct random *random = &story.random;
    unsigned key = (unsigned)random_below(random, STORY_KEYS);
    uint64_t before = 1 + random_below(random, period.journal.writer.place.revision + 1);
    check.n = check.seen = 0;
    check.enough = random_below(random, 3) == 0 ? SIZE_MAX : 1;
    for (size_t i = story.n_changes; i > 0; i--) {
        const struct story_change *change = &story.changes[i - 1];
        if (change->key == key && change->revision < before && !replaced(i - 1) &&
            change->revision > volume_series_begin(&period.journal)) {
            check.changes[check.n++] = change;
        }
    }
    char text[40];
    size_t length = story_key(key, text);
    assert_int_equal(
        volume_series_versions(&period.journal, text, length, before, change_seen, NULL), 0);
    assert_int_equal(check.seen, check.n < check.enough ? check.n : check.enough);
}

static int compare_changes(const void *a, const void *b)
{
    const struct story_change *x = *(const struct story_change *const *)a;
    const struct story_change *y = *(const struct story_change *const *)b;
    char left[40], right[40];
    story_key(x->key, left);
    story_key(y->key, right);
    return x->revision != y->revision ? (x->revision < y->revision ? -1 : 1) : strcmp(left, right);
}

static void changes_check(void)
{
    struct random *random = &story.random;
    char from[40], to[40], key[40];
    size_t from_len = story_key((unsigned)random_below(random, STORY_KEYS), from);
    size_t to_len = story_key((unsigned)random_below(random, STORY_KEYS), to);
    uint64_t begin = volume_series_begin(&period.journal);
    uint64_t after = begin + random_below(random, period.journal.writer.place.revision - begin + 1);
    check.n = check.seen = 0;
    check.enough = SIZE_MAX;
    for (size_t i = story.n_changes; i > 0 && story.changes[i - 1].revision > after; i--) {
        story_key(story.changes[i - 1].key, key);
        if (strcmp(key, from) >= 0 && strcmp(key, to) < 0 && !replaced(i - 1)) {
            check.changes[check.n++] = &story.changes[i - 1];
        }
    }
    qsort(check.changes, check.n, sizeof(check.changes[0]), compare_changes);
    assert_int_equal(volume_series_changes(&period.journal, from, from_len, to, to_len, after,
                                           change_seen, NULL),
                     0);
    assert_int_equal(check.seen, check.n);
}

/* ---- Stories ---- */

/* The index of the entry that has made the revision. */
static uint64_t entry_of(uint64_t revision)
{
    size_t i = 0;
    while (story.changes[i].revision != revision) {
        i++;
    }
    return (story.changes[i].time_ms - STORY_TIME_MS) / 1000;
}

static void begin_as(bool is_old, bool loses)
{
    story_open(&story, is_old, loses);
    snprintf(directory, sizeof(directory), "%s/history", temp_folder);
    options = (struct volume_series_options){.directory = directory,
                                             .bytes_max = 700 << 10,
                                             .age_ms_max = UINT64_MAX,
                                             .command_type = STORY_COMMAND_TYPE};
    volume_series_begin_again();
}

static void begin(void)
{
    begin_as(false, false);
}

static void end(void)
{
    period_list_close(&period);
    story_close(&story);
}

IN_FOLDER(it_answers_as_the_model_over_crashes)
{
    begin();
    while (story.last < 1500) {
        story_go_on(&story);
        volume_series_feed();
        switch (random_below(&story.random, 24)) {
        case 0:
            crash();
            volume_series_feed();
            break;
        case 1:
            assert_int_equal(volume_series_sync(&period.journal), 0);
            synced();
            break;
        case 2:
            trim(STORY_TIME_MS);
            break;
        default:
            versions_check();
            changes_check();
        }
    }
    assert_true(period.journal.n_volumes > 3);
    assert_true(volume_series_begin(&period.journal) > 0);
    end();
}

IN_FOLDER(lost_outcomes_of_puts_are_derived)
{
    begin_as(false, true);
    period.journal.options.bytes_max = UINT64_MAX;
    while (period.journal.n_volumes < 3) {
        story_go_on(&story);
        volume_series_feed();
        versions_check();
        changes_check();
    }
    end();
}

/* Volumes of earlier builds do not tell everything. Their rows lead to the entries themselves, behind
 * the outcomes. */
IN_FOLDER(it_reads_what_earlier_builds_have_written)
{
    begin_as(true, false);
    while (period.journal.n_volumes < 2) {
        story_go_on(&story);
        volume_series_feed();
    }
    struct rows *rows = &period.journal.writer.rows;
    while (rows->n == 0) {
        story_go_on(&story);
        volume_series_feed();
    }
    for (size_t i = 0; i < rows->n; i++) {
        const struct log_entry *outcome = &story.outcomes[entry_of(rows->rows[i].revision)];
        rows->rows[i].position += outcome->bytes > 0 ? log_group_bytes(outcome->bytes) : 0;
    }
    for (unsigned i = 0; i < 100; i++) {
        versions_check();
        changes_check();
    }
    end();
}

/* The next volume has not begun, and the directory of the last one is cut off. */
IN_FOLDER(a_crash_while_a_volume_is_finished_loses_none_of_its_entries)
{
    char path[600];
    begin();
    while (period.journal.n_volumes < 2) {
        story_go_on(&story);
        volume_series_feed();
    }
    const struct volume last = period.journal.volumes[1];
    volume_path(period.journal.writer.volume.number, path);
    period_list_close(&period);
    assert_int_equal(unlink(path), 0);
    volume_path(last.number, path);
    uint64_t cut = random_below(&story.random, last.bytes - last.entries_end);
    assert_int_equal(truncate(path, (off_t)(last.entries_end + cut)), 0);
    volume_series_begin_again();
    assert_int_equal(period.journal.writer.place.index, last.last_index);
    volume_series_feed();
    for (unsigned i = 0; i < 100; i++) {
        versions_check();
        changes_check();
    }
    end();
}

IN_FOLDER(it_begins_anew_where_it_is_told)
{
    begin();
    for (unsigned i = 0; i < 100; i++) {
        story_go_on(&story);
    }
    struct tiers_position position;
    tiers_position_applied(story.tiers, &position);
    volume_series_feed();
    const struct history_place place = {.index = position.index, .revision = position.revision};
    assert_int_equal(volume_series_restart(&period.journal, &place), 0);
    assert_int_equal(volume_series_begin(&period.journal), position.revision);
    for (unsigned i = 0; i < 100; i++) {
        story_go_on(&story);
        volume_series_feed(); /* Compares the revisions: the cluster must be the same */
        versions_check();
        changes_check();
    }
    end();
}

static void replaced_note(void *context, const struct tiers_record *by, uint64_t revision,
                          const struct tiers_record *record, bool is_durable)
{
    const bool is_evicted = is_durable && revision % 2 == 0;
    assert_true(replaced_add(context, NULL, story.last, by, revision, is_evicted ? NULL : record,
                             is_durable));
}

/* Adds an entry as the history's thread does. The engine flushes it only afterwards. */
static void entry_add_with_replaced(void)
{
    struct replaced_list list = {0};
    _Atomic uint64_t n_read = 0;
    tiers_flush_limit(story.tiers, story.last + 1);
    tiers_apply_observe_replaced(story.tiers, volume_series_begin(&period.journal), replaced_note,
                                 &list);
    story_go_on(&story);
    tiers_apply_observe_replaced(story.tiers, 0, NULL, NULL);
    period.tiers = story.tiers;
    assert_int_equal(replaced_save(&list, &period, STORY_TIME_MS, &n_read), 0);
    assert_int_equal(period.n_lost, 0);
    replaced_clear(&list);
    volume_series_feed();
    tiers_flush_limit(story.tiers, UINT64_MAX);
}

static int version_seen(void *context, const struct volume_series_change *change)
{
    struct story_change wanted = *check.changes[0];
    wanted.time_ms = change->entry.time_ms != 0 ? wanted.time_ms : 0; /* The engine knows none */
    assert_change(&wanted, change);
    return (int)++check.seen;
}

/* No version is taken for another one. None is missing that a change of the journal has replaced. */
static void version_at_check(unsigned key, uint64_t revision)
{
    const struct story_change *version = NULL;
    bool is_replaced = false;
    char text[40];
    for (size_t i = 0; i < story.n_changes && !is_replaced; i++) {
        const struct story_change *change = &story.changes[i];
        is_replaced = change->key == key && change->revision > revision;
        version = change->key == key && !is_replaced ? change : version;
    }
    check.changes[0] = version;
    check.seen = 0;
    assert_int_equal(
        period_versions(&period, text, story_key(key, text), revision + 1, 0, version_seen, NULL),
        0);
    if (version != NULL && !version->record->tombstone && is_replaced &&
        revision >= volume_series_begin(&period.journal)) {
        assert_int_equal(check.seen, 1);
    }
}

IN_FOLDER(every_revision_of_the_journal_can_be_read)
{
    begin();
    for (uint64_t begun = 0; story.last < 1200;) {
        entry_add_with_replaced();
        const struct history_place place = period.journal.writer.place;
        const uint64_t step = random_below(&story.random, 40);
        if (story.last % 500 ==
            100) { /* As after a state transfer: once from memory, once from the disk */
            assert_true(story.last == 100 || tiers_flush(story.tiers) == 0);
            assert_int_equal(period_restart(&period, &place), 0);
            assert_int_equal(volume_series_sync(&period.journal), 0);
            synced();
        } else if (step == 0) {
            crash();
            volume_series_feed();
        } else if (step < 5) {
            trim(STORY_TIME_MS);
            assert_in_range(period_bytes(&period), 0, options.bytes_max);
        }
        const bool has_moved = begun != volume_series_begin(&period.journal);
        begun = volume_series_begin(&period.journal);
        for (unsigned key = 0; key < STORY_KEYS && (has_moved || step == 5); key++) {
            version_at_check(key, begun);
            version_at_check(key, random_below(&story.random, place.revision + 1));
        }
    }
    end();
}

static void entries_add(unsigned n)
{
    while (n-- > 0) {
        entry_add_with_replaced();
    }
}

static void entries_skip(unsigned n)
{
    struct tiers_position position;
    while (n-- > 0) {
        story_go_on(&story);
    }
    tiers_position_applied(story.tiers, &position);
    const struct history_place place = {.index = position.index, .revision = position.revision};
    assert_int_equal(period_list_skip(&period, &place), 0);
    assert_int_equal(period_oldest(&period), position.revision + 1);
}

/* The first changes of the story can be read. */
static void changes_are_kept(size_t n)
{
    for (size_t i = 0; i < n; i++) {
        version_at_check(story.changes[i].key, story.changes[i].revision);
        assert_int_equal(check.seen, 1);
    }
}

IN_FOLDER(a_gap_costs_only_its_changes_and_hides_none_of_them)
{
    begin();
    while (period.journal.n_volumes < 2) {
        entries_add(1);
    }
    const size_t n_first = story.n_changes;
    for (unsigned gap = 0; gap < 2 * PERIODS_CLOSED_MAX; gap++) {
        entries_skip(3);
        entries_add(4);
        for (unsigned key = 0; key < STORY_KEYS; key++) {
            version_at_check(key, period.journal.writer.place.revision -
                                      random_below(&story.random, 20));
        }
    }
    assert_int_equal(volume_series_sync(&period.journal), 0);
    period_list_close(&period);
    volume_series_begin_again();
    changes_are_kept(n_first);

    /* The closed periods give way to newer changes, and at last their quiet keys age. */
    for (const uint64_t begun = period_oldest(&period); period_oldest(&period) == begun;) {
        entries_add(10);
        trim(STORY_TIME_MS);
        trim(STORY_TIME_MS);
        assert_in_range(period_list_bytes(&period), 0, options.bytes_max);
    }
    period_list_close(&period);
    options.age_ms_max = 1000;
    volume_series_begin_again();
    assert_non_null(period.older);
    trim(2 * STORY_TIME_MS);
    for (const struct period *closed = period.older; closed != NULL; closed = closed->older) {
        assert_int_equal(closed->journal.n_volumes, 0);
        assert_int_equal(version_store_bytes(&closed->replaced) + quiet_bytes(&closed->quiet), 0);
    }
    end();
}

/* The engine has flushed the entries, and has the replaced versions no more. */
IN_FOLDER(oldest_passes_a_lost_version_for_good)
{
    struct replaced_list list = {0};
    _Atomic uint64_t n_read = 0;
    begin();
    entries_skip(100);
    const uint64_t begun = volume_series_begin(&period.journal);
    const struct tiers_record *by =
        tiers_record_make("x", 1, "", 0, &(struct tiers_meta){.mod_revision = begun + 5}, NULL);
    assert_true(replaced_add(&list, NULL, story.last + 1, by, 1, NULL, true));
    period.tiers = story.tiers;
    assert_int_equal(replaced_save(&list, &period, STORY_TIME_MS, &n_read), 0);
    assert_int_equal(period.n_lost, 1);
    period_list_close(&period);
    volume_series_begin_again();
    assert_int_equal(period_oldest(&period), begun + 6);
    assert_int_equal(volume_series_begin(&period.journal), begun);
    tiers_record_release(by);
    replaced_clear(&list);
    end();
}

IN_FOLDER(a_lower_limit_keeps_what_fits_of_a_large_volume)
{
    begin();
    period.journal.writer.bytes_max = options.bytes_max + options.bytes_max / 4;
    while (period.journal.n_volumes == 0) {
        entry_add_with_replaced();
    }
    for (int start = 0; start < 2; start++) {
        period_list_close(&period);
        volume_series_begin_again();
        trim(STORY_TIME_MS);
        assert_in_range(volume_series_bytes(&period.journal), options.bytes_max / 4,
                        options.bytes_max);
        assert_in_range(period_bytes(&period), 0, options.bytes_max);
        for (unsigned key = 0; key < STORY_KEYS; key++) {
            version_at_check(key, volume_series_begin(&period.journal));
            versions_check();
            changes_check();
        }
    }
    end();
}

IN_FOLDER(what_is_too_old_goes)
{
    begin();
    period.journal.options.age_ms_max = 400 * 1000;
    period.journal.options.bytes_max = UINT64_MAX;
    for (unsigned i = 0; i < 1000; i++) {
        story_go_on(&story);
        volume_series_feed();
        trim(STORY_TIME_MS + 1000 * story.last);
    }
    const struct volume *oldest = &period.journal.volumes[0];
    assert_in_range(oldest->last_ms, STORY_TIME_MS + 600 * 1000, STORY_TIME_MS + 660 * 1000);
    end();
}

/* Offers a version of 1,000 random bytes that the last change has replaced. False: it was lost. */
static bool version_offer(const char *key, uint64_t now_ms)
{
    unsigned char value[1000];
    const uint64_t n_lost = period.n_lost;
    random_fill(&story.random, value, sizeof(value));
    const struct tiers_record *record = tiers_record_make(
        key, strlen(key), value, sizeof(value), &(struct tiers_meta){1, 1, 1, 0, 0}, NULL);
    const struct volume_series_change version = replaced_change(
        &(struct tiers_kept){
            .key = key, .key_len = strlen(key), .revision = 1, .until = period_end(&period)},
        record);
    assert_int_equal(period_keep_replaced(&period, &version), 0);
    assert_int_equal(replaced_keep_quiet(&period, &version, now_ms), 0);
    tiers_record_release(record);
    return period.n_lost == n_lost;
}

IN_FOLDER(a_flood_of_replaced_versions_costs_only_its_own)
{
    char key[32];
    begin();
    while (volume_series_bytes(&period.journal) < options.bytes_max / 8) {
        story_go_on(&story);
        volume_series_feed();
    }
    trim(STORY_TIME_MS);
    for (unsigned i = 0; i < 3 * options.bytes_max / 1000; i++) {
        snprintf(key, sizeof(key), "flood/%u", i);
        (void)version_offer(key, STORY_TIME_MS);
    }
    assert_false(version_offer("flood/last", STORY_TIME_MS));
    assert_true(version_offer("other/key", STORY_TIME_MS));
    assert_int_equal(period_sync(&period), 0);
    trim(STORY_TIME_MS);
    assert_int_equal(volume_series_begin(&period.journal), 0);
    assert_int_equal(period_oldest(&period), period_end(&period) + 1);
    /* The replaced versions, and an eighth for quiet keys */
    assert_in_range(period_bytes(&period) - volume_series_bytes(&period.journal), 0,
                    options.bytes_max / 8 * 9);
    changes_check();

    /* Later the flood makes room for the next mistake. */
    trim(STORY_TIME_MS + 660000);
    assert_true(version_offer("flood/later", STORY_TIME_MS + 660000));
    assert_int_equal(period_sync(&period), 0);
    end();
}

/* No disk has that much, so the room depends on the reusable bytes alone. */
IN_FOLDER(it_has_room_when_writes_have)
{
    const uint64_t plenty = UINT64_C(1) << 56;
    begin();
    period.journal.options.free_bytes_min = plenty;
    assert_int_equal(keeper_trim_one(&period, STORY_TIME_MS), -ENOSPC);
    period.journal.reusable_bytes = 2 * plenty;
    trim(STORY_TIME_MS);
    period.journal.options.log_free_bytes_min = plenty;
    assert_int_equal(keeper_trim_one(&period, STORY_TIME_MS), -ENOSPC);
    end();
}

IN_FOLDER(it_gives_way_on_a_full_disk_only_as_far_as_it_is_told)
{
    begin();
    while (period.journal.n_volumes < 3) {
        entries_add(1);
    }
    period.journal.options.free_bytes_min = UINT64_C(1) << 56;
    period.least_bytes = period_bytes(&period) - 1;
    trim(STORY_TIME_MS);
    assert_int_equal(keeper_trim_one(&period, STORY_TIME_MS), -ENOSPC);
    assert_int_equal(period.journal.n_volumes, 2);
    assert_int_equal(period_oldest(&period),
                     period_end(&period) + 1); /* No replaced version was kept */
    end();
}

static bool existed(const struct history_change *change)
{
    char key[40];
    for (size_t i = story.n_changes; i > 0; i--) {
        const struct story_change *earlier = &story.changes[i - 1];
        if (earlier->revision < change->revision &&
            story_key(earlier->key, key) == change->key_len &&
            memcmp(key, change->key, change->key_len) == 0) {
            return !earlier->record->tombstone;
        }
    }
    return false;
}

IN_FOLDER(it_tells_whether_a_key_existed_although_a_command_has_changed_it_twice)
{
    begin();
    period.journal.options.bytes_max = UINT64_MAX;
    for (size_t n_hidden = 0; n_hidden == 0;) { /* Until the last change alone would mislead */
        struct history_changes found = {.after = period.journal.writer.place.revision,
                                        .bytes_max = SIZE_MAX};
        for (unsigned i = 0; i < 200; i++) {
            assert_true(story.last + 1 < STORY_ENTRIES_MAX);
            story_go_on(&story);
            volume_series_feed();
        }
        assert_int_equal(history_changes_find(&period, &found, UINT64_MAX), 0);
        for (size_t i = 0; i < found.n; i++) {
            const struct history_change *change = &found.changes[i];
            assert_int_equal(change->existed, existed(change));
            n_hidden += change->existed != (change->deleted || change->created != change->revision);
        }
        history_changes_free(&found);
    }
    end();
}

/* Changes a byte of the volume. */
static void damage(uint64_t number, off_t offset)
{
    char path[600];
    unsigned char byte;
    volume_path(number, path);
    int fd = open(path, O_RDWR | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(pread(fd, &byte, 1, offset), 1);
    byte ^= 1;
    assert_int_equal(pwrite(fd, &byte, 1, offset), 1);
    close(fd);
}

static int count(void *context, const struct volume_series_change *change)
{
    (void)change;
    ++*(size_t *)context;
    return 0;
}

IN_FOLDER(damage_is_found)
{
    begin();
    while (period.journal.n_volumes < 4) {
        story_go_on(&story);
        volume_series_feed();
    }
    const struct volume *volume = &period.journal.volumes[1];
    size_t n = 0;
    size_t n_found = 0;
    size_t n_missed = 0; /* Outcomes, and entries without a key: they are not read */
    for (off_t at = 4096; at < (off_t)(volume->filter * 4096); at += 1000) {
        damage(volume->number, at);
        int error = volume_series_changes(&period.journal, "", 0, NULL, 0, 0, count, &n);
        assert_true(error == 0 || error == -EBADMSG);
        n_found += error != 0;
        n_missed += error == 0 && at < (off_t)volume->entries_end;
        damage(volume->number, at);
        period.journal.reader.volume = 0;
    }
    assert_true(n_found > 5 * n_missed);
    /* One whose last block is damaged stays at the next start, to be repaired. */
    uint64_t begin = volume_series_begin(&period.journal);
    damage(volume->number, (off_t)volume->bytes - 1);
    period_list_close(&period);
    volume_series_begin_again();
    assert_int_equal(volume_series_begin(&period.journal), begin);
    assert_int_equal(period.journal.n_volumes, 4);
    assert_int_equal(period.journal.volumes[1].health, VOLUME_DAMAGED);
    end();
}

/* ---- Wide ranges ---- */

static void begin_with_large_volumes(void)
{
    begin();
    period_list_close(&period);
    options.bytes_max = 1u << 30;
    volume_series_begin_again();
}

IN_FOLDER(large_volumes_answer_as_the_model)
{
    begin_with_large_volumes();
    while (story.last < 1200) {
        story_go_on(&story);
        volume_series_feed();
        if (story.last % 550 == 0) {
            assert_int_equal(volume_series_finish(&period.journal), 0);
        }
    }
    for (unsigned i = 0; i < 200 && (i < 40 || !period.journal.volumes[0].has_starts); i++) {
        changes_check();
    }
    assert_true(period.journal.volumes[0].has_starts);
    end();
}

static uint64_t bytes_read(void)
{
    char line[64];
    FILE *file = fopen("/proc/thread-self/io", "re");
    if (file == NULL) {
        skip();
    }
    assert_non_null(fgets(line, sizeof(line), file));
    fclose(file);
    return strtoull(line + strlen("rchar:"), NULL, 10);
}

/* Entries of 100 puts, for the keys from `first` on. */
static void puts_tell(unsigned n_entries, unsigned first, unsigned n_keys, size_t value_len)
{
    static char keys[100][40], values[100][1000];
    struct command_op ops[100];
    for (unsigned entry = 0; entry < n_entries; entry++) {
        for (unsigned i = 0; i < 100; i++) {
            random_fill(&story.random, values[i], value_len);
            ops[i] = (struct command_op){.type = COMMAND_OP_PUT,
                                         .key = keys[i],
                                         .key_len = story_key(first + i % n_keys, keys[i]),
                                         .value = values[i],
                                         .value_len = value_len};
        }
        story_tell(&story, COMMAND_WRITE, ops, 100, 1);
    }
    volume_series_feed();
}

/* Looks for the changes of `check`. Returns the bytes that were read. */
static uint64_t portion_bytes(const char *from, size_t from_len, const char *to, size_t to_len,
                              uint64_t after)
{
    const uint64_t before = bytes_read();
    check.seen = 0;
    assert_int_equal(volume_series_changes(&period.journal, from, from_len, to, to_len, after,
                                           change_seen, NULL),
                     0);
    assert_int_equal(check.seen, check.n);
    return bytes_read() - before;
}

IN_FOLDER(a_portion_reads_only_a_small_part_of_its_volume)
{
    begin_with_large_volumes();
    puts_tell(550, 0, STORY_KEYS, 1);
    assert_int_equal(volume_series_finish(&period.journal), 0);
    const struct tree *tree = &period.journal.volumes[0].tree;
    check.n = check.enough = 100;
    for (size_t first = 0; first < 50000; first += 4321) {
        for (size_t i = 0; i < check.n; i++) {
            check.changes[i] = &story.changes[first + i];
        }
        const uint64_t bytes = portion_bytes("", 0, NULL, 0, check.changes[0]->revision - 1);
        assert_true(first == 0 || bytes < (tree->leaves_end - tree->leaves) * BLOCK_BYTES / 4);
    }
    end();
}

IN_FOLDER(a_range_that_has_become_quiet_does_not_read_the_entries_of_others)
{
    char key[41] = "";
    const size_t key_len = story_key(0, key);
    begin_with_large_volumes();
    puts_tell(50, 0, 1, 1);
    const uint64_t after = period.journal.writer.place.revision;
    puts_tell(50, 1, 1, 1000);
    puts_tell(1, 0, 1, 1);
    assert_int_equal(volume_series_finish(&period.journal), 0);
    check.enough = SIZE_MAX;
    for (check.n = 0; check.n < 100; check.n++) {
        check.changes[check.n] = &story.changes[story.n_changes - 100 + check.n];
    }
    assert_in_range(portion_bytes(key, key_len, key, key_len + 1, after), 0, 2u << 20);
    end();
}

IN_FOLDER(a_narrow_range_is_found_among_many_rows_in_memory)
{
    char key[41] = "";
    const size_t key_len = story_key(0, key);
    begin_with_large_volumes();
    puts_tell(1, 0, 1, 1);
    const size_t first = story.n_changes - 40;
    puts_tell(50, 1, 1, 1);
    puts_tell(1, 0, 1, 1);
    assert_int_equal(period.journal.n_volumes, 0);
    check.enough = SIZE_MAX;
    for (check.n = 0; check.n < 140; check.n++) {
        check.changes[check.n] =
            &story.changes[check.n < 40 ? first + check.n : story.n_changes - 140 + check.n];
    }
    (void)portion_bytes(key, key_len, key, key_len + 1, check.changes[0]->revision - 1);
    assert_int_equal(period.journal.writer.rows.n_seen, period.journal.writer.rows.n);
    end();
}
