/* Scenarios for the tests of crashes and of failing disks, and what must hold after each.
 *
 * The log is a function: group i is the same whoever applies it, and the state at any index can be
 * imagined without an engine. A scenario starts from a copy of a prepared state, which has keys in
 * all tiers, applies the groups that follow and does its kind of background work, all on one thread
 * and by a clock of its own, so that each run makes the same operations in the same order.
 *
 * Where the index has only runs, each third key keeps the version of the prepared state when that is replaced.
 *
 * Nothing here asserts through cmocka: it runs in child processes, which answer by exit status and
 * the text of the report.
 */
#ifndef TIERKV_TESTS_TIERS_CRASH_SCENARIO_H
#define TIERKV_TESTS_TIERS_CRASH_SCENARIO_H

#include "engine_fixture.h"

#include "lib/faults/crash_points.h"
#include "lib/folder_copy.h"
#include "lib/random.h"

#include "fetcher/fetcher.h"
#include "fetcher/fill.h"
#include "mover/compact.h"
#include "mover/private.h"
#include "tiers/defragment.h"
#include "tiers/kept.h"
#include "tiers/purge.h"
#include "unit/tiers/old_formats.h"
#include "unit/tiers/warm/census.h"
#include "unit/tiers/warm/rows_index.h"
#include "uring/uring.h"
#include "warm/lmdb/scrub.h"
#include "warm/merge.h"
#include "warm/private.h"
#include "warm/sweep.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <malloc.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include <xxhash.h>

#define SCENARIO_KEYS         150
#define SCENARIO_MAP_BYTES    (1u << 20)
#define SCENARIO_BASE         120                 /* The index of the prepared state */
#define SCENARIO_PLAIN_LAST   (SCENARIO_BASE + 4) /* Text comes in frames after this index */
#define SCENARIO_STEPS_MAX    500
#define SCENARIO_SURVIVED_MAX 4096

enum scenario_kind {
    SCENARIO_OPENING,   /* A new state */
    SCENARIO_FLUSH,     /* Puts, overwrites and deletes of keys in all tiers */
    SCENARIO_DEMOTION,  /* New values beyond the warm tier's budget */
    SCENARIO_PROMOTION, /* Cold values that are read often. At the end, filling empties a segment */
    SCENARIO_PASSING,   /* Cold values pass through memory, and the closing engine lists them */
    SCENARIO_COMPACTION, /* Overwrites until segments are mostly dead. Some kept versions are released */
    SCENARIO_SCRUB,      /* A damaged record is found, and the rest of its segment saved */
    SCENARIO_COMPRESSION, /* Text: a dictionary, the sweep, demotion, then a shared dictionary */
    SCENARIO_PURGE,       /* The same, and then a purge of all keys */
    SCENARIO_ORDER,       /* Scattered values and kept versions are merged by key */
    SCENARIO_CONVERSION,  /* The formats are raised, and the old data is converted */
    SCENARIO_MINOR,       /* New runs are merged in short steps, and more come meanwhile */
    SCENARIO_MAJOR,       /* The same into the base, with large values */
    SCENARIO_MIGRATION,   /* The same for rows, without being asked to */
    SCENARIO_HOLES,       /* Free pages are given back, and used again */
    SCENARIO_PREPARE      /* How the prepared state is made */
};

/* Of the warm tier in the prepared state. The keys and values are the same. */
enum scenario_layout {
    SCENARIO_RUNS,
    SCENARIO_ROWS,  /* An earlier format, which the first commit leaves */
    SCENARIO_MIXED, /* Rows, a base, and runs with newer versions of their keys */
};

struct scenario {
    struct fixture *f; /* Its folder has the bases, work and graves */
    char base[TEMP_FOLDER_PATH_BYTES + 8];
    char work[TEMP_FOLDER_PATH_BYTES + 8];
    char graves[TEMP_FOLDER_PATH_BYTES + 8];
    enum scenario_layout layout; /* Of `base` */
    struct crash_report *report;
    struct model *model; /* Of a run */
    struct model *prepared;
    enum scenario_kind kind;
    bool failures;       /* Expected: errors are answers, not defects */
    size_t damaged;      /* The number of the key whose record on disk is; SIZE_MAX: none */
    size_t damaged_kept; /* The same for a key that the scenario replaces */
    uint64_t n_points;   /* Of an undisturbed run, and what they are */
    uint8_t kinds[CRASH_POINTS_MAX + 1];
    uint64_t
        survived[SCENARIO_SURVIVED_MAX]; /* Since the points were counted: see scenario_survive */
};

/* Ends a run that found a defect. */
[[noreturn]] __attribute__((format(printf, 2, 3))) static inline void
scenario_defect(const struct scenario *scenario, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(scenario->report->text, sizeof(scenario->report->text), format, arguments);
    va_end(arguments);
    _exit(1);
}

/* ---- The log ---- */

static inline uint64_t scenario_random(uint64_t index, uint64_t i)
{
    uint64_t state = index * 1000 + i;
    return random_mix(&state);
}

/* Each tenth key is long. Half of those differ only at their ends. */
static inline size_t scenario_key(size_t number, char *ret_key)
{
    static const int lengths[] = {512, 527, 1005, 2048};
    const size_t n = model_key_text(number % 20 == 3 ? 3 : number, ret_key);
    const int rest = lengths[number / 20 % 4] - (int)n;
    return number % 10 != 3 ? n : n + (size_t)sprintf(ret_key + n, "%0*zu", rest, number);
}

/* All values are short enough for packs. */
static bool scenario_is_packed;
/* The prepared state's values above this revision are text. */
static uint64_t scenario_text_revision = UINT64_MAX;

/* One mutation of a group. */
struct scenario_change {
    size_t number;
    bool deletes;
    uint32_t value_len;
};

static inline size_t scenario_changes(enum scenario_kind kind, uint64_t index)
{
    return kind == SCENARIO_COMPACTION ? 12
           : kind == SCENARIO_MINOR    ? 6
                                       : 1 + scenario_random(index, 0) % 4;
}

