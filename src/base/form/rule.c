/* See rule.h. A field is checked as a document that has nothing but the objects on its path. A key does not say
 * which type its text has. Without format flags it does not say which of its slashes open a level. So the schema's misfits
 * choose among the readings. */
#include "base/form/rule.h"

#include "base/form/plain.h"
#include "base/form/spelling.h"
#include "base/syntax/hint.h"
#include "base/syntax/syntax.h"
#include "base/utf8.h"

#include <stdio.h>

#define BARE_BYTES_MAX 1000 /* A file has a longer word in quotes */
#define HEAD_BYTES_MAX 4096 /* So much of a value is searched for the names of the schema */

/* ---- Documents ---- */

static bool start_check(struct tree *tree, const struct form_key *key)
{
    if (utf8_mark_bytes(key->value, key->value_len) > 0) {
        return tree_fail(tree, 1, 1,
                         "a byte-order mark comes first, and many parsers refuse it; save the file "
                         "as UTF-8 without one");
    }
    return !tree_may_be_of_spring(tree) || form_key_has_hint(key) ||
           !syntax_is_web_page(key->value, key->value_len) ||
           tree_fail(tree, 1, 0, SYNTAX_WEB_PAGE);
}

static bool document_fits(const struct form_rule *rule, const struct form_key *key,
                          struct tree *tree)
{
    return (rule->is_former || start_check(tree, key)) &&
           tree_read_text(tree, key->value, key->value_len) &&
           (rule->schema == NULL || schema_validate(rule->schema, tree));
}

/* ---- What the writer and the schema declare ---- */

size_t form_rule_folder(const struct form_rule *rule, const char *key, size_t key_len)
{
    const size_t n = strlen(rule->prefix);

    if (n == 0) { /* A rule for all files of a kind does not say where one is imported */
        return *rule->suffix == '\0' ? 0 : SIZE_MAX;
    }
    return !text_begins(key, key_len, rule->prefix) ? SIZE_MAX
           : rule->prefix[n - 1] == '/'             ? n
           : n < key_len && key[n] == '/'           ? n + 1
                                                    : SIZE_MAX;
}

bool form_rule_may_name(const char *schema, const char *path, size_t n)
{
    size_t word = 0;

    while (word < n && (unsigned char)path[word] >= ' ' && strchr("./\"\\", path[word]) == NULL) {
        word++;
    }
    return text_begins(path, n, "---") || memmem(schema, strlen(schema), path, word) != NULL ||
           strstr(schema, keywords[KEYWORD_PATTERN_PROPERTIES].name) != NULL;
}

static bool has_suffix(const struct form_rule *rule, const struct form_key *key)
{
    const size_t n = strlen(rule->suffix);

    return n <= key->key_len && memcmp(key->key + key->key_len - n, rule->suffix, n) == 0;
}

