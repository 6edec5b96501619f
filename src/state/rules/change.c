/* Encodes, decodes and applies changes of the rules for prefixes. A *row* is the stored form of one
 * rule; change.h has the formats. */
#include "state/rules/change.h"

#include "base/bytes.h"
#include "base/cluster_version_table.h"
#include "base/text.h"
#include "base/utf8.h"

#include <stdlib.h>

#define ROW_FIXED_BYTES    29
#define CHANGE_FIXED_BYTES 17
#define TEAM_FIXED_BYTES   2

enum row_flag { ROW_SECRET = 1, ROW_TEAM = 2 };

const char *rules_refusal_text(enum rules_refusal refusal)
{
    static const char *const sentences[] = {
#define X(id, sentence) (sentence),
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

/* ---- Teams, as a part of rows and changes ---- */

static size_t team_bytes(const struct rule_team *team)
{
    return rule_team_is_set(team) ? TEAM_FIXED_BYTES + strlen(team->role) : 0;
}

static void team_put(struct bytes_writer *out, const struct rule_team *team)
{
    bytes_put(out, team->granted_len, 1);
    bytes_put(out, strlen(team->role), 1);
    bytes_put_string(out, team->role, strlen(team->role));
}

/* Reads a team into `team`, which must be zeros. Sets in->failed if the team is invalid. */
static void team_get(struct bytes_reader *in, struct rule_team *team)
{
    team->granted_len = bytes_get(in, 1);
    const size_t n = bytes_get(in, 1);
    const char *role = bytes_take(in, n);
    if (in->failed || n > RULE_ROLE_BYTES_MAX || !rule_name_is_valid(role, n)) {
        in->failed = true;
        return;
    }
    memcpy(team->role, role, n);
}

/* ---- Rows ---- */

void *rule_row_encode(const struct rule *rule, size_t *ret_bytes)
{
    assert(rule->prefix_len <= RULE_PREFIX_BYTES_MAX && rule->suffix_len <= RULE_SUFFIX_BYTES_MAX);
    const size_t schema_len = rule->schema != NULL ? strlen(rule->schema) : 0;
    const size_t bytes = ROW_FIXED_BYTES + rule->prefix_len + rule->suffix_len +
                         team_bytes(&rule->team) + schema_len;
    const bool has_team = rule_team_is_set(&rule->team);
    void *row = malloc(bytes);
    if (row == NULL) {
        return NULL;
    }
    struct bytes_writer out = bytes_writer_of(row, bytes);
    bytes_put(&out, rule->syntax, 1);
    bytes_put(&out, (rule->is_secret ? ROW_SECRET : 0u) | (has_team ? ROW_TEAM : 0u), 1);
    bytes_put(&out, rule->bytes_max, 8);
    bytes_put(&out, rule->keys_max, 8);
    bytes_put(&out, rule->write_bytes_per_second, 8);
    bytes_put(&out, rule->prefix_len, 2);
    bytes_put_string(&out, rule->prefix, rule->prefix_len);
    bytes_put(&out, rule->suffix_len, 1);
    bytes_put_string(&out, rule->suffix, rule->suffix_len);
    if (has_team) {
        team_put(&out, &rule->team);
    }
    bytes_put_string(&out, rule->schema, schema_len);
    *ret_bytes = bytes;
    return row;
}

static bool is_text(const char *bytes, size_t n, size_t bytes_max)
{
    return n <= bytes_max && utf8_prefix(bytes, n) == n;
}

/* Copies `n` bytes and a NUL to *buffer, advances *buffer, and returns the copy. */
static char *text_copy(char **buffer, const char *bytes, size_t n)
{
    char *copy = memcpy(*buffer, bytes, n);
    copy[n] = '\0';
    *buffer += n + 1;
    return copy;
}

int rule_row_decode(const char *name, uint64_t version, const void *row, size_t bytes,
                    struct rule **ret_rule)
{
    struct bytes_reader in = bytes_reader_of(row, bytes);
    const uint64_t syntax = bytes_get(&in, 1), flags = bytes_get(&in, 1);
    struct rule read = {
        .references = 1, .version = version, .is_secret = (flags & ROW_SECRET) != 0};
    read.bytes_max = bytes_get(&in, 8);
    read.keys_max = bytes_get(&in, 8);
    read.write_bytes_per_second = bytes_get(&in, 8);
    read.prefix_len = bytes_get(&in, 2);
    const char *prefix = bytes_take(&in, read.prefix_len);
    read.suffix_len = bytes_get(&in, 1);
    const char *suffix = bytes_take(&in, read.suffix_len);
    if ((flags & ROW_TEAM) != 0) {
        team_get(&in, &read.team);
    }
    read.schema_len = bytes_left(&in);
    const char *schema = bytes_take(&in, read.schema_len);
    if (in.failed || syntax > DOCUMENT_ENV || flags > (ROW_SECRET | ROW_TEAM) ||
        read.team.granted_len > strlen(name) ||
        !is_text(prefix, read.prefix_len, RULE_PREFIX_BYTES_MAX) ||
        !is_text(suffix, read.suffix_len, RULE_SUFFIX_BYTES_MAX) ||
        !is_text(schema, read.schema_len, RULE_BYTES_MAX)) {
        return RULES_INVALID;
    }
    read.syntax = (enum document_syntax)syntax;
    read.kinds = rule_kinds(&read);

    /* The strings follow the struct. `bytes` also counts the row's numeric fields, which leaves
     * room for the strings' NULs. */
    struct rule *rule = malloc(sizeof(*rule) + strlen(name) + bytes);
    if (rule == NULL) {
        return RULES_NO_MEMORY;
    }
    char *buffer = (char *)(rule + 1);
    *rule = read;
    rule->prefix = text_copy(&buffer, prefix, read.prefix_len);
    rule->suffix = text_copy(&buffer, suffix, read.suffix_len);
    rule->name = text_copy(&buffer, name, strlen(name));
    if (read.schema_len > 0) {
        rule->schema = text_copy(&buffer, schema, read.schema_len);
    }
    *ret_rule = rule;
    return RULES_ACCEPTED;
}

/* ---- Encoding and decoding changes ---- */

void *rules_change_encode(const struct rules_change *change, size_t *ret_bytes)
{
    const size_t name_len = strlen(change->name);
    const bool has_team = rule_team_is_set(&change->team);
    const size_t bytes =
        CHANGE_FIXED_BYTES + has_team + team_bytes(&change->team) + name_len + change->row_bytes;
    void *encoded = malloc(bytes);
    if (encoded == NULL) {
        return NULL;
    }
    struct bytes_writer out = bytes_writer_of(encoded, bytes);
    bytes_put(&out, change->match, 8);
    bytes_put(&out, change->none_match, 8);
    if (has_team) {
        bytes_put(&out, 0, 1);
        team_put(&out, &change->team);
    }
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
    size_t name_len = bytes_get(&in, 1);
    if (name_len == 0) {
        team_get(&in, &change.team);
        name_len = bytes_get(&in, 1);
    }
    const char *name = bytes_take(&in, name_len);
    if (in.failed || !rule_name_is_valid(name, name_len) || change.team.granted_len > name_len) {
        return false;
    }
    memcpy(change.name, name, name_len);
    change.row_bytes = bytes_left(&in);
    change.row = change.row_bytes > 0 ? in.at : NULL;
    *ret_change = change;
    return true;
}

/* ---- Judging and applying a change ---- */

/* A change, with the rule that it replaces or removes, and the rule that it sets. Each of the two
 * may be NULL. */
struct edit {
    const struct rules_change *change;
    const struct rule *present;
    struct rule *added;
};

/* Whether the rule's prefix begins with the prefix that is granted to the change's team. */
static bool is_within_grant(const struct rules_change *change, const struct rule *rule)
{
    const size_t n = change->team.granted_len;
    return rule->prefix_len >= n && memcmp(rule->prefix, change->name, n) == 0;
}

static enum rules_refusal team_rights_check(const struct edit *edit)
{
    const struct rule *present = edit->present, *added = edit->added;
    if (present != NULL && !rule_team_is_set(&present->team)) {
        return RULES_OF_ADMIN;
    }
    if (present != NULL && !is_within_grant(edit->change, present)) {
        return RULES_OUTSIDE_GRANT;
    }
    if (added == NULL) {
        return RULES_ACCEPTED;
    }
    if (!is_within_grant(edit->change, added)) {
        return RULES_OUTSIDE_GRANT;
    }
    if (added->kinds != RULE_FORMAT) {
        return RULES_NEEDS_ADMIN;
    }
    /* Otherwise a team could occupy the name that a team below it needs. */
    return text_begins(added->name, strlen(added->name), added->prefix) ? RULES_ACCEPTED
                                                                        : RULES_MISNAMED;
}

static bool has_version(const struct rule *rule, uint64_t version)
{
    return rule != NULL && (version == RULE_ANY_VERSION || version == rule->version);
}

static enum rules_refusal conditions_check(const struct edit *edit)
{
    const struct rules_change *change = edit->change;
    if (change->match != 0 && !has_version(edit->present, change->match)) {
        return RULES_MISMATCH;
    }
    if (change->none_match != 0 && has_version(edit->present, change->none_match)) {
        return RULES_EXISTS;
    }
    return edit->present == NULL && change->row == NULL ? RULES_NO_RULE : RULES_ACCEPTED;
}

/* A number of rules, and the bytes of their schemas. */
struct amount {
    size_t n, bytes;
};

static bool is_in_share(const struct rules_change *change, const struct rule *rule)
{
    const struct rule_team *team = &change->team;
    return rule_team_is_set(&rule->team) &&
           (strcmp(rule->team.role, team->role) == 0 ||
            (rule->team.granted_len == team->granted_len && is_within_grant(change, rule)));
}

/* Whether the edit makes all rules, or only the share of its team, grow beyond `most`. What is
 * beyond it already may stay as large as it is. */
static bool grows_beyond(const struct rules *rules, const struct edit *edit, bool only_share,
                         struct amount most)
{
    struct amount before = {0}, after = {1, edit->added->schema_len};
    for (size_t i = 0; i < rules->n; i++) {
        const struct rule *rule = rules->items[i];
        if (only_share && !is_in_share(edit->change, rule)) {
            continue;
        }
        before.n++;
        before.bytes += rule->schema_len;
        if (rule != edit->present) {
            after.n++;
            after.bytes += rule->schema_len;
        }
    }
    return (after.n > before.n && after.n > most.n) ||
           (after.bytes > before.bytes && after.bytes > most.bytes);
}

static enum rules_refusal limits_check(const struct rules *rules, const struct edit *edit,
                                       uint64_t cluster_version)
{
    static const struct amount share = {RULES_SHARE_MAX, RULES_SHARE_SCHEMA_BYTES_MAX};
    struct amount most = {RULES_MAX, RULES_SCHEMA_BYTES_MAX};
    if (rule_team_is_set(&edit->change->team)) {
        if (grows_beyond(rules, edit, true, share)) {
            return RULES_SHARE_FULL;
        }
        most.n -= share.n;
        most.bytes -= share.bytes;
    }
    if (cluster_version < CLUSTER_VERSION_OF_MANY_RULES) {
        most.n = RULES_FEW_MAX;
    }
    return grows_beyond(rules, edit, false, most) ? RULES_TOO_MANY : RULES_ACCEPTED;
}

static int edit_apply(const struct rules *before, const struct edit *edit, uint64_t cluster_version,
                      const struct rules **ret_after)
{
    struct rule *items[RULES_MAX];
    size_t n = 0;
    if (edit->added != NULL) {
        const enum rules_refusal refusal = limits_check(before, edit, cluster_version);
        if (refusal != RULES_ACCEPTED) {
            return (int)refusal;
        }
    }
    for (size_t i = 0; i < before->n; i++) {
        if (before->items[i] != edit->present) {
            items[n++] = before->items[i];
        }
    }
    if (edit->added != NULL) {
        items[n++] = edit->added;
    }
    const struct rules *after = rules_new(before->version + 1, items, n);
    if (after == NULL) {
        return RULES_NO_MEMORY;
    }
    *ret_after = after;
    return RULES_ACCEPTED;
}

int rules_change_apply(const struct rules *before, const struct rules_change *change,
                       uint64_t cluster_version, const struct rules **ret_after)
{
    struct edit edit = {.change = change, .present = rules_find(before, change->name)};
    int refusal = RULES_ACCEPTED;
    if (change->row != NULL) {
        refusal = rule_row_decode(change->name, before->version + 1, change->row, change->row_bytes,
                                  &edit.added);
        if (refusal != RULES_ACCEPTED) {
            return refusal;
        }
    }
    if (rule_team_is_set(&change->team)) {
        refusal = (int)team_rights_check(&edit);
        if (refusal != RULES_ACCEPTED) {
            goto done;
        }
    }
    refusal = (int)conditions_check(&edit);
    if (refusal != RULES_ACCEPTED) {
        goto done;
    }
    refusal = edit_apply(before, &edit, cluster_version, ret_after);
done:
    rule_release(edit.added);
    return refusal;
}
