/* Encodes, decodes and applies changes of the rules for prefixes. A *row* is the stored form of one
 * rule; change.h has the formats. */
#include "state/rules/change.h"

#include "base/bytes.h"
#include "base/utf8.h"

#include <stdlib.h>

#define ROW_FIXED_BYTES    29
#define CHANGE_FIXED_BYTES 17

const char *rules_refusal_text(enum rules_refusal refusal)
{
    static const char *const sentences[] = {
#define X(id, sentence) sentence,
        RULES_REFUSALS(X)
#undef X
    };
    return sentences[refusal < RULES_REFUSALS_N ? refusal : RULES_INVALID];
}

bool rule_name_is_valid(const char *name, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if ((unsigned char)name[i] < ' ' || name[i] == 0x7f) {
            return false;
        }
    }
    return n > 0 && n <= RULE_NAME_BYTES_MAX && utf8_prefix(name, n) == n;
}

/* ---- Rows ---- */

void *rule_row_encode(const struct rule *rule, size_t *ret_bytes)
{
    assert(rule->prefix_len <= RULE_PREFIX_BYTES_MAX && rule->suffix_len <= RULE_SUFFIX_BYTES_MAX);
    const size_t schema_len = rule->schema != NULL ? strlen(rule->schema) : 0;
    const size_t bytes = ROW_FIXED_BYTES + rule->prefix_len + rule->suffix_len + schema_len;
    void *row = malloc(bytes);
    if (row == NULL) {
        return NULL;
    }
    struct bytes_writer out = bytes_writer_of(row, bytes);
    bytes_put(&out, rule->syntax, 1);
    bytes_put(&out, rule->is_secret, 1);
    bytes_put(&out, rule->bytes_max, 8);
    bytes_put(&out, rule->keys_max, 8);
    bytes_put(&out, rule->write_bytes_per_second, 8);
    bytes_put(&out, rule->prefix_len, 2);
    bytes_put_string(&out, rule->prefix, rule->prefix_len);
    bytes_put(&out, rule->suffix_len, 1);
    bytes_put_string(&out, rule->suffix, rule->suffix_len);
    bytes_put_string(&out, rule->schema, schema_len);
    *ret_bytes = bytes;
    return row;
}

static bool is_text(const char *bytes, size_t n, size_t bytes_max)
{
    return n <= bytes_max && utf8_prefix(bytes, n) == n;
}

/* Copies `n` bytes and a NUL to *room, advances *room, and returns the copy. */
static char *text_copy(char **room, const char *bytes, size_t n)
{
    char *copy = memcpy(*room, bytes, n);
    copy[n] = '\0';
    *room += n + 1;
    return copy;
}

int rule_row_decode(const char *name, uint64_t version, const void *row, size_t bytes,
                    struct rule **ret_rule)
{
    struct bytes_reader in = bytes_reader_of(row, bytes);
    const uint64_t syntax = bytes_get(&in, 1), secret = bytes_get(&in, 1);
    struct rule read = {.references = 1, .version = version, .is_secret = secret != 0};
    read.bytes_max = bytes_get(&in, 8);
    read.keys_max = bytes_get(&in, 8);
    read.write_bytes_per_second = bytes_get(&in, 8);
    read.prefix_len = bytes_get(&in, 2);
    const char *prefix = bytes_take(&in, read.prefix_len);
    read.suffix_len = bytes_get(&in, 1);
    const char *suffix = bytes_take(&in, read.suffix_len);
    const size_t schema_len = bytes_left(&in);
    const char *schema = bytes_take(&in, schema_len);
    if (in.failed || syntax > FORM_ENV || secret > 1 ||
        !is_text(prefix, read.prefix_len, RULE_PREFIX_BYTES_MAX) ||
        !is_text(suffix, read.suffix_len, RULE_SUFFIX_BYTES_MAX) ||
        !is_text(schema, schema_len, RULE_BYTES_MAX)) {
        return RULES_INVALID;
    }
    read.syntax = (enum form_syntax)syntax;
    read.kinds = rule_kinds(&read);