/* Gives the path as the name of a node, without the folder of a later document. False: the key has none. */
static bool path_find(const struct form_rule *rule, const struct form_key *key,
                      struct tree_node *ret_path)
{
    size_t at = form_rule_folder(rule, key->key, key->key_len);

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

/* A pattern that takes any ordinary word would take the names of documents, too. */
static bool pattern_names(struct walk *walk, const struct pattern *pattern, const char *name,
                          size_t n)
{
    return pattern_matches(pattern, walk, name, n) &&
           !pattern_matches(pattern, walk, "word", strlen("word"));
}

static bool names_path(struct walk *walk, const struct clause *clause, const struct tree_node *path)
{
    const char *slash = memchr(path->name, '/', path->name_len);
    const size_t first = slash != NULL ? (size_t)(slash - path->name) : path->name_len;

    if (clause->keyword == KEYWORD_PROPERTIES) {
        for (size_t n = 1; n <= path->name_len; n++) {
            if ((n == path->name_len || path->name[n] == '/') && walk_spend(walk, 1) &&
                tree_find(clause->value, path->name, n) != NULL) {
                return true;
            }
        }
        return tree_may_be_of_spring(walk->tree) && spelling_section(walk, clause, path) != NULL;
    }
    for (size_t i = 0; clause->keyword == KEYWORD_PATTERN_PROPERTIES && i < clause->n_schemas;
         i++) {
        if (pattern_names(walk, clause->patterns[i], path->name, first)) {
            return true;
        }
    }
    return false;
}

static bool declares_path(struct walk *walk, const struct clause *clause,
                          const struct tree_node *path);

/* `schema` is that of the path's first `n` bytes. */
static bool declares_rest(struct walk *walk, const struct schema *schema, struct tree_node path,
                          uint32_t n)
{
    if (n == path.name_len) {
        return path.kind == TREE_OBJECT || (schema != NULL && schema->clauses != NULL &&
                                            !spelling_describes(walk, schema, NULL, NULL));
    }
    path.name += n + 1;
    path.name_len -= n + 1;
    return spelling_describes(walk, schema, declares_path, &path);
}

static bool limits_value(struct walk *walk, const struct clause *clause,
                         const struct tree_node *path)
{
    (void)walk;
    (void)path;
    return clause->keyword == KEYWORD_TYPE || clause->keyword == KEYWORD_ENUM ||
           clause->keyword == KEYWORD_PATTERN;
}

/* Whether schema `i` of additionalProperties or patternProperties is about the path's first `n` bytes. */
static bool takes_name(struct walk *walk, const struct clause *clause, size_t i,
                       const struct tree_node *path, uint32_t n)
{
    const bool takes_any =
        n < path->name_len ||
        (path->is_part && spelling_describes(walk, clause->schemas[i], limits_value, path));

    if (clause->keyword == KEYWORD_ADDITIONAL_PROPERTIES) {
        return takes_any;
    }
    return takes_any ? pattern_matches(clause->patterns[i], walk, path->name, n)
                     : pattern_names(walk, clause->patterns[i], path->name, n);
}

/* Whether the path leads to a single value that the schema has by name. With the kind TREE_OBJECT a section counts, too.
 * With `is_part` any entry of a map of single values does. */
static bool declares_path(struct walk *walk, const struct clause *clause,
                          const struct tree_node *path)
{
    bool does = false, is_first = true;

    for (uint32_t n = 1;
         clause_is_about_members(clause) && n <= path->name_len && !does && walk_spend(walk, 1);
         n++) {
        const bool is_last = n == path->name_len;
        if (!is_last && path->name[n] != '/' &&
            (path->name[n] != '.' || !tree_may_be_of_spring(walk->tree))) {
            continue;
        }
        if (clause->keyword == KEYWORD_PROPERTIES) {
            const struct tree_node *found = tree_find(clause->value, path->name, n);
            does = found != NULL &&
                   declares_rest(walk, clause->schemas[found - clause->value->members], *path, n);
            continue;
        }
        for (size_t i = 0; is_first && i < clause->n_schemas && !does; i++) {
            does = takes_name(walk, clause, i, path, n) &&
                   declares_rest(walk, clause->schemas[i], *path, n);
        }
        is_first = is_first && !is_last && path->name[n] != '/';
    }
    return does;
}

static bool is_map_entry(const struct form_rule *rule, const struct form_key *key)
{
    struct tree tree = {.fault = &(struct form_fault){0}, .syntax = rule->syntax};
    struct walk walk = {.tree = &tree};
    struct tree_node path;

    if (*rule->suffix != '\0' || !path_find(rule, key, &path)) {
        return false;
    }
    path.is_part = true;
    const bool is_entry = spelling_describes(&walk, rule->schema->root, declares_path, &path);
    pattern_matcher_free(walk.matcher);
    return is_entry;
}

/* Whether a line of the value sets a property of the schema's top level, as a broken document still does. */
static bool resembles_document(const struct form_rule *rule, const struct form_key *key)
{
    struct tree tree = {.fault = &(struct form_fault){0}, .syntax = rule->syntax};
    struct walk walk = {.tree = &tree};
    const size_t n = key->value_len < HEAD_BYTES_MAX ? key->value_len : HEAD_BYTES_MAX;
    bool does = false;

    for (size_t at = 0; *rule->suffix == '\0' && at < n && !does;) {
        const char *line = key->value + at, *line_end = memchr(line, '\n', n - at);
        const size_t line_len = line_end != NULL ? (size_t)(line_end - line) : n - at;
        struct tree_node member = {0};
        member.name_len = (uint32_t)plain_name_find(line, line + line_len, &member.name);
        does = member.name_len > 0 &&
               spelling_describes(&walk, rule->schema->root, names_path, &member);
        at += line_len + 1;
    }
    pattern_matcher_free(walk.matcher);
    return does;
}

/* The last resort. A map of single values also takes an empty text, or one of several lines. */
static bool resembles_field(const struct form_rule *rule, const struct form_key *key)
{
    return plain_is_value(rule, key) ||
           (is_map_entry(rule, key) && !plain_is_file(rule, key) && !resembles_document(rule, key));
}

/* Spares most fields the parser. The value is not empty. */
static bool may_be_object(const struct tree *tree, const char *value, size_t n)
{
    if (tree_is_flat(tree)) {
        return memchr(value, '=', n) != NULL || memmem(value, n, ": ", 2) != NULL;
    }
    /* Outside braces, YAML needs white space behind the sign of a key. A URL has none. */
    for (size_t i = 0; i < n; i++) {
        const unsigned char next = i + 1 < n ? (unsigned char)value[i + 1] : ' ';
        if (value[i] == '{' ||
            ((value[i] == ':' || value[i] == '?') && (next <= ' ' || next > '~'))) {
            return true;
        }
    }
    return false;
}

/* WHOLE_NAMED: the schema names one of its members. Without `required`, a text such as "Note: hi" fits, too. */
enum whole { WHOLE_NOT, WHOLE_FITS, WHOLE_NAMED };

static enum whole whole_find(const struct form_rule *rule, const struct form_key *key)
{
    struct tree tree = {.fault = &(struct form_fault){0}, .syntax = rule->syntax};
    struct walk walk = {.tree = &tree};
    struct form_key bare = *key;
    if (utf8_mark_bytes(key->value, key->value_len) > 0) {
        bare.value += strlen(SYNTAX_BOM);
        bare.value_len -= strlen(SYNTAX_BOM);
    }
    const bool fits = *rule->suffix == '\0' && key->value_len > 0 &&
                      may_be_object(&tree, key->value, key->value_len) &&
                      document_fits(rule, &bare, &tree) && tree.open[0].kind == TREE_OBJECT;
    bool is_named = false;

