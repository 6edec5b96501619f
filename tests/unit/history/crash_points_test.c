/* The history's files, ended at each of their changes by a kill, by a power cut, and by one after the other. What it
 * has called durable stays, what it has removed stays away, and it has each version that it promises. */
#include "lib/test.h"

#include "history/history.h"
#include "history/period_list.h"
#include "history/upkeep/repair.h"
#include "history/versions/replaced.h"
#include "lib/faults/crash_points.h"
#include "lib/random.h"
#include "lib/shared_dictionary.h"
#include "state/command/packed_put.h"
#include "unit/history/keeper.h"

#include <ctype.h>
#include <string.h>
#include <sys/mman.h>

/* A letter is an entry, and a revision: a put of that key. B is busy, and its large values crowd the version store of the
 * quiet keys, which then moves. Entries before the colon are older than the history's age.
 *   .  sync    |  finish the volume    ~  trim    <  trim all volumes    !  begin anew
 *   /  cut the oldest volume    _  go on after a gap
 *   (  trim all volumes, and pause before they are handed over    )  go on until they are handed over */
static const char script[] = "ab|ac|:Bb.c|~aaB<c.BaB<~Bcb|/b.a|c|(a)b.~_c.!";

#define AGE_MS     1000000
#define NOW_MS     (10 * AGE_MS)
#define BUSY       'B'
#define BUSY_BYTES 8000
/* The other keys have packed puts, whose values begin with the dictionary. */
#define DICTIONARY_BYTES 100

/* What the history has said. It outlasts the processes. */
static struct promise {
    uint64_t durable, begin;
    uint64_t closed_period_begin; /* Of the journal before the gap; 0: that is yet to come */
    bool forgets, has_forgotten;  /* All versions, as it begins anew */
    bool has_moved;               /* The quiet version store */
    bool has_cut;
} * promised;

static struct period period;
static struct inventory inventory;
static char keys[sizeof(script) + 1]; /* By revision */
static uint64_t last_old;

static uint64_t present(void)
{
    return period.journal.writer.place.revision;
}

static struct command_op put_of(uint64_t revision)
{
    static char value[BUSY_BYTES];
    const size_t bytes = keys[revision] == BUSY ? BUSY_BYTES : 700;
    random_mix_fill(revision, value, bytes);
    if (keys[revision] != BUSY) {
        random_text(1 + revision, value, bytes);
        random_text(0, value, DICTIONARY_BYTES);
    }
    return (struct command_op){.type = COMMAND_OP_PUT,
                               .key = &keys[revision],
                               .key_len = 1,
                               .value = value,
                               .value_len = bytes};
}

/* The next revision of the same key in that direction; 0: there is none up to the present. */
static uint64_t neighbour(uint64_t revision, int step)
{
    uint64_t other = revision;
    do {
        other += (uint64_t)step;
    } while (other > 0 && other <= present() && keys[other] != keys[revision]);
    return other <= present() ? other : 0;
}

/* ---- Checking ---- */

static int version_note(void *context, const struct volume_series_change *version)
{
    const struct command_op *op = &version->entry.op;
    const struct command_op put = put_of(version->revision);
    const bool is_right = *(const char *)version->key == keys[version->revision] &&
                          op->value_len == put.value_len &&
                          memcmp(op->value, put.value, put.value_len) == 0;
    *(uint64_t *)context |= UINT64_C(1) << version->revision;
    return is_right ? 0 : -1;
}

static bool has_authorship(uint64_t revision)
{
    struct history_query query = {.key = &keys[revision], .key_len = 1, .before = revision + 1};
    return history_authorship_add(&period, &query) == 0 &&
           query.versions.later.revision == revision;
}

static bool knows_deletes(void)
{
    struct history_changes changes = {.kind = HISTORY_DELETES};
    return history_changes_find(&period, &changes, UINT64_MAX) == 0 &&
           changes.upto >= (promised->closed_period_begin != 0
                                ? promised->closed_period_begin
                                : volume_series_begin(&period.journal));
}

