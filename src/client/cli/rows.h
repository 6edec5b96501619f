/* Sequences of keys in order, from the cluster, page by page. */
#ifndef TIERKV_CLIENT_CLI_ROWS_H
#define TIERKV_CLIENT_CLI_ROWS_H

#include "base/syntax/settings.h"
#include "client/cli/cli.h"
#include "client/cli/transient.h"

#include <jansson.h>

struct rows {
    struct cli *cli;
    struct tierkv_list_options options;
    struct tierkv_rows *page; /* Freed by rows_close */
    char *next;               /* Cursor of the page after it */
    size_t at;
    uint64_t revision; /* Of the state; known after the first rows_next */
    bool silent; /* Failures of the cluster are not reported. The next rows_next tries again */
    /* A lost value is no failure: its row has the value NULL. Later rows may then be newer than `revision` */
    bool takes_lost;
    bool reads_singly; /* A page had a lost value, so each value takes a request */
    int status;        /* TIERKV_ code of the last failure */
    /* With a delimiter: rows_next calls this for each beginning of keys that are not listed. NULL: they
     * are left out */
    void (*beginning)(void *context, const char *text);
    void *context;
};

/* Keys of the cluster that begin with the prefix, as they were at that revision; 0: as they are. No I/O
 * yet. The reading is a peek, unless the caller changes the options. */
void rows_open(struct rows *rows, struct cli *cli, const char *prefix, size_t prefix_len,
               uint64_t revision);
void rows_close(struct rows *rows);

/* *ret_row is valid until the next call; NULL: there are no more. An exit code; failures are reported. */
int rows_next(struct rows *rows, const struct tierkv_row **ret_row);

/* Adds the keys below a folder, without Consul's markers of folders. Sets *revision if it is 0. Unless `transients`
 * is NULL, expiring keys are counted and get their transient_kind() as `loss`, or with --only-permanent are left
 * out and named. Returns 0 or a TIERKV_ code, and reports no failure. For a file with types, the rules' schemas
 * correct the shapes. `peeks`: the reading counts as no access. */
int rows_to_settings(struct cli *cli, const char *prefix, bool peeks, uint64_t *revision,
                     struct transients *transients, struct settings *settings);
/* Adds the row without the first bytes of its key. False: out of memory. */
bool row_to_setting(const struct tierkv_row *row, size_t skip, struct settings *settings);

/* Reads a file; "-": standard input. *ret_text comes from malloc, with a NUL behind it. An exit code:
 * CLI_REFUSED if there are more bytes than `bytes_max`. */
int cli_file_read(const char *path, size_t bytes_max, char **ret_text, size_t *ret_n);
/* Says what is wrong with a file. Returns CLI_FAILED. */
int cli_file_fail(const char *path, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* By the order of keys: less than 0, 0 or more than 0. */
int row_compare(const struct tierkv_row *a, const struct tierkv_row *b);
/* Whether they have the same value. A lost one equals none. */
bool row_equal(const struct tierkv_row *a, const struct tierkv_row *b, bool with_flags);

/* Prints a line with - and one with +, and below them the changed lines of a value that has several. The rows have the
 * same key; either may be NULL. Secret values are masked. */
void row_difference_print(struct cli *cli, const struct tierkv_row *before,
                          const struct tierkv_row *after);
/* Prints a row as a JSON object, with `type` before all else if it is not NULL. False: out of memory. */
bool row_print(FILE *out, const struct tierkv_row *row, const char *type);

#endif
