/* Keeps the last versions of rarely changed ("quiet") keys, or their authorship, within a size
 * limit (quiet.h).
 *
 * Each version has a rank; lower ranks are quieter, and get room first. A new version is admitted
 * if it fits once all higher ranks are dropped. A compaction drops them later, in bounded portions:
 * 1. Count: rank every version again by its key's present state, and sum the bytes of each rank.
 * 2. Allot: if enough can be freed, give each rank a quota.
 * 3. Move: copy the versions within their quotas to a second store, delete the volumes passed, and
 *    finally swap the stores.
 *
 * A move that a crash has interrupted goes on without quotas. The rest of a damaged volume is
 * skipped.
 *
 * history.h defines the terms.
 */
#include "history/versions/quiet.h"

#include "base/number.h"
#include "history/step.h"

#include <assert.h>

/* The two stores together may reach this many times their size limit before a compaction frees
 * room. */
#define EXCESS_MAX 3
/* A compaction copies versions only if that frees at least 1/WORTH of the size limit. */
#define WORTH 8

#define RANK_BUSIEST (QUIET_RANKS - 2)
/* The rank of a version that is no longer among its key's last ones. */
#define RANK_OUTDATED (QUIET_RANKS - 1)
/* The lowest rank for authorship without an author or a note. */
#define RANK_NAMELESS (QUIET_RANKS / 2 - 1)
/* In an overfull store, a version pushes out only those whose rank is higher by more than this:
 * their keys have about twice its writes. Otherwise a flood of writes to similar keys would keep
 * replacing the store's contents, and each compaction would copy them. */
#define LEAD_RANKS    3
#define RISING_WRITES 50
#define SPARED_SHARE  8
/* A key prefix is quiet if its recently replaced versions add up to at most 1/PREFIX_SHARE of the
 * limit. Its versions get the prefix's depth ("level", from 0) as their rank. Each of these lowest
 * ranks takes at most twice that share. */
#define PREFIX_SHARE 8

/* Limits for one portion of a compaction. Each version may cost a read of the SSD. */
#define PORTION_VERSIONS 8192
#define PORTION_BYTES    (8u << 20)
/* The pause between two compactions is rest_factor times the duration of the last one, plus
 * REST_MS. REST_MS is left out if quiet_compact_allow is called with `hurries`. */
#define REST_MS 5000

static const struct {
    const char *folders[QUIET_STORES];
    unsigned share_bits; /* This kind's limit is the history's, shifted right by these bits */
    unsigned rest_factor;
} kinds[] = {[QUIET_VALUES] = {{"quiet-1", "quiet-2"}, 3, 10},
             [QUIET_AUTHORSHIP] = {{"origins-1", "origins-2"}, 5, 100}};

static uint64_t limit_of(const struct quiet *quiet)
{
    return quiet->journal->options.bytes_max >> kinds[quiet->kind].share_bits;
}

static uint64_t present_of(const struct quiet *quiet)
{
    return quiet->journal->writer.place.revision;
}

/* Returns how many revisions the journal has. */
static uint64_t span_of(const struct quiet *quiet)
{
    return present_of(quiet) - volume_series_begin(quiet->journal);
}

static void tally_add(struct quiet_tally *tally, unsigned rank, uint64_t bytes)
{
    assert(rank < QUIET_RANKS);
    tally->bytes[rank] += bytes;
    tally->all_bytes += bytes;
}

static void stores_swap(struct quiet *quiet)
{
    struct version_store *kept = quiet->kept;
    quiet->kept = quiet->next;
    quiet->next = kept;
}

int quiet_open(struct quiet *quiet, const struct volume_series *journal, enum quiet_kind kind)
{
    struct volume_series_options options = journal->options;
    options.bytes_max >>= kinds[kind].share_bits;
    quiet->kind = kind;
    quiet->journal = journal;
    quiet->kept = &quiet->stores[0];
    quiet->next = &quiet->stores[1];
    quiet->kept->is_dense = quiet->next->is_dense = true;
    int error = version_store_open(quiet->kept, &options, kinds[kind].folders[0]);
    if (error != 0) {
        return error;
    }
    error = version_store_open(quiet->next, &options, kinds[kind].folders[1]);
    if (error != 0) {
        return error;
    }
    if (version_store_bytes(quiet->next) > 0 && (version_store_bytes(quiet->kept) == 0 ||
                                                 version_store_follows(quiet->kept, quiet->next))) {
        stores_swap(quiet);
    }
    /* If the second store has data, a compaction was interrupted while moving versions, so continue
     * it. Some versions are then copied twice, which does no harm. */
    quiet->phase = version_store_bytes(quiet->next) > 0 ? QUIET_MOVES : QUIET_RESTS;
    for (unsigned rank = 0; rank < RANK_OUTDATED; rank++) {
        quiet->quotas[rank] = UINT64_MAX;
    }
    tally_add(&quiet->tally, RANK_BUSIEST, quiet_bytes(quiet));
    return 0;
}

