/* Plans which cold segments to merge by key (see compact_plan.h).
 *
 * A *stretch* is a sequence of cold values with consecutive keys, about STRETCH_BYTES in all. A
 * *piece* is a part of a stretch that is contiguous on the disk, and so costs one seek. The plan
 * counts the pieces in each segment, and forms *groups* of the segments whose pieces are small.
 *
 * A merge of k sorted runs with memory M reads chunks of M / k. So a wide merge seeks often, and a
 * narrow merge leaves many runs. The plan takes the narrowest merge that orders the store in one
 * pass, as far as the memory allows.
 *
 * Each merge divides the seeks of its records by GAIN_MIN or more. No merge takes a segment whose
 * pieces average PIECE_BYTES or more. That bounds how often a byte is rewritten, without any stored
 * state.
 */
#include "mover/compact_plan.h"

#include "base/array.h"
#include "base/number.h"
#include "cold/dictionary.h"
#include "cold/gather.h"

#include <stdlib.h>

#define STRETCH_BYTES    (4u << 20)
#define STRETCH_KEYS_MAX 8192
/* A stretch that needs more than SEEKS_MAX seeks counts as scattered: a list request pays these
 * seeks again for each page of results. Merging aims at the lower SEEKS_WANTED, so that a few new
 * values do not make the stretch scattered again. */
#define SEEKS_MAX    3
#define SEEKS_WANTED 2
#define PIECE_BYTES  (STRETCH_BYTES / SEEKS_MAX)
#define GAIN_MIN     2
/* Records with a gap up to this size count as neighbours. */
#define GAP_BYTES (128u << 10)

/* Size of the chunks that a merge reads from each sorted run. */
#define READ_BYTES_MIN    (1u << 20)
#define READ_BYTES_WANTED (4u << 20)
/* Limits for the number of groups, since each group costs a walk through the index. A plan exceeds
 * GROUPS_WANTED only if disk space forces smaller groups. */
#define GROUPS_WANTED 64
#define GROUPS_MAX    256

/* The seeks that a segment or a group causes. Only scattered stretches count; they are numbered
 * from 1. */
struct tally {
    uint64_t id, live_bytes;
    uint64_t seeks;
    uint64_t first, last; /* Numbers of the first and last stretch that caused a seek */
};

struct compact_plan {
    struct gather_place stretch[STRETCH_KEYS_MAX];
    uint32_t n_places;
    uint64_t stretch_bytes;
    uint64_t n_scattered;
    unsigned n_groups;
    size_t from, to; /* The current group: the segments in [from, to) that are worth merging */
    size_t n;
    struct tally segments[];
};

struct compact_plan *compact_plan_new(const struct warm_segment *segments, size_t n)
{
    struct compact_plan *plan = calloc(1, sizeof(*plan) + n * sizeof(struct tally));
    for (size_t i = 0; plan != NULL && i < n; i++) {
        plan->segments[plan->n++] =
            (struct tally){.id = segments[i].id, .live_bytes = segments[i].live_bytes};
    }
    return plan;
}

void compact_plan_free(struct compact_plan *plan)
{
    free(plan);
}

static bool is_below(const void *segment, const void *id)
{
    return ((const struct tally *)segment)->id < *(const uint64_t *)id;
}

/* Returns the index of segment `id` in the plan, or plan->n if it is absent. */
static size_t segment_find(const struct compact_plan *plan, uint64_t id)
{
    const size_t i = array_count_before(plan->segments, plan->n, is_below, &id);
    return i < plan->n && plan->segments[i].id == id ? i : plan->n;
}

static void tally_add(struct tally *sum, const struct tally *part)
{
    sum->first = sum->seeks == 0 ? part->first : number_min(sum->first, part->first);
    sum->last = number_max(sum->last, part->last);
    sum->seeks += part->seeks;
    sum->live_bytes += part->live_bytes;
}

/* Whether record `i` of a stretch, sorted by disk location, begins a new piece. A sorted run that
 * continues at the start of the next segment counts as one piece, since no merge could improve it.
 */
