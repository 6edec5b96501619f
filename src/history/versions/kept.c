/* Moves the replaced versions that the engine keeps into the history's files (kept.h). kept_find.c
 * serves queries meanwhile.
 *
 * A round has three phases, and works in short steps:
 * 1. List the engine's kept versions. Release those that nobody needs, and choose a bounded number
 *    of the others.
 * 2. Read the chosen versions in disk order, and add them to the version stores (version_store.h).
 *    A value keeps its zstd frame, if the engine offers that and the cluster version allows it.
 * 3. Sync the stores, and only then release the versions in the engine.
 *
 * A version whose read fails stays in the engine for a later round. A damaged value is stored as
 * lost.
 *
 * history.h defines the terms.
 */
#include "history/versions/kept.h"

#include "base/array.h"
#include "base/clock.h"
#include "base/number.h"
#include "history/journal/filter.h"
#include "history/step.h"
#include "history/versions/replaced.h"
#include "tiers/purge.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* The usual minimum time between the starts of two rounds, and the pause if the engine keeps
 * nothing. */
#define ROUND_MS_MIN 1000
/* A round reads for ROUND_MS_MAX, or READS_PER_LISTING times as long as its listing took if that is
 * longer. Then it lists again, because versions expire meanwhile. */
#define ROUND_MS_MAX      5000
#define READS_PER_LISTING 20
/* Memory for a round's chosen versions. During the listing they take up to twice this. */
#define CHOSEN_BYTES_MAX (3u << 20)
#define RELEASING_MAX    32768
#define RELEASE_WAIT_MS  20
#define HURRY_MS         20000
/* If clients have read from the cold disk within CLIENTS_MS, each read is followed by a pause
 * REST_FACTOR_BUSY times as long. */
#define REST_FACTOR_BUSY 9
#define CLIENTS_MS       2000
/* A key prefix counts as quiet if the engine's replaced versions below it take at most the
 * history's size limit divided by this. */
#define QUIET_SHARE 64
/* A stop can leave the versions of one round both stored and kept. They are sought among this many
 * of the newest versions in each store of replaced versions. */
#define UNRELEASED_MAX (128u << 10)
/* The most versions in one step of reading whose replacing change has left the journal. Each costs a search of
 * the stores of quiet keys. */
#define EXPIRED_PER_STEP_MAX 256

/* What to do with a replaced version that the engine keeps. */
enum fate {
    /* The journal has yet to get the change that has replaced the version, or is about to retire
     * it. A retirement may have stored a later version of the key, and a store needs them in order.
     */
    FATE_LATER,
    FATE_NEEDLESS, /* The history already has the version, or has no use for it */
    FATE_REPLACED,
    /* The change that replaced the version is no longer in the journal, or the store of replaced
     * versions has no room. Only the store of quiet keys may take the version. */
    FATE_EXPIRED,
};

struct choice {
    struct tiers_kept version; /* The choice owns the version's key */
    unsigned rank;             /* Lower ranks are read first */
};

struct kept_round {
    struct kept_fetch *fetch;
    struct period *period;
    uint64_t began_ms, step_end_ms, end_ms; /* end_ms is 0 while the round is listing */
    uint64_t listing_ms;
    /* The revision up to which the history's files have all replaced versions, judging by the
     * versions listed so far. It becomes fetch->fetched. */
    uint64_t fetched;
    bool is_crowded;          /* The engine keeps more than the store of quiet keys can hold */
    bool has_missing_segment; /* The cold tier's segment file of some listed version is missing */
    size_t n_released;
    struct prefixes prefixes;
    struct filter stored; /* In the first round: the keys of the versions that were stored last */
    unsigned char hand[TIERS_LONG_KEY_BYTES_MAX]; /* The last key listed */
    size_t hand_len;

    struct choice *choices;
    size_t n, capacity, bytes;
    bool is_cut;       /* The choices from `cut` on were dropped to stay within CHOSEN_BYTES_MAX */
    struct choice cut; /* The first choice that was dropped; its key is freed */

    /* The chosen versions, in reading order. A version whose field `until` is set to 0 is not
     * released, and stays in the engine. */
    struct tiers_kept *versions;
    size_t n_read;
    uint64_t bytes_max; /* Reading stops when the files reach this size, to spare disk space */
    int error;
};

static void round_free(struct kept_fetch *fetch)
{
    struct kept_round *round = fetch->round;
    if (round != NULL) {
        for (size_t i = 0; i < round->n; i++) {
            free((void *)(uintptr_t)round->choices[i].version.key);
        }
        free(round->choices);
        free(round->versions);
        free(round->stored.blocks);
        free(round);
        fetch->round = NULL;
    }
}

