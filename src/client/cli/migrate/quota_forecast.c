/* Predicts whether an import would exceed a quota. Each of the cluster's *rules* may limit the
 * number and total size of the keys that it matches. The changes of a dry run are added up for each
 * rule. */
#include "client/cli/migrate/quota_forecast.h"

#include "client/cli/rules/rulebook.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>

struct growth {
    int64_t bytes, keys;
};

static void row_count(struct quota_forecast *forecast, struct cli *cli,
                      const struct tierkv_row *row, int64_t sign)
{
    if (row == NULL) {
        return;
    }
    struct rule_index_search search = rulebook_search(cli, row->key, row->key_len);
    while (rule_index_next(&search)) {
        if (rulebook_matches(search.rule, row->key, row->key_len)) {
            struct growth *growth = &forecast->growths[search.number];
            growth->bytes += sign * (int64_t)rulebook_charge(row->key_len, row->value_len);
            growth->keys += sign;
        }
    }
}

int quota_forecast_add(struct quota_forecast *forecast, struct cli *cli,
                       const struct tierkv_row *before, const struct tierkv_row *after)
{
    const json_t *rules = rulebook_read(cli);
    if (forecast->growths == NULL) {
        forecast->growths = calloc(json_array_size(rules) + 1, sizeof(*forecast->growths));
    }
    if (forecast->growths == NULL) {
        return cli_no_memory();
    }
    row_count(forecast, cli, before, -1);
    row_count(forecast, cli, after, 1);
    return CLI_OK;
}

static bool exceeds(const json_t *rule, const char *limit, int64_t growth)
{
    const int64_t most = (int64_t)row_number(rule, limit);
    const int64_t after = (int64_t)row_number(json_object_get(rule, "usage"), limit) + growth;
    if (most == 0 || growth <= 0 || after <= most) {
        return false;
    }
    fprintf(stderr,
            "tierkv: the changes exceed the quota of rule \"%s\": they reach %" PRId64
            " %s of %" PRId64 "\n",
            row_text(rule, "name"), after, limit, most);
    return true;
}

int quota_forecast_judge(const struct quota_forecast *forecast, struct cli *cli)
{
    int code = CLI_OK;
    for (size_t i = 0; forecast->growths != NULL && i < json_array_size(rulebook_read(cli)); i++) {
        const json_t *rule = json_array_get(rulebook_read(cli), i);
        if (exceeds(rule, "bytes", forecast->growths[i].bytes) ||
            exceeds(rule, "keys", forecast->growths[i].keys)) {
            code = CLI_REFUSED;
        }
    }
    return code;
}

void quota_forecast_clear(struct quota_forecast *forecast)
{
    free(forecast->growths);
    forecast->growths = NULL;
}
