/* The history's files, ended at each of their changes by a kill, by a power cut, and by one after the other. What it
 * has called durable stays, what it has removed stays away, and it has each version that it promises. */
#include "lib/test.h"

#include "cluster/history/eras.h"
#include "cluster/history/healing.h"
#include "cluster/history/history.h"
#include "cluster/history/replaced.h"
#include "lib/faults/crash_points.h"
#include "lib/random.h"

#include <ctype.h>
#include <string.h>
#include <sys/mman.h>

/* A letter is an entry, and a revision: a put of that key. B is busy, and its large values crowd the shelf of the
 * quiet keys, which then moves. Entries before the colon are older than the history's age.
 *   .  sync    |  finish the volume    ~  trim    <  trim all volumes    !  begin anew
 *   /  cut the oldest volume    _  go on after a gap */
static const char script[] = "ab|ac|:Bb.c|~aaB<c.BaB<~Bcb|/b._c.!";

#define AGE_MS     1000000
#define NOW_MS     (10 * AGE_MS)
#define BUSY       'B'
#define BUSY_BYTES 8000

/* What the history has said. It outlasts the processes. */
static struct promise {
    uint64_t durable, begin;
    uint64_t era_begin;          /* Of the archive before the gap; 0: that is yet to come */
    bool forgets, has_forgotten; /* All versions, as it begins anew */
    bool has_moved;              /* The quiet shelf */
    bool has_cut;
} * promised;

static struct past past;
static struct inventory inventory;
static char keys[sizeof(script) + 1]; /* By revision */
static uint64_t last_old;

static uint64_t present(void)
{
    return past.archive.writer.place.revision;
}