    for (size_t i = 0; fits && !is_named && i < tree.open[0].n; i++) {
        is_named =
            spelling_describes(&walk, rule->schema->root, names_path, &tree.open[0].members[i]);
    }
    pattern_matcher_free(walk.matcher);
    tree_free(&tree);
    return is_named ? WHOLE_NAMED : fits ? WHOLE_FITS : WHOLE_NOT;
}

static bool may_name_member(struct walk *walk, const struct clause *clause,
                            const struct tree_node *value)
{
    (void)walk;
    for (size_t i = 0; clause->keyword == KEYWORD_PROPERTIES && i < clause->value->n; i++) {
        const struct tree_node *property = &clause->value->members[i];
        if (memmem(value->text, value->n, property->name, property->name_len) != NULL) {
            return true;
        }
    }
    return clause->keyword == KEYWORD_PATTERN_PROPERTIES;
}

/* A short value is parsed only if it may have the name of a property. An escape can hide one. */
static bool is_named_whole(const struct form_rule *rule, const struct form_key *key)
{
    struct tree tree = {.fault = &(struct form_fault){0}, .syntax = rule->syntax};
    const struct tree_node value = {.text = key->value, .n = (uint32_t)key->value_len};
    const bool may_be = value.n > HEAD_BYTES_MAX || memchr(value.text, '\\', value.n) != NULL ||
                        spelling_describes(&(struct walk){.tree = &tree}, rule->schema->root,
                                           may_name_member, &value);

    return may_be && whole_find(rule, key) == WHOLE_NAMED;
}

/* Whether the value is one line that nobody has meant as an object, and the schema is about objects. */
static bool is_plain_value(const struct form_rule *rule, const struct form_key *key)
{
    struct tree tree = {.fault = &(struct form_fault){0}, .syntax = rule->syntax};
    const size_t n = key->value_len;
    const bool is_plain =
        n > 0 && memchr(key->value, '\n', n - 1) == NULL &&
        spelling_describes(&(struct walk){.tree = &tree}, rule->schema->root, NULL, NULL) &&
        !document_fits(rule, key, &tree) && !syntax_is_web_page(key->value, n) &&
        (tree_is_flat(&tree)
             ? memchr(key->value, '=', n) == NULL && memmem(key->value, n, ": ", 2) == NULL
         : tree.fault->has_pointer
             ? tree.open[0].kind != TREE_OBJECT
             : rule->syntax == FORM_JSON && memchr(key->value, '{', n) == NULL);

    tree_free(&tree);
    return is_plain;
}

enum claim {
    CLAIM_FILE, /* Or anything else that is no field */
    CLAIM_HINT,
    CLAIM_VALUE,  /* The schema declares a single value at the path */
    CLAIM_SECTION /* It names only the path's start, and a folder of files may have that name, too */
};

static enum claim claim_find(const struct form_rule *rule, const struct form_key *key)
{
    struct tree tree = {.fault = &(struct form_fault){0}, .syntax = rule->syntax};
    struct walk walk = {.tree = &tree};
    struct tree_node path;
    const bool is_for_files = *rule->suffix != '\0', has_hint = form_key_has_hint(key);

