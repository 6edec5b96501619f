/* Names with their values, as a configuration file or a prefix has them. No I/O. */
#ifndef TIERKV_CLIENT_CLI_FORMATS_SETTINGS_H
#define TIERKV_CLIENT_CLI_FORMATS_SETTINGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SETTINGS_NAMES_MAX 1000000 /* A file with more is refused */

struct setting {
    char *name,
        *value; /* Any bytes, each followed by a NUL. One block, which begins with the name */
    size_t name_len, value_len;
    size_t line;      /* In its file, from 1 on; 0: none */
    uint32_t shape;   /* See shape.h */
    uint32_t place;   /* Lower ones come first in a file; 0: none. A reader counts from 1 on */
    const char *loss; /* From a reader, static: what a key cannot keep of it. Or NULL */
};

/* Begins as zeros. */
struct settings {
    struct setting *list;
    size_t n, capacity;
};

/* Copies name and value. The result is valid until the next change. NULL: out of memory. */
struct setting *settings_add(struct settings *settings, const void *name, size_t name_len,
                             const void *value, size_t value_len);
/* Sorts by name, as keys are, and then by line. Returns the first one that repeats the name before it, or NULL. */
const struct setting *settings_sort(struct settings *settings);
/* They must be sorted. NULL: there is none. */
const struct setting *settings_find(const struct settings *settings, const void *name,
                                    size_t name_len);
/* Leaves them empty. */
void settings_free(struct settings *settings);

#endif