static struct command_op put_of(uint64_t revision)
{
    static char value[BUSY_BYTES];
    const size_t bytes = keys[revision] == BUSY ? BUSY_BYTES : 700;
    random_mix_fill(revision, value, bytes);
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

static int version_note(void *context, const struct archive_change *version)
{
    const struct command_op *op = &version->entry.op;
    const struct command_op put = put_of(version->revision);
    const bool is_right = *(const char *)version->key == keys[version->revision] &&
                          op->value_len == put.value_len &&
                          memcmp(op->value, put.value, put.value_len) == 0;
    *(uint64_t *)context |= UINT64_C(1) << version->revision;
    return is_right ? 0 : -1;
}

static bool has_origin(uint64_t revision)
{
    struct history_query query = {.key = &keys[revision], .key_len = 1, .before = revision + 1};
    return history_origins_add(&past, &query) == 0 && query.versions.later.revision == revision;
}

static bool knows_deletes(void)
{
    struct history_changes changes = {.deletes_only = true};
    return history_changes_find(&past, &changes, UINT64_MAX) == 0 &&
           changes.upto >=
               (promised->era_begin != 0 ? promised->era_begin : archive_begin(&past.archive));
}

static bool version_is_as_promised(uint64_t revision)
{
    const uint64_t begin = archive_begin(&past.archive), until = neighbour(revision, 1);
    uint64_t found = 0, replaced = 0, place = UINT64_MAX;
    MUST(past_versions(&past, &keys[revision], 1, present() + 1, true, version_note, &found) == 0);
    MUST(shelf_find(&past.replaced, &keys[revision], 1, revision + 1, &place, version_note,
                    &replaced) >= 0);
    if (promised->forgets) {
        return !promised->has_forgotten || found == 0;
    }
    MUST((found >> revision & 1) != 0 || promised->era_begin == 0 ||
         revision <= promised->era_begin);
    MUST((found >> revision & 1) != 0 || until != 0 || has_origin(revision));
    const bool is_quiet = keys[revision] != BUSY && until > last_old;
    MUST((found >> revision & 1) != 0 || (revision <= begin && !is_quiet));
    MUST((replaced >> revision & 1) != 0 || revision > begin || until <= begin);
    return true;
}

static bool promises_hold(void)
{
    MUST(present() >= promised->durable && present() == past.archive.writer.place.index);
    MUST(archive_begin(&past.archive) >= promised->begin && !past.archive.has_lost);
    MUST(promised->forgets || knows_deletes());
    for (uint64_t revision = 1; revision <= present(); revision++) {
        MUST(version_is_as_promised(revision));
    }
    return true;
}

static void promises_note(void)
{
    promised->durable = past.archive.writer.synced;
    promised->begin = archive_begin(&past.archive);
    promised->has_moved |= past.quiet.kept == &past.quiet.shelves[1];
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
                          ? replaced_save(&list, &past, NOW_MS, &n_read)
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
    command_entry_add(&writer, command, command_size(COMMAND_WRITE, &put, 1));
    const struct log_entry entry = {
        .type = 1, .payload = bytes, .bytes = (size_t)(writer.next - bytes)};
    command_entry_end(&writer);
    return error == 0 ? archive_add_puts(&past.archive, &entry) : error;
}

/* As if the volume had been written under a higher limit. */
static int oldest_cut(void)
{
    const uint64_t usual = past.archive.writer.bytes_max;
    uint64_t wanted;
    int error = shelf_sync(&past.replaced, true); /* Or that would take what the cut frees */
    past.archive.writer.bytes_max = BUSY_BYTES / 8;
    past.other_bytes = past.archive.options.bytes_max - past_bytes(&past) + 1;
    error = error == 0 ? past_trim(&past, NOW_MS, UINT64_MAX, &wanted) : error;
    past.archive.writer.bytes_max = usual;
    past.other_bytes = 0;
    promised->has_cut |= past.archive.n_volumes > 0;
    return error;
}

/* As if other pasts had taken all room. */
static int all_trim(void)
{
    uint64_t wanted;
    int error = past.archive.writer.rows.n > 0 ? archive_finish(&past.archive) : 0;
    past.other_bytes = past.archive.options.bytes_max;
    error = error == 0 ? past_trim(&past, NOW_MS, UINT64_MAX, &wanted) : error;
    past.other_bytes = 0;
    return error;
}

static int step_take(char step)
{
    const struct history_place place = past.archive.writer.place;
    uint64_t wanted;
    switch (step) {
    case ':':
        return 0;
    case '.':
        return archive_sync(&past.archive);
    case '|':
        return past.archive.writer.rows.n > 0 ? archive_finish(&past.archive) : 0;
    case '~':
        return past_trim(&past, NOW_MS, UINT64_MAX, &wanted);
    case '<':
        return all_trim();
    case '/':
        return oldest_cut();
    case '_':
        promised->era_begin =
            promised->era_begin != 0 ? promised->era_begin : archive_begin(&past.archive);
        return eras_skip(&past, &place);
    case '!':
        promised->forgets = true;
        const int error = eras_restart(&past, &place);
        promised->has_forgotten = error == 0;
        return error;
    default:
        return entry_add(present() + 1);
    }
}

/* Opens the history, checks it, and follows the script from its last entry on, for so many steps. */
static bool live(size_t n_steps)
{
    const struct archive_options options = {.directory = crash_story_path("history"),
                                            .bytes_max = 384 << 10,
                                            .age_ms_max = AGE_MS,
                                            .command_type = 1,
                                            .inventory = &inventory};
    struct healing healing = {0};
    bool good = healing_open(&healing, &past, &options) == 0 && healing.damages_total == 0;
    if (good && present() == 0 && past.older != NULL) {
        good = past_restart(&past, &past.older->archive.writer.place) == 0;
    }
    good = good && promises_hold();
    const char *step = script;
    past.quiet.find = key_find;
    for (uint64_t n = 0; good && n < present(); step++) {
        n += isalpha((unsigned char)*step) != 0;
    }
    for (size_t n = 0; good; n++) {
        promises_note();
        if (n == n_steps || *step == '\0') {
            break;
        }
        good = step_take(*step++) == 0 && inventory_store(&inventory, &past) == 0;
    }
    good = good && (n_steps == 0 || promises_hold());
    eras_close(&past);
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

static void no_crash_loses_a_version_or_brings_one_back(void **unused)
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_crash_loses_a_version_or_brings_one_back)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