    if (rule->schema == NULL || rule->is_former || (is_for_files && has_suffix(rule, key)) ||
        (rule->takes_files && !has_hint) || form_key_is_marker(key) ||
        !path_find(rule, key, &path)) {
        return CLAIM_FILE;
    }
    if (!is_for_files && has_hint) {
        return CLAIM_HINT;
    }
    const struct schema *root = rule->schema->root;
    path.kind = key->value != NULL && key->value_len == 2 && memcmp(key->value, "{}", 2) == 0
                    ? TREE_OBJECT
                    : TREE_STRING;
    const enum claim claim = !spelling_describes(&walk, root, names_path, &path) ? CLAIM_FILE
                             : has_hint                                          ? CLAIM_HINT
                             : spelling_describes(&walk, root, declares_path, &path)
                                 ? CLAIM_VALUE
                                 : CLAIM_SECTION;
    pattern_matcher_free(walk.matcher);
    return claim;
}

bool form_rule_names(const struct form_rule *rule, const struct form_key *key)
{
    return claim_find(rule, &(struct form_key){.key = key->key, .key_len = key->key_len}) !=
           CLAIM_FILE;
}

/* ---- Fields ---- */

/* nodes[0] is the document. Each is the only member of the one before, and nodes[n] is the value. */
struct path {
    struct tree_node nodes[TREE_DEPTH_MAX + 1];
    size_t n;
};

/* `inner_slashes` is as in struct form_reading. */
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

/* A schema that wants no object after some name may want a longer name, such as kubernetes.io/name. */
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
        fits = schema_fits(walk, schema, &(struct spot){path.nodes, NULL});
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

static bool has_shape(const struct form_key *key, uint32_t shape)
{
    return form_key_has_hint(key) && (key->flags & shape) != 0;
}

/* Reads the text as what a file can have without quotes: JSON other than a string or an object with members. Forms
 * of YAML such as TRUE or 0x10 need the format flags of an import, and JSON lacks such numbers. False: it is only a string. */
static bool typed_read(struct tree *tree, const struct form_key *key,
                       const struct tree_node *string, struct tree_node *ret_node)
{
    const char *text = string->text;
    const size_t n = string->n;
    const bool is_nested = text_begins(text, n, "[") || (n == 2 && text_begins(text, n, "{}"));
    bool is_yaml = !is_nested && has_shape(key, SHAPE_BARE) && n <= BARE_BYTES_MAX;

    for (size_t i = 0; !is_nested && i < n; i++) {
        if (text[i] == '\0' || strchr(SYNTAX_DIGITS SYNTAX_LETTERS "+-.~", text[i]) == NULL) {
            return false;
        }
        is_yaml =
            is_yaml && (tree->syntax == FORM_YAML || strchr(SYNTAX_DIGITS ".", text[i]) == NULL);
    }
    if (tree_is_flat(tree) || text_begins(text, n, "--") || text_begins(text, n, "..") ||
        !(is_yaml ? tree_read_yaml : tree_read_json)(tree, text, n)) {
        return false;
    }
    *ret_node = tree->open[0];
    return is_nested || ret_node->kind < TREE_STRING;
}

/* The one judgement of a field's type. `ret_reading` NULL: only the verdict is needed. */
static bool setting_fits(const struct form_rule *rule, const struct form_key *key,
                         struct walk *walk, struct form_reading *ret_reading)
{
    struct tree *tree = walk->tree;
    const struct schema *root = rule->schema->root;
    const char *text = key->value_len > 0 ? key->value : "";
    const size_t n = key->value_len;
    const bool refers =
        key->flags >> 46 == FORM_HINT_WIDE >> 46 && has_shape(key, SHAPE_REFERENCES);
    const struct tree_node string = {.kind = TREE_STRING,
                                     .text = text,
                                     .n = (uint32_t)n,
                                     .is_text = rule->syntax == FORM_ENV && !refers,
                                     .also = tree_is_flat(tree) ? tree_other_kind(text, n) : 0};
    struct tree_node whole = {.name = ""}, typed;
    struct form_reading reading = {.type = FORM_AS_STRING};
    struct path path;
    bool fits;

