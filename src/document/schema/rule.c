/* Checks a key against a rule that demands a format and perhaps a JSON Schema. See rule.h.
 *
 * A key holds either a whole document (a "file"), or one field of a document that was split into
 * keys (a "setting"). A field's *path* is the part of the key after the rule's prefix: under app/,
 * the key app/db/port has the path db/port. A *section* is an object within the document, such as
 * db. *Format flags* ("hints") are the key flags in which `tierkv import` records a field's type
 * and nesting.
 *
 * document_rule_check() takes these steps:
 * 1. Look at the format flags and the schema, to see whether the key can be a field.
 * 2. If it can, validate it as a field (rule_field.c).
 * 3. If the key could also be a file, decide between the two: by the value, by the stored version
 *    of the key, by neighbouring keys, and last by the heuristics of value_heuristics.c.
 * 4. If the key is a file, parse it, and validate it against the whole schema.
 *
 * For a user, the first line that applies tells the two kinds apart:
 * a. The import of a file writes fields, with format flags. The import of a folder writes files,
 *    unless the schema or the stored keys show that it holds fields.
 * b. A key is a file if the schema's top level has no property for the start of its path.
 * c. A key that exists keeps its kind. A plain value that fits as a field does not wait for the
 *    cold disk, so it may replace a cold file.
 * d. A new key is a field if the schema names a single value at its path.
 * e. It is a field beside other fields, and a file if it has only files as neighbours.
 * f. Otherwise one line of plain text or a JSON array is a field. So is an empty or longer text
 *    where additionalProperties or patternProperties declares single values. The rest are files.
 *
 * In d to f, a value that sets a top-level property of the schema may still count as a file. Beside
 * fields, a plain value may replace a file whose key names a single value.
 *
 * A slash in a key opens a level. It is part of a name, as in kubernetes.io/name, only if the
 * format flags say so, or where the schema allows no object.
 *
 * schema.h defines "clause". A "single value" is one that is not an object with members of its own.
 */
#include "document/schema/rule.h"

#include "base/utf8.h"
#include "document/flat/syntax.h"
#include "document/schema/rule_field.h"
#include "document/schema/shorthand.h"
#include "document/schema/value_heuristics.h"
#include "document/tree/time_limit.h"

#include <stdio.h>

/* Only this many bytes of a value are searched for the schema's property names. */
#define HEAD_BYTES_MAX 4096

/* ---- Checking a whole document ---- */

static bool start_check(struct tree *tree, const struct document_key *key)
{
    if (utf8_mark_bytes(key->value, key->value_len) > 0) {
        return tree_fail(tree, 1, 1,
                         "a byte-order mark comes first, and many parsers refuse it; save the file "
                         "as UTF-8 without one");
    }
    return !tree_may_be_of_spring(tree) || document_key_has_hint(key) ||
           !syntax_is_web_page(key->value, key->value_len) ||
           tree_fail(tree, 1, 0, SYNTAX_WEB_PAGE);
}

static bool document_fits(const struct document_rule *rule, const struct document_key *key,
                          struct tree *tree)
{
    return start_check(tree, key) && document_text_read(tree, key->value, key->value_len) &&
           (rule->schema == NULL || schema_validate(rule->schema, tree));
}

/* ---- Telling fields from files, by format flags, schema and value ---- */

bool document_rule_may_name(const char *schema, const char *path, size_t n)
{
    size_t word = 0;

    while (word < n && (unsigned char)path[word] >= ' ' && strchr("./\"\\", path[word]) == NULL) {
        word++;
    }
    return text_begins(path, n, "---") || memmem(schema, strlen(schema), path, word) != NULL ||
           strstr(schema, keywords[KEYWORD_PATTERN_PROPERTIES].name) != NULL;
}

static bool has_suffix(const struct document_rule *rule, const struct document_key *key)
{
    const size_t n = strlen(rule->suffix);

    return n <= key->key_len && memcmp(key->key + key->key_len - n, rule->suffix, n) == 0;
}

/* Returns whether a pattern of patternProperties matches the name specifically. A pattern that also
 * matches an arbitrary word does not count, because it would match the names of files too. */
static bool pattern_names(struct walk *walk, const struct pattern *pattern, const char *name,
                          size_t n)
{
    return pattern_matches(pattern, walk, name, n) &&
           !pattern_matches(pattern, walk, "word", strlen("word"));
}