static inline struct scenario_change scenario_change(enum scenario_kind kind, uint64_t index,
                                                     uint64_t i)
{
    uint64_t random = scenario_random(index, i);
    struct scenario_change change = {
        .number = random % SCENARIO_KEYS,
        .deletes = (random >> 32) % 5 == 0,
        .value_len = (uint32_t)((random >> 40) % (scenario_is_packed ? 2000 : 11000)),
    };
    /* Small values: the warm tier stays in its budget, so that nothing but dying happens. */
    if (kind == SCENARIO_COMPACTION || kind == SCENARIO_FLUSH || kind == SCENARIO_SCRUB ||
        kind == SCENARIO_ORDER || kind == SCENARIO_CONVERSION) {
        change.value_len %= 100;
    }
    if (kind == SCENARIO_MINOR) {
        change.value_len %= 1500; /* Several blocks in each run */
    }
    return change;
}

static inline enum scenario_kind scenario_kind_at(enum scenario_kind kind, uint64_t index)
{
    return index <= SCENARIO_BASE ? SCENARIO_PREPARE : kind;
}

static inline int scenario_group_apply(struct scenario *scenario, enum scenario_kind kind)
{
    struct tiers *tiers = scenario->f->tiers;
    struct model *model = scenario->model;
    uint64_t index = ++model->index;
    int error = 0;
    kind = scenario_kind_at(kind, index);
    tiers_apply_begin(tiers, index);
    for (size_t i = 1; i <= scenario_changes(kind, index) && error == 0; i++) {
        struct scenario_change change = scenario_change(kind, index, i);
        error = change.deletes ? model_delete(tiers, model, change.number)
                               : model_put(tiers, model, change.number, change.value_len);
    }
    tiers_apply_end(tiers);
    return error;
}

static inline void scenario_group_imagine(struct model *model, enum scenario_kind kind)
{
    uint64_t index = ++model->index;
    kind = scenario_kind_at(kind, index);
    for (size_t i = 1; i <= scenario_changes(kind, index); i++) {
        struct scenario_change change = scenario_change(kind, index, i);
        struct model_key *at = &model->keys[change.number];
        model->revision++;
        if (change.deletes) {
            at->exists = false;
            continue;
        }
        at->meta.create_revision = at->exists ? at->meta.create_revision : model->revision;
        at->meta.version = at->exists ? at->meta.version + 1 : 1;
        at->meta.mod_revision = model->revision;
        at->meta.flags = change.number;
        at->value_len = change.value_len;
        at->exists = true;
    }
}

static inline struct model *scenario_model_at(enum scenario_kind kind, uint64_t index)
{
    struct model *model = model_new(SCENARIO_KEYS);
    model->key_make = scenario_key;
    while (model->index < index) {
        scenario_group_imagine(model, kind);
    }
    return model;
}

static inline uint64_t scenario_end(enum scenario_kind kind)
{
    return kind == SCENARIO_OPENING                           ? 4
           : kind == SCENARIO_PREPARE                         ? SCENARIO_BASE
           : kind == SCENARIO_SCRUB || kind == SCENARIO_ORDER ? SCENARIO_BASE + 4
           : kind == SCENARIO_CONVERSION                      ? SCENARIO_BASE + 4
           : kind == SCENARIO_MINOR                           ? SCENARIO_BASE + 10
           : kind > SCENARIO_MINOR                            ? SCENARIO_BASE + 8
                                                              : SCENARIO_BASE + 12;
}

/* ---- Checking ---- */

/* One key against the model. With `failures` an error is an answer, but a wrong value never is. */
static inline void scenario_key_check(struct scenario *scenario, struct tiers_reader *reader,
                                      size_t number)
{
    struct model *model = scenario->model;
    const struct model_key *at = &model->keys[number];
    const struct tiers_record *record = NULL;
    char key[MODEL_KEY_BYTES];
    size_t key_len = scenario_key(number, key);
    int error = tiers_reader_get_wait(reader, TIERS_SPACE_USER, key, key_len, &record);
    if (error != 0 && scenario->failures && error != TIERS_NOT_FOUND) {
        return;
    }
    if ((number == scenario->damaged || (number == scenario->damaged_kept &&
                                         at->meta.mod_revision <= scenario->prepared->revision)) &&
        error == TIERS_CORRUPT) {
        return;
    }
    if (number == scenario->damaged) {
        scenario_defect(scenario, "%.32s is damaged, but reads as %s", key, tiers_strerror(error));
    }
    if (!at->exists) {
        if (error == 0) {
            tiers_record_release(record);
        }
        if (error != TIERS_NOT_FOUND) {
            scenario_defect(scenario, "%.32s was deleted, but reads as %s", key,
                            tiers_strerror(error));
        }
        return;
    }
    if (error != 0) {
        scenario_defect(scenario, "%.32s: %s", key, tiers_strerror(error));
    }
    if (tiers_record_meta(record)->mod_revision != at->meta.mod_revision ||
        memcmp(tiers_record_meta(record), &at->meta, sizeof(at->meta)) != 0 ||
        record->value_len != at->value_len || !model_value_check(number, record, model->value)) {
        scenario_defect(scenario, "%.32s has the value of revision %llu in place of %llu", key,
                        (unsigned long long)tiers_record_meta(record)->mod_revision,
                        (unsigned long long)at->meta.mod_revision);
    }
    tiers_record_release(record);
}

static inline bool scenario_keeps(size_t number)
{
    return number % 3 == 0;
}

/* A purge that a crash has cut off may have removed it. */
static inline bool scenario_may_lack(const struct scenario *scenario, size_t number)
{
    return (scenario->kind == SCENARIO_COMPACTION && number % 2 == 0) ||
           (scenario->kind == SCENARIO_PURGE &&
            scenario->model->index == scenario_end(SCENARIO_PURGE));
}

struct scenario_kept {
    struct scenario *scenario;
    size_t number;
};