static bool begins_piece(const struct gather_place *places, size_t i)
{
    if (i == 0 || places[i].at < places[i - 1].at) {
        return true;
    }
    const struct gather_place *before = &places[i - 1];
    return places[i].segment == before->segment
               ? places[i].offset > before->offset + before->bytes + GAP_BYTES
               : places[i].offset > COLD_DICTIONARY_BYTES_MAX + GAP_BYTES;
}

/* Ends the current stretch. If it is scattered, charges one seek for each piece to the segment in
 * which that piece begins. */
static void stretch_end(struct compact_plan *plan)
{
    unsigned seeks = 0;
    gather_places_sort(plan->stretch, plan->n_places);
    for (size_t i = 0; i < plan->n_places; i++) {
        seeks += begins_piece(plan->stretch, i);
    }
    plan->n_scattered += seeks > SEEKS_MAX;
    const struct tally seek = {.seeks = 1, .first = plan->n_scattered, .last = plan->n_scattered};
    for (size_t i = 0; seeks > SEEKS_MAX && i < plan->n_places; i++) {
        if (begins_piece(plan->stretch, i)) {
            tally_add(&plan->segments[segment_find(plan, plan->stretch[i].segment)], &seek);
        }
    }
    plan->n_places = 0;
    plan->stretch_bytes = 0;
}

void compact_plan_see(struct compact_plan *plan, const struct cold_location *location,
                      size_t value_len)
{
    if (segment_find(plan, location->segment) == plan->n) {
        return;
    }
    plan->stretch[plan->n_places] = (struct gather_place){.segment = location->segment,
                                                          .offset = location->offset,
                                                          .bytes = location->bytes,
                                                          .at = plan->n_places};
    plan->stretch_bytes += cold_share(location, value_len);
    if (++plan->n_places == STRETCH_KEYS_MAX || plan->stretch_bytes >= STRETCH_BYTES) {
        stretch_end(plan);
    }
}

static bool is_worth_it(const struct tally *segment)
{
    return segment->seeks * PIECE_BYTES > segment->live_bytes;
}

/* Estimates the number of sorted runs with overlapping keys, as the mean seeks per stretch. */
static uint64_t runs_of(const struct tally *tally)
{
    return tally->seeks / (tally->last - tally->first + 1);
}

uint64_t compact_plan_next(struct compact_plan *plan, uint64_t memory_bytes, uint64_t room_bytes)
{
    struct tally all = {0};
    stretch_end(plan);
    for (size_t i = 0; i < plan->n; i++) {
        if (is_worth_it(&plan->segments[i])) {
            tally_add(&all, &plan->segments[i]);
        }
    }
    uint64_t runs = number_max(runs_of(&all) / SEEKS_WANTED + 1, memory_bytes / READ_BYTES_WANTED);
    runs = number_min(runs, memory_bytes / READ_BYTES_MIN);
    const uint64_t bytes_min = number_max(all.live_bytes / GROUPS_WANTED, 8 * memory_bytes);
    while (plan->to < plan->n && plan->n_groups < GROUPS_MAX) {
        struct tally group = {0};
        for (plan->from = plan->to;
             plan->to < plan->n && (runs_of(&group) < runs || group.live_bytes < bytes_min);
             plan->to++) {
            const struct tally *segment = &plan->segments[plan->to];
            if (!is_worth_it(segment)) {
                continue;
            }
            if (group.live_bytes + segment->live_bytes > room_bytes) {
                plan->to += group.seeks == 0;
                break;
            }
            tally_add(&group, segment);
        }
        if (runs_of(&group) >= GAIN_MIN) {
            plan->n_groups++;
            return group.live_bytes;
        }
    }
    plan->from = plan->to = plan->n;
    return 0;
}

bool compact_plan_has(const struct compact_plan *plan, uint64_t id, bool or_later)
{
    const size_t i = segment_find(plan, id);
    return i >= plan->from && i < (or_later ? plan->n : plan->to) &&
           (plan->to == 0 || is_worth_it(&plan->segments[i]));
}

void compact_plan_drop(struct compact_plan *plan, uint64_t id)
{
    const size_t i = segment_find(plan, id);
    if (i < plan->n) {
        plan->segments[i].seeks = 0;
    }
}
