/* The tree of a JSON or YAML file, and the settings that it stands for. An alias shares the node of its anchor.
 * Each node knows its expanded size, so that a file is refused before anything expands. Private to this folder. */
#ifndef TIERKV_CLIENT_CLI_FORMATS_OUTLINE_H
#define TIERKV_CLIENT_CLI_FORMATS_OUTLINE_H

#include "base/syntax/hint.h"
#include "base/syntax/syntax.h"
#include "client/cli/formats/formats.h"

#define OUTLINE_DEPTH_MAX 128

/* A literal is a number, true, false or null as JSON writes them. A word is another spelling, as True or ~.
 * A packed node is an array as JSON text, without members. */
enum outline_kind {
    OUTLINE_STRING,
    OUTLINE_LITERAL,
    OUTLINE_WORD,
    OUTLINE_ARRAY,
    OUTLINE_PACKED,
    OUTLINE_OBJECT
};

struct outline_member {
    const struct outline_node *name; /* NULL in an array */
    const struct outline_node *value;
    bool
        is_inherited; /* From a merge key: it yields to the object's own members, and to earlier ones */
};

struct outline_node {
    enum outline_kind kind;
    bool
        is_bare; /* A scalar of YAML without quotes, or a stored string that a blank marks as one */
    bool lacks_tag; /* It is or contains a whole number with the tag !!float */
    size_t line;
    struct outline_member *members;
    size_t n_members, capacity;
    size_t height;
    uint64_t expanded_bytes, expanded_settings;
    struct outline_node *older;
    size_t text_len;
    char text[]; /* Of a scalar; a NUL follows */
};

/* Owns the nodes. Functions that return NULL or false have filled in the cursor's error. */
struct outline {
    struct cursor *cursor;
    struct outline_node *newest;
    uint64_t bytes_max, members_left;
    size_t n_values; /* That have a name in JSON, and no names below them */
    bool is_file;    /* Else the text is a stored value */
};

syntax_reader syntax_read_json, syntax_read_yaml;
syntax_writer syntax_write_json, syntax_write_yaml;

/* Returns the root of the text at the cursor. A text without content is an empty object. */
typedef const struct outline_node *outline_parser(struct outline *outline);
outline_parser outline_parse_json, outline_parse_yaml;

struct outline outline_begin(struct cursor *cursor);
void outline_free(struct outline *outline);
/* Frees the nodes that are newer than `kept`. */
void outline_drop(struct outline *outline, const struct outline_node *kept);

/* The node has the cursor's line. */
struct outline_node *outline_node_new(struct outline *outline, enum outline_kind kind,
                                      const char *text, size_t n);
/* The member's value must be complete. */
bool outline_add(struct outline *outline, struct outline_node *parent,
                 struct outline_member member);
/* Completes an array or object: refuses duplicate names, and drops inherited members that are overridden. */
bool outline_close(struct outline *outline, struct outline_node *node);
bool outline_check_depth(const struct outline *outline, size_t depth);

/* The length of the literal at the start of a string, or 0. */
size_t outline_literal_length(const char *text);
/* The literal that a word stands for. NULL: the text is no word. */
const char *outline_word(const char *text, size_t n);
/* Appends the node as JSON without blanks. With `marks`, one follows each string that YAML must not quote. */
void outline_to_json(const struct outline_node *node, bool marks, struct text *out);
/* Whether a stored array is exactly what outline_to_json() makes with marks. Only then is a blank a mark. */
bool outline_has_marks(const char *text, size_t n);
/* What the writers must be told to give this value back as it is: SHAPE_QUOTED, SHAPE_BARE or 0. */
uint32_t outline_shape(const struct outline_node *value);
/* Those of these two bits that release 0.3 gives the value, too. */
uint32_t outline_former_type(const struct setting *setting);
/* These three tell how the writers take a setting. The outline's cursor is at its value. NULL: it is no list. */
const struct outline_node *outline_list_parse(struct outline *outline,
                                              const struct setting *setting);
bool outline_is_empty_map(const struct setting *setting);
/* Whether the value is {}, [] or null. In JSON and YAML, such a value yields to keys below it. */
bool outline_is_vacant(const struct setting *setting);
/* Whether this byte of the name is a slash between two levels. */
bool outline_opens_level(const struct setting *setting, size_t offset);
/* Parses a file and adds its settings. */
bool outline_read(outline_parser *parse, struct cursor *cursor, struct settings *settings);

#endif
