/* A list of settings: names with their values, from a configuration file or from the keys under a
 * prefix. No I/O. */
#ifndef TIERKV_DOCUMENT_FLAT_SETTINGS_H
#define TIERKV_DOCUMENT_FLAT_SETTINGS_H

#include <stddef.h>
#include <stdint.h>

#define SETTINGS_NAMES_MAX 1000000 /* A file with more names is rejected */

/* The *shape* of a setting is a set of bits that say how the setting was written in its file. These
 * bits are stored in a key's flags, so they must not change. */
#define SETTING_QUOTED 1u /* The value is a string that looks like another type, such as "1.10" */
/* The value was unquoted in YAML, and quotes would change its meaning, as for `no`, `0644` or `${N}`.
 * The bit also applies to an array with such elements. The array is stored as JSON text, in which a
 * space after a string marks that the string was unquoted. */
#define SETTING_BARE       2u
#define SETTING_REFERENCES 4u /* In .env, $NAME and ${NAME} in the value refer to other variables */
#define SETTING_VARIABLE   8u /* The name is an environment variable that keeps its letter case */
/* The lowest of the bits that describe the name. They are assigned from the name's end backwards:
 * - Each slash has a bit, which is set if the slash does not separate levels, as in
 *   kubernetes.io/name.
 * - Each part between slashes that looks like a number or a boolean has a bit, which is set if the
 *   part was unquoted. */
#define SETTING_NAME 16u
/* If this bit is set, a $word in the value is literal text unless `word` is the name of another
 * setting. An example is the password pa$word. Stored keys of .env files may have this bit, though an
 * import does not set it. In other formats the same bit describes the name (see SETTING_NAME). */
#define SETTING_LOOSE_WORDS (1u << 23)
/* The same bit in YAML, for a name that is too short to reach it: the parts of the name that are
 * symbols or placeholders, such as :queues or ${REGION}, were unquoted. */
#define SETTING_BARE_NAMES (1u << 23)
/* Three more such bits of YAML. They say how text with a placeholder was quoted, if not in double
 * quotes: see src/document/tree/quoting.h. */
#define SETTING_SINGLE_NAMES (1u << 20) /* Such parts of the name had single quotes */
#define SETTING_SINGLE       (1u << 21) /* The value had single quotes */
#define SETTING_BLOCK        (1u << 22) /* The value was a block, after | or > */

struct setting {
    char *name, *value; /* Any bytes, each with a final NUL. One allocation, owned by `name` */
    size_t name_len, value_len;
    size_t line;    /* The line in the file, counted from 1; 0 if unknown */
    uint32_t shape; /* A set of the SHAPE_ bits above */
    uint32_t place; /* The position in the file's order, counted from 1; 0 if unknown */
    /* Why the setting would lose some of its meaning as a key, for example
     * because a shell would have expanded the value. The parser sets it to a static string.
     * Otherwise NULL. */
    const char *loss;
    uint64_t revision; /* The revision of the key that holds the setting, or 0 */
};

/* A list of settings, which owns their names and values. Initialize it to zeros. */
struct settings {
    struct setting *list;
    size_t n, capacity;
    size_t n_max; /* The most settings that a parser may add; 0 means SETTINGS_NAMES_MAX */
    /* A parser keeps only its last setting, and counts the earlier ones in `n_dropped`. */
    bool only_counts;
    size_t n_dropped;
    /* The folders ---2/ and so on are documents that Spring reads in order, even if none of them
     * has an activation condition. */
    bool is_for_spring;
};

struct settings_format_error {
    size_t line;             /* The line of the error, counted from 1; 0 if unknown */
    size_t column;           /* Likewise */
    const char *at;          /* Private to syntax_fail_at() and syntax_text_read() */
    bool has_too_many_names; /* Set only by syntax_fail_names() */
    char message[512];       /* The cause and any remedy, without the file's name */
};

/* Appends a setting with copies of the name and the value. The returned pointer is valid until the
 * list changes again. Returns NULL if out of memory. */
struct setting *settings_add(struct settings *settings, const void *name, size_t name_len,
                             const void *value, size_t value_len);
/* Like settings_add(), but copies all fields of `from`. */
struct setting *settings_copy(struct settings *settings, const struct setting *from);
/* Sorts the settings bytewise by name, and then by line. Returns the first setting that has the
 * same name as its predecessor, or NULL if all names differ. */
const struct setting *settings_sort(struct settings *settings);
/* Returns the setting with this name, or NULL. The list must be sorted. */
const struct setting *settings_find(const struct settings *settings, const void *name,
                                    size_t name_len);
/* Frees all settings, and leaves the list empty. */
void settings_free(struct settings *settings);

/* Returns whether $NAME and ${NAME...} in the value must be written to .env as references, and not
 * as literal text. */
bool settings_format_has_references(const struct setting *setting);

#endif