static inline void scenario_kept_take(void *context, size_t i, int status,
                                      const struct tiers_record *record)
{
    const struct scenario_kept *kept = context;
    struct scenario *scenario = kept->scenario;
    if (status == 0
            ? kept->number == scenario->damaged_kept ||
                  memcmp(tiers_record_meta(record), &scenario->prepared->keys[kept->number].meta,
                         sizeof(struct tiers_meta)) != 0 ||
                  !model_value_check(kept->number, record, scenario->model->value)
            : !scenario->failures &&
                  (kept->number != scenario->damaged_kept || status != TIERS_CORRUPT)) {
        scenario_defect(scenario, "the kept version of key %zu is wrong: %s", kept->number,
                        tiers_strerror(status));
    }
}

/* Each version is kept from its replacement on, unless it was released, purged, or given up with a word. */
static inline void scenario_kept_check(struct scenario *scenario, size_t number)
{
    struct tiers *tiers = scenario->f->tiers;
    const struct model_key *before = &scenario->prepared->keys[number],
                           *now = &scenario->model->keys[number];
    const bool is_replaced =
        before->exists && (!now->exists || now->meta.mod_revision != before->meta.mod_revision);
    const bool is_purged = tiers_purge_last(tiers) > 0;
    struct tiers_kept_status status;
    struct tiers_kept kept;
    char key[MODEL_KEY_BYTES];
    const int error = tiers_kept_find(tiers, key, scenario_key(number, key), UINT64_MAX, &kept);
    tiers_kept_count(tiers, &status);
    if (error == 0 && is_replaced && !is_purged) {
        (void)tiers_kept_read(tiers, &kept, 1, scenario_kept_take,
                              &(struct scenario_kept){scenario, number});
    } else if (error == 0 ||
               (is_replaced && !is_purged && !scenario_may_lack(scenario, number) &&
                !(scenario->failures && error != TIERS_NOT_FOUND) && status.lost_until == 0)) {
        scenario_defect(scenario, "the earlier version of key %zu: %s", number,
                        error ? tiers_strerror(error) : "kept");
    }
}

/* All keys, and the position. */
static inline void scenario_check(struct scenario *scenario)
{
    struct tiers *tiers = scenario->f->tiers;
    struct tiers_reader *reader = NULL;
    struct tiers_position position;
    int error = tiers_reader_open(tiers, &reader);
    if (error != 0 && scenario->failures) {
        return;
    }
    if (error != 0) {
        scenario_defect(scenario, "no reader: %s", tiers_strerror(error));
    }
    for (size_t i = 0; i < SCENARIO_KEYS; i++) {
        scenario_key_check(scenario, reader, i);
    }
    tiers_reader_close(reader);
    for (size_t i = 0; i < SCENARIO_KEYS && scenario->layout == SCENARIO_RUNS; i++) {
        if (scenario_keeps(i) && scenario->model->index > SCENARIO_BASE) {
            scenario_kept_check(scenario, i);
        }
    }
    tiers_position_applied(tiers, &position);
    if (position.index != scenario->model->index ||
        position.revision != scenario->model->revision ||
        position.state_hash != model_hash(scenario->model)) {
        scenario_defect(scenario, "at index %llu the state hash or revision is not the model's",
                        (unsigned long long)position.index);
    }
}

/* No segment file is there that the index does not know. */
static inline void scenario_files_check(struct scenario *scenario)
{
    uint64_t n = 0;
    DIR *folder = opendir(scenario->f->cold_dir);
    if (folder == NULL) {
        scenario_defect(scenario, "the folder of segments is gone");
    }
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        n += strstr(entry->d_name, ".seg") != NULL;
    }
    closedir(folder);
    uint64_t known = fixture_stats(scenario->f).cold_segments;
    if (n != known) {
        scenario_defect(scenario, "%llu segment files where %llu are known", (unsigned long long)n,
                        (unsigned long long)known);
    }
}

/* The sums of the engine are those of the values. */
static inline void scenario_sums_check(struct scenario *scenario)
{
    struct tiers_stats stats = fixture_stats(scenario->f);
    uint64_t bytes = 0;
    for (size_t i = 0; i < SCENARIO_KEYS; i++) {
        bytes += scenario->model->keys[i].exists ? scenario->model->keys[i].value_len : 0;
    }
    if (stats.warm_value_bytes + stats.cold_value_bytes != bytes) {
        scenario_defect(scenario, "the sums of the values are not %llu", (unsigned long long)bytes);
    }
}

/* A whole pass of the warm tier's scrubber finds nothing. */
static inline void scenario_index_check(struct scenario *scenario)
{
    struct warm *warm = scenario->f->tiers->warm;
    struct warm_scrub *scrub = NULL;
    struct warm_scrub_piece piece;
    if (warm->scrub != NULL) {
        return; /* The mover's own is at work */
    }
    if (warm_scrub_open(warm, &scrub) != 0) {
        scenario_defect(scenario, "no scrubber");
    }
    if (warm_scrub_step(scrub, UINT64_MAX, &piece) != TIERS_NOT_FOUND || piece.values_damaged > 0) {
        scenario_defect(scenario, "the scrubber finds damage: %.400s",
                        warm_scrub_error_text(scrub));
    }
    warm_scrub_close(scrub);
}

/* ---- Running ---- */

static inline void scenario_on_durable(void *context, uint64_t index)
{
    struct scenario *scenario = context;
    scenario->report->durable = index;
}

static inline void scenario_on_failed(void *context, int error, const char *detail)
{
    struct scenario *scenario = context;
    if (!scenario->failures) {
        scenario_defect(scenario, "the engine stopped: %s (%d)", detail, error);
    }
}

static inline uint64_t scenario_clock(void *context)
{
    struct scenario *scenario = context;
    return scenario->f->clock_ms;
}

