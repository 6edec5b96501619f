/* The first columns of the table of `tierkv history`: revision, time, user, client address, and
 * author with note. An entry is an element of "versions" or "revisions" in a response of the
 * endpoint /history. */
#ifndef TIERKV_CLIENT_CLI_HISTORY_HISTORY_COLUMNS_H
#define TIERKV_CLIENT_CLI_HISTORY_HISTORY_COLUMNS_H

#include "base/when.h"

#include <jansson.h>

/* Widths of the columns. A width of 0 omits the column, because no entry has that field. */
struct history_columns {
    int time, user, from, note;
    const json_t *entries;
};

/* Returns the widths that fit all entries of a JSON array, which has the newest first. Borrows the array. */
struct history_columns history_columns_measure(const json_t *entries);
/* Prints the columns of an entry, without a newline. Returns the number of terminal columns
 * used. */
size_t history_columns_print(struct history_columns widths, const json_t *entry);

/* Converts a timestamp of a response, such as "2026-12-23T01:02:03.004Z", to local time. The result
 * is "-" if the timestamp is empty or malformed. */
struct when_text history_time(const char *timestamp);

#endif
