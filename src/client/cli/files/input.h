/* What import and diff read: a configuration file, a directory tree, or a dump of TierKV, Consul or etcd. */
#ifndef TIERKV_CLIENT_CLI_FILES_INPUT_H
#define TIERKV_CLIENT_CLI_FILES_INPUT_H

#include "base/syntax/settings.h"
#include "client/cli/rows.h"

struct input_origin {
    size_t line;
    uint32_t position; /* Among the names of the file, from 0 on */
    uint32_t shape;
    const char *loss; /* As in its field */
    uint64_t stored_flags;
    bool is_stored;
    bool has_stored_value; /* Known only for .env */
};

struct input {
    struct tierkv_row *rows; /* By key, which includes --into */
    size_t n;
    char *prefix; /* It stands for all keys that begin so. NULL: only for those that it names */
    size_t prefix_len;
    const char *doubt; /* Why keys that it lacks must not be deleted; NULL: they may */
    bool is_export;    /* Of tierkv export */
    bool may_be_page;  /* It may be the last page of a list, which nothing marks */
    bool has_flags;    /* Else its rows get format flags: notes.h */
    bool has_shapes;   /* They replace the stored shapes */
    bool is_env, is_folder;
    struct input_origin *origins; /* With has_shapes: one for each row */
    const char *path;
    char *document; /* With has_shapes: the bytes of the file */
    size_t document_len;
    struct settings skipped; /* The names in a folder that were not read */
};

/* Follows --into and --format. "-" is standard input. An exit code; failures are reported. Call input_free() in
 * any case. */
int input_read(const struct cli *cli, const char *path, struct input *input);
void input_free(struct input *input);
/* Whether a key of the prefix belongs to a skipped file, or lies below one. It is neither compared nor deleted. */
bool input_skips(const struct input *input, const struct tierkv_row *stored);

/* Says so on standard error, with the line of the file. Counts in *n_warnings, and falls silent after a few. */
void input_warn(const char *path, size_t line, const char *name, const char *loss,
                size_t *n_warnings);

/* The flags that an import gives the key. `stored` may be NULL. */
uint64_t input_flags(const struct input *input, const struct tierkv_row *own,
                     const struct tierkv_row *stored);

/* Gets a key that differs. One of the two is NULL if the key is absent there. Returns an exit code. */
typedef int input_differs(void *context, const struct tierkv_row *own,
                          const struct tierkv_row *stored);
/* Compares with the cluster. Before that it gives the rows their format flags, which depend on the stored ones. */
int input_compare(struct cli *cli, const struct input *input, input_differs *differs,
                  void *context);
/* As row_difference_print(), or one line with ~ if only shapes or places differ. */
void input_difference_print(struct cli *cli, const struct tierkv_row *before,
                            const struct tierkv_row *after);

#endif