static bool version_is_as_promised(uint64_t revision)
{
    const uint64_t begin = volume_series_begin(&period.journal), until = neighbour(revision, 1);
    uint64_t found = 0, replaced = 0, place = UINT64_MAX;
    MUST(period_versions(&period, &keys[revision], 1, present() + 1, PERIOD_WITH_GAPS, version_note,
                         &found) == 0);
    MUST(version_store_find(&period.replaced, &keys[revision], 1, revision + 1, &place,
                            version_note, &replaced) >= 0);
    if (promised->forgets) {
        return !promised->has_forgotten || found == 0;
    }
    MUST((found >> revision & 1) != 0 || promised->closed_period_begin == 0 ||
         revision <= promised->closed_period_begin);
    MUST((found >> revision & 1) != 0 || until != 0 || has_authorship(revision));
    const bool is_quiet = keys[revision] != BUSY && until > last_old;
    MUST((found >> revision & 1) != 0 || (revision <= begin && !is_quiet));
    MUST((replaced >> revision & 1) != 0 || revision > begin || until <= begin);
    return true;
}

static bool promises_hold(void)
{
    MUST(present() >= promised->durable && present() == period.journal.writer.place.index);
    MUST(volume_series_begin(&period.journal) >= promised->begin && !period.journal.has_lost);
    MUST(promised->forgets || knows_deletes());
    for (uint64_t revision = 1; revision <= present(); revision++) {
        MUST(version_is_as_promised(revision));
    }
    return true;
}

static void promises_note(void)
{
    promised->durable = period.journal.writer.synced;
    promised->begin = volume_series_begin(&period.journal);
    promised->has_moved |= period.quiet.kept == &period.quiet.stores[1];
}

/* ---- Working, as the history's thread does ---- */

static bool key_find(void *context, const void *key, size_t key_len, struct tiers_meta *ret_meta)
{
    *ret_meta = (struct tiers_meta){.version = 1000};
    return *(const char *)key == BUSY;
}

static const struct tiers_record *record_of(uint64_t revision)
{
    const struct command_op put = put_of(revision);
    return tiers_record_make(put.key, 1, put.value, put.value_len,
                             &(struct tiers_meta){.mod_revision = revision}, NULL);
}

static int replaced_keep(uint64_t revision, uint64_t before)
{
    const struct tiers_record *by = record_of(revision), *record = record_of(before);
    struct replaced_list list = {0};
    _Atomic uint64_t n_read = 0;
    const int error = replaced_add(&list, NULL, revision, by, before, record, false)
                          ? replaced_save(&list, &period, NOW_MS, &n_read)
                          : -1;
    replaced_clear(&list);
    tiers_record_release(by);
    tiers_record_release(record);
    return error;
}

static int entry_add(uint64_t revision)
{
    static unsigned char command[BUSY_BYTES + 256], bytes[BUSY_BYTES + 512];
    const uint64_t before = neighbour(revision, -1);
    const int error = before != 0 ? replaced_keep(revision, before) : 0;
    const struct command_op put = put_of(revision);
    struct command_entry_writer writer;
    command_encode(COMMAND_WRITE, &put, 1, revision <= last_old ? AGE_MS : NOW_MS, command);
    command_entry_begin(&writer, bytes);
    const size_t command_bytes = command_size(COMMAND_WRITE, &put, 1);
    if (keys[revision] == BUSY) {
        command_entry_add(&writer, command, command_bytes);
    } else {
        struct tiers_shared *shared = shared_dictionary_new(put.value, DICTIONARY_BYTES);
        struct command_frames *frames = command_frames_make(shared, command, command_bytes);
        assert_non_null(frames);
        command_entry_add_packed(&writer, command, command_bytes, frames);
        writer_dictionary_set(&period.journal.writer, tiers_shared_dictionary(shared));
        free(frames);
        tiers_shared_release(shared);
    }
    const struct log_entry entry = {
        .type = 1, .payload = bytes, .bytes = (size_t)(writer.next - bytes)};
    command_entry_end(&writer);
    return error == 0 ? volume_series_add_puts(&period.journal, &entry) : error;
}

/* As if the volume had been written under a higher limit. */
static int oldest_cut(void)
{
    const uint64_t usual = period.journal.writer.bytes_max;
    int error =
        version_store_sync(&period.replaced, true); /* Or that would take what the cut frees */
    period.journal.writer.bytes_max = BUSY_BYTES / 8;
    period.other_bytes = period.journal.options.bytes_max - period_bytes(&period) + 1;
    if (error == 0) {
        error = keeper_trim_one(&period, NOW_MS);
    }
    period.journal.writer.bytes_max = usual;
    period.other_bytes = 0;
    promised->has_cut |= period.journal.n_volumes > 0;
    return error;
}

