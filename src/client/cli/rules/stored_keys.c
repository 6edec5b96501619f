/* Scans the keys that are already stored under a rule's prefix. Counts their size, and checks their
 * values against the rule's format and schema, before `tierkv rule set` stores the rule. */
#include "client/cli/rules/stored_keys.h"

#include "client/cli/rows.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/row.h"
#include "document/tree/time_limit.h"

#include <inttypes.h>
#include <string.h>

/* The most invalid values that are listed. Further ones are only counted. */
#define LISTED_MAX 1000
/* The most keys that stored_keys_is_empty() reads while it looks for one that matches the rule. */
#define SEARCHED_MAX 100000

struct stock {
    struct document_rule document_rule;
    uint64_t keys, bytes, n_settings, n_broken;
    /* With --json, the array that collects the violations. If NULL, they are printed. */
    json_t *broken;
};

/* Returns a JSON object that describes one key's violation, or NULL if out of memory. */
static json_t *finding_make(const struct tierkv_row *row, const struct document_fault *fault)
{
    json_t *finding =
        json_pack("{ss ss* so* so*}", "message", fault->message, "pointer",
                  fault->has_pointer ? fault->pointer : NULL, "line",
                  fault->line != 0 ? json_integer((json_int_t)fault->line) : NULL, "column",
                  fault->column != 0 ? json_integer((json_int_t)fault->column) : NULL);
    if (finding != NULL && !row_bytes_set(finding, "key", row->key, row->key_len)) {
        json_decref(finding);
        return NULL;
    }
    return finding;
}

/* Adds one stored key to the totals, and checks its value. Prints or collects a violation. */
static int row_count(struct stock *stock, const json_t *rule, const struct tierkv_row *row)
{
    const struct document_key key = rulebook_key(row);
    const bool has_format = stock->document_rule.syntax != DOCUMENT_NONE &&
                            rulebook_may_check(rule, row->key, row->key_len);
    struct document_fault fault;
    if (rulebook_matches(rule, row->key, row->key_len)) {
        stock->keys++;
        stock->bytes +=
            rulebook_charge(row->key_len, row->value != NULL ? row->value_len : row->size);
    } else {
        time_limit_begin(TIME_LIMIT_CHECK_MS);
        const bool is_setting = has_format && document_rule_is_setting(&stock->document_rule, &key);
        stock->n_settings += time_limit_end() && is_setting;
    }
    if (!has_format) {
        return CLI_OK;
    }
    const enum document_result result =
        document_rule_check_in_time(&stock->document_rule, &key, &fault);
    if (result == DOCUMENT_NO_MEMORY) {
        return cli_no_memory();
    }
    if (result == DOCUMENT_FITS || ++stock->n_broken > LISTED_MAX) {
        return CLI_OK;
    }
    if (stock->broken != NULL) {
        if (json_array_append_new(stock->broken, finding_make(row, &fault)) != 0) {
            return cli_no_memory();
        }
        return CLI_OK;
    }
    cli_print_line(row->key, row->key_len, SIZE_MAX);
    rulebook_fault_write(stdout, &fault);
    return CLI_OK;
}

static int rows_count(struct cli *cli, const json_t *rule, struct stock *stock)
{
    const char *prefix = row_text(rule, "prefix");
    const struct tierkv_row *row = NULL;
    struct rows rows;
    rows_open(&rows, cli, prefix, strlen(prefix), 0);
    rows.options.keys_only = rows.options.details = stock->document_rule.syntax == DOCUMENT_NONE;
    int code = rows_next(&rows, &row);
    while (code == CLI_OK && row != NULL) {
        code = row_count(stock, rule, row);
        if (code != CLI_OK) {
            break;
        }
        code = rows_next(&rows, &row);
    }
    rows_close(&rows);
    return code;
}

bool stored_keys_is_empty(struct cli *cli, const json_t *rule)
{
    const char *prefix = row_text(rule, "prefix");
    const struct tierkv_row *row = NULL;
    struct rows rows;
    size_t n = 0;
    int code;
    rows_open(&rows, cli, prefix, strlen(prefix), 0);
    rows.options.limit = *row_text(rule, "suffix") == '\0' ? 1 : 0;
    rows.options.keys_only = rows.silent = true;
    do {
        code = rows_next_if_allowed(&rows, &row);
    } while (code == CLI_OK && row != NULL && !rulebook_matches(rule, row->key, row->key_len) &&
             !rulebook_may_check(rule, row->key, row->key_len) && ++n < SEARCHED_MAX);
    const bool is_empty = code == CLI_OK && row == NULL;
    rows_close(&rows);
    return is_empty;
}

static bool exceeds(const json_t *rule, const char *limit, uint64_t stored)
{
    const uint64_t most = row_number(rule, limit);
    if (most != 0 && stored > most) {
        fprintf(stderr,
                "tierkv: the stored data already exceeds the room: %" PRIu64 " %s of %" PRIu64 "\n",
                stored, limit, most);
    }
    return most != 0 && stored > most;
}

int stored_keys_check(struct cli *cli, const json_t *rule, bool checks_format, bool checks_room,
                      json_t *report)
{
    struct stock stock = {0};
    if (cli->json) {
        stock.broken = json_array();
        if (json_object_set_new(report, "broken", stock.broken) != 0) {
            return cli_no_memory();
        }
    }
    if (checks_format) {
        const int code = rulebook_document_rule_read(rule, &stock.document_rule);
        if (code != CLI_OK) {
            return code;
        }
    }
    struct rulebook_store store = {.cli = cli, .checks_stored = true};
    rulebook_store_attach(&store, &stock.document_rule);
    (void)time_limit_open(NULL);
    int code = rows_count(cli, rule, &stock);
    time_limit_close();
    if (code == CLI_OK) {
        code = cli_print_finish();
    }
    document_schema_free(stock.document_rule.schema);
    if (code != CLI_OK) {
        return code;
    }
    if (stock.n_broken > 0) {
        fprintf(stderr,
                "tierkv: the rule is broken by %" PRIu64 " of %" PRIu64 " stored values%s\n",
                stock.n_broken, stock.keys + stock.n_settings,
                stock.n_broken > LISTED_MAX ? "; not all are listed" : "");
    }
    const bool over_bytes = checks_room && exceeds(rule, "bytes", stock.bytes);
    const bool over_keys = checks_room && exceeds(rule, "keys", stock.keys);
    json_t *stored =
        json_pack("{sI sI sI sb}", "keys", (json_int_t)stock.keys, "bytes", (json_int_t)stock.bytes,
                  "broken", (json_int_t)stock.n_broken, "exceeds_room", over_bytes || over_keys);
    if (json_object_set_new(report, "stored", stored) != 0) {
        return cli_no_memory();
    }
    return stock.n_broken > 0 || over_bytes || over_keys ? CLI_NO : CLI_OK;
}
