/* Fetches and caches the cluster's rules, matches keys against them, and converts them for the
 * format checks of document/schema/rule.h. A *rule* sets a format, schema, quota or secrecy for the keys
 * with a given prefix and suffix. A key's *kind* says whether its value is a whole *file*, or one
 * *field* of a file that was split into keys. */
#include "client/cli/rules/rulebook.h"

#include "base/text.h"
#include "base/utf8.h"
#include "client/cli/access/access.h"
#include "client/cli/own_rights.h"
#include "client/library/call.h"
#include "client/library/row.h"
#include "document/json/exact.h"
#include "document/schema/secrecy.h"

#include <stdlib.h>
#include <string.h>

/* Bytes that the server charges against a quota for the index entry of each key. */
#define INDEX_BYTES 36
#define DOUBTS_MAX  20
#define LISTED_MAX  256

static int rules_ask(struct cli *cli)
{
    const struct call call = {
        .method = "GET", .target = "/rules", .anywhere = cli->level == TIERKV_LEVEL_STALE};
    cli->has_asked_rules = true;
    const int status = access_call(cli, &call, &cli->rules);
    if (status != 0) {
        return status;
    }
    cli->rule_index = rule_index_new(json_object_get(cli->rules, "rules"));
    if (cli->rule_index == NULL) {
        json_decref(cli->rules);
        cli->rules = NULL;
        return TIERKV_NO_MEMORY;
    }
    return 0;
}

int rulebook_require(struct cli *cli)
{
    if (cli->rules != NULL) {
        return CLI_OK;
    }
    return cli_report(cli, rules_ask(cli));
}

const json_t *rulebook_read(struct cli *cli)
{
    if (!cli->has_asked_rules && rules_ask(cli) != 0) {
        fprintf(stderr, "tierkv: warning: cannot read the rules: %s\n",
                tierkv_client_error_text(cli->client));
    }
    return json_object_get(cli->rules, "rules");
}

struct rule_index_search rulebook_search(struct cli *cli, const void *key, size_t key_len)
{
    (void)rulebook_read(cli);
    return rule_index_search(cli->rule_index, key, key_len);
}

static bool matches_secret_rule(const void *index, const char *name, size_t n)
{
    struct rule_index_search search = rule_index_search(index, name, n);
    while (rule_index_next(&search)) {
        const json_t *rule = search.rule;
        if (json_is_true(json_object_get(rule, "secret")) && rulebook_matches(rule, name, n)) {
            return true;
        }
    }
    return false;
}

bool rulebook_hides(struct cli *cli, const void *key, size_t key_len)
{
    if (cli->show_secrets) {
        return false;
    }
    return rulebook_read(cli) == NULL ||
           secrecy_any_name(key, key_len, matches_secret_rule, cli->rule_index);
}

bool rulebook_matches(const json_t *rule, const void *key, size_t key_len)
{
    const char *prefix = row_text(rule, "prefix"), *suffix = row_text(rule, "suffix");
    const size_t prefix_len = strlen(prefix), suffix_len = strlen(suffix);
    return key_len >= prefix_len && key_len >= suffix_len && memcmp(key, prefix, prefix_len) == 0 &&
           memcmp((const char *)key + key_len - suffix_len, suffix, suffix_len) == 0;
}

bool rulebook_has_quota(const json_t *rule)
{
    return row_number(rule, "bytes") != 0 || row_number(rule, "keys") != 0;
}

bool rulebook_has_quotas(const json_t *rules)
{
    size_t i = 0;
    while (i < json_array_size(rules) && !rulebook_has_quota(json_array_get(rules, i))) {
        i++;
    }
    return i < json_array_size(rules);
}

uint64_t rulebook_charge(size_t key_len, uint64_t value_len)
{
    return key_len + value_len + INDEX_BYTES;
}