void kept_fetch_close(struct kept_fetch *fetch)
{
    round_free(fetch);
    fetch->has_listed = false;
}

/* Returns the period whose journal has the change that replaced the version, or NULL. */
static struct period *period_of(struct period *period, const struct tiers_kept *version)
{
    while (period != NULL && (version->until <= volume_series_begin(&period->journal) ||
                              version->until > period_end(period))) {
        period = period->older;
    }
    return period;
}

static enum fate fate_of(struct period *present, const struct tiers_kept *version)
{
    const struct period *period = period_of(present, version);
    if (version->until > period_end(present)) {
        return FATE_LATER;
    }
    if (period == NULL) {
        return FATE_EXPIRED;
    }
    if (version->revision > period_journal_after(period)) {
        return FATE_NEEDLESS;
    }
    return version->until <= period->retiring_upto ? FATE_LATER : FATE_REPLACED;
}

/* ---- Phase 1: listing the engine's versions and choosing which to read ---- */

static int choices_compare(const void *a, const void *b)
{
    const struct choice *x = a, *y = b;
    return x->rank != y->rank ? (x->rank > y->rank ? 1 : -1)
                              : tiers_kept_compare(&x->version, &y->version);
}

static size_t choice_bytes(const struct choice *choice)
{
    return sizeof(*choice) + choice->version.key_len;
}

/* Sorts the choices, and drops those beyond CHOSEN_BYTES_MAX. */
static void choices_cut(struct kept_round *round)
{
    if (round->n > 1) {
        qsort(round->choices, round->n, sizeof(*round->choices), choices_compare);
    }
    while (round->bytes > CHOSEN_BYTES_MAX) {
        round->cut = round->choices[--round->n];
        round->is_cut = true;
        round->bytes -= choice_bytes(&round->cut);
        free((void *)(uintptr_t)round->cut.version.key);
    }
}

/* Adds a version to the choices. Versions on the SSD rank first, then those with `is_first`. Within
 * each class, reading goes in disk order from the position of the previous read (fetch->head), and
 * wraps around at the end of the disk. */
static void choice_offer(struct kept_round *round, const struct tiers_kept *version, bool is_first)
{
    const unsigned class = version->segment == 0 ? 0 : is_first ? 1 : 2;
    struct choice choice = {*version,
                            2 * class + (tiers_kept_compare(version, &round->fetch->head) < 0)};
    if (round->is_cut && choices_compare(&choice, &round->cut) >= 0) {
        return;
    }
    void *key = malloc(version->key_len);
    if (key == NULL || !array_reserve(&round->choices, &round->capacity, round->n + 1)) {
        free(key);
        return;
    }
    choice.version.key = memcpy(key, version->key, version->key_len);
    round->choices[round->n++] = choice;
    round->bytes += choice_bytes(&choice);
    if (round->bytes > 2 * CHOSEN_BYTES_MAX) {
        choices_cut(round);
    }
}

static int revision_note(void *context, const struct volume_series_change *version)
{
    *(uint64_t *)context = number_max(*(uint64_t *)context, version->revision);
    return 1;
}

static int value_note(void *context, const struct volume_series_change *version)
{
    if (version->entry.op.expires_ms == COMMAND_ERASED) {
        return 1;
    }
    return revision_note(context, version);
}

/* Whether the history's store of replaced versions already has this version. The node may have
 * stopped after storing it, but before releasing it in the engine. Storing it twice would take the
 * room of other versions. */
static bool is_stored(struct period *period, const struct tiers_kept *version,
                      volume_series_change_visitor note)
{
    uint64_t found = 0;
    return version_store_find(&period->replaced, version->key, version->key_len,
                              version->revision + 1, &(uint64_t){UINT64_MAX}, note, &found) == 0 &&
           found == version->revision;
}

/* Handles a version whose file in the cold tier is missing. If an export of the history, to a
 * member or a backup, waits for the version, stores a record that marks it as lost. If the file
 * returns, queries prefer the real value to that record. */
static void handle_missing_segment(struct kept_round *round, const struct tiers_kept *version,
                                   enum fate fate)
{
    const struct kept_fetch *fetch = round->fetch;
    struct period *period = period_of(round->period, version);
    round->has_missing_segment = true;
    if (version->until > fetch->hurry_upto) {
        round->fetched = number_min(round->fetched, version->until - 1);
    } else if (fate == FATE_REPLACED && version->until > fetch->fetched &&
               !is_stored(period, version, revision_note)) {
        const struct volume_series_change lost = replaced_change(version, NULL);
        round->error = period_keep_replaced(period, &lost);
    }
}

