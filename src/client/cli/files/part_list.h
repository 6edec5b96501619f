/* Lists the stored keys of one prefix after another, for an input whose parts are its top-level
 * folders and keys. Many small parts share their requests. */
#ifndef TIERKV_CLIENT_CLI_FILES_PART_LIST_H
#define TIERKV_CLIENT_CLI_FILES_PART_LIST_H

#include "client/cli/files/input.h"

struct part_list {
    struct cli *cli;
    const struct input *input;
    bool keys_only;

    /* The other fields are private, and begin as zeros. */
    struct rows rows;
    const char *prefix; /* Of the current part */
    size_t prefix_len, n_parts;
    bool is_shared; /* `rows` lists the prefix that all keys of the input have */
    unsigned limit; /* The size of the next shared page */
    size_t n_used;  /* The rows that parts have got from the current page */
    char start[TIERKV_LONG_KEY_BYTES_MAX]; /* The lowest key after the previous page */
};

/* Begins the next part. Its prefix must stay valid until the part ends, and must sort after all keys
 * that were compared so far. The previous part may have read one key beyond its last one. */
void part_list_begin(struct part_list *list, const char *prefix, size_t prefix_len);
/* Like rows_next(), for the keys of the current part. A lost value is NULL. */
int part_list_next(struct part_list *list, const struct tierkv_row **ret_row);
void part_list_close(struct part_list *list);

#endif