/* As if other periods had taken all room. */
static int all_trim(void)
{
    int error = period.journal.writer.rows.n > 0 ? volume_series_finish(&period.journal) : 0;
    period.other_bytes = period.journal.options.bytes_max;
    if (error == 0) {
        error = keeper_trim_one(&period, NOW_MS);
    }
    period.other_bytes = 0;
    return error;
}

/* Trims as all_trim does, in the smallest steps, until the retirement has come that far. */
static int partly_trim(bool hands_over)
{
    uint64_t wanted;
    int result;
    period.other_bytes = period.journal.options.bytes_max;
    do {
        result = period_trim(&period, NOW_MS, UINT64_MAX, 0, &wanted);
    } while (result == STEP_PAUSED &&
             (hands_over ? period.handed_over : period.retiring_upto) == 0);
    period.other_bytes = 0;
    return result < 0 ? result : 0;
}

static int step_take(char step)
{
    const struct history_place place = period.journal.writer.place;
    switch (step) {
    case ':':
        return 0;
    case '.':
        return volume_series_sync(&period.journal);
    case '|':
        return period.journal.writer.rows.n > 0 ? volume_series_finish(&period.journal) : 0;
    case '~':
        return keeper_trim_one(&period, NOW_MS);
    case '<':
        return all_trim();
    case '(':
    case ')':
        return partly_trim(step == ')');
    case '/':
        return oldest_cut();
    case '_':
        promised->closed_period_begin = promised->closed_period_begin != 0
                                            ? promised->closed_period_begin
                                            : volume_series_begin(&period.journal);
        return period_list_skip(&period, &place);
    case '!':
        promised->forgets = true;
        const int error = period_list_restart(&period, &place);
        promised->has_forgotten = error == 0;
        return error;
    default:
        return entry_add(present() + 1);
    }
}

/* Opens the history, checks it, and follows the script from its last entry on, for so many steps. */
static bool live(size_t n_steps)
{
    const struct volume_series_options options = {.directory = crash_story_path("history"),
                                                  .bytes_max = 384 << 10,
                                                  .age_ms_max = AGE_MS,
                                                  .command_type = 1,
                                                  .inventory = &inventory};
    struct history_repair repair = {0};
    bool good = history_repair_open(&repair, &period, &options) == 0 && repair.damages_total == 0;
    if (good && present() == 0 && period.older != NULL) {
        good = period_restart(&period, &period.older->journal.writer.place) == 0;
    }
    good = good && promises_hold();
    const char *step = script;
    period.quiet.find = key_find;
    for (uint64_t n = 0; good && n < present(); step++) {
        n += isalpha((unsigned char)*step) != 0;
    }
    for (size_t n = 0; good; n++) {
        promises_note();
        if (n == n_steps || *step == '\0') {
            break;
        }
        good = step_take(*step++) == 0 && inventory_store(&inventory, &period) == 0;
    }
    good = good && (n_steps == 0 || promises_hold());
    period_list_close(&period);
    return good;
}

/* ---- The story ---- */

static void reset(void *context)
{
    *promised = (struct promise){0};
}

static bool run(void *context)
{
    return live(sizeof(script));
}

static bool restarts(void *context, bool works)
{
    return live(works ? 4 : 0);
}

static bool proves(void *context, bool complete)
{
    MUST(!complete || (promised->has_moved && promised->has_cut));
    return live(4);
}

TEST(no_crash_loses_a_version_or_brings_one_back)
{
    uint64_t n = 0;
    for (const char *step = script; *step != '\0'; step++) {
        last_old = *step == ':' ? n : last_old;
        if (isalpha((unsigned char)*step)) {
            keys[++n] = *step;
        }
    }
    promised =
        mmap(NULL, sizeof(*promised), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_true(promised != MAP_FAILED);
    crash_story_assert(
        (struct crash_story){.reset = reset, .run = run, .restarts = restarts, .proves = proves},
        100);
}
