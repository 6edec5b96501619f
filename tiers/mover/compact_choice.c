/* Chooses the cold segment to compact next (see compact.h). Runs on the mover thread.
 *
 * Copying a segment that is half alive frees a byte for each byte written. A fuller segment is only
 * a "small gain". It is compacted only if the disk is short of space, or on request (thorough
 * compaction).
 */
#include "cold/dictionary.h"
#include "cold/header.h"
#include "fetcher/fill.h"
#include "mover/private.h"

/* A segment counts as a small gain only if at least 1/SMALL_GAIN_SHARE of it is dead. */
#define SMALL_GAIN_SHARE 10
/* Allowance for a segment's header, dictionary and padding, which compaction cannot free. */
#define OVERHEAD_BYTES (2 * COLD_BLOCK_BYTES + COLD_DICTIONARY_BYTES_MAX)
/* The active segment, which takes new records, must be sealed before it can be compacted. That
 * needs at least this many dead bytes, unless all its records are dead, it is damaged, or
 * compaction was requested. */
#define ACTIVE_DEAD_BYTES_MIN (1u << 20)

/* One choice reads at most this many headers of segments, because each costs a seek. */
#define HEADERS_MAX 16

static double live_share(const struct warm_segment *segment)
{
    return segment->bytes > 0 ? (double)segment->live_bytes / (double)segment->bytes : 0;
}

size_t mover_compact_choose(const struct warm_segment *segments, size_t n,
                            bool (*excluded)(const void *context, uint64_t id), const void *context)
{
    size_t best = n;
    double best_share = 0.5;
    for (size_t i = 0; i < n; i++) {
        if (live_share(&segments[i]) < best_share && !excluded(context, segments[i].id)) {
            best = i;
            best_share = live_share(&segments[i]);
        }
    }
    return best;
}

struct choice {
    struct mover *mover;
    uint64_t now_ms;
};

static bool segment_excluded(const void *context, uint64_t id)
{
    const struct choice *choice = context;
    const struct tiers *tiers = choice->mover->tiers;
    return cold_segment_active(tiers->cold, id) || mover_order_has(choice->mover, id) ||
           (id == fill_segment(tiers->fill) && id >= choice->mover->compaction.thorough.id_end) ||
           damaged_segment_waits(choice->mover, id, choice->now_ms);
}

static bool has_small_gain(const struct warm_segment *segment)
{
    return segment->live_bytes + OVERHEAD_BYTES + segment->bytes / SMALL_GAIN_SHARE <=
           segment->bytes;
}

static bool disk_is_short(struct mover *mover)
{
    mover_cold_enter(mover);
    const bool is_short =
        cold_room_spare(mover->tiers->cold, atomic_load(&mover->tiers->kept_free_bytes)) == 0;
    mover_cold_leave(mover);
    return is_short;
}

static bool active_should_end(struct mover *mover, const struct warm_segment *active)
{
    if (active->live_bytes == 0) {
        return true;
    }
    if (!has_small_gain(active)) {
        return false;
    }
    return active->id < mover->compaction.thorough.id_end ||
           (active->bytes - active->live_bytes >= ACTIVE_DEAD_BYTES_MIN &&
            (live_share(active) < 0.5 || disk_is_short(mover)));
}

static void active_end(struct mover *mover)
{
    mover_cold_enter(mover);
    cold_seal(mover->tiers->cold);
    mover_cold_leave(mover);
}

/* Seals the active segment if it deserves compaction. Call this before choosing a segment, so that
 * no record is copied into a segment that is about to be compacted too. */
static void active_end_if_dead(struct mover *mover, const struct warm_segment *segments, size_t n)
{
    struct cold *cold = mover->tiers->cold;
    if (n > 0 && cold_segment_active(cold, segments[n - 1].id) &&
        active_should_end(mover, &segments[n - 1])) {
        active_end(mover);
    }
}

static size_t empty_choose(const struct warm_segment *segments, size_t n)
{
    size_t i = 0;
    while (i < n && segments[i].live_bytes > 0) {
        i++;
    }
    return i;
}

/* Returns the index of a damaged segment that is due for another attempt, whatever its live share,
 * or `n` for none. Seals that segment if it is the active segment. */