void quiet_close(struct quiet *quiet)
{
    version_store_close(&quiet->stores[0]);
    version_store_close(&quiet->stores[1]);
}

uint64_t quiet_bytes(const struct quiet *quiet)
{
    return version_store_bytes(quiet->kept) + version_store_bytes(quiet->next);
}

int quiet_expire(struct quiet *quiet, uint64_t ended_ms)
{
    int error = version_store_expire(quiet->next, ended_ms);
    if (error == 0) {
        error = version_store_expire(quiet->kept, ended_ms);
    }
    if (quiet_bytes(quiet) == 0) {
        quiet->tally = (struct quiet_tally){0};
        quiet->phase = QUIET_RESTS;
    }
    return error;
}

/* ---- Ranking versions by how often their keys are written ---- */

/* Estimates the writes of a key within the history's age limit, assuming that they are spread
 * evenly over its life. */
static uint64_t writes_within_age(const struct quiet *quiet, const struct tiers_meta *key)
{
    const struct volume_series *journal = quiet->journal;
    const struct volume *newest = journal->writer.rows.n > 0 || journal->n_volumes == 0
                                      ? &journal->writer.volume
                                      : &journal->volumes[journal->n_volumes - 1];
    const double life_ms = (double)number_minus(present_of(quiet), key->create_revision) *
                           (double)number_minus(newest->last_ms, volume_series_begin_ms(journal)) /
                           (double)(span_of(quiet) + 1);
    const double age_ms = (double)journal->options.age_ms_max;
    return life_ms > age_ms ? (uint64_t)((double)key->version * age_ms / life_ms) : key->version;
}

/* Whether a key is "rising": it is written more than once in the span of the journal, and has not
 * paused. */
static bool is_rising(const struct quiet *quiet, const struct tiers_meta *key)
{
    if (key->version < 3) {
        return false;
    }
    const uint64_t interval = (key->mod_revision - key->create_revision) / (key->version - 1);
    return interval < span_of(quiet) && present_of(quiet) <= key->mod_revision + 2 * interval;
}

/* Converts a number of writes to a rank, with four ranks for each doubling. */
static unsigned rank_of_writes(uint64_t writes)
{
    unsigned rank = PREFIX_LEVELS;
    for (; writes >= 8; writes /= 2) {
        rank += 4;
    }
    rank += (unsigned)writes;
    return rank < RANK_BUSIEST ? rank : RANK_BUSIEST;
}

/* Ranks a version by its key's writes. Many rising keys would push out the quiet ones, although
 * their own versions are soon outdated. So rising keys get only a small share of each rank. Beyond
 * that share, such a key is ranked as if it had RISING_WRITES more writes. */
static unsigned rank_of(const struct quiet *quiet, struct quiet_tally *tally,
                        const struct tiers_meta *key, uint64_t bytes)
{
    const uint64_t writes = writes_within_age(quiet, key);
    const unsigned rank = rank_of_writes(writes);
    if (!is_rising(quiet, key)) {
        return rank;
    }
    if (tally->spared[rank] + bytes > limit_of(quiet) / SPARED_SHARE) {
        return rank_of_writes(writes + RISING_WRITES);
    }
    tally->spared[rank] += bytes;
    return rank;
}

/* Returns the level of the key's quiet prefix as its rank, if that is better and has room.
 * Otherwise returns `rank`. */
static unsigned prefix_rank(const struct quiet *quiet, const struct quiet_tally *tally,
                            unsigned level, uint64_t bytes, unsigned rank)
{
    const uint64_t bytes_max = limit_of(quiet) / PREFIX_SHARE;
    return level < PREFIX_LEVELS && level < rank && rank != RANK_OUTDATED &&
                   tally->bytes[level] + bytes <= 2 * bytes_max
               ? level
               : rank;
}