    if (utf8_prefix(text, n) < n) {
        return tree_fail(tree, 0, 0, "a setting must be UTF-8");
    }
    (void)path_find(rule, key, &whole);
    path_split(&path, whole, tree_is_flat(tree),
               shape_slashes_of_key(key->flags, key->key, key->key_len));
    if (!typed_read(tree, key, &string, &typed)) {
        /* A bare word such as no stays bare. */
        reading.type = text_begins(text, n, "[") ? FORM_AS_STRING : FORM_AS_USUAL;
        fits =
            !tree->is_out_of_memory && path_fits(walk, root, path, string, &reading.inner_slashes);
    } else if ((fits = path_fits(walk, root, path, typed, &reading.inner_slashes))) {
        uint32_t slashes = 0;
        walk->n_trials++;
        reading.type = ret_reading != NULL && path_fits(walk, root, path, string, &slashes) &&
                               slashes == reading.inner_slashes
                           ? FORM_AS_USUAL
                           : FORM_AS_TYPED;
    } else {
        /* 0 must not pass as a string where it is too small a number. */
        const bool may_be_string = has_shape(key, SHAPE_QUOTED) ||
                                   (walk->miss.kind != MISS_OTHER && walk->miss.depth <= path.n);
        walk->n_trials++;
        fits = may_be_string && path_fits(walk, root, path, string, &reading.inner_slashes);
    }
    if (fits && ret_reading != NULL) {
        *ret_reading = reading;
    }
    return fits;
}

/* ---- What the store holds ---- */

static bool fits_as_setting(const struct form_rule *rule, const struct form_key *key)
{
    struct tree tree = {.fault = &(struct form_fault){0}, .syntax = rule->syntax};
    struct walk walk = {.tree = &tree};
    const bool fits = setting_fits(rule, key, &walk, NULL);

    pattern_matcher_free(walk.matcher);
    tree_free(&tree);
    return fits;
}

static bool is_covered(const struct form_rule *rule, const struct form_key *key)
{
    return *rule->suffix != '\0' ? has_suffix(rule, key) : !form_key_is_marker(key);
}

enum form_kind form_rule_shown_kind(const struct form_rule *rule, const struct form_key *key)
{
    const enum claim claim = claim_find(rule, key);

