/* Validates a key as one field of a document. See rule_field.h.
 *
 * The field is checked as a document that has nothing but the objects on its path, such as
 * {"db": {"port": VALUE}}. A key does not say which type its text has. Without format flags, it does
 * not say which slashes separate levels either. So a validation error leads to a retry with another
 * interpretation.
 */
#include "document/schema/rule_field.h"

#include "base/utf8.h"
#include "document/flat/format_flags.h"
#include "document/flat/syntax.h"

/* The maximum length of a field's value that may be parsed as an unquoted YAML scalar, such as TRUE
 * or 0x10. A longer value is quoted when the fields are exported to a file. */
#define BARE_BYTES_MAX 1000

size_t document_rule_folder(const struct document_rule *rule, const char *key, size_t key_len)
{
    const size_t n = strlen(rule->prefix);

    if (n == 0) {
        /* The rule has no key prefix. If it selects keys by a suffix such as .yaml, there is no
         * prefix under which a document could be split into fields. So no key is a field of such a
         * rule. */
        return *rule->suffix == '\0' ? 0 : SIZE_MAX;
    }
    if (!text_begins(key, key_len, rule->prefix)) {
        return SIZE_MAX;
    }
    if (rule->prefix[n - 1] == '/') {
        return n;
    }
    return n < key_len && key[n] == '/' ? n + 1 : SIZE_MAX;
}

bool rule_field_path(const struct document_rule *rule, const struct document_key *key,
                     struct tree_node *ret_path)
{
    size_t at = document_rule_folder(rule, key->key, key->key_len);

    if (at >= key->key_len || utf8_prefix(key->key + at, key->key_len - at) < key->key_len - at) {
        return false;
    }
    const char *slash = memchr(key->key + at, '/', key->key_len - at);
    if (slash != NULL && syntax_document(key->key + at, (size_t)(slash - key->key) - at) != 0) {
        at = (size_t)(slash + 1 - key->key);
    }
    *ret_path =
        (struct tree_node){.name = key->key + at, .name_len = (uint32_t)(key->key_len - at)};
    return true;
}

/* A path as a chain of nested objects. nodes[0] is the document, each further node is the only
 * member of the previous node, and nodes[n] is the field's value. */
struct path {
    struct tree_node nodes[TREE_DEPTH_MAX + 1];
    size_t n;
};

/* Splits the name of `whole` at its slashes into the nodes of `path`. With `is_flat` (.properties
 * and .env), the name is not split. `inner_slashes` has one bit for each slash, with bit 0 for the
 * last; a set bit means that the slash is part of a name. */
static void path_split(struct path *path, struct tree_node whole, bool is_flat,
                       uint32_t inner_slashes)
{
    const char *end = whole.name + whole.name_len;
    size_t n_later = 0;

    for (const char *at = whole.name; at < end; at++) {
        n_later += *at == '/';
    }
    path->nodes[0] = (struct tree_node){0};
    path->nodes[path->n = 1] = (struct tree_node){.name = whole.name};
    for (const char *at = whole.name; at < end; at++) {
        n_later -= *at == '/';
        if (*at == '/' && !is_flat && path->n < TREE_DEPTH_MAX &&
            (n_later >= 32 || (inner_slashes >> n_later & 1) == 0)) {
            path->nodes[++path->n] = (struct tree_node){.name = at + 1};
        } else {
            path->nodes[path->n].name_len++;
        }
    }
}

static uint32_t inner_slashes_find(const struct path *path)
{
    uint32_t bits = 0;

    for (size_t i = 1; i <= path->n; i++) {
        bits <<= 1;
        for (size_t at = 0; at < path->nodes[i].name_len; at++) {
            bits = path->nodes[i].name[at] == '/' ? bits << 1 | 1 : bits;
        }
    }
    return bits;
}

/* Validates `value` at `path`. If the schema rejects an object on the way, the slash after its name
 * may be part of a longer name, such as kubernetes.io/name. So the function joins the two names and
 * retries. Only the first attempt reports its error. On success, *ret_inner_slashes marks the
 * slashes within names. */
static bool path_fits(struct walk *walk, const struct schema *schema, struct path path,
                      struct tree_node value, uint32_t *ret_inner_slashes)
{
    const size_t n_trials = walk->n_trials;
    bool fits = false;

    for (size_t depth = 1; !fits && depth > 0 && !walk->is_stopped; walk->n_trials++) {
        for (size_t i = 0; i < path.n; i++) {
            path.nodes[i].kind = TREE_OBJECT;
            path.nodes[i].is_part = true;
            path.nodes[i].members = &path.nodes[i + 1];
            path.nodes[i].n = 1;
        }
        value.name = path.nodes[path.n].name;
        value.name_len = path.nodes[path.n].name_len;
        path.nodes[path.n] = value;
        fits = schema_fits(walk, schema, &(struct walk_spot){path.nodes, NULL});
        depth = !fits && walk->miss.depth < path.n ? walk->miss.depth : 0;
        if (depth > 0) {
            path.nodes[depth].name_len += 1 + path.nodes[depth + 1].name_len;
            memmove(&path.nodes[depth + 1], &path.nodes[depth + 2],
                    (--path.n - depth) * sizeof(*path.nodes));
        }
    }
    walk->n_trials = n_trials;
    if (fits) {
        *ret_inner_slashes = inner_slashes_find(&path);
    }
    return fits;
}