/* Releases, skips or chooses one listed version. Returns true to end this step of the listing. */
static bool version_list(void *context, const struct tiers_kept *version)
{
    struct kept_round *round = context;
    struct kept_fetch *fetch = round->fetch;
    struct period *period = period_of(round->period, version);
    enum fate fate = fate_of(round->period, version);
    const bool is_quiet = prefixes_quiet_level(&fetch->prefixes, version->key, version->key_len,
                                               round->period->journal.options.bytes_max /
                                                   QUIET_SHARE) < PREFIX_LEVELS;
    (void)prefixes_add(&round->prefixes, version->key, version->key_len, version->bytes, 0, 0, 0);
    if (fate == FATE_REPLACED && !fetch->has_listed &&
        filter_may_have(&round->stored, filter_hash(version->key, version->key_len)) &&
        is_stored(period, version, value_note)) {
        fate = FATE_NEEDLESS;
    }
    const bool is_missing = fate != FATE_LATER && tiers_kept_is_away(round->period->tiers, version);
    if (is_missing && fate == FATE_EXPIRED && fetch->missing_since_ms != 0 &&
        round->began_ms - fetch->missing_since_ms >= round->period->journal.options.age_ms_max) {
        fate = FATE_NEEDLESS;
    }
    if (fate == FATE_REPLACED && !is_missing &&
        !period_has_room(period, version->key, version->key_len)) {
        period_count_lost(period, version->until, 1);
        fate = FATE_EXPIRED;
    }
    if (fate == FATE_NEEDLESS || (fate == FATE_EXPIRED && round->is_crowded && !is_quiet)) {
        tiers_kept_release(round->period->tiers, version);
        round->n_released++;
    } else if (is_missing) {
        handle_missing_segment(round, version, fate);
    } else {
        round->fetched = number_min(round->fetched, version->until - 1);
        if (fate != FATE_LATER) {
            choice_offer(round, version, is_quiet || version->until <= fetch->hurry_upto);
        }
    }
    round->hand_len = version->key_len;
    memcpy(round->hand, version->key, version->key_len);
    return round->error != 0 || round->n_released >= RELEASING_MAX ||
           clock_now_ms() >= round->step_end_ms;
}

static int periods_sync(struct period *period)
{
    int error = 0;
    for (; period != NULL && error == 0; period = period->older) {
        error = period_sync(period);
    }
    return error;
}

/* Fixes the order of the reads, and sets the limits for the reading phase. */
static int listing_end(struct kept_round *round)
{
    assert(round->end_ms == 0 && round->n_read == 0);
    choices_cut(round);
    if (!array_resize(&round->versions, round->n + 1)) {
        return -ENOMEM;
    }
    for (size_t i = 0; i < round->n; i++) {
        round->versions[i] = round->choices[i].version;
    }
    round->fetch->prefixes = round->prefixes;
    round->fetch->has_listed = true;
    if (!round->has_missing_segment || round->fetch->missing_since_ms == 0) {
        round->fetch->missing_since_ms = round->has_missing_segment ? round->began_ms : 0;
    }
    round->fetch->fetched = number_max(round->fetch->fetched, round->fetched);
    round->end_ms =
        clock_now_ms() + number_max(ROUND_MS_MAX, READS_PER_LISTING * round->listing_ms);
    round->bytes_max =
        period_bytes(round->period) + volume_series_disk_room(&round->period->journal).bytes / 2;
    return 0;
}

/* Lists versions for one step. Waits while the engine has many releases pending, and abandons the
 * round if the engine fails. */
static int listing_step(struct kept_round *round, uint64_t now_ms)
{
    struct tiers_kept_status status;
    tiers_kept_count(round->period->tiers, &status);
    if (status.n_releasing >= RELEASING_MAX) {
        round->fetch->due_ms = now_ms + RELEASE_WAIT_MS;
        return 0;
    }
    round->n_released = status.n_releasing;
    const int listed =
        tiers_kept_each(round->period->tiers, round->hand, round->hand_len, version_list, round);
    round->listing_ms += clock_now_ms() - now_ms;
    if (round->error != 0) {
        return round->error;
    }
    /* The listing may have recorded versions as lost. Make those records durable. */
    const int error = periods_sync(round->period);
    if (error != 0) {
        return error;
    }
    if (listed != 0 && listed != TIERS_NOT_FOUND) {
        round->fetch->due_ms = now_ms + ROUND_MS_MIN;
        round_free(round->fetch);
        return 0;
    }
    if (listed == TIERS_NOT_FOUND) {
        return listing_end(round);
    }
    return 0;
}