    /* The strings follow the struct. `bytes` also counts the row's numeric fields, which leaves
     * room for the strings' NULs. */
    struct rule *rule = malloc(sizeof(*rule) + strlen(name) + bytes);
    if (rule == NULL) {
        return RULES_NO_MEMORY;
    }
    char *room = (char *)(rule + 1);
    *rule = read;
    rule->prefix = text_copy(&room, prefix, read.prefix_len);
    rule->suffix = text_copy(&room, suffix, read.suffix_len);
    rule->name = text_copy(&room, name, strlen(name));
    if (schema_len > 0) {
        rule->schema = text_copy(&room, schema, schema_len);
    }
    *ret_rule = rule;
    return RULES_ACCEPTED;
}

/* ---- Changes ---- */

void *rules_change_encode(const struct rules_change *change, size_t *ret_bytes)
{
    const size_t name_len = strlen(change->name);
    const size_t bytes = CHANGE_FIXED_BYTES + name_len + change->row_bytes;
    void *encoded = malloc(bytes);
    if (encoded == NULL) {
        return NULL;
    }
    struct bytes_writer out = bytes_writer_of(encoded, bytes);
    bytes_put(&out, change->match, 8);
    bytes_put(&out, change->none_match, 8);
    bytes_put(&out, name_len, 1);
    bytes_put_string(&out, change->name, name_len);
    bytes_put_string(&out, change->row, change->row_bytes);
    *ret_bytes = bytes;
    return encoded;
}

bool rules_change_decode(const void *bytes, size_t n, struct rules_change *ret_change)
{
    struct bytes_reader in = bytes_reader_of(bytes, n);
    struct rules_change change = {0};
    change.match = bytes_get(&in, 8);
    change.none_match = bytes_get(&in, 8);
    const size_t name_len = bytes_get(&in, 1);
    const char *name = bytes_take(&in, name_len);
    if (in.failed || !rule_name_is_valid(name, name_len)) {
        return false;
    }
    memcpy(change.name, name, name_len);
    change.row_bytes = bytes_left(&in);
    change.row = change.row_bytes > 0 ? in.at : NULL;
    *ret_change = change;
    return true;
}

static bool has_version(const struct rule *rule, uint64_t version)
{
    return rule != NULL && (version == RULE_ANY_VERSION || version == rule->version);
}

enum rules_refusal rules_change_check(const struct rules *before, const struct rules_change *change)
{
    const struct rule *present = rules_find(before, change->name);
    if (change->match != 0 && !has_version(present, change->match)) {
        return RULES_MISMATCH;
    }
    if (change->none_match != 0 && has_version(present, change->none_match)) {
        return RULES_EXISTS;
    }
    if (present != NULL) {
        return RULES_ACCEPTED;
    }
    if (change->row == NULL) {
        return RULES_NO_RULE;
    }
    return before->n == RULES_MAX ? RULES_TOO_MANY : RULES_ACCEPTED;
}

int rules_change_apply(const struct rules *before, const struct rules_change *change,
                       const struct rules **ret_after)
{
    const uint64_t version = before->version + 1;
    struct rule *added = NULL;
    int refusal = (int)rules_change_check(before, change);
    if (refusal == RULES_ACCEPTED && change->row != NULL) {
        refusal = rule_row_decode(change->name, version, change->row, change->row_bytes, &added);
    }
    if (refusal != RULES_ACCEPTED) {
        return refusal;
    }
    struct rule *items[RULES_MAX];
    size_t n = 0;
    for (size_t i = 0; i < before->n; i++) {
        if (strcmp(before->items[i]->name, change->name) != 0) {
            items[n++] = before->items[i];
        }
    }
    if (added != NULL) {
        items[n++] = added;
    }
    const struct rules *after = rules_new(version, items, n);
    rule_release(added);
    if (after == NULL) {
        return RULES_NO_MEMORY;
    }
    *ret_after = after;
    return RULES_ACCEPTED;
}
