/* The input of import and diff: a configuration file, a directory tree, or a dump of TierKV, Consul
 * or etcd. Each of its keys, with value and flags, is a "row".
 *
 * The keys of a configuration file get "format flags", which record each key's type and quoting
 * (its "shape") and its order in the file: see document/flat/format_flags.h.
 */
#ifndef TIERKV_CLIENT_CLI_FILES_INPUT_H
#define TIERKV_CLIENT_CLI_FILES_INPUT_H

#include "client/cli/files/dump.h"
#include "client/cli/rollout/rivals.h"
#include "client/cli/rows.h"
#include "document/flat/settings.h"

/* Where a row stood in its configuration file, and what the cluster stores under its key. */
struct input_origin {
    size_t line;
    uint32_t position; /* The row's index in the file's order, from 0 */
    uint32_t shape;
    uint64_t stored_flags;
    bool is_stored;
};

/* Consecutive rows of an input. A span of zeros is empty. */
struct input_span {
    size_t first, end;
    uint64_t offset, end_offset; /* Their place in the text of a dump */
};

/* Reads the rows of any input in key order. */
struct input_cursor {
    const struct input *input;
    /* The current row, valid until the cursor moves. NULL at the end, and after a failure. */
    const struct tierkv_row *row;
    size_t index, end;
    int code; /* The exit code of a failure, which was printed */
    bool drops_values;
    struct tierkv_row of_file; /* The current row of a folder. The cursor owns its value */
    struct dump_cursor in_dump;
};

/* It must not move after input_read(). */
struct input {
    /* Sorted by key. The keys already include the folder of --into. NULL for a dump, whose rows
     * only a cursor gives. For a folder, only a cursor gives the values: these are the stamps of
     * tree_list(). */
    struct tierkv_row *rows;
    size_t n;
    /* The input claims to be the complete set of keys with this prefix, so a stored key that it
     * lacks is a difference. If NULL, only the keys that the input contains are compared. */
    char *prefix;
    size_t prefix_len;
    const char *doubt; /* The reason why --delete must be refused, or NULL */
    bool is_export;    /* The input is the output of tierkv export */
    /* The input may be just the last page of a paginated key list from the HTTP API. Such a page
     * looks like a complete list. */
    bool may_be_page;
    bool has_flags; /* The input has its own flags for each key */
    /* The input is a configuration file. Its keys get format flags, which replace the format flags
     * of the keys in the cluster. */
    bool has_shapes;
    bool is_folder;
    struct input_origin *origins; /* One entry for each row; valid if has_shapes */
    const char *path;
    char *document; /* The bytes of the file; set if has_shapes */
    size_t document_len;
    struct settings skipped; /* The names of the directory's entries that were not read */

    bool is_dump;
    bool is_broken_dump; /* It begins as nothing but a dump does, and is not JSON */
    struct spool file;
    struct dump dump;
    /* For the scope of a dump: its first and last key, and the state of the search for a key. */
    struct tierkv_row ends[2];
    struct input_cursor search;
    struct text sought;
};

/* Reads a file or directory, and applies --into and --format. The path "-" is standard input.
 * Prints any error, and returns an exit code. Call input_free() even after a failure. */
int input_read(const struct cli *cli, const char *path, struct input *input);
void input_free(struct input *input);
/* Whether the input may be larger than memory. A value then lasts only until its cursor moves. */
static inline bool input_is_streamed(const struct input *input)
{
    return input->is_dump || input->is_folder;
}

void input_cursor_open(struct input_cursor *cursor, const struct input *input);
/* Like input_cursor_open(), but the rows may lack their values. */
void input_cursor_open_keys(struct input_cursor *cursor, const struct input *input);
/* Like input_cursor_open(), for only these rows. */
void input_cursor_open_span(struct input_cursor *cursor, const struct input *input,
                            const struct input_span *span);
/* Adds the current row to `span`, which is empty or ends just before that row. */
void input_cursor_span_extend(const struct input_cursor *cursor, struct input_span *span);
void input_cursor_next(struct input_cursor *cursor);
/* Returns `code`, or the cursor's own if that is CLI_OK. */
int input_cursor_close(struct input_cursor *cursor, int code);
/* Returns the scope of the input's keys, without a prefix. It borrows the input. */
struct rival_scope input_scope(struct input *input);

/* Returns the flags that an import gives the key `own`. `stored` is the present key, or NULL. */
uint64_t input_flags(const struct input *input, const struct tierkv_row *own,
                     const struct tierkv_row *stored);

/* The callback for a key that differs. `own` is NULL if the input lacks the key, and `stored` is
 * NULL if the cluster lacks it. Returns an exit code. */
typedef int input_differs(void *context, const struct tierkv_row *own,
                          const struct tierkv_row *stored);
/* Compares the input with the cluster, and calls `differs` for each difference. First sets the
 * rows' format flags, which depend on the stored flags. Returns an exit code. */
int input_compare(struct cli *cli, const struct input *input, input_differs *differs,
                  void *context);
/* Like input_compare(), with a cursor that was just opened. It stands at `own` during a call. */
int input_cursor_compare(struct cli *cli, struct input_cursor *cursor, input_differs *differs,
                         void *context);
/* Prints a difference like row_difference_print(). If only the format flags differ, prints a single
 * line that begins with ~. */
void input_difference_print(struct cli *cli, const struct tierkv_row *before,
                            const struct tierkv_row *after);

#endif