static inline void scenario_on_replaced(void *context, const struct tiers_record *by,
                                        uint64_t revision, const struct tiers_record *record,
                                        bool is_durable)
{
    struct scenario *scenario = context;
    for (size_t i = 0; i < SCENARIO_KEYS; i++) {
        if (scenario_keeps(i) && scenario->prepared->keys[i].meta.mod_revision == revision) {
            (void)tiers_keep(scenario->f->tiers);
        }
    }
}

static inline int scenario_open(struct scenario *scenario)
{
    struct fixture *f = scenario->f;
    f->options.context = scenario;
    f->options.now_ms = scenario_clock;
    f->options.on_durable = scenario_on_durable;
    f->options.on_failed = scenario_on_failed;
    f->options.on_ready = NULL;
    f->options.on_event = NULL;
    /* All values may return, and no demotion makes room for them. */
    const bool promotes =
        scenario->kind == SCENARIO_PROMOTION || scenario->kind == SCENARIO_PASSING;
    f->options.warm_map_bytes = SCENARIO_MAP_BYTES + (promotes ? SCENARIO_MAP_BYTES / 4 : 0);
    f->options.cold_segment_bytes = 64u << 10;
    f->options.scrub_interval_ms = scenario->damaged != SIZE_MAX ? 3600000 : 0;
    const int error = engine_open(&f->options, false, &f->tiers, f->text, sizeof(f->text));
    if (error == 0 && scenario->layout == SCENARIO_RUNS) {
        tiers_keep_begin(f->tiers);
    }
    /* A conversion gets room, or a demotion could take away all frames that it should convert. */
    if (error == 0 && scenario_is_packed && scenario->kind != SCENARIO_CONVERSION) {
        f->tiers->budgets.warm_bytes = 64u << 10;
    }
    return error;
}

/* Whether a run goes on: an error is a defect unless failures are expected. */
static inline bool scenario_went_well(const struct scenario *scenario, int error, const char *what)
{
    if (error != 0 && !scenario->failures) {
        scenario_defect(scenario, "%s: %s", what, tiers_strerror(error));
    }
    return error == 0;
}

static inline void scenario_work(struct scenario *scenario)
{
    struct fixture *f = scenario->f;
    f->clock_ms += 5000; /* Every pause is over */
    for (int i = 0; i < SCENARIO_STEPS_MAX && mover_step(f->tiers->mover); i++) {
    }
}

/* Lets the cold values enter a memory that counts as full, and hits each once. */
static inline void scenario_pass(struct scenario *scenario)
{
    struct tiers *tiers = scenario->f->tiers;
    struct tiers_reader *reader = NULL;
    if (tiers_reader_open(tiers, &reader) != 0) {
        return;
    }
    tiers->hot_has_room = false;
    tiers->mover->placer.mean_bytes = 11000;
    tiers->mover->passing.entered_max = SCENARIO_KEYS;
    for (size_t i = 0; i < (size_t)2 * SCENARIO_KEYS; i++) {
        scenario_key_check(scenario, reader, i / 2);
    }
    tiers_reader_close(reader);
}

/* Lets the fetcher bring back the values that the engine has listed as in use. */
static inline void scenario_refetch(struct scenario *scenario)
{
    struct fixture *f = scenario->f;
    tiers_room_fill(f->tiers, false);
    for (int i = 0; i < SCENARIO_KEYS; i++) {
        f->clock_ms += fetcher_step(f->tiers->fetcher);
    }
}

/* Reads cold values until they are offered, and lets the mover take them up. */
static inline void scenario_promote(struct scenario *scenario)
{
    struct fixture *f = scenario->f;
    struct tiers_reader *reader = NULL;
    if (tiers_reader_open(f->tiers, &reader) != 0) {
        return;
    }
    f->options.hot_bytes = 1u << 20;
    atomic_store(&f->tiers->promote_heat_min, 1);
    for (int round = 0; round < 3; round++) {
        for (size_t i = 0; i < SCENARIO_KEYS; i++) {
            scenario_key_check(scenario, reader, i);
        }
    }
    tiers_reader_close(reader);
    f->clock_ms += 5000;
    if (mover_promote_due(f->tiers->mover)) {
        mover_promote_batch(f->tiers->mover);
    }
}

/* Stands in for the training, which would need far more values and time. */
static inline void scenario_dictionary_add(struct scenario *scenario)
{
    struct tiers *tiers = scenario->f->tiers;
    struct cold_dictionary *dictionary = NULL;
    unsigned char bytes[2048];
    model_text_fill(1, bytes, sizeof(bytes));
    if (cold_dictionary_new(bytes, sizeof(bytes), &dictionary) != 0 ||
        warm_dictionary_add(tiers->warm, dictionary) != 0) {
        scenario_defect(scenario, "no memory for a dictionary");
    }
    cold_dictionary_use(tiers->cold, dictionary);
    cold_dictionary_release(dictionary);
}

static inline bool scenario_has_text(enum scenario_kind kind)
{
    return kind == SCENARIO_COMPRESSION || kind == SCENARIO_PURGE;
}

/* The warm tier lacks this dictionary at the first flush of its frames, and has it at the second. */
static inline void scenario_share(struct scenario *scenario)
{
    model_shared = model_shared_new(2);
    tiers_shared_use(scenario->f->tiers, model_shared);
    tiers_shared_release(model_shared);
}

static inline bool scenario_kept_release(void *context, const struct tiers_kept *kept)
{
    struct scenario *scenario = context;
    for (size_t i = 0; i < SCENARIO_KEYS; i += 2) {
        if (scenario->prepared->keys[i].meta.mod_revision == kept->revision) {
            tiers_kept_release(scenario->f->tiers, kept);
        }
    }
    return false;
}

static inline bool scenario_segment_note(void *context, const struct tiers_kept *kept)
{
    *(uint64_t *)context = kept->segment;
    return kept->segment != 0;
}