/* Returns whether the clause names the start of the path, by properties or patternProperties. A
 * callback for shorthand_describes(), which tries it on each clause of a schema. */
static bool names_path(struct walk *walk, const struct schema_clause *clause,
                       const struct tree_node *path)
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
        return tree_may_be_of_spring(walk->tree) && shorthand_section(walk, clause, path) != NULL;
    }
    for (size_t i = 0; clause->keyword == KEYWORD_PATTERN_PROPERTIES && i < clause->n_schemas;
         i++) {
        if (pattern_names(walk, clause->patterns[i], path->name, first)) {
            return true;
        }
    }
    return false;
}

static bool declares_path(struct walk *walk, const struct schema_clause *clause,
                          const struct tree_node *path);

/* Returns whether `schema` declares the rest of the path, in the sense of declares_path(). `schema`
 * is the subschema of the member whose name is the first `n` bytes of the path. */
static bool declares_rest(struct walk *walk, const struct schema *schema, struct tree_node path,
                          uint32_t n)
{
    if (n == path.name_len) {
        return path.kind == TREE_OBJECT || (schema != NULL && schema->clauses != NULL &&
                                            !shorthand_describes(walk, schema, NULL, NULL));
    }
    path.name += n + 1;
    path.name_len -= n + 1;
    return shorthand_describes(walk, schema, declares_path, &path);
}

static bool limits_value(struct walk *, const struct schema_clause *clause,
                         const struct tree_node *)
{
    return clause->keyword == KEYWORD_TYPE || clause->keyword == KEYWORD_ENUM ||
           clause->keyword == KEYWORD_PATTERN;
}

/* Returns whether subschema `i` of an additionalProperties or patternProperties clause describes
 * the member whose name is the first `n` bytes of the path. */
static bool takes_name(struct walk *walk, const struct schema_clause *clause, size_t i,
                       const struct tree_node *path, uint32_t n)
{
    const bool takes_any =
        n < path->name_len ||
        (path->is_part && shorthand_describes(walk, clause->schemas[i], limits_value, path));

    if (clause->keyword == KEYWORD_ADDITIONAL_PROPERTIES) {
        return takes_any;
    }
    if (takes_any) {
        return pattern_matches(clause->patterns[i], walk, path->name, n);
    }
    return pattern_names(walk, clause->patterns[i], path->name, n);
}

/* Returns whether `clause` declares a single value at exactly this path. shorthand_describes()
 * tries this function on the clauses of a schema. The caller can set two fields of `path` to
 * accept more:
 * - If path->kind is TREE_OBJECT, the path may also lead to a section.
 * - If path->is_part is set, the path's last name need not be listed in the schema. It is enough
 *   that the schema allows arbitrary names with single values there, as by additionalProperties. */