    if (claim == CLAIM_FILE) {
        return is_covered(rule, key) ? FORM_FILE : FORM_UNKNOWN;
    }
    return claim == CLAIM_HINT                                      ? FORM_SETTING
           : key->value == NULL                                     ? FORM_UNKNOWN
           : is_named_whole(rule, key)                              ? FORM_FILE
           : claim == CLAIM_VALUE && !resembles_document(rule, key) ? FORM_SETTING
                                                                    : FORM_UNKNOWN;
}

/* Most APIs drop the format flags. But a value that passes in only one way was stored in that way. */
enum form_kind form_rule_own_kind(const struct form_rule *rule, const struct form_key *key)
{
    const enum form_kind shown = form_rule_shown_kind(rule, key);

    if (shown != FORM_UNKNOWN || key->value == NULL || form_key_is_marker(key)) {
        return shown;
    }
    const bool may_be_file = *rule->suffix != '\0' || whole_find(rule, key) != WHOLE_NOT;
    if (!fits_as_setting(rule, key)) {
        return may_be_file ? FORM_FILE : FORM_UNKNOWN;
    }
    /* A broken file may be older than the rule. */
    return !may_be_file && resembles_field(rule, key) ? FORM_SETTING : FORM_UNKNOWN;
}

bool form_rule_is_plain(const struct form_rule *rule, const struct form_key *key)
{
    return !plain_is_file(rule, key) && !resembles_document(rule, key) &&
           whole_find(rule, key) == WHOLE_NOT;
}

bool form_rule_is_setting(const struct form_rule *rule, const struct form_key *key)
{
    const enum claim claim = claim_find(rule, key);

    if (claim == CLAIM_FILE || claim == CLAIM_HINT) {
        return claim == CLAIM_HINT;
    }
    return *rule->suffix == '\0' ? whole_find(rule, key) == WHOLE_NOT
                                 : claim == CLAIM_VALUE || fits_as_setting(rule, key);
}

static enum form_kind store_ask(const struct form_rule *rule, const struct form_key *key,
                                bool of_neighbours)
{
    return rule->store_ask != NULL ? rule->store_ask(rule, key, of_neighbours) : FORM_UNKNOWN;
}

/* For a value that fits only as the field that the schema declares. A file may have the name of that field. And the
 * stored text of a field may happen to be a valid document, so the neighbours settle a contradiction. */
static enum form_kind declared_kind_decide(const struct form_rule *rule, const struct form_key *key)
{
    const enum form_kind own = store_ask(rule, key, false);

    if (own == FORM_SETTING) {
        return FORM_SETTING;
    }
    if (resembles_document(rule, key)) {
        return own == FORM_FILE || store_ask(rule, key, true) == FORM_FILE ? FORM_FILE
                                                                           : FORM_SETTING;
    }
    return own == FORM_FILE && store_ask(rule, key, true) != FORM_SETTING ? FORM_FILE
                                                                          : FORM_SETTING;
}

/* For CLAIM_VALUE and CLAIM_SECTION. `fits`: as a field. FORM_UNKNOWN: the value passes in both ways. */
static enum form_kind kind_decide(const struct form_rule *rule, const struct form_key *key,
                                  enum claim claim, bool fits)
{
    const enum whole whole = whole_find(rule, key);