static unsigned authorship_rank(const struct volume_series_change *version, unsigned rank)
{
    const bool is_named = version->entry.author_len + version->entry.note_len > 0;
    return (is_named ? 0 : RANK_NAMELESS) + (unsigned)number_min(rank, RANK_NAMELESS - 1);
}

/* Ranks an authorship record again. Records of deleted keys never expire, so they get the last rank
 * of their class. There are two classes: with an author or a note, and without. */
static unsigned authorship_rank_renewed(struct quiet *quiet, const struct version_store_item *item)
{
    const struct volume_series_change *version = &item->version;
    struct tiers_meta key;
    if (quiet->find == NULL || !quiet->find(quiet->context, version->key, version->key_len, &key)) {
        return (unsigned)number_min(item->rank, RANK_BUSIEST);
    }
    if (key.version == 0 || key.create_revision > version->revision) {
        return authorship_rank(version, RANK_BUSIEST);
    }
    return key.mod_revision > version->revision &&
                   key.version >= version->entry.put.version + QUIET_VERSIONS
               ? RANK_OUTDATED
               : authorship_rank(version, rank_of_writes(writes_within_age(quiet, &key)));
}

/* Ranks a version again, by its key's present state. Versions of a deleted key keep their last
 * rank. No version gains the rank of a quiet prefix, because after a start every prefix seems
 * quiet. */
static unsigned rank_renewed(struct quiet *quiet, const struct version_store_item *item)
{
    const struct volume_series_change *version = &item->version;
    const struct outcome_put *put = &version->entry.put;
    struct tiers_meta key;
    unsigned rank = item->rank < RANK_BUSIEST ? item->rank : RANK_BUSIEST;
    if (quiet->find != NULL && quiet->find(quiet->context, version->key, version->key_len, &key) &&
        key.create_revision == put->created && key.version > put->version) {
        if (key.version - put->version >= QUIET_VERSIONS) {
            rank = RANK_OUTDATED;
        } else {
            rank = rank_of(quiet, &quiet->seen, &key, item->bytes);
        }
    } else if (rank < PREFIX_LEVELS) {
        /* The key's write rate is unknown, and it may have been a short-lived lock. */
        rank = RANK_BUSIEST;
    }
    if (item->rank >= PREFIX_LEVELS) {
        return rank;
    }
    const unsigned level = prefixes_quiet_level(&quiet->prefixes, version->key, version->key_len,
                                                limit_of(quiet) / PREFIX_SHARE);
    return prefix_rank(quiet, &quiet->seen, level, item->bytes, rank);
}

static inline uint64_t bytes_before(const struct quiet_tally *tally, unsigned rank)
{
    uint64_t bytes = 0;
    for (unsigned i = 0; i < rank; i++) {
        bytes += tally->bytes[i];
    }
    return bytes;
}

/* Returns the bytes that dropping all higher ranks would free, including their share of the files'
 * overhead. */
static uint64_t busier_bytes(const struct quiet *quiet, unsigned rank, uint64_t files_bytes)
{
    const uint64_t all = quiet->tally.all_bytes;
    const uint64_t busier = all - bytes_before(&quiet->tally, rank + 1);
    return busier +
           (uint64_t)((double)number_minus(files_bytes, all) * (double)busier / (double)(all + 1));
}

static bool is_overfull(const struct quiet *quiet)
{
    return quiet_bytes(quiet) > limit_of(quiet) + limit_of(quiet) / WORTH;
}

static int item_admit(struct quiet *quiet, const struct volume_series_change *version,
                      uint64_t stamp, unsigned rank, uint64_t bytes)
{
    const uint64_t then = quiet_bytes(quiet) + bytes;
    /* The rank up to which the version may push out no other. */
    const unsigned rival = rank < PREFIX_LEVELS || !is_overfull(quiet)
                               ? rank
                               : (unsigned)number_min(rank + LEAD_RANKS, RANK_BUSIEST);
    if (then > limit_of(quiet) + busier_bytes(quiet, rival, then - bytes) ||
        then > EXCESS_MAX * limit_of(quiet)) {
        return 0;
    }
    tally_add(&quiet->tally, rank, bytes);
    return version_store_add(quiet->kept, version, stamp, rank);
}