/* Brings the live values of a segment that has a kept version to the warm tier. */
static inline void scenario_fill(struct scenario *scenario)
{
    struct tiers *tiers = scenario->f->tiers;
    struct warm_read *read = NULL;
    uint64_t segment = 0;
    if (tiers_kept_each(tiers, NULL, 0, scenario_segment_note, &segment) != 0 ||
        warm_read_open(tiers->warm, &read) != 0) {
        return;
    }
    tiers_room_fill(tiers, false);
    fill_evacuate(tiers->fill, segment);
    for (int i = 0; i < SCENARIO_STEPS_MAX && fill_is_due(tiers->fill); i++) {
        fill_step(tiers->fill, read);
        (void)fill_promote(tiers->fill, tiers->mover);
    }
    warm_read_close(read);
    mover_compact_soon(tiers->mover);
    for (int i = 0; i < SCENARIO_STEPS_MAX && mover_compact_step(tiers->mover); i++) {
    }
}

static inline void scenario_purge(struct scenario *scenario)
{
    tiers_shared_use(scenario->f->tiers, NULL);
    (void)scenario_went_well(scenario, tiers_purge(scenario->f->tiers, 1, NULL, 0, NULL, 0),
                             "purge");
    for (int i = 0; tiers_purged(scenario->f->tiers) == 0; i++) {
        if (i == SCENARIO_STEPS_MAX) {
            scenario_defect(scenario, "the purge does not end");
        }
        scenario_work(scenario);
    }
}

static inline struct census scenario_census(struct scenario *scenario)
{
    struct census census;
    (void)scenario_went_well(scenario, census_count(scenario->f->tiers->warm, &census), "census");
    return census;
}

/* Converts the base block by block. With so few keys, a merge would leave no block for that. */
static inline void scenario_base_convert(struct scenario *scenario)
{
    struct warm *warm = scenario->f->tiers->warm;
    for (int i = 0; i < SCENARIO_STEPS_MAX && warm_convert_due(warm); i++) {
        (void)scenario_went_well(scenario, warm_convert_step(warm, 1), "convert");
    }
    if (scenario_census(scenario).base_item_blocks > 0) {
        scenario_defect(scenario, "the base counts as converted, but is not");
    }
}

static inline void scenario_convert(struct scenario *scenario)
{
    struct tiers *tiers = scenario->f->tiers;
    scenario_base_convert(scenario);
    scenario_work(scenario); /* The sweep takes the heads off the frames */
    const uint64_t ticket = tiers_defragment(tiers);
    for (int i = 0; tiers_defragment_status(tiers, ticket) == TIERS_PENDING; i++) {
        if (i == SCENARIO_STEPS_MAX) {
            scenario_defect(scenario, "the conversion does not end");
        }
        scenario_work(scenario);
    }
    (void)scenario_went_well(scenario, tiers_defragment_status(tiers, ticket), "defragment");
    for (uint64_t id = 0; (id = cold_segment_durable_after(tiers->cold, id)) != 0;) {
        if (cold_segment_predates_packs(tiers->cold, id)) {
            scenario_defect(scenario, "segment %llu is not converted", (unsigned long long)id);
        }
    }
    const struct census census = scenario_census(scenario);
    if (census.item_blocks + census.whole_frames > 0 || census.headless_frames == 0) {
        scenario_defect(scenario, "%zu blocks and %zu frames are not converted, and %zu frames are",
                        census.item_blocks, census.whole_frames, census.headless_frames);
    }
}

/* A few steps after a flush, so that the next one meets a merge under way. After the last one it ends. */
static inline void scenario_merge(struct scenario *scenario, enum scenario_kind kind)
{
    struct tiers *tiers = scenario->f->tiers;
    struct mover_merges *merges = &tiers->mover->merges;
    const bool is_last = scenario->model->index == scenario_end(kind);
    scenario->f->clock_ms += 5000;
    merges->rounds_asked = kind == SCENARIO_MAJOR;
    merges->are_holes_asked = kind == SCENARIO_HOLES;
    for (int i = 0; i < (is_last ? SCENARIO_STEPS_MAX : 1); i++) {
        if (kind != SCENARIO_MINOR) {
            merges->halvings = kind == SCENARIO_MAJOR ? 3 : 1; /* Short steps */
            if (!mover_merge_step(tiers->mover)) {
                return;
            }
            continue;
        }
        /* For so few keys the mover would choose a major merge. */
        if (!warm_minor_due(tiers->warm, 0)) {
            return;
        }
        const int error = warm_minor_step(tiers->warm, 0, is_last ? 16u << 10 : 1);
        if (!scenario_went_well(scenario, error, "merge")) {
            if (error != TIERS_NO_SPACE) {
                engine_fail(tiers, error, "a merge has failed");
            }
            return;
        }
    }
}

/* From the position that the engine has to the scenario's end. False: it was cut short. */
static inline bool scenario_run(struct scenario *scenario, enum scenario_kind kind)
{
    struct fixture *f = scenario->f;
    bool steps = kind == SCENARIO_DEMOTION || kind == SCENARIO_COMPACTION ||
                 kind == SCENARIO_SCRUB || scenario_has_text(kind) || kind == SCENARIO_PREPARE;
    if (kind != SCENARIO_OPENING && kind != SCENARIO_PREPARE) {
        tiers_apply_observe_replaced(f->tiers, scenario->prepared->revision, scenario_on_replaced,
                                     scenario);
    }
    if (kind == SCENARIO_PROMOTION) {
        scenario_promote(scenario);
    } else if (kind == SCENARIO_PASSING) {
        scenario_pass(scenario);
    }
    while (scenario->model->index < scenario_end(kind)) {
        if (scenario_has_text(kind) && scenario->model->index >= SCENARIO_PLAIN_LAST &&
            model_shared == NULL) {
            scenario_share(scenario);
        }
        if (!scenario_went_well(scenario, scenario_group_apply(scenario, kind), "apply")) {
            return false;
        }
        if (scenario->model->index % (kind == SCENARIO_MINOR ? 2 : 4) != 0) {
            continue;
        }
        int error = tiers_flush(f->tiers);
        if (!scenario_went_well(scenario, error, "flush") && error == TIERS_STOPPED) {
            return true;
        }
        if (scenario_has_text(kind) && scenario->model->index == SCENARIO_PLAIN_LAST) {
            scenario_dictionary_add(scenario);
        }
        if (kind == SCENARIO_COMPACTION) {
            (void)tiers_kept_each(f->tiers, NULL, 0, scenario_kept_release, scenario);
        }
        if (steps) {
            scenario_work(scenario);
        } else if (kind >= SCENARIO_MINOR) {
            scenario_merge(scenario, kind);
        }
    }
    if (kind == SCENARIO_PURGE) {
        scenario_purge(scenario);
    } else if (kind == SCENARIO_PROMOTION) {
        scenario_fill(scenario);
    } else if (kind == SCENARIO_ORDER) {
        mover_order_ask(f->tiers->mover);
        scenario_work(scenario);
    } else if (kind == SCENARIO_CONVERSION) {
        scenario_convert(scenario);
    }
    return true;
}

