/* Predicts whether an import would exceed a quota of the cluster. In a dry run, the server checks
 * each transaction on its own, so the client must add up their effects. */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_QUOTA_FORECAST_H
#define TIERKV_CLIENT_CLI_MIGRATE_QUOTA_FORECAST_H

#include "client/cli/cli.h"

/* The total effect of a dry run on the quotas. Initialize it to zeros. */
struct quota_forecast {
    /* The net change in bytes and keys for each of the cluster's rules, which define the quotas. */
    struct growth *growths;
};

/* The next two functions return an exit code, and print their errors. */

/* Counts the change of one key. `before` is NULL for a new key, and `after` is NULL for a deletion.
 */
int quota_forecast_add(struct quota_forecast *forecast, struct cli *cli,
                       const struct tierkv_row *before, const struct tierkv_row *after);
/* Checks the totals. Returns CLI_REFUSED if the changes together exceed a quota. */
int quota_forecast_judge(const struct quota_forecast *forecast, struct cli *cli);
void quota_forecast_clear(struct quota_forecast *forecast);

#endif