/* ---- Phase 2: reading and storing the chosen versions ---- */

/* Whether the version may be appended to the stores of quiet keys, which need each key's versions
 * in ascending order. They may already have a later version once the change that replaced this one
 * has left the journal. */
static bool is_in_order(struct period *period, const struct tiers_kept *version)
{
    struct version_store *stores[QUIET_STORES] = {period->quiet.kept, period->quiet.next};
    uint64_t newest = 0;
    int error = 0;
    for (size_t i = 0;
         i < QUIET_STORES && error == 0 && version->until <= volume_series_begin(&period->journal);
         i++) {
        error = version_store_find(stores[i], version->key, version->key_len, UINT64_MAX,
                                   &(uint64_t){UINT64_MAX}, revision_note, &newest);
    }
    return error == 0 && newest < version->revision;
}

static void version_take(void *context, size_t i, int status, const struct tiers_record *record,
                         const struct tiers_packed *packed)
{
    struct kept_round *round = context;
    assert(round->n_read + i < round->n);
    struct tiers_kept *kept = &round->versions[round->n_read + i];
    const enum fate fate = fate_of(round->period, kept);
    if (round->error != 0 || fate == FATE_LATER || (status != 0 && status != TIERS_CORRUPT)) {
        kept->until = 0;
    } else if (fate != FATE_NEEDLESS) {
        struct volume_series_change version = replaced_change(kept, record);
        version.packed = packed;
        if (fate == FATE_REPLACED) {
            round->error = period_keep_replaced(period_of(round->period, kept), &version);
        }
        if (round->error == 0 && is_in_order(round->period, kept)) {
            round->error = replaced_keep_quiet(round->period, &version, clock_wall_ms());
        }
    }
}

static uint64_t rest_factor(struct kept_fetch *fetch, struct tiers *tiers, uint64_t now_ms)
{
    struct tiers_stats stats;
    tiers_stats(tiers, &stats);
    if (stats.hits_cold != fetch->cold_reads) {
        fetch->cold_reads = stats.hits_cold;
        fetch->cold_read_ms = now_ms;
    }
    return now_ms < fetch->cold_read_ms + CLIENTS_MS && fetch->hurry_upto == 0 ? REST_FACTOR_BUSY
                                                                               : 1;
}

static int round_end(struct kept_round *round)
{
    const int error = periods_sync(round->period);
    size_t n_released = 0;
    for (size_t i = 0; i < round->n_read && error == 0; i++) {
        if (round->versions[i].until != 0) {
            tiers_kept_release(round->period->tiers, &round->versions[i]);
            n_released++;
        }
    }
    const bool goes_on = n_released > 0 && (round->is_cut || round->fetch->hurry_upto != 0);
    /* If a file of the cold tier is missing, make the pause proportional to the time that the
     * listing took: every round may list that file's versions again, for days. */
    const uint64_t round_ms = number_max(
        ROUND_MS_MIN, round->has_missing_segment ? READS_PER_LISTING * round->listing_ms : 0);
    round->fetch->due_ms =
        number_max(round->fetch->due_ms, goes_on ? 0 : round->began_ms + round_ms);
    round_free(round->fetch);
    return error;
}

/* Returns how many of the next versions one step may read. */
static size_t read_limit(const struct kept_round *round)
{
    size_t end = round->n_read;
    for (size_t n_expired = 0; end < round->n && n_expired < EXPIRED_PER_STEP_MAX; end++) {
        n_expired += round->versions[end].until <= volume_series_begin(&round->period->journal);
    }
    return end - round->n_read;
}

/* Reads chosen versions for one step, or ends the round. Cached reads take almost no time, so the
 * step goes on until a few milliseconds have passed. */