/* ---- Processes ---- */

static inline void scenario_model_set(struct scenario *scenario, enum scenario_kind kind,
                                      uint64_t index)
{
    if (scenario->model != NULL) {
        model_free(scenario->model);
    }
    scenario->kind = kind;
    model_text_revision =
        scenario_has_text(kind) ? scenario->prepared->revision : scenario_text_revision;
    model_shared = NULL;
    model_split_revision = UINT64_MAX;
    if (scenario_has_text(kind)) {
        struct model *plain = scenario_model_at(kind, SCENARIO_PLAIN_LAST);
        model_split_revision = plain->revision;
        model_free(plain);
    }
    scenario->model = scenario_model_at(kind, index);
}

/* The run that is to be cut off or to meet a failure. */
static inline void scenario_child(struct scenario *scenario, enum scenario_kind kind,
                                  void (*arm)(struct scenario *scenario))
{
    struct tiers_position position;
    arm(scenario);
    int error = scenario_open(scenario);
    if (!scenario_went_well(scenario, error, scenario->f->text)) {
        _exit(0);
    }
    tiers_position_applied(scenario->f->tiers, &position);
    scenario_model_set(scenario, kind, position.index);
    if (scenario_run(scenario, kind)) {
        scenario_check(scenario);
    }
    error = tiers_close(scenario->f->tiers);
    scenario_went_well(scenario, error, "close");
    _exit(0);
}

/* The run that finds what the other one left. */
static inline void scenario_survivor(struct scenario *scenario, enum scenario_kind kind)
{
    struct fixture *f = scenario->f;
    struct tiers_position position;
    uint64_t durable = scenario->report->durable;
    for (int round = 0; round < 2; round++) {
        if (scenario_open(scenario) != 0) {
            scenario_defect(scenario, "in round %d it does not open: %.400s", round, f->text);
        }
        tiers_position_applied(f->tiers, &position);
        if (position.index < durable || position.index > scenario_end(kind)) {
            scenario_defect(scenario, "at index %llu, where %llu was durable",
                            (unsigned long long)position.index, (unsigned long long)durable);
        }
        scenario_model_set(scenario, kind, position.index);
        if (kind == SCENARIO_PASSING) {
            scenario_refetch(scenario);
        }
        scenario_check(scenario);
        scenario_run(scenario, kind);
        scenario_work(scenario);
        scenario_check(scenario);
        scenario_files_check(scenario);
        scenario_sums_check(scenario);
        if (round == 0) {
            scenario_index_check(scenario);
        }
        if (fixture_stats(f).warm_runs == 0 ||
            (kind == SCENARIO_MIGRATION && fixture_stats(f).warm_unmigrated_keys > 0)) {
            scenario_defect(scenario, "the warm tier has not come to its layout");
        }
        if (tiers_close(f->tiers) != 0) {
            scenario_defect(scenario, "it does not close");
        }
        durable = scenario_end(kind);
    }
    _exit(0);
}

/* Appends of the cold tier do not go through the C library. */
static inline bool scenario_uring_before(void *context, const struct uring_op *op, uint32_t *length,
                                         int *result)
{
    struct iovec part = {.iov_base = op->buffer, .iov_len = op->length};
    struct libc_op as = {.kind = op->kind == URING_WRITE ? LIBC_WRITE : LIBC_SYNC, .fd = op->fd};
    ssize_t taken;
    if (op->kind == URING_READ) {
        return false;
    }
    if (op->kind == URING_WRITE) {
        as.parts = &part;
        as.n_parts = 1;
        as.offset = (off_t)op->offset;
    }
    if (!crash_points_take(&as, &taken)) {
        return false;
    }
    *result = (int)taken;
    return true;
}

static const struct uring_faults scenario_uring = {.before = scenario_uring_before};

static inline void scenario_arm(struct scenario *scenario, const struct crash_plan *plan)
{
    crash_points_arm(scenario->work, scenario->graves, plan, scenario->report);
    uring_faults_set(&scenario_uring);
}

/* Of a run's points each so many-th is tried: TIERKV_POINTS_STRIDE, or all. */
static inline unsigned scenario_stride(void)
{
    const char *text = getenv("TIERKV_POINTS_STRIDE");
    int stride = text != NULL ? atoi(text) : 1;
    return stride > 0 ? (unsigned)stride : 1;
}

/* Only the cold tier writes through io_uring, so other work needs no second run without it. */
static inline bool scenario_is_redundant(const struct scenario *scenario, enum scenario_kind kind)
{
    return getenv("TIERKV_TESTS_WITHOUT_IO_URING") != NULL &&
           (kind >= SCENARIO_PURGE || scenario->layout != SCENARIO_RUNS);
}

/* The point to begin with. It is another one for each seed, so that many runs try all. */
static inline uint64_t scenario_first_point(unsigned stride)
{
    static uint64_t seed;
    if (stride > 1 && seed == 0) {
        seed = random_seed();
    }
    return 1 + seed % stride;
}