struct document_rule rulebook_document_rule(const json_t *rule)
{
    return (struct document_rule){.syntax = document_syntax_named(row_text(rule, "format")),
                                  .prefix = row_text(rule, "prefix"),
                                  .suffix = row_text(rule, "suffix")};
}

bool rulebook_may_check(const json_t *rule, const void *key, size_t key_len)
{
    const struct document_rule document_rule = rulebook_document_rule(rule);
    return document_rule.syntax != DOCUMENT_NONE &&
           (!text_begins(key, key_len, DOCUMENT_STAGE) ||
            strlen(document_rule.prefix) >= DOCUMENT_STAGE_BYTES) &&
           (rulebook_matches(rule, key, key_len) ||
            (json_object_get(rule, "schema") != NULL &&
             document_rule_folder(&document_rule, key, key_len) < key_len));
}

size_t rulebook_mark_drop(struct cli *cli, const char *key, size_t key_len, const char *value,
                          size_t n)
{
    const size_t mark = value != NULL ? utf8_mark_bytes(value, n) : 0;
    if (mark == 0) {
        return 0;
    }
    struct rule_index_search search = rulebook_search(cli, key, key_len);
    while (rule_index_next(&search)) {
        const json_t *rule = search.rule;
        if (rulebook_may_check(rule, key, key_len) && rulebook_matches(rule, key, key_len)) {
            fprintf(stderr,
                    "tierkv: note: dropped the byte-order mark of %s, because a rule demands a "
                    "format\n",
                    cli_line(key, key_len, SIZE_MAX).text);
            return mark;
        }
    }
    return 0;
}

struct tierkv_row rulebook_unmarked(struct cli *cli, const struct tierkv_row *row)
{
    const struct document_key key = rulebook_key(row);
    if (document_key_has_hint(&key)) {
        return *row;
    }
    const size_t mark = rulebook_mark_drop(cli, row->key, row->key_len, row->value, row->value_len);
    struct tierkv_row copy = *row;
    if (mark > 0) {
        copy.value += mark;
        copy.value_len -= mark;
    }
    return copy;
}

struct document_key rulebook_key(const struct tierkv_row *row)
{
    return (struct document_key){.key = row->key,
                                 .key_len = row->key_len,
                                 .value = row->value,
                                 .value_len = row->value_len,
                                 .flags = row->flags,
                                 .lease = row->lease,
                                 .holder = row->holder};
}

int rulebook_document_rule_read(const json_t *rule, struct document_rule *ret_document_rule)
{
    struct document_rule document_rule = rulebook_document_rule(rule);
    const json_t *schema = json_object_get(rule, "schema");
    struct document_fault fault;
    enum document_result result = DOCUMENT_FITS;
    if (schema != NULL) {
        char *text = json_exact_dump(schema);
        if (text == NULL) {
            return cli_no_memory();
        }
        result = document_schema_new(text, strlen(text), &document_rule.schema, &fault);
        free(text);
    }
    if (result == DOCUMENT_BROKEN) {
        fputs("tierkv: the schema cannot be used", stderr);
        rulebook_fault_write(stderr, &fault);
        return CLI_FAILED;
    }
    if (result == DOCUMENT_NO_MEMORY) {
        return cli_no_memory();
    }
    *ret_document_rule = document_rule;
    return CLI_OK;
}

/* Reads stored keys to learn whether they are whole files or fields. With `is_own`, classifies the
 * key `start` itself. Otherwise classifies the first LISTED_MAX keys with that prefix together.
 * Returns DOCUMENT_UNKNOWN if the request fails. */
