/* Keeps the places of tight packs in a sorted array. See checkpoint/tight.h. */
#include "checkpoint/tight.h"

#include "base/array.h"
#include "cold/read_queue.h"

#include <stdlib.h>
#include <string.h>

void checkpoint_tight_free(struct checkpoint_tight *tight)
{
    free(tight->places);
    *tight = (struct checkpoint_tight){0};
}

static int places_compare(const void *a, const void *b)
{
    return cold_location_compare(a, b);
}

bool checkpoint_tight_has(const struct checkpoint_tight *tight, const struct cold_location *place)
{
    return tight->n > 0 &&
           bsearch(place, tight->places, tight->n, sizeof(*place), places_compare) != NULL;
}

int checkpoint_tight_add(struct checkpoint_tight *tight, const struct cold_location *place)
{
    if (checkpoint_tight_has(tight, place)) {
        return 0;
    }
    if (!array_reserve(&tight->places, &tight->capacity, tight->n + 1)) {
        return TIERS_NO_MEMORY;
    }
    size_t i = tight->n++;
    for (; i > 0 && cold_location_compare(&tight->places[i - 1], place) > 0; i--) {
        tight->places[i] = tight->places[i - 1];
    }
    tight->places[i] = *place;
    return 0;
}

int checkpoint_tight_copy(struct checkpoint_tight *tight, struct cold *cold,
                          struct checkpoint_tight *ret_copy)
{
    size_t n = 0;
    for (size_t i = 0; i < tight->n; i++) {
        const uint64_t segment = tight->places[i].segment;
        if (cold_segment_durable_after(cold, segment - 1) == segment) {
            tight->places[n++] = tight->places[i];
        }
    }
    tight->n = n;
    if (n == 0) {
        return 0;
    }
    if (!array_reserve(&ret_copy->places, &ret_copy->capacity, n)) {
        return TIERS_NO_MEMORY;
    }
    memcpy(ret_copy->places, tight->places, n * sizeof(*tight->places));
    ret_copy->n = n;
    return 0;
}
