/* Computes the cap of the hot tier (hot_cap.h).
 *
 * The process may use seven eighths of its memory, as in runtime/memory_budget.c. Requests and
 * waiting writes can take their shares faster than the hot tier can yield, so those shares are kept
 * free. A node whose parts stay within that plan has room for its whole hot tier.
 */
#include "node/memory/hot_cap.h"

#include "base/number.h"

/* The cap stays 1/MARGIN_DIVISOR of the hot tier's budget below the room, so that noise in the
 * measurement does not move it. */
#define MARGIN_DIVISOR 64
/* The hot tier keeps 1/FLOOR_DIVISOR of its budget, and at least FLOOR_BYTES. Writes pass through
 * it, and taking the rest would free little. */
#define FLOOR_DIVISOR 16
#define FLOOR_BYTES   (8u << 20)

/* Returns memory_bytes, or what the settings need if the user has set more than fits. */
static uint64_t planned_bytes(const struct hot_cap_plan *plan, const struct hot_cap_sample *sample)
{
    return number_max(plan->memory_bytes, (plan->others_bytes + sample->hot.budget_bytes) / 7 * 8);
}

uint64_t hot_cap_memory_bytes(const struct hot_cap_plan *plan, const struct hot_cap_sample *sample)
{
    return number_min(planned_bytes(plan, sample), plan->physical_bytes);
}

uint64_t hot_cap_room_bytes(const struct hot_cap_plan *plan, const struct hot_cap_sample *sample)
{
    const uint64_t kept_free =
        number_minus(plan->buffers_bytes, sample->buffers_bytes) + plan->operations_bytes;
    /* If the plan exceeds the physical memory, its shares cannot all be kept free. The real use
     * must still fit. */
    const uint64_t ceiling = number_min(
        number_minus(planned_bytes(plan, sample) / 8 * 7, kept_free), plan->physical_bytes / 8 * 7);

    return number_minus(sample->hot.used_bytes + ceiling, sample->used_bytes);
}

/* Returns the limit for a hot tier that has `room_bytes`. */
static uint64_t limit_for(const struct tiers_hot_memory *hot, uint64_t room_bytes)
{
    if (room_bytes >= hot->budget_bytes) {
        return hot->budget_bytes;
    }
    const uint64_t least = number_max(hot->budget_bytes / FLOOR_DIVISOR, FLOOR_BYTES);
    const uint64_t limit = number_minus(room_bytes, hot->budget_bytes / MARGIN_DIVISOR);
    return number_min(number_max(limit, least), hot->budget_bytes);
}

uint64_t hot_cap_step(struct hot_cap *cap, const struct hot_cap_plan *plan,
                      const struct hot_cap_sample *sample)
{
    const struct tiers_hot_memory *hot = &sample->hot;
    const uint64_t room = hot_cap_room_bytes(plan, sample);
    const uint64_t lasting_room = number_min(cap->room_bytes_least, room);
    const bool period_ends = sample->now_ms - cap->period_ms >= HOT_CAP_RISE_MS;

    cap->room_bytes_least = period_ends ? room : lasting_room;
    cap->period_ms = period_ends ? sample->now_ms : cap->period_ms;
    if (room < hot->limit_bytes) {
        return number_min(limit_for(hot, room), hot->limit_bytes);
    }
    const uint64_t raised = limit_for(hot, lasting_room);
    const bool is_worth_it = raised == hot->budget_bytes ||
                             raised >= hot->limit_bytes + hot->budget_bytes / MARGIN_DIVISOR;
    return period_ends && is_worth_it ? raised : hot->limit_bytes;
}

uint64_t hot_cap_socket_bytes_max(const struct hot_cap_plan *plan,
                                  const struct hot_cap_sample *sample)
{
    const uint64_t evictable = number_minus(sample->hot.used_bytes, limit_for(&sample->hot, 0));
    const uint64_t others = number_minus(sample->used_bytes, sample->socket_bytes + evictable);

    return number_max(number_minus(hot_cap_memory_bytes(plan, sample) / 8 * 7, others),
                      plan->buffers_bytes);
}

bool hot_cap_is_costly(const struct hot_cap_plan *plan, const struct hot_cap_sample *sample)
{
    const struct tiers_hot_memory *hot = &sample->hot;
    /* The tier turns values away well before its last byte is used. */
    const bool is_full = hot->used_bytes > hot->limit_bytes / 4 * 3;

    return (is_full && hot->limit_bytes < hot->budget_bytes / 3 * 2) ||
           sample->used_bytes > hot_cap_memory_bytes(plan, sample) / 10 * 9;
}