static size_t damaged_choose(struct mover *mover, const struct warm_segment *segments, size_t n,
                             uint64_t now_ms)
{
    uint64_t id;
    while ((id = damaged_segment_due(mover, now_ms)) != 0) {
        for (size_t i = 0; i < n; i++) {
            if (segments[i].id == id) {
                if (cold_segment_active(mover->tiers->cold, id)) {
                    active_end(mover);
                }
                return cold_segment_active(mover->tiers->cold, id) ? n : i;
            }
        }
        damaged_segment_forget(mover, id);
    }
    return n;
}

/* Returns the index of the emptiest segment that offers at least a small gain and has an id below
 * `id_end`, or `n` for none. */
static size_t small_gain_choose(const struct warm_segment *segments, size_t n, uint64_t id_end,
                                const struct choice *choice)
{
    size_t best = n;
    for (size_t i = 0; i < n && segments[i].id < id_end; i++) {
        if (has_small_gain(&segments[i]) &&
            (best == n || live_share(&segments[i]) < live_share(&segments[best])) &&
            !segment_excluded(choice, segments[i].id)) {
            best = i;
        }
    }
    return best;
}

/* Returns the index of the next segment that a thorough compaction must convert to packs, and seals
 * it if it is active. Returns `n` if none was found. Ends that compaction once none is left. */
static size_t unpacked_choose(struct mover *mover, const struct warm_segment *segments, size_t n,
                              const struct choice *choice)
{
    struct compact_thorough *thorough = &mover->compaction.thorough;
    struct cold *cold = mover->tiers->cold;
    unsigned n_headers = 0;
    for (size_t i = 0; i < n && segments[i].id < thorough->id_end; i++) {
        const uint64_t id = segments[i].id;
        if (id <= thorough->id_converted) {
            continue;
        }
        if (n_headers++ == HEADERS_MAX) {
            return n;
        }
        mover_cold_enter(mover);
        const bool is_old = cold_segment_predates_packs(cold, id);
        mover_cold_leave(mover);
        if (is_old && cold_segment_active(cold, id)) {
            active_end(mover);
        }
        if (is_old && !segment_excluded(choice, id)) {
            return i;
        }
        thorough->id_converted = id;
    }
    thorough->id_end = 0;
    return n;
}

static size_t wanted_choose(const struct warm_segment *segments, size_t n,
                            const struct choice *choice)
{
    const uint64_t id = choice->mover->compaction.wanted;
    size_t i = 0;
    while (i < n && segments[i].id != id) {
        i++;
    }
    return i < n && !damaged_segment_waits(choice->mover, id, choice->now_ms) ? i : n;
}

size_t mover_compact_next(struct mover *mover, const struct warm_segment *segments, size_t n)
{
    struct compact_thorough *thorough = &mover->compaction.thorough;
    const struct choice choice = {.mover = mover, .now_ms = engine_now_ms(mover->tiers)};
    active_end_if_dead(mover, segments, n);
    size_t chosen = empty_choose(segments, n);
    if (chosen < n && segments[chosen].id < thorough->id_end) {
        return chosen;
    }
    /* The segments of a thorough compaction go before all newer segments, so that later writes
     * cannot prolong that request. */
    const size_t asked = small_gain_choose(segments, n, thorough->id_end, &choice);
    if (asked < n) {
        return asked;
    }
    const size_t unpacked = unpacked_choose(mover, segments, n, &choice);
    if (unpacked < n) {
        return unpacked;
    }
    /* `wanted` is a segment whose rewrite was requested by id (mover_compact_want). On a full disk
     * it is chosen last, because the other candidates free more space. */
    const size_t wanted = wanted_choose(segments, n, &choice);
    if (chosen < n) {
        return chosen;
    }
    if (wanted < n && mover->compaction.cramped.until_ms == 0) {
        return wanted;
    }
    chosen = damaged_choose(mover, segments, n, choice.now_ms);
    if (chosen < n) {
        return chosen;
    }
    chosen = mover_compact_choose(segments, n, segment_excluded, &choice);
    if (chosen < n) {
        return chosen;
    }
    chosen = small_gain_choose(segments, n, UINT64_MAX, &choice);
    return chosen < n && disk_is_short(mover) ? chosen : wanted;
}
