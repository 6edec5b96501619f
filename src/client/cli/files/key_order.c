/* Gives each key name in an imported configuration file a "place": a number that increases in the
 * file's order, and is stored in the key's flags. Few of the places from earlier imports are
 * changed, so that few keys must be rewritten.
 *
 * 1. Keep the longest increasing subsequence of the stored places.
 * 2. Spread the other names over the gaps in that subsequence.
 * 3. If a gap is too narrow, renumber more and more of its neighbours too.
 */
#include "client/cli/files/key_order.h"

#include "base/number.h"
#include "client/cli/overlays/shape.h"

#include <stdlib.h>

#define FIRST_PLACE (FORMAT_FLAGS_PLACE_END / 8)
#define STEP_MAX    1024

/* Rounds a step, the distance between neighbouring places, down to a power of two. The low bits of
 * places then stay 0. One encoding of the flags (the common layout in document/flat/format_flags.h)
 * needs that for deeply nested names. */
static size_t step_round(size_t step)
{
    while ((step & (step - 1)) != 0) {
        step &= step - 1;
    }
    return step;
}

/* Zeroes all places outside the longest increasing subsequence. Returns false if out of memory. */
static bool rising_keep(uint32_t *places, size_t n)
{
    /* ends[k] is the lowest place that ends an increasing subsequence of length k + 1. lengths[i]
     * is the length of the longest such subsequence that ends at index i. */
    uint32_t *ends = calloc(2 * n + 1, sizeof(*ends));
    size_t longest = 0;
    if (ends == NULL) {
        return false;
    }
    uint32_t *lengths = ends + n;
    for (size_t i = 0; i < n; i++) {
        if (places[i] == 0) {
            continue;
        }
        size_t low = 0;
        for (size_t high = longest; low < high;) {
            const size_t middle = (low + high) / 2;
            if (ends[middle] < places[i]) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        ends[low] = places[i];
        lengths[i] = (uint32_t)low + 1;
        longest += low == longest;
    }
    for (size_t i = n; i-- > 0;) {
        if (longest > 0 && lengths[i] == longest) {
            longest--;
        } else {
            places[i] = 0;
        }
    }
    free(ends);
    return true;
}

/* Numbers the run of names without places that starts at index `begin`, and its neighbours if the
 * gap is too narrow. Returns the index after the last name that was numbered. */
static size_t run_fill(uint32_t *places, size_t n, size_t begin)
{
    size_t end = begin;
    for (size_t more = 1;; more *= 2) {
        while (end < n && places[end] == 0) {
            end++;
        }
        const size_t low = begin > 0 ? places[begin - 1] : 0;
        const size_t high = end < n ? places[end] : FORMAT_FLAGS_PLACE_END;
        size_t step = step_round((high - low) / (end - begin + 1));
        /* If neighbours must move anyway, require a step of at least 4, to leave room for future
         * names. */
        if (step >= (more == 1 ? 1 : 4) || end - begin == n) {
            step = begin == 0 || end == n ? number_min(step, STEP_MAX) : step;
            for (size_t i = begin; i < end; i++) {
                places[i] = (uint32_t)(begin == 0 && end < n ? high - (end - i) * step
                                                             : low + (i - begin + 1) * step);
            }
            return end;
        }
        begin -= number_min(more, begin);
        end += number_min(more, n - end);
    }
}

bool key_order_assign(uint32_t *places, size_t n, uint32_t after)
{
    size_t first = 0;
    while (first < n && places[first] == 0) {
        first++;
    }
    if (first == n) {
        const size_t low = after >= FIRST_PLACE && after < FORMAT_FLAGS_PLACE_END / 2
                               ? after + STEP_MAX
                               : FIRST_PLACE;
        const size_t step = number_min(
            step_round((FORMAT_FLAGS_PLACE_END - FIRST_PLACE - low) / (n + 1)), STEP_MAX);
        for (size_t i = 0; i < n; i++) {
            places[i] = (uint32_t)(low + i * step);
        }
        return true;
    }
    if (!rising_keep(places, n)) {
        return false;
    }
    for (size_t i = 0; i < n;) {
        if (places[i] == 0) {
            i = run_fill(places, n, i);
        } else {
            i++;
        }
    }
    return true;
}
