/* An iterator over the keys of a prefix, which reads them from the cluster page by page. A row is a
 * key with its value and metadata. This file also has helpers to compare and print rows. */
#ifndef TIERKV_CLIENT_CLI_ROWS_H
#define TIERKV_CLIENT_CLI_ROWS_H

#include "client/cli/changes/transient.h"
#include "client/cli/cli.h"
#include "document/flat/settings.h"

#include <jansson.h>

struct rows {
    struct cli *cli;
    struct tierkv_list_options options;
    struct tierkv_rows *page; /* The current page; rows_close() frees it */
    char *next;               /* Cursor of the next page; NULL at the end */
    size_t at;
    uint64_t revision; /* Revision of the listed state; set by the first rows_next() */
    /* If set, rows_next() prints no message when a request fails. Calling it again retries the
     * request. */
    bool silent;
    /* If set, a value that was lost to damage is not an error: its row has the value NULL. Later
     * rows may then be newer than `revision`. */
    bool takes_lost;
    /* True once a page could not be listed because one of its values is damaged. From then on only
     * keys are listed, and each value is read with a request of its own. */
    bool reads_singly;
    int status; /* TIERKV_ code of the last failure */
    /* A list with a delimiter replaces the keys of each subfolder with their common prefix.
     * rows_next() calls this for each such prefix. If NULL, these prefixes are ignored. */
    void (*beginning)(void *context, const char *text);
    void *context;
};

/* Initialises an iterator over the keys with this prefix, as they were at `revision`; 0 means the
 * current state. Sends no request yet. The server moves frequently read keys to faster storage
 * tiers. By default the iterator's reads do not count for that; clear rows->options.peek to make
 * them count. */
void rows_open(struct rows *rows, struct cli *cli, const char *prefix, size_t prefix_len,
               uint64_t revision);
void rows_close(struct rows *rows);

/* Sets *ret_row to the next row, or to NULL at the end. The row is valid until the next call.
 * Returns an exit code; failures are reported. */
int rows_next(struct rows *rows, const struct tierkv_row **ret_row);
/* Like rows_next(), for rows that are `silent`. If the user may not list them, fails with the
 * status TIERKV_REFUSED, without sending the request. */
int rows_next_if_allowed(struct rows *rows, const struct tierkv_row **ret_row);

/* Reads the store's revision, by listing one key with the prefix. Returns 0 or a TIERKV_ code, and
 * reports no failure. */
int rows_revision_read(struct tierkv_client *client, const char *prefix, enum tierkv_level level,
                       uint64_t *ret_revision);

/* Reads the keys below `prefix` at *revision, and adds them to `settings`, the list of names and
 * values for a configuration file. If *revision is 0, reads the current state and sets *revision.
 * Skips the empty keys with which Consul marks folders. If the output format has types, they are
 * corrected by the JSON Schemas that the cluster has for these keys. With `peeks`, the reads do not
 * count as accesses for the placement in tiers.
 *
 * Unless `transients` is NULL, the field `loss` of a setting says whether its key has a lease, a
 * lock or a TTL. With transients->leaves_all such keys are counted and named instead of being added.
 *
 * Returns 0 or a TIERKV_ code, and reports no failure.
 */
int rows_to_settings(struct cli *cli, const char *prefix, bool peeks, uint64_t *revision,
                     struct transients *transients, struct settings *settings);
/* Adds the row to `settings`, named by its key without the first `skip` bytes. Returns false if out
 * of memory. */
bool row_to_setting(const struct tierkv_row *row, size_t skip, struct settings *settings);

/* Prints an error message about a file on standard error. Returns CLI_FAILED. */
int cli_file_fail(const char *path, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Compares two rows by key. The result is negative, 0 or positive, as with memcmp(). */
int row_compare(const struct tierkv_row *a, const struct tierkv_row *b);
/* Returns whether both rows have the same value and, if `with_flags` is set, the same flags. A lost
 * value (NULL) is never equal to anything. */
bool row_equal(const struct tierkv_row *a, const struct tierkv_row *b, bool with_flags);

/* Prints the diff of one key: a "-" line for `before` and a "+" line for `after`. For a multi-line
 * value, the changed lines follow. Either row may be NULL. If the key of either row is secret, both
 * values are masked. */
void row_difference_print(struct cli *cli, const struct tierkv_row *before,
                          const struct tierkv_row *after);
/* Prints a row as a JSON object. Unless `type` is NULL, it becomes the first member. Returns false
 * if out of memory. */
bool row_print(FILE *out, const struct tierkv_row *row, const char *type);

#endif
