/* Finds the n-th key from the end of a range by bisection (last_keys.h). The wanted key lies between
 * the bounds `low` and `high`. A "probe" counts the keys from some point between them up to `high`,
 * but only a few more than are still needed:
 *
 * - If there are too few, that point becomes `high`, and fewer keys are needed.
 * - If there are too many, one of the keys that the probe has passed becomes `low`.
 * - Otherwise the probe has passed the wanted key.
 *
 * The keys may share many bytes with `low` that `high` lacks. Bisection would take a probe for each
 * of these bits. So after several empty probes, the point moves towards `low` in growing steps.
 */
#include "reader/last_keys.h"

#include "base/key.h"
#include "base/number.h"

#include <string.h>

/* A probe counts at most this many keys more than are needed. */
#define SURPLUS 32
/* Keys are halved as numbers of this many bytes. */
#define WORD_BYTES 7
/* After this many empty probes in a row, the steps grow. */
#define MISSES_PLAIN 8

/* A position among the keys. As an upper bound, the empty one means no bound. */
struct bound {
    size_t len;
    unsigned char bytes[TIERS_LONG_KEY_BYTES_MAX];
};

static void bound_set(struct bound *bound, const void *bytes, size_t len)
{
    bound->len = len;
    if (len > 0) {
        memcpy(bound->bytes, bytes, len);
    }
}

static bool is_between(const struct bound *low, const struct bound *point, const struct bound *high)
{
    return key_compare(low->bytes, low->len, point->bytes, point->len) < 0 &&
           (high->len == 0 || key_compare(point->bytes, point->len, high->bytes, high->len) < 0);
}

/* Returns `width` bytes from the offset `at` as a number. Bytes beyond the end count as 0. */
static uint64_t word_of(const struct bound *bound, size_t at, size_t width)
{
    uint64_t word = 0;
    for (size_t i = at; i < at + width; i++) {
        word = word << 8 | (i < bound->len ? bound->bytes[i] : 0);
    }
    return word;
}

/* Sets `point` to about the middle between the bounds. It may equal `low`. */
static void middle_find(const struct bound *low, const struct bound *high, struct bound *point)
{
    bool is_open = high->len == 0;
    for (point->len = 0; point->len < sizeof(point->bytes);) {
        const size_t width = number_min(WORD_BYTES, sizeof(point->bytes) - point->len);
        const uint64_t from = word_of(low, point->len, width);
        const uint64_t to = is_open ? (uint64_t)1 << 8 * width : word_of(high, point->len, width);
        const uint64_t middle = (from + to) / 2;
        for (size_t i = width; i > 0; i--) {
            point->bytes[point->len++] = (unsigned char)(middle >> 8 * (i - 1));
        }
        if (middle > from) {
            return;
        }
        is_open = to > from;
    }
}

/* Chooses the start of the next probe, after `misses` empty probes in a row. */
static void point_choose(const struct bound *low, const struct bound *high, size_t misses,
                         struct bound *point)
{
    if (misses >= MISSES_PLAIN) {
        size_t shared = 0;
        while (shared < low->len && shared < high->len &&
               low->bytes[shared] == high->bytes[shared]) {
            shared++;
        }
        shared += (size_t)1 << number_min(misses - MISSES_PLAIN, 16);
        bound_set(point, low->bytes, number_min(shared, low->len - 1));
        point->bytes[point->len++] = UINT8_MAX;
        if (is_between(low, point, high)) {
            return;
        }
    }
    middle_find(low, high, point);
    if (!is_between(low, point, high)) {
        bound_set(point, low->bytes, low->len);
    }
}

/* Counts the keys from `from` up to rows->to, but at most `most`. `marked`
 * receives the key that follows the first `n_before` ones. It must not be `from`. */
static int keys_count(struct rows *rows, const struct bound *from, size_t most, size_t n_before,
                      struct bound *marked, size_t *ret_n)
{
    const struct row *row = NULL;
    size_t n = 0;
    int error = rows_begin(rows, (struct tiers_key){from->bytes, from->len});
    while (error == 0 && n < most) {
        error = rows_next(rows, &row);
        if (error == 0 && n++ == n_before) {
            bound_set(marked, row->key, row->key_len);
        }
    }
    *ret_n = n;
    return error == TIERS_NOT_FOUND ? 0 : error;
}

/* Raises `low`, which is the range's first key, to the n-th key from the end. Changes rows->to. */
static int low_raise(struct rows *rows, size_t n, struct bound *low)
{
    struct bound high, point, passed;
    size_t misses = 0, counted = 0;

    bound_set(&high, rows->to.bytes, rows->to.len);
    bound_set(&point, low->bytes, low->len);
    for (;;) {
        rows->to = (struct tiers_key){high.bytes, high.len};
        const int error = keys_count(rows, &point, n + SURPLUS, SURPLUS, &passed, &counted);
        if (error) {
            return error;
        }
        if (counted == n + SURPLUS) {
            bound_set(low, passed.bytes, passed.len);
        } else if (counted >= n) {
            return keys_count(rows, &point, counted - n + 1, counted - n, low, &counted);
        } else if (!is_between(low, &point, &high)) {
            return 0; /* The whole range has fewer keys */
        } else {
            bound_set(&high, point.bytes, point.len);
            n -= counted;
        }
        misses = counted == 0 ? misses + 1 : 0;
        point_choose(low, &high, misses, &point);
    }
}

int last_keys_seek(struct rows *rows, size_t n, unsigned char buffer[TIERS_LONG_KEY_BYTES_MAX],
                   const struct row **row)
{
    const struct tiers_key to = rows->to;
    struct bound low;

    bound_set(&low, (*row)->key, (*row)->key_len);
    /* No range has so many keys, and a probe must be able to add its surplus. */
    int error = low_raise(rows, number_min(n, SIZE_MAX - SURPLUS), &low);
    rows->to = to;
    if (error) {
        return error;
    }
    error = rows_begin(rows, (struct tiers_key){memcpy(buffer, low.bytes, low.len), low.len});
    if (error) {
        return error;
    }
    return rows_next(rows, row);
}
