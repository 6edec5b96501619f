/* Finds where the last keys of a range begin, with an iterator that only moves forward. */
#ifndef TIERS_READER_LAST_KEYS_H
#define TIERS_READER_LAST_KEYS_H

#include "reader/rows.h"

/* Moves `rows` to the key that is the n-th from the end of its range, or to the first key if the
 * range has fewer. `n` must be at least 1. On entry *row is the range's first row, and on return it
 * is the row that was found. `buffer` must stay valid while `rows` is used.
 *
 * The work grows with `n`, and with the logarithm of the range's size. Returns the errors of
 * rows_next. */
[[nodiscard]] int last_keys_seek(struct rows *rows, size_t n,
                                 unsigned char buffer[TIERS_LONG_KEY_BYTES_MAX],
                                 const struct row **row);

#endif
