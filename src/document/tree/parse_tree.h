/* The parse tree of a JSON or YAML text. This header declares how it is built, and how it maps to
 * flat settings. Only this folder and src/client/cli/overlays/ use it.
 *
 * A YAML alias shares the node of its anchor. Each node records its size with all aliases expanded,
 * so that an oversized file is refused before anything is expanded.
 *
 * An array is stored as one value, in JSON. A *mark* is a space after a string in such an array. It
 * records that the string was *bare* (unquoted) in YAML, and that quotes would change its meaning,
 * as for no, 0644 or ${PORT}. After a string with a placeholder, further spaces record its
 * enum quoting.
 */
#ifndef TIERKV_DOCUMENT_TREE_PARSE_TREE_H
#define TIERKV_DOCUMENT_TREE_PARSE_TREE_H

#include "document/flat/format_flags.h"
#include "document/flat/syntax.h"
#include "document/tree/quoting.h"

#define PARSE_TREE_DEPTH_MAX 128

/* The type of a node.
 *
 * - A *literal* is a number, true, false or null, spelled as in JSON.
 * - A *word* is another YAML spelling of true, false or null, such as True or ~.
 * - A *packed* node is an array that is kept as JSON text, without member nodes.
 */
enum parse_tree_kind {
    PARSE_TREE_STRING,
    PARSE_TREE_LITERAL,
    PARSE_TREE_WORD,
    PARSE_TREE_ARRAY,
    PARSE_TREE_PACKED,
    PARSE_TREE_OBJECT
};

struct parse_tree_member {
    const struct parse_tree_node *name; /* The member's name in an object; NULL in an array */
    const struct parse_tree_node *value;
    /* The member comes from a YAML merge key (<<). The object's own members override it, and so do
     * members that were inherited earlier. */
    bool is_inherited;
};

struct parse_tree_node {
    enum parse_tree_kind kind;
    /* The scalar has no quotes in YAML. That is known either from parsing YAML, or from the space
     * (the mark) that follows the string in an array stored as JSON. */
    bool is_bare;
    enum quoting quoting; /* Known like `is_bare`. Counts only if the text has a placeholder */
    bool lacks_tag; /* The node is or contains an integer whose !!float tag is lost on import */
    size_t line;
    struct parse_tree_member *members;
    size_t n_members, capacity;
    size_t height;
    uint64_t expanded_bytes, expanded_settings;
    struct parse_tree_node *older;
    size_t text_len;
    char text[]; /* The NUL-terminated text of a scalar or a packed array */
};

/* The state of one parse, which owns all nodes. If a function that builds the tree returns NULL or
 * false, it has filled in the cursor's error. */
struct parse_tree {
    struct syntax_cursor *cursor;
    struct parse_tree_node *newest;
    uint64_t bytes_max, members_left;
    size_t n_values;  /* Number of settings so far. The YAML parser needs `only_counts` */
    bool only_counts; /* The parser keeps no member, and only finds n_values */
    bool is_file;     /* True if the text is a file; false if it is the stored value of one key */
};

syntax_reader document_read_json, document_read_yaml;
syntax_writer document_write_json, document_write_yaml;

/* Parses the text at the cursor, and returns the root node. A text without content yields an empty
 * object. */
typedef const struct parse_tree_node *parse_tree_parser(struct parse_tree *parse_tree);
parse_tree_parser parse_tree_from_json, parse_tree_from_yaml;

struct parse_tree parse_tree_begin(struct syntax_cursor *cursor);
void parse_tree_free(struct parse_tree *parse_tree);
/* Frees the nodes that were created after `kept`. */
void parse_tree_drop(struct parse_tree *parse_tree, const struct parse_tree_node *kept);

/* Allocates a node with a copy of the text, and with the cursor's current line number. */
struct parse_tree_node *parse_tree_node_new(struct parse_tree *parse_tree,
                                            enum parse_tree_kind kind, const char *text, size_t n);
/* Appends a member to an array or object, and checks the limits of size and depth. The member's
 * value must be completely parsed. */
bool parse_tree_add(struct parse_tree *parse_tree, struct parse_tree_node *parent,
                    struct parse_tree_member member);
/* Completes an array or object: refuses duplicate names, and drops inherited members that are
 * overridden. */
bool parse_tree_close(struct parse_tree *parse_tree, struct parse_tree_node *node);
bool parse_tree_check_depth(const struct parse_tree *parse_tree, size_t depth);

/* Returns the length of the JSON number, true, false or null at the start of `text`, or 0 if there
 * is none. */
size_t parse_tree_literal_length(const char *text);
/* Translates a YAML spelling such as True or ~ to "true", "false" or "null". Returns NULL for any
 * other text. */
const char *parse_tree_word(const char *text, size_t n);
/* Whether the node is a bare string that must stay unquoted in YAML. */
bool parse_tree_needs_mark(const struct parse_tree_node *node);
/* Appends the node to `out` as compact JSON. If `marks` is set, each string that must keep
 * its quoting in YAML gets its mark. */
void parse_tree_to_json(const struct parse_tree_node *node, bool marks, struct text *out);
/* Returns whether a stored array contains marks. Spaces count as marks only if the whole text is
 * exactly what parse_tree_to_json() writes with `marks` set. */
bool parse_tree_has_marks(const char *text, size_t n);
/* Returns the bit for a setting's `shape` field that makes an export restore this value's quoting:
 * SETTING_QUOTED (write quotes), SETTING_BARE (write none), or 0 if the default is right. */
uint32_t parse_tree_shape(const struct parse_tree_node *value);
/* Parses the setting's value if an export to JSON or YAML would treat it as an array. Otherwise
 * returns NULL. The parse tree's cursor must point to the value. */
const struct parse_tree_node *parse_tree_list_parse(struct parse_tree *parse_tree,
                                                    const struct setting *setting);
/* Returns whether the text is a JSON array, with any spacing. */
bool parse_tree_is_array(const char *text, size_t n);
bool parse_tree_is_empty_map(const struct setting *setting);
/* Returns whether the value is {}, [] or null. An export to JSON or YAML omits such a value if
 * there are keys below its name. */
bool parse_tree_is_vacant(const struct setting *setting);
/* Returns whether the byte at `offset` in the setting's name is a slash that separates two levels
 * of nesting, as opposed to a slash inside the name of one JSON or YAML member. A slash between
 * square brackets is always inside a name. */
bool parse_tree_opens_level(const struct setting *setting, size_t offset);
/* Returns whether a setting from JSON or YAML has a [ in one name and the matching ] in a deeper
 * one. An export joins these names into one. */
bool parse_tree_loses_level(const struct setting *setting);
/* Returns whether the bits that describe the setting's name stay below SETTING_SINGLE_NAMES. */
bool parse_tree_has_room_for_quoting(const struct setting *setting);
/* Sets the value's type for JSON and YAML output: a string if `is_string`, and otherwise unquoted.
 */
void document_type_set(struct setting *setting, bool is_string);
/* Parses a file and adds its settings. */
bool parse_tree_read(parse_tree_parser *parse, struct syntax_cursor *cursor,
                     struct settings *settings);

#endif
