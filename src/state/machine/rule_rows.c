/* Loads the rules from the storage engine, applies their changes, and publishes the result to other
 * threads. A rule applies to the keys under a prefix. It can set quotas and a value format, and
 * mark the values as secret. */
#include "state/machine/rule_rows.h"

#include "base/bytes.h"
#include "state/rules/change.h"

#include <stdlib.h>

#define VERSION_BYTES 8

struct loading {
    uint64_t version;
    size_t n;
    struct rule *items[RULES_MAX];
};

static int row_load(void *context, const struct tiers_row *row)
{
    struct loading *loading = context;
    char name[RULE_NAME_BYTES_MAX + 1] = "";
    if (row->key_len > sizeof(name) || row->value == NULL || row->value_len < VERSION_BYTES ||
        loading->n == RULES_MAX) {
        return TIERS_CORRUPT;
    }
    const uint64_t version = bytes_little_endian_get(row->value, VERSION_BYTES);
    if (row->key_len == 1) {
        loading->version = version;
        return 0;
    }
    memcpy(name, (const char *)row->key + 1, row->key_len - 1);
    const int refusal =
        rule_row_decode(name, version, (const char *)row->value + VERSION_BYTES,
                        row->value_len - VERSION_BYTES, &loading->items[loading->n]);
    loading->n += refusal == RULES_ACCEPTED;
    return refusal == RULES_ACCEPTED    ? 0
           : refusal == RULES_NO_MEMORY ? TIERS_NO_MEMORY
                                        : TIERS_CORRUPT;
}

int rule_rows_open(struct rule_rows *rows, struct store *store)
{
    struct loading loading = {0};
    rows->store = store;
    rules_publish_first(&rows->published);
    int error = store_rows_scan(store, STORE_ROW_RULE, row_load, &loading);
    if (error != 0) {
        goto done;
    }
    rows->rules = rules_new(loading.version, loading.items, loading.n);
    if (rows->rules == NULL) {
        error = TIERS_NO_MEMORY;
        goto done;
    }
    rules_publish(&rows->published, rows->rules);
done:
    for (size_t i = 0; i < loading.n; i++) {
        rule_release(loading.items[i]);
    }
    return error;
}

void rule_rows_close(struct rule_rows *rows)
{
    if (rows->store != NULL) {
        rules_release(rows->rules);
        published_close(&rows->published);
    }
}

/* Stores the new version of the rule set, and writes or deletes the row of the changed rule. */
static int change_store(struct store *store, const struct rules_change *change, uint64_t version)
{
    char key[1 + RULE_NAME_BYTES_MAX] = {STORE_ROW_RULE};
    const size_t key_len = 1 + strlen(change->name), bytes = VERSION_BYTES + change->row_bytes;
    void *value = malloc(bytes);
    if (value == NULL) {
        return TIERS_NO_MEMORY;
    }
    memcpy(key + 1, change->name, key_len - 1);
    struct bytes_writer out = bytes_writer_of(value, bytes);
    bytes_put(&out, version, VERSION_BYTES);
    bytes_put_string(&out, change->row, change->row_bytes);
    int error = store_row_put(store, key, 1, value, VERSION_BYTES);
    if (error != 0) {
        goto done;
    }
    if (change->row != NULL) {
        error = store_row_put(store, key, key_len, value, bytes);
    } else {
        error = store_row_delete(store, key, key_len);
    }
done:
    free(value);
    return error;
}

int rule_rows_apply(struct rule_rows *rows, struct command_view command, uint64_t cluster_version,
                    struct state_result *ret_result)
{
    const struct command_op op = command_last_op(command);
    struct rules_change change;
    const struct rules *after = NULL;
    /* Count this change towards the limit on the work of one log entry. A change indexes all rules,
     * so its cost grows with their number. */
    rows->store->entry_work += rows->rules->n;
    int refusal = RULES_INVALID;
    if (rules_change_decode(op.value, op.value_len, &change)) {
        refusal = rules_change_apply(rows->rules, &change, cluster_version, &after);
    }
    if (refusal == RULES_NO_MEMORY) {
        return TIERS_NO_MEMORY;
    }
    if (refusal != RULES_ACCEPTED) {
        return state_refuse(ret_result, (uint64_t)refusal);
    }
    rules_release(rows->rules);
    rows->rules = after;
    rules_publish(&rows->published, after);
    ret_result->present = after->version;
    return change_store(rows->store, &change, after->version);
}
