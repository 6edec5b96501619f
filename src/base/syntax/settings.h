/* Names with their values, as a configuration file or a prefix has them. No I/O. */
#ifndef TIERKV_BASE_SYNTAX_SETTINGS_H
#define TIERKV_BASE_SYNTAX_SETTINGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SETTINGS_NAMES_MAX 1000000 /* A file with more is refused */

/* How a setting stood in its file. These bits are stored. */
#define SHAPE_QUOTED 1u /* A string that looks like something else: "1.10" */
/* Quotes would change its meaning in YAML: no, ~, 0644. In an array, a blank follows each such string. */
#define SHAPE_BARE       2u
#define SHAPE_REFERENCES 4u /* In .env, its $NAME and ${NAME} stand for other variables */
#define SHAPE_VARIABLE   8u /* Its name is that of a variable, and keeps its letter case */
/* The lowest of the bits that describe the name, from its end backwards. A slash has one, which is set if it opens
 * no level, as in kubernetes.io/name. A part that looks like a number or truth value has one, set if it is bare. */
#define SHAPE_NAME 16u
/* Only from .env, whose names have no such bits: a $word that names no setting is text, as in pa$word. */
#define SHAPE_LOOSE_WORDS (1u << 23)

struct setting {
    char *name,
        *value; /* Any bytes, each followed by a NUL. One block, which begins with the name */
    size_t name_len, value_len;
    size_t line;       /* In its file, from 1 on; 0: none */
    uint32_t shape;    /* SHAPE_QUOTED and so on */
    uint32_t place;    /* Lower ones come first in a file; 0: none. A reader counts from 1 on */
    const char *loss;  /* From a reader, static: what a key cannot keep of it. Or NULL */
    uint64_t revision; /* Of its key; 0: none */
};

/* Begins as zeros. */
struct settings {
    struct setting *list;
    size_t n, capacity;
    size_t n_max; /* For a reader; 0: SETTINGS_NAMES_MAX */
};

struct format_error {
    size_t line;       /* From 1 on; 0: none */
    char message[512]; /* The cause, and the remedy if there is one. It names no file */
};

/* Copies name and value. The result is valid until the next change. NULL: out of memory. */
struct setting *settings_add(struct settings *settings, const void *name, size_t name_len,
                             const void *value, size_t value_len);
/* The same, with all that is known about the setting. */
struct setting *settings_copy(struct settings *settings, const struct setting *from);
/* Sorts by name, as keys are, and then by line. Returns the first one that repeats the name before it, or NULL. */
const struct setting *settings_sort(struct settings *settings);
/* They must be sorted. NULL: there is none. */
const struct setting *settings_find(const struct settings *settings, const void *name,
                                    size_t name_len);
/* Leaves them empty. */
void settings_free(struct settings *settings);

/* Whether the value is written to .env with references: $NAME, or ${NAME and more. */
bool format_has_references(const struct setting *setting);

#endif