static bool has_shape(const struct document_key *key, uint32_t shape)
{
    return document_key_has_hint(key) && (key->flags & shape) != 0;
}

/* Tries to parse a field's text as a number, a boolean, null, an array or {}. Returns false if the
 * text can only be a string.
 *
 * The syntax is JSON. YAML spellings such as TRUE or 0x10 count only if the format flags say that
 * the value was unquoted. YAML's spellings of numbers also need a rule for YAML, because JSON lacks
 * them.
 */
static bool typed_read(struct tree *tree, const struct document_key *key,
                       const struct tree_node *string, struct tree_node *ret_node)
{
    const char *text = string->text;
    const size_t n = string->n;
    const bool is_nested = text_begins(text, n, "[") || (n == 2 && text_begins(text, n, "{}"));
    bool is_yaml = !is_nested && has_shape(key, SETTING_BARE) && n <= BARE_BYTES_MAX;

    for (size_t i = 0; !is_nested && i < n; i++) {
        if (text[i] == '\0' || strchr(SYNTAX_DIGITS SYNTAX_LETTERS "+-.~", text[i]) == NULL) {
            return false;
        }
        is_yaml = is_yaml &&
                  (tree->syntax == DOCUMENT_YAML || strchr(SYNTAX_DIGITS ".", text[i]) == NULL);
    }
    if (tree_is_flat(tree) || text_begins(text, n, "--") || text_begins(text, n, "..")) {
        return false;
    }
    tree_reader *parse = is_yaml ? tree_read_yaml : tree_read_json;
    if (!parse(tree, text, n)) {
        return false;
    }
    *ret_node = tree->open[0];
    return is_nested || ret_node->kind < TREE_STRING;
}

bool rule_field_fits(const struct document_rule *rule, const struct document_key *key,
                     struct walk *walk, struct document_reading *ret_reading)
{
    struct tree *tree = walk->tree;
    const struct schema *root = rule->schema->root;
    const char *text = key->value_len > 0 ? key->value : "";
    const size_t n = key->value_len;
    const bool refers =
        key->flags >> 46 == DOCUMENT_HINT_WIDE >> 46 && has_shape(key, SETTING_REFERENCES);
    const struct tree_node string = {.kind = TREE_STRING,
                                     .text = text,
                                     .n = (uint32_t)n,
                                     .is_text = rule->syntax == DOCUMENT_ENV && !refers,
                                     .also = tree_is_flat(tree) ? scalar_flat_kind(text, n) : 0};
    struct tree_node whole = {.name = ""}, typed;
    struct document_reading reading = {.type = DOCUMENT_AS_STRING};
    struct path path;
    bool fits;

    if (utf8_prefix(text, n) < n) {
        return tree_fail(tree, 0, 0, "a setting must be UTF-8");
    }
    (void)rule_field_path(rule, key, &whole);
    path_split(&path, whole, tree_is_flat(tree),
               format_flags_slashes_of_key(key->flags, key->key, key->key_len));
    if (!typed_read(tree, key, &string, &typed)) {
        /* The text can only be a string. If it looks like a list, it must be quoted when the field
         * is written to a file (DOCUMENT_AS_STRING). Other texts are written as usual, so an unquoted
         * word such as `no` stays unquoted. */
        reading.type = text_begins(text, n, "[") ? DOCUMENT_AS_STRING : DOCUMENT_AS_USUAL;
        fits =
            !tree->is_out_of_memory && path_fits(walk, root, path, string, &reading.inner_slashes);
    } else if ((fits = path_fits(walk, root, path, typed, &reading.inner_slashes))) {
        uint32_t slashes = 0;
        walk->n_trials++;
        reading.type = ret_reading != NULL && path_fits(walk, root, path, string, &slashes) &&
                               slashes == reading.inner_slashes
                           ? DOCUMENT_AS_USUAL
                           : DOCUMENT_AS_TYPED;
    } else {
        /* Retry as a string only if the value was quoted, or has failed on type, const or enum. For
         * example, 0 must not pass as a string after it has failed `minimum`. */
        const bool may_be_string =
            has_shape(key, SETTING_QUOTED) ||
            (walk->miss.kind != WALK_MISS_OTHER && walk->miss.depth <= path.n);
        walk->n_trials++;
        fits = may_be_string && path_fits(walk, root, path, string, &reading.inner_slashes);
    }
    if (fits && ret_reading != NULL) {
        *ret_reading = reading;
    }
    return fits;
}