static enum document_kind kind_read(const struct document_rule *document_rule, const char *start,
                                    size_t n, bool is_own)
{
    const struct rulebook_store *store = document_rule->store;
    const struct tierkv_list_options options = {
        .prefix = start, .prefix_len = n, .limit = is_own ? 1 : LISTED_MAX, .peek = 1};
    struct tierkv_rows *page = NULL;
    enum document_kind found = DOCUMENT_UNKNOWN;
    if (!own_rights_may_list(store->cli, start, n) ||
        tierkv_list(store->cli->client, &options, &page) != 0) {
        return DOCUMENT_UNKNOWN;
    }
    for (size_t i = 0; i < page->n && found != DOCUMENT_SETTING; i++) {
        const struct document_key stored = rulebook_key(&page->rows[i]);
        if (!is_own) {
            const enum document_kind kind = document_rule_shown_kind(document_rule, &stored);
            found = kind > found ? kind : found;
        } else if (stored.key_len == n) {
            found = document_rule_own_kind(document_rule, &stored);
        }
    }
    tierkv_rows_free(page);
    return found;
}

/* Returns whether the stored keys in the same folder as `key` are files or fields. If that is
 * unclear, looks at the rule's prefix. Caches the result for the last folder. */
static enum document_kind neighbours_ask(const struct document_rule *document_rule,
                                         const struct document_key *key)
{
    struct rulebook_store *store = document_rule->store;
    const size_t root = document_rule_folder(document_rule, key->key, key->key_len);
    const char *slash = memrchr(key->key, '/', key->key_len);
    /* When all stored keys are checked, list only the rule's prefix. One request for each folder
     * would cost too much. */
    const size_t n = slash != NULL && !store->checks_stored ? (size_t)(slash + 1 - key->key) : root;
    if (store->has_listed && store->folder_len == n && memcmp(store->folder, key->key, n) == 0) {
        return store->kind;
    }
    store->kind = kind_read(document_rule, key->key, n, false);
    if (store->kind == DOCUMENT_UNKNOWN && root < n) {
        store->kind = kind_read(document_rule, key->key, root, false);
    }
    store->has_listed = n <= sizeof(store->folder);
    if (store->has_listed) {
        memcpy(store->folder, key->key, n);
        store->folder_len = n;
    }
    return store->kind;
}

static enum document_kind store_ask(const struct document_rule *document_rule,
                                    const struct document_key *key, bool of_neighbours)
{
    const struct rulebook_store *store = document_rule->store;
    if (of_neighbours) {
        return neighbours_ask(document_rule, key);
    }
    if (store->checks_stored) {
        /* `key` is itself the stored key, which may predate the rule and violate it. So accept only
         * strong evidence of its kind. kind_read() would also guess "file" from a value that is
         * invalid as a field. */
        return document_rule_shown_kind(document_rule, key);
    }
    return kind_read(document_rule, key->key, key->key_len, true);
}

void rulebook_store_attach(struct rulebook_store *store, struct document_rule *document_rule)
{
    document_rule->store_ask = store_ask;
    document_rule->store = store;
}

void rulebook_fault_write(FILE *out, const struct document_fault *fault)
{
    if (fault->has_pointer) {
        fputs(fault->pointer[0] != '\0' ? " at " : " at the top level", out);
        cli_write_line(out, fault->pointer, strlen(fault->pointer), SIZE_MAX);
    } else if (fault->line != 0 && fault->column != 0) {
        fprintf(out, " at line %zu, column %zu", fault->line, fault->column);
    } else if (fault->line != 0) {
        fprintf(out, " at line %zu", fault->line);
    }
    fprintf(out, ": %s\n", fault->message);
}

/* The name of the file, key or schema that doubt_print() warns about, and the number of warnings so
 * far. They are static because the validator passes no context argument to that callback. */
static const char *doubted;
static size_t n_doubts;

static void doubt_print(const struct document_fault *doubt)
{
    if (++n_doubts <= DOUBTS_MAX) {
        fprintf(stderr, "tierkv: warning: in %s", cli_line_of(doubted).text);
        rulebook_fault_write(stderr, doubt);
    } else if (n_doubts == DOUBTS_MAX + 1) {
        fputs("tierkv: further warnings are omitted\n", stderr);
    }
}

document_tell *rulebook_warner(const char *name)
{
    doubted = name;
    return doubt_print;
}
