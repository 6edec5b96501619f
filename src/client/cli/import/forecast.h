/* Sums the changes of a dry run against the cluster's quotas. The server judges each transaction alone. */
#ifndef TIERKV_CLIENT_CLI_IMPORT_FORECAST_H
#define TIERKV_CLIENT_CLI_IMPORT_FORECAST_H

#include "client/cli/cli.h"

/* Begins as zeros. */
struct forecast {
    struct growth *growths; /* One for each rule */
};

/* Functions return an exit code, and report their failures. */

/* A key changes. A row is NULL if the key is absent. */
int forecast_add(struct forecast *forecast, struct cli *cli, const struct tierkv_row *before,
                 const struct tierkv_row *after);
/* CLI_REFUSED: the changes end above a quota. */
int forecast_judge(const struct forecast *forecast, struct cli *cli);
void forecast_clear(struct forecast *forecast);

#endif