static int reading_step(struct kept_round *round, uint64_t now_ms)
{
    assert(round->end_ms != 0 && round->n_read <= round->n);
    struct kept_fetch *fetch = round->fetch;
    struct tiers *tiers = round->period->tiers;
    if (round->n_read == round->n || now_ms >= round->end_ms ||
        period_bytes(round->period) > round->bytes_max) {
        return round_end(round);
    }
    const size_t end = round->n_read + read_limit(round);
    do {
        round->n_read += tiers_kept_read_packed(tiers, round->versions + round->n_read,
                                                end - round->n_read, version_take, round);
    } while (round->n_read < end && round->error == 0 && clock_now_ms() < now_ms + STEP_MS / 4);
    const struct tiers_kept *last = &round->versions[round->n_read - 1];
    const uint64_t end_ms = clock_now_ms();
    if (last->segment != 0) {
        fetch->head = (struct tiers_kept){.segment = last->segment, .offset = last->offset};
        fetch->due_ms = end_ms + (end_ms - now_ms) * rest_factor(fetch, tiers, end_ms);
    }
    int error = round->error;
    for (struct period *period = round->period; period != NULL && error == 0;
         period = period->older) {
        error = period_flush(period);
    }
    return error;
}

/* ---- Starting and running rounds ---- */

static uint64_t durable_revision(struct period *period)
{
    struct tiers_position durable;
    tiers_position_durable(period->tiers, &durable);
    return durable.revision;
}

/* Fills round->stored from the indexes of the stores, so that the first listing need not search the
 * files for each version. An index that cannot be read only lets a version be stored twice. */
static int stored_keys_note(struct kept_round *round)
{
    size_t n_periods = 0;
    for (const struct period *period = round->period; period != NULL; period = period->older) {
        n_periods++;
    }
    if (!filter_open(&round->stored, n_periods * (UNRELEASED_MAX + WRITER_ROWS_MAX))) {
        return -ENOMEM;
    }
    for (struct period *period = round->period; period != NULL; period = period->older) {
        if (period->replaced.is_open) {
            (void)volume_series_newest_keys(&period->replaced.series, UNRELEASED_MAX,
                                            &round->stored);
        }
    }
    return 0;
}

/* Begins a round if the engine keeps versions. Waits for pending releases first, because those
 * versions would be listed again. */
static int round_begin(struct kept_fetch *fetch, struct period *period, uint64_t now_ms)
{
    assert(fetch->round == NULL);
    const uint64_t durable = durable_revision(period);
    struct tiers_kept_status status;
    tiers_kept_count(period->tiers, &status);
    fetch->hurry_upto = now_ms < fetch->hurry_until_ms && fetch->fetched < fetch->hurry_upto
                            ? fetch->hurry_upto
                            : 0;
    if (status.n == 0 || status.n_releasing > 0) {
        fetch->due_ms = now_ms + (status.n == 0 ? ROUND_MS_MIN : RELEASE_WAIT_MS);
        return 0;
    }
    if ((fetch->round = calloc(1, sizeof(*fetch->round))) == NULL) {
        return -ENOMEM;
    }
    fetch->round->fetch = fetch;
    fetch->round->period = period;
    fetch->round->began_ms = now_ms;
    fetch->round->fetched = durable;
    fetch->round->is_crowded =
        status.bytes > period->journal.options.bytes_max / VOLUME_SERIES_PARTS;
    if (!fetch->has_listed) {
        return stored_keys_note(fetch->round);
    }
    return 0;
}

int kept_fetch_step(struct kept_fetch *fetch, struct period *period, uint64_t erased,
                    uint64_t until_ms)
{
    const uint64_t now_ms = clock_now_ms();
    /* After a crash, the engine may not know of a finished erasure until its log entry is applied
     * again. It would hand over erased values, and the history would not erase them once more. */
    if (tiers_purge_last(period->tiers) < erased) {
        fetch->due_ms = now_ms + ROUND_MS_MIN;
        return 0;
    }
    if (fetch->round == NULL) {
        return round_begin(fetch, period, now_ms);
    }
    fetch->round->step_end_ms = until_ms;
    if (fetch->round->end_ms == 0) {
        return listing_step(fetch->round, now_ms);
    }
    return reading_step(fetch->round, now_ms);
}

bool kept_fetch_hurry(struct kept_fetch *fetch, struct period *period, uint64_t revision)
{
    struct tiers_kept_status status;
    tiers_kept_count(period->tiers, &status);
    if (status.n == 0 || fetch->fetched >= revision) {
        return true;
    }
    if (durable_revision(period) < revision) {
        tiers_flush_soon(period->tiers);
    }
    fetch->hurry_upto = number_max(fetch->hurry_upto, revision);
    fetch->hurry_until_ms = clock_now_ms() + HURRY_MS;
    fetch->due_ms = fetch->round == NULL ? 0 : fetch->due_ms;
    return false;
}