    if (claim == CLAIM_VALUE && whole == WHOLE_NOT) {
        return fits && *rule->suffix == '\0' ? declared_kind_decide(rule, key) : FORM_SETTING;
    }
    if (fits && whole != WHOLE_NOT && utf8_mark_bytes(key->value, key->value_len) > 0) {
        return FORM_FILE;
    }
    if (fits && (whole != WHOLE_NOT || *rule->suffix != '\0')) {
        return FORM_UNKNOWN;
    }
    enum form_kind kind = store_ask(rule, key, false);
    if (kind == FORM_UNKNOWN) {
        kind =
            claim == CLAIM_SECTION && whole == WHOLE_NAMED ? FORM_FILE : store_ask(rule, key, true);
    }
    /* What is neither a document nor a fitting field must not pass because the schema lacks a `type`. */
    return kind != FORM_UNKNOWN ? kind
           : claim == CLAIM_VALUE || (whole == WHOLE_NOT && (resembles_field(rule, key) ||
                                                             (!fits && *rule->suffix == '\0')))
               ? FORM_SETTING
               : FORM_FILE;
}

bool form_rule_finds_field(const struct form_rule *rule, const struct form_key *key,
                           bool is_into_section)
{
    const enum claim claim = claim_find(rule, key);

    if (claim == CLAIM_FILE || *rule->suffix != '\0' || whole_find(rule, key) != WHOLE_NOT ||
        !fits_as_setting(rule, key)) {
        return false;
    }
    if (claim == CLAIM_VALUE || is_map_entry(rule, key)) {
        return kind_decide(rule, key, claim, true) == FORM_SETTING;
    }
    const enum form_kind own = store_ask(rule, key, false);
    if (own != FORM_UNKNOWN) {
        return own == FORM_SETTING;
    }
    return is_into_section && !plain_is_file(rule, key) && !resembles_document(rule, key) &&
           store_ask(rule, key, true) == FORM_SETTING;
}

/* ---- Verdicts ---- */

struct form_reading form_rule_reading(const struct form_rule *rule, const struct form_key *key)
{
    struct tree tree = {.fault = &(struct form_fault){0}, .syntax = rule->syntax};
    struct walk walk = {.tree = &tree};
    struct form_reading reading = {0};

    if (!tree_is_flat(&tree) && form_rule_is_setting(rule, key)) {
        (void)setting_fits(rule, key, &walk, &reading);
    }
    pattern_matcher_free(walk.matcher);
    tree_free(&tree);
    return reading;
}

enum form_result form_rule_check(const struct form_rule *rule, const struct form_key *key,
                                 struct form_fault *ret_fault)
{
    struct tree tree = {.fault = ret_fault, .syntax = rule->syntax, .is_former = rule->is_former};
    struct walk walk = {.tree = &tree};
    const enum claim claim = claim_find(rule, key);
    bool fits = claim != CLAIM_FILE && setting_fits(rule, key, &walk, NULL);
    const bool is_file = claim == CLAIM_FILE || (claim != CLAIM_HINT && !tree.is_out_of_memory &&
                                                 kind_decide(rule, key, claim, fits) == FORM_FILE);

    if (is_file && claim != CLAIM_FILE) {
        tree_free(&tree);
        *ret_fault = (struct form_fault){0};
        tree = (struct tree){.fault = ret_fault, .syntax = rule->syntax};
    }
    fits = is_file ? !is_covered(rule, key) || document_fits(rule, key, &tree) : fits;
    /* One plain value in place of a document was probably meant as a field. */
    if (!fits && is_file && *rule->suffix == '\0' && !rule->is_former && !rule->takes_files &&
        rule->schema != NULL && is_plain_value(rule, key)) {
        const struct form_fault cause = *ret_fault;
        snprintf(ret_fault->message, sizeof(ret_fault->message),
                 "the schema names no such setting, so the value counts as a document: %.180s",
                 cause.message);
    }
    pattern_matcher_free(walk.matcher);
    tree_free(&tree);
    return fits ? FORM_FITS : tree_failure(&tree);
}