int quiet_keep(struct quiet *quiet, const struct volume_series_change *version,
               const struct quiet_successors *successors, uint64_t ended_ms)
{
    const struct outcome_put *put = &version->entry.put;
    const struct tiers_meta key = {.create_revision = put->created,
                                   .mod_revision = successors->last,
                                   .version = put->version + successors->n};
    const uint64_t bytes =
        VERSION_STORE_ITEM_BYTES + version->key_len + version->entry.op.value_len;
    /* Short-lived keys, such as locks, rank last. They would seem quiet, since each delete resets
     * their version count. */
    const bool is_short_lived =
        successors->is_deleted && present_of(quiet) - put->created < 2 * span_of(quiet);
    unsigned rank;
    if (put->version == 0 || is_short_lived) {
        rank = RANK_BUSIEST;
    } else {
        rank = rank_of(quiet, &quiet->tally, &key, bytes);
    }
    const unsigned level =
        prefixes_add(&quiet->prefixes, version->key, version->key_len, bytes, ended_ms,
                     quiet->journal->options.age_ms_max / 2, limit_of(quiet) / PREFIX_SHARE);
    return item_admit(quiet, version, ended_ms,
                      prefix_rank(quiet, &quiet->tally, level, bytes, rank), bytes);
}

int quiet_keep_authorship(struct quiet *quiet, const struct volume_series_change *version)
{
    const struct volume_entry_change *entry = &version->entry;
    const struct tiers_meta key = {.create_revision = entry->put.created,
                                   .version = entry->put.version};
    struct volume_series_change authorship = *version;
    authorship.entry.op.value_len = 0;
    return item_admit(quiet, &authorship, 0,
                      authorship_rank(version, rank_of_writes(writes_within_age(quiet, &key))),
                      VERSION_STORE_ITEM_BYTES + version->key_len + entry->author_len +
                          entry->note_len);
}

/* ---- Compaction ---- */

struct step {
    struct quiet *quiet;
    uint64_t until_ms;
    bool is_over; /* The deadline or the end of the portion has stopped the pass */
};

static bool is_spent(const struct quiet_portion *portion)
{
    return portion->n >= PORTION_VERSIONS || portion->bytes >= PORTION_BYTES;
}

/* Copies a version to the second store. Begins a new volume if the version is much younger than the
 * volume's first, because only whole volumes expire. */
static int item_move(struct quiet *quiet, const struct version_store_item *item, unsigned rank)
{
    assert(quiet->phase == QUIET_MOVES);
    int error = 0;
    if (item->stamp > quiet->volume_ms + quiet->journal->options.age_ms_max / VOLUME_SERIES_PARTS) {
        quiet->volume_ms = item->stamp;
        error = version_store_sync(quiet->next, true);
    }
    if (error != 0) {
        return error;
    }
    return version_store_add(quiet->next, &item->version, item->stamp, rank);
}

/* Ranks one version again, and counts, moves or drops it. Returns 1 when the step has reached its
 * limits. */
static int item_visit(void *context, const struct version_store_item *item)
{
    struct step *step = context;
    struct quiet *quiet = step->quiet;
    unsigned rank;
    if (quiet->kind == QUIET_AUTHORSHIP) {
        rank = authorship_rank_renewed(quiet, item);
    } else {
        rank = rank_renewed(quiet, item);
    }
    int error = 0;
    if (quiet->phase == QUIET_COUNTS) {
        tally_add(&quiet->seen, rank, item->bytes);
    } else if (quiet->seen.bytes[rank] + item->bytes <= quiet->quotas[rank]) {
        tally_add(&quiet->seen, rank, item->bytes);
        error = item_move(quiet, item, rank);
    } else {
        const uint64_t bytes = number_min(quiet->tally.bytes[rank], item->bytes);
        quiet->tally.bytes[rank] -= bytes;
        quiet->tally.all_bytes -= bytes;
    }
    quiet->portion.n++;
    quiet->portion.bytes += item->version.entry.op.value_len;
    if (error != 0) {
        return error;
    }
    step->is_over = is_spent(&quiet->portion) || step_is_over(step->until_ms);
    return step->is_over;
}

/* Whether a compaction should begin. A compaction copies all versions that stay, so even a store
 * above its limit waits for the pause to end, unless it has reached (EXCESS_MAX - 1) times the
 * limit. */
static bool is_due(const struct quiet *quiet, uint64_t now_ms, bool hurries)
{
    if (is_overfull(quiet)) {
        return now_ms >= quiet->rests_until_ms ||
               quiet_bytes(quiet) > (EXCESS_MAX - 1) * limit_of(quiet);
    }
    return quiet_bytes(quiet) > limit_of(quiet) / 2 &&
           now_ms >= quiet->rests_until_ms + (hurries ? 0 : REST_MS) &&
           present_of(quiet) != quiet->begun_revision;
}