/* The exit status; signals count as 256 and more. */
static inline int scenario_wait(pid_t child)
{
    int status = 0;
    if (child < 0 || waitpid(child, &status, 0) != child) {
        abort();
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 256 + WTERMSIG(status);
}

/* Makes the folders as they are before a run: a fresh copy of the prepared state, or nothing. */
static inline void scenario_reset(struct scenario *scenario, enum scenario_kind kind)
{
    scenario->kind = kind;
    temp_folder_remove(scenario->work);
    temp_folder_remove(scenario->graves);
    assert_int_equal(mkdir(scenario->graves, 0700), 0);
    if (kind == SCENARIO_OPENING) {
        assert_int_equal(mkdir(scenario->work, 0700), 0);
    } else {
        folder_copy(scenario->base, scenario->work);
    }
    memset(scenario->report, 0, sizeof(*scenario->report));
    fflush(NULL);
}

static uint64_t scenario_files_sum;

/* LMDB sets its lock file up anew. */
static inline int scenario_file_add(const char *path, const struct stat *status, int kind,
                                    struct FTW *walk)
{
    static unsigned char bytes[1u << 16];
    if (strcmp(path + walk->base, "lock.mdb") == 0) {
        return 0;
    }
    uint64_t hash = XXH3_64bits_withSeed(path, strlen(path), (uint64_t)status->st_blocks);
    const int fd = kind == FTW_F ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    assert_true(fd >= 0 || kind == FTW_D);
    for (ssize_t n; fd >= 0 && (n = read(fd, bytes, sizeof(bytes))) > 0;) {
        hash = XXH3_64bits_withSeed(bytes, (size_t)n, hash);
    }
    scenario_files_sum += hash;
    return fd >= 0 ? close(fd) : 0;
}

/* The survivor's exit status. It depends only on the files and on what was durable. Many runs leave the same, such as
 * all that lose the power between two syncs. */
static inline int scenario_survive(struct scenario *scenario, enum scenario_kind kind)
{
    scenario_files_sum = random_hash(scenario->report->durable);
    assert_int_equal(nftw(scenario->work, scenario_file_add, 16, FTW_PHYS), 0);
    uint64_t *survived = &scenario->survived[scenario_files_sum % SCENARIO_SURVIVED_MAX];
    if (*survived == scenario_files_sum) {
        return 0;
    }
    fflush(NULL);
    pid_t child = fork();
    if (child == 0) {
        scenario_survivor(scenario, kind);
    }
    const int status = scenario_wait(child);
    *survived = status == 0 ? scenario_files_sum : 0;
    return status;
}

static const struct crash_plan scenario_plan_counting = {.fate = CRASH_NEVER};

static inline void scenario_arm_counting(struct scenario *scenario)
{
    scenario_arm(scenario, &scenario_plan_counting);
}

/* Counts the points of an undisturbed run. */
static inline void scenario_count(struct scenario *scenario, enum scenario_kind kind)
{
    memset(scenario->survived, 0, sizeof(scenario->survived));
    scenario_reset(scenario, kind);
    pid_t child = fork();
    if (child == 0) {
        scenario_child(scenario, kind, scenario_arm_counting);
    }
    int status = scenario_wait(child);
    scenario->n_points = scenario->report->points;
    memcpy(scenario->kinds, scenario->report->kinds, sizeof(scenario->kinds));
    if (status != 0 || (status = scenario_survive(scenario, kind)) != 0) {
        fail_msg("undisturbed: status %d: %s", status, scenario->report->text);
    }
}

static inline struct scenario *scenario_new(void)
{
    /* Syncs are modelled, so that memory does as well as a disk and is faster. */
    if (access("/dev/shm", W_OK) == 0) {
        setenv("TMPDIR", "/dev/shm", 0);
    }
    /* Large blocks come fresh from the kernel. From the parent's heap, a child would copy and clear each page. */
    (void)mallopt(M_MMAP_THRESHOLD, 128 << 10);
    /* Each opening would clear huge pages, of which it uses little. */
    (void)prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
    struct scenario *scenario = calloc(1, sizeof(*scenario));
    if (scenario == NULL) {
        abort();
    }
    struct fixture *f = scenario->f = fixture_new();
    scenario->damaged = scenario->damaged_kept = SIZE_MAX;
    snprintf(scenario->work, sizeof(scenario->work), "%s/work", f->folder);
    snprintf(scenario->graves, sizeof(scenario->graves), "%s/graves", f->folder);
    scenario->report = crash_report_new();
    scenario->prepared = scenario_model_at(SCENARIO_PREPARE, SCENARIO_BASE);
    return scenario;
}

static inline void scenario_place(struct scenario *scenario, const char *folder)
{
    struct fixture *f = scenario->f;
    snprintf(f->warm_dir, sizeof(f->warm_dir), "%.*s/warm", TEMP_FOLDER_PATH_BYTES, folder);
    snprintf(f->cold_dir, sizeof(f->cold_dir), "%.*s/cold", TEMP_FOLDER_PATH_BYTES, folder);
}

static inline void scenario_free(struct scenario *scenario)
{
    if (scenario->model != NULL) {
        model_free(scenario->model);
    }
    model_free(scenario->prepared);
    crash_report_free(scenario->report);
    fixture_free(scenario->f);
    free(scenario);
}

/* Rows, of which some move into the base. The last groups stay in runs of their own. */
static inline void scenario_mix(struct scenario *scenario)
{
    struct fixture *f = scenario->f;
    bool is_last = false;
    /* No value goes cold during the last groups, so enough must do so before. */
    f->tiers->budgets.warm_bytes = 352u << 10;
    while (scenario->model->index < SCENARIO_BASE) {
        assert_int_equal(scenario_group_apply(scenario, SCENARIO_PREPARE), 0);
        if (scenario->model->index % 4 != 0) {
            continue;
        }
        assert_int_equal(tiers_flush(f->tiers), 0);
        if (scenario->model->index <= SCENARIO_BASE - 16) {
            scenario_work(scenario);
        }
        if (scenario->model->index == SCENARIO_BASE - 16) {
            fixture_close(f);
            rows_index_make(f->warm_dir, ROWS_INDEX_AS_STORED);
            assert_int_equal(scenario_open(scenario), 0);
            assert_int_equal(warm_major_step(f->tiers->warm, 48u << 10, &is_last), 0);
        }
    }
    const struct tiers_stats stats = fixture_stats(scenario->f);
    assert_true(stats.warm_runs == 5 && stats.warm_unmigrated_keys > 10);
    assert_true(stats.warm_garbage_bytes > 0);
}

/* Chooses the prepared state, and makes it the first time. */
static inline void scenario_prepare(struct scenario *scenario, enum scenario_layout layout)
{
    snprintf(scenario->base, sizeof(scenario->base), "%s/base%c", scenario->f->folder,
             '0' + layout);
    scenario->layout = layout;
    if (access(scenario->base, F_OK) == 0) {
        return;
    }
    scenario_place(scenario, scenario->base);
    scenario_model_set(scenario, SCENARIO_PREPARE, 0);
    assert_int_equal(scenario_open(scenario), 0);
    if (layout == SCENARIO_MIXED) {
        scenario_mix(scenario);
    } else {
        assert_true(scenario_run(scenario, SCENARIO_PREPARE));
    }
    scenario_check(scenario);
    struct tiers_stats stats = fixture_stats(scenario->f);
    print_message("prepared: %llu keys, %llu cold in %llu segments\n",
                  (unsigned long long)stats.warm_keys, (unsigned long long)stats.cold_keys,
                  (unsigned long long)stats.cold_segments);
    assert_true(stats.cold_keys > 20 && stats.cold_segments > 1);
    assert_true(stats.warm_keys > stats.cold_keys + 10);
    fixture_close(scenario->f);
    if (layout == SCENARIO_ROWS) {
        rows_index_make(scenario->f->warm_dir, ROWS_INDEX_AS_STORED);
    }
    scenario_place(scenario, scenario->work);
}

/* A prepared state in runs whose values have gone cold a few at a time. scenario_runs_use ends it. */
static inline int scenario_scatter(void **state)
{
    struct scenario *scenario = *state;
    snprintf(scenario->base, sizeof(scenario->base), "%s/apart", scenario->f->folder);
    scenario_place(scenario, scenario->base);
    scenario_model_set(scenario, SCENARIO_PREPARE, 0);
    assert_int_equal(scenario_open(scenario), 0);
    scenario->f->tiers->budgets.warm_bytes = 128u << 10;
    assert_true(scenario_run(scenario, SCENARIO_PREPARE));
    fixture_close(scenario->f);
    scenario_place(scenario, scenario->work);
    return 0;
}

static inline void scenario_packing_set(struct scenario *scenario, bool is_packed)
{
    scenario_is_packed = is_packed;
    model_free(scenario->prepared);
    scenario->prepared = scenario_model_at(SCENARIO_PREPARE, SCENARIO_BASE);
}

/* Makes and chooses a prepared state in runs whose values are short. scenario_short_end ends it. */
static inline void scenario_short_use(struct scenario *scenario, bool is_old)
{
    scenario_packing_set(scenario, true);
    writes_old_formats = is_old;
    if (is_old) {
        scenario_text_revision = scenario->prepared->revision - 40;
    }
    snprintf(scenario->base, sizeof(scenario->base), "%s/short", scenario->f->folder);
    scenario_place(scenario, scenario->base);
    scenario_model_set(scenario, SCENARIO_PREPARE, 0);
    assert_int_equal(scenario_open(scenario), 0);
    assert_true(scenario_run(scenario, SCENARIO_PREPARE));
    const struct tiers_stats stats = fixture_stats(scenario->f);
    assert_true(stats.cold_keys > 20 && stats.cold_segments > 1);
    struct cold *cold = scenario->f->tiers->cold;
    assert_int_equal(cold_segment_predates_packs(cold, cold_segment_after(cold, 0)), is_old);
    const struct census census = scenario_census(scenario);
    assert_true(!is_old || (census.base_item_blocks > 2 && census.whole_frames > 5));
    fixture_close(scenario->f);
    writes_old_formats = false;
    scenario_place(scenario, scenario->work);
}

static inline int scenario_packs_use(void **state)
{
    scenario_short_use(*state, false);
    return 0;
}

static inline int scenario_old_segments_use(void **state)
{
    scenario_short_use(*state, true);
    return 0;
}

static inline int scenario_short_end(void **state)
{
    struct scenario *scenario = *state;
    temp_folder_remove(scenario->base);
    scenario_text_revision = UINT64_MAX;
    scenario_packing_set(scenario, false);
    scenario_prepare(scenario, SCENARIO_RUNS);
    return 0;
}

static inline int scenario_set_up(void **state)
{
    struct scenario *scenario = scenario_new();
    scenario_prepare(scenario, SCENARIO_RUNS);
    assert_int_equal(mkdir(scenario->work, 0700), 0);
    assert_int_equal(mkdir(scenario->graves, 0700), 0);
    *state = scenario;
    return 0;
}

static inline int scenario_runs_use(void **state)
{
    scenario_prepare(*state, SCENARIO_RUNS);
    return 0;
}

static inline int scenario_rows_use(void **state)
{
    scenario_prepare(*state, SCENARIO_ROWS);
    return 0;
}

static inline int scenario_mixed_use(void **state)
{
    scenario_prepare(*state, SCENARIO_MIXED);
    return 0;
}

#define SCENARIO_IN_ROWS(name) TEST_VARIANT(name, " (rows)", scenario_rows_use, scenario_runs_use)
#define SCENARIO_IN_PACKS(name)                                                                    \
    TEST_VARIANT(name, " (packs)", scenario_packs_use, scenario_short_end)
#define SCENARIO_IN_MIXED(name)                                                                    \
    TEST_VARIANT(name, " (mixed)", scenario_mixed_use, scenario_runs_use)

static inline int scenario_tear_down(void **state)
{
    scenario_free(*state);
    return 0;
}

#endif