static bool declares_path(struct walk *walk, const struct schema_clause *clause,
                          const struct tree_node *path)
{
    bool does = false, is_first = true;

    for (uint32_t n = 1; schema_clause_is_about_members(clause) && n <= path->name_len && !does &&
                         walk_spend(walk, 1);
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

static bool is_map_entry(const struct document_rule *rule, const struct document_key *key)
{
    struct tree tree = {.fault = &(struct document_fault){0}, .syntax = rule->syntax};
    struct walk walk = {.tree = &tree};
    struct tree_node path;

    if (*rule->suffix != '\0' || !rule_field_path(rule, key, &path)) {
        return false;
    }
    path.is_part = true;
    const bool is_entry = shorthand_describes(&walk, rule->schema->root, declares_path, &path);
    pattern_matcher_free(walk.matcher);
    return is_entry;
}

/* Returns whether a line of the value sets a top-level property of the schema. This also recognizes
 * a document that has a syntax error. */
static bool resembles_document(const struct document_rule *rule, const struct document_key *key)
{
    struct tree tree = {.fault = &(struct document_fault){0}, .syntax = rule->syntax};
    struct walk walk = {.tree = &tree};
    const size_t n = key->value_len < HEAD_BYTES_MAX ? key->value_len : HEAD_BYTES_MAX;
    bool does = false;

    for (size_t at = 0; *rule->suffix == '\0' && at < n && !does;) {
        const char *line = key->value + at, *line_end = memchr(line, '\n', n - at);
        const size_t line_len = line_end != NULL ? (size_t)(line_end - line) : n - at;
        struct tree_node member = {0};
        member.name_len = (uint32_t)value_heuristics_name_find(line, line + line_len, &member.name);
        does = member.name_len > 0 &&
               shorthand_describes(&walk, rule->schema->root, names_path, &member);
        at += line_len + 1;
    }
    pattern_matcher_free(walk.matcher);
    return does;
}

/* Guesses from the text whether the key is a field; used when nothing else decides. The test is
 * looser if the schema allows arbitrary names with single values at this path, as by
 * additionalProperties: the text may then also be empty, or have several lines. */
static bool resembles_field(const struct document_rule *rule, const struct document_key *key)
{
    return value_heuristics_is_value(rule, key) ||
           (is_map_entry(rule, key) && !value_heuristics_is_file(rule, key) &&
            !resembles_document(rule, key));
}

/* Returns whether the value has the punctuation of an object. This quick test avoids parsing most
 * fields. The value must not be empty. */
static bool may_be_object(const struct tree *tree, const char *value, size_t n)
{
    if (tree_is_flat(tree)) {
        return memchr(value, '=', n) != NULL || memmem(value, n, ": ", 2) != NULL;
    }
    /* Outside braces, YAML needs white space after the ':' or '?' that marks a key. So the colon of
     * a URL does not count. */
    for (size_t i = 0; i < n; i++) {
        const unsigned char next = i + 1 < n ? (unsigned char)value[i + 1] : ' ';
        if (value[i] == '{' ||
            ((value[i] == ':' || value[i] == '?') && (next <= ' ' || next > '~'))) {
            return true;
        }
    }
    return false;
}

/* The result of checking a value as a whole document:
 * - WHOLE_NOT: the value is not a valid object, or the rule has a suffix.
 * - WHOLE_FITS: the value is a valid object. This is weak evidence: if the schema has no
 *   `required`, even the text "Note: hi" is valid.
 * - WHOLE_NAMED: in addition, the schema names one of the object's members. */
enum whole { WHOLE_NOT, WHOLE_FITS, WHOLE_NAMED };

/* Parses and validates the value as a whole document, ignoring a byte-order mark. */
static enum whole check_as_document(const struct document_rule *rule,
                                    const struct document_key *key)
{
    struct tree tree = {.fault = &(struct document_fault){0}, .syntax = rule->syntax};
    struct walk walk = {.tree = &tree};
    struct document_key bare = *key;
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
            shorthand_describes(&walk, rule->schema->root, names_path, &tree.open[0].members[i]);
    }
    pattern_matcher_free(walk.matcher);
    tree_free(&tree);
    return is_named ? WHOLE_NAMED : fits ? WHOLE_FITS : WHOLE_NOT;
}

static bool may_name_member(struct walk *, const struct schema_clause *clause,
                            const struct tree_node *value)
{
    for (size_t i = 0; clause->keyword == KEYWORD_PROPERTIES && i < clause->value->n; i++) {
        const struct tree_node *property = &clause->value->members[i];
        if (memmem(value->text, value->n, property->name, property->name_len) != NULL) {
            return true;
        }
    }
    return clause->keyword == KEYWORD_PATTERN_PROPERTIES;
}

/* Returns whether the value is a valid document with a member that the schema names. To save time,
 * a short value is parsed only if it may contain one of the schema's property names. A value with a
 * backslash is always parsed, because a name may be written with escapes. */
static bool is_recognized_document(const struct document_rule *rule, const struct document_key *key)
{
    struct tree tree = {.fault = &(struct document_fault){0}, .syntax = rule->syntax};
    const struct tree_node value = {.text = key->value, .n = (uint32_t)key->value_len};
    const bool may_be = value.n > HEAD_BYTES_MAX || memchr(value.text, '\\', value.n) != NULL ||
                        shorthand_describes(&(struct walk){.tree = &tree}, rule->schema->root,
                                            may_name_member, &value);

    return may_be && check_as_document(rule, key) == WHOLE_NAMED;
}

/* Returns whether the schema expects an object, but the value is a single line that was clearly not
 * meant as an object. */
static bool is_plain_value(const struct document_rule *rule, const struct document_key *key)
{
    struct tree tree = {.fault = &(struct document_fault){0}, .syntax = rule->syntax};
    const size_t n = key->value_len;
    const bool is_plain =
        n > 0 && memchr(key->value, '\n', n - 1) == NULL &&
        shorthand_describes(&(struct walk){.tree = &tree}, rule->schema->root, NULL, NULL) &&
        !document_fits(rule, key, &tree) && !syntax_is_web_page(key->value, n) &&
        (tree_is_flat(&tree)
             ? memchr(key->value, '=', n) == NULL && memmem(key->value, n, ": ", 2) == NULL
         : tree.fault->has_pointer
             ? tree.open[0].kind != TREE_OBJECT
             : rule->syntax == DOCUMENT_JSON && memchr(key->value, '{', n) == NULL);

    tree_free(&tree);
    return is_plain;
}

/* What the format flags and the schema say about a key. */
enum claim {
    CLAIM_FILE, /* The key is a file, or at least not a field */
    CLAIM_HINT,
    CLAIM_VALUE, /* The schema declares a single value at the key's path */
    /* The schema names only the start of the path, such as db in db/x. So the key may be a field in
     * the section db, or a file in a folder db. */
    CLAIM_SECTION
};

/* Classifies a key by the rule, the schema and its format flags, without parsing its value. Returns
 * CLAIM_HINT if the format flags show that the key is a field. */
static enum claim classify_key(const struct document_rule *rule, const struct document_key *key)
{
    struct tree tree = {.fault = &(struct document_fault){0}, .syntax = rule->syntax};
    struct walk walk = {.tree = &tree};
    struct tree_node path;
    const bool is_for_files = *rule->suffix != '\0', has_hint = document_key_has_hint(key);

    if (key->is_field && has_hint && rule->schema != NULL && rule_field_path(rule, key, &path)) {
        return CLAIM_HINT;
    }
    if (rule->schema == NULL || (is_for_files && has_suffix(rule, key)) ||
        (rule->takes_files && !has_hint) || document_key_is_marker(key) ||
        !rule_field_path(rule, key, &path)) {
        return CLAIM_FILE;
    }
    if (!is_for_files && has_hint) {
        return CLAIM_HINT;
    }
    const struct schema *root = rule->schema->root;
    path.kind = key->value != NULL && key->value_len == 2 && memcmp(key->value, "{}", 2) == 0
                    ? TREE_OBJECT
                    : TREE_STRING;
    enum claim claim;
    if (!shorthand_describes(&walk, root, names_path, &path)) {
        claim = CLAIM_FILE;
    } else if (has_hint) {
        claim = CLAIM_HINT;
    } else if (shorthand_describes(&walk, root, declares_path, &path)) {
        claim = CLAIM_VALUE;
    } else {
        claim = CLAIM_SECTION;
    }
    pattern_matcher_free(walk.matcher);
    return claim;
}

bool document_rule_names(const struct document_rule *rule, const struct document_key *key)
{
    return classify_key(rule, &(struct document_key){.key = key->key, .key_len = key->key_len}) !=
           CLAIM_FILE;
}

/* ---- Telling fields from files, by the stored keys ---- */

static bool fits_as_setting(const struct document_rule *rule, const struct document_key *key)
{
    struct tree tree = {.fault = &(struct document_fault){0}, .syntax = rule->syntax};
    struct walk walk = {.tree = &tree};
    const bool fits = rule_field_fits(rule, key, &walk, NULL);

    pattern_matcher_free(walk.matcher);
    tree_free(&tree);
    return fits;
}

static bool is_covered(const struct document_rule *rule, const struct document_key *key)
{
    return *rule->suffix != '\0' ? has_suffix(rule, key) : !document_key_is_marker(key);
}

enum document_kind document_rule_shown_kind(const struct document_rule *rule,
                                            const struct document_key *key)
{
    const enum claim claim = classify_key(rule, key);

    if (claim == CLAIM_FILE) {
        return is_covered(rule, key) ? DOCUMENT_FILE : DOCUMENT_UNKNOWN;
    }
    if (claim == CLAIM_HINT) {
        return DOCUMENT_SETTING;
    }
    if (key->value == NULL) {
        return DOCUMENT_UNKNOWN;
    }
    if (is_recognized_document(rule, key)) {
        return DOCUMENT_FILE;
    }
    return claim == CLAIM_VALUE && !resembles_document(rule, key) ? DOCUMENT_SETTING
                                                                  : DOCUMENT_UNKNOWN;
}

/* Decides whether a key that is already stored is a field or a file. Its format flags may be
 * missing, because a write through most APIs drops them. But if the value is valid only as a field,
 * or only as a file, then it is taken to be of that kind. */
enum document_kind document_rule_own_kind(const struct document_rule *rule,
                                          const struct document_key *key)
{
    const enum document_kind shown = document_rule_shown_kind(rule, key);

    if (shown != DOCUMENT_UNKNOWN || key->value == NULL || document_key_is_marker(key)) {
        return shown;
    }
    const bool may_be_file = *rule->suffix != '\0' || check_as_document(rule, key) != WHOLE_NOT;
    if (!fits_as_setting(rule, key)) {
        return may_be_file ? DOCUMENT_FILE : DOCUMENT_UNKNOWN;
    }
    /* The value must also look like a field: it could be a broken file that was stored before the
     * rule existed. */
    return !may_be_file && resembles_field(rule, key) ? DOCUMENT_SETTING : DOCUMENT_UNKNOWN;
}

bool document_rule_is_plain(const struct document_rule *rule, const struct document_key *key)
{
    return !value_heuristics_is_file(rule, key) && !resembles_document(rule, key) &&
           check_as_document(rule, key) == WHOLE_NOT;
}

bool document_rule_is_setting(const struct document_rule *rule, const struct document_key *key)
{
    const enum claim claim = classify_key(rule, key);

    if (claim == CLAIM_FILE || claim == CLAIM_HINT) {
        return claim == CLAIM_HINT;
    }
    if (*rule->suffix == '\0') {
        return check_as_document(rule, key) == WHOLE_NOT;
    }
    return claim == CLAIM_VALUE || fits_as_setting(rule, key);
}

static enum document_kind store_ask(const struct document_rule *rule,
                                    const struct document_key *key, bool of_neighbours)
{
    if (rule->store_ask == NULL) {
        return DOCUMENT_UNKNOWN;
    }
    return rule->store_ask(rule, key, of_neighbours);
}

/* Decides whether a new value is a field or a file in this situation: the schema declares a field
 * at the key's path, and the value is valid as that field, but not as a whole document. The value
 * could still be a malformed file whose key happens to have the field's name.
 *
 * The key's currently stored value is examined first. If that is a field, the new value is a field
 * too. If exactly one of the two values looks like a file, the neighbouring keys decide, because a
 * field may look like a file by chance.
 */
static enum document_kind declared_kind_decide(const struct document_rule *rule,
                                               const struct document_key *key)
{
    const enum document_kind own = store_ask(rule, key, false);

    if (own == DOCUMENT_SETTING) {
        return DOCUMENT_SETTING;
    }
    if (resembles_document(rule, key)) {
        return own == DOCUMENT_FILE || store_ask(rule, key, true) == DOCUMENT_FILE
                   ? DOCUMENT_FILE
                   : DOCUMENT_SETTING;
    }
    return own == DOCUMENT_FILE && store_ask(rule, key, true) != DOCUMENT_SETTING
               ? DOCUMENT_FILE
               : DOCUMENT_SETTING;
}

/* Decides whether a key with CLAIM_VALUE or CLAIM_SECTION is a field or a file. `fits` tells
 * whether the value is valid as a field. Returns DOCUMENT_UNKNOWN if the key passes the rule either
 * way. */
static enum document_kind kind_decide(const struct document_rule *rule,
                                      const struct document_key *key, enum claim claim, bool fits)
{
    const enum whole whole = check_as_document(rule, key);

    if (claim == CLAIM_VALUE && whole == WHOLE_NOT) {
        if (fits && *rule->suffix == '\0') {
            return declared_kind_decide(rule, key);
        }
        return DOCUMENT_SETTING;
    }
    if (fits && whole != WHOLE_NOT && utf8_mark_bytes(key->value, key->value_len) > 0) {
        return DOCUMENT_FILE;
    }
    if (fits && (whole != WHOLE_NOT || *rule->suffix != '\0')) {
        return DOCUMENT_UNKNOWN;
    }
    enum document_kind kind = store_ask(rule, key, false);
    if (kind != DOCUMENT_UNKNOWN) {
        return kind;
    }
    if (claim == CLAIM_SECTION && whole == WHOLE_NAMED) {
        return DOCUMENT_FILE;
    }
    kind = store_ask(rule, key, true);
    if (kind != DOCUMENT_UNKNOWN) {
        return kind;
    }
    if (claim == CLAIM_VALUE || (whole == WHOLE_NOT && resembles_field(rule, key))) {
        return DOCUMENT_SETTING;
    }
    /* Suppose that the rule has no suffix, and the value is neither a valid field nor a valid
     * document with an object at its root. Then classify it as a field, so that the check rejects
     * it. If it were classified as a file, it could pass, because a schema without `type` accepts
     * any value that is not an object. */
    return whole == WHOLE_NOT && !fits && *rule->suffix == '\0' ? DOCUMENT_SETTING : DOCUMENT_FILE;
}

bool document_rule_finds_field(const struct document_rule *rule, const struct document_key *key,
                               bool is_into_section)
{
    const enum claim claim = classify_key(rule, key);

    if (claim == CLAIM_FILE || *rule->suffix != '\0' || check_as_document(rule, key) != WHOLE_NOT ||
        !fits_as_setting(rule, key)) {
        return false;
    }
    if (claim == CLAIM_VALUE || is_map_entry(rule, key)) {
        return kind_decide(rule, key, claim, true) == DOCUMENT_SETTING;
    }
    const enum document_kind own = store_ask(rule, key, false);
    if (own != DOCUMENT_UNKNOWN) {
        return own == DOCUMENT_SETTING;
    }
    return is_into_section && !value_heuristics_is_file(rule, key) &&
           !resembles_document(rule, key) && store_ask(rule, key, true) == DOCUMENT_SETTING;
}

/* ---- Checking a key against a rule, and reporting how a valid field was interpreted ---- */

struct document_reading document_rule_reading(const struct document_rule *rule,
                                              const struct document_key *key)
{
    struct tree tree = {.fault = &(struct document_fault){0}, .syntax = rule->syntax};
    struct walk walk = {.tree = &tree};
    struct document_reading reading = {0};

    if (!tree_is_flat(&tree) && document_rule_is_setting(rule, key)) {
        (void)rule_field_fits(rule, key, &walk, &reading);
    }
    pattern_matcher_free(walk.matcher);
    tree_free(&tree);
    return reading;
}

enum document_result document_rule_check(const struct document_rule *rule,
                                         const struct document_key *key,
                                         struct document_fault *ret_fault)
{
    struct tree tree = {.fault = ret_fault, .syntax = rule->syntax};
    struct walk walk = {.tree = &tree};
    const enum claim claim = classify_key(rule, key);
    bool fits = claim != CLAIM_FILE && rule_field_fits(rule, key, &walk, NULL);
    const bool is_file =
        claim == CLAIM_FILE || (claim != CLAIM_HINT && !tree.is_out_of_memory &&
                                kind_decide(rule, key, claim, fits) == DOCUMENT_FILE);

    if (is_file && claim != CLAIM_FILE) {
        tree_free(&tree);
        *ret_fault = (struct document_fault){0};
        tree = (struct tree){.fault = ret_fault, .syntax = rule->syntax};
    }
    if (is_file) {
        tree.known = rule->known;
        fits = !is_covered(rule, key) || document_fits(rule, key, &tree);
    }
    fits = fits || (!tree.is_out_of_memory && document_known_accepts(rule->known, ret_fault));
    /* A single value that has failed as a document was probably meant as a field. Say so in the
     * message. */
    if (!fits && is_file && *rule->suffix == '\0' && !rule->takes_files && rule->schema != NULL &&
        is_plain_value(rule, key)) {
        const struct document_fault cause = *ret_fault;
        snprintf(ret_fault->message, sizeof(ret_fault->message),
                 "the schema names no such setting, so the value counts as a document: %.180s",
                 cause.message);
    }
    pattern_matcher_free(walk.matcher);
    tree_free(&tree);
    return fits ? DOCUMENT_FITS : tree_failure(&tree);
}

enum document_result document_rule_check_in_time(const struct document_rule *rule,
                                                 const struct document_key *key,
                                                 struct document_fault *ret_fault)
{
    time_limit_begin(TIME_LIMIT_CHECK_MS);
    const enum document_result result = document_rule_check(rule, key, ret_fault);
    if (time_limit_end()) {
        return result;
    }
    *ret_fault = (struct document_fault){.message = TIME_LIMIT_CHECK_TEXT};
    return DOCUMENT_BROKEN;
}