/* Sets the quotas of a move, giving the room to the lowest ranks first. A small rank stays even
 * without room, since it would free almost nothing. The files' overhead is spread over the
 * versions. */
static void quotas_set(struct quiet *quiet)
{
    assert(quiet->phase == QUIET_COUNTS);
    const struct quiet_tally *tally = &quiet->tally;
    uint64_t room =
        (uint64_t)((double)tally->all_bytes * (double)limit_of(quiet) / (double)quiet_bytes(quiet));
    uint64_t spare = limit_of(quiet) / WORTH / 2;
    for (unsigned rank = 0; rank < RANK_OUTDATED; rank++) {
        const uint64_t beyond = number_minus(tally->bytes[rank], room);
        const bool fits = beyond <= spare;
        quiet->quotas[rank] = !fits ? room : room > 0 ? UINT64_MAX : beyond;
        spare -= fits ? beyond : 0;
        room = number_minus(room, tally->bytes[rank]);
    }
    quiet->volume_ms = 0;
}

static void pass_begin(struct quiet *quiet)
{
    assert(quiet->phase != QUIET_MOVES);
    quiet->phase = quiet->phase == QUIET_RESTS ? QUIET_COUNTS : QUIET_MOVES;
    quiet->place = 0;
    quiet->seen = (struct quiet_tally){0};
}

static int pass_end(struct quiet *quiet, uint64_t now_ms)
{
    assert(quiet->phase != QUIET_RESTS);
    quiet->tally = quiet->seen;
    if (quiet->phase == QUIET_MOVES) {
        stores_swap(quiet);
    } else if (is_overfull(quiet) || quiet->tally.bytes[RANK_OUTDATED] > limit_of(quiet) / WORTH) {
        quotas_set(quiet);
        pass_begin(quiet);
        return version_store_follow(quiet->next, quiet->kept);
    }
    const uint64_t took_ms = quiet->begun_ms != 0 ? number_minus(now_ms, quiet->begun_ms) : 0;
    quiet->phase = QUIET_RESTS;
    quiet->rests_until_ms = now_ms + kinds[quiet->kind].rest_factor * took_ms;
    return 0;
}

int quiet_compact_allow(struct quiet *quiet, uint64_t now_ms, bool hurries)
{
    struct version_store *kept = quiet->kept;
    const int error =
        version_store_sync(kept, kept->is_open && volume_series_is_aged(&kept->series, now_ms));
    if (quiet->phase == QUIET_RESTS && is_due(quiet, now_ms, hurries)) {
        quiet->begun_ms = now_ms;
        quiet->begun_revision = present_of(quiet);
        pass_begin(quiet);
    }
    quiet->portion = (struct quiet_portion){.is_open = quiet->phase != QUIET_RESTS};
    return error;
}

/* Deletes the volumes whose versions a move has dealt with. */
static int moved_remove(struct quiet *quiet)
{
    const int error = version_store_sync(quiet->next, false);
    if (error != 0) {
        return error;
    }
    return version_store_remove_upto(quiet->kept, quiet->place);
}

/* Goes on with the present pass, until it ends or the step is over. */
static int pass_continue(struct step *step, uint64_t now_ms)
{
    struct quiet *quiet = step->quiet;
    int error = version_store_flush(quiet->kept);
    if (error != 0) {
        return error;
    }
    error = version_store_walk(quiet->kept, &quiet->place, item_visit, step);
    if (error != 0) {
        return error;
    }
    if (step->is_over && !is_spent(&quiet->portion)) {
        return 0;
    }
    if (quiet->phase == QUIET_MOVES) {
        error = moved_remove(quiet);
    }
    if (error != 0 || step->is_over) {
        return error;
    }
    return pass_end(quiet, now_ms);
}

int quiet_compact(struct quiet *quiet, uint64_t now_ms, uint64_t until_ms)
{
    struct step step = {.quiet = quiet, .until_ms = until_ms};
    while (quiet->portion.is_open && quiet->phase != QUIET_RESTS && !is_spent(&quiet->portion)) {
        if (step.is_over) {
            return STEP_PAUSED;
        }
        const int error = pass_continue(&step, now_ms);
        if (error != 0) {
            return error;
        }
    }
    quiet->portion.is_open = false;
    return 0;
}
