/* tierkv txn and tierkv lease. Each command sends one request, and prints its result. */
#include "client/cli/input_file.h"
#include "client/cli/options.h"
#include "client/cli/rows.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

int cli_run_txn(struct cli *cli, char **arguments, int n)
{
    char *body = NULL, *answer = NULL;
    size_t length;
    int code = input_file_read(n > 0 ? arguments[0] : "-", INPUT_FILE_TRANSACTION, &body, &length);
    if (code != CLI_OK) {
        return code;
    }
    int status = tierkv_txn_read_json(cli->client, body, cli->level, &answer);
    free(body);
    if (status != 0) {
        return cli_report(cli, status);
    }
    bool succeeded = strstr(answer, "\"succeeded\":false") == NULL;
    code = cli_print_text(answer);
    free(answer);
    return code == CLI_OK && !succeeded ? CLI_NO : code;
}

/* ---- tierkv lease ---- */

static int lease_grant(struct cli *cli, const char *ttl)
{
    uint64_t ttl_ms, lease;
    if (!cli_time_read(ttl, CLI_YEAR_MS, &ttl_ms)) {
        return cli_usage_error("lease grant needs a time such as 30s, at most a year, not ", ttl);
    }
    int status = tierkv_lease_grant(cli->client, ttl_ms, &lease);
    if (status != 0) {
        return cli_report(cli, status);
    }
    printf(cli->json ? "{\"lease\":\"%" PRIu64 "\"}\n" : "%" PRIu64 "\n", lease);
    return cli_print_finish();
}

static int lease_get(struct cli *cli, uint64_t lease)
{
    char *text = NULL;
    int status = tierkv_lease_get(cli->client, lease, &text);
    if (status != 0) {
        return cli_report(cli, status);
    }
    return cli_print_response(cli, text, NULL);
}

int cli_run_lease(struct cli *cli, char **arguments, int)
{
    uint64_t lease;
    if (strcmp(arguments[0], "grant") == 0) {
        return lease_grant(cli, arguments[1]);
    }
    if (!cli_number_read(arguments[1], &lease)) {
        return cli_usage_error("lease needs the id of a lease, not ", arguments[1]);
    }
    int status;
    if (strcmp(arguments[0], "get") == 0) {
        return lease_get(cli, lease);
    }
    if (strcmp(arguments[0], "renew") == 0) {
        status = tierkv_lease_renew(cli->client, lease);
    } else if (strcmp(arguments[0], "end") == 0) {
        status = tierkv_lease_end(cli->client, lease);
    } else {
        return cli_usage_error("lease knows grant, renew, get and end, not ", arguments[0]);
    }
    return cli_report(cli, status);
}
