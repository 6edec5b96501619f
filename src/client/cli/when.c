/* Looks up a time or an age with GET /revision. So the cluster's clock measures an age, and this
 * machine's does not matter. */
#include "client/cli/when.h"

#include "base/when.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Returns an exit code; failures are reported. */
static int revision_ask(struct cli *cli, const char *text, uint64_t *ret_revision)
{
    char query[32];
    json_t *root = NULL;

    snprintf(query, sizeof(query), "&level=%s", call_levels[cli->level]);
    char *target = endpoint_key_target("/revision?at=", text, strlen(text), query);
    if (target == NULL) {
        return cli_no_memory();
    }
    const struct call call = {.method = "GET",
                              .target = target,
                              .anywhere = cli->level == TIERKV_LEVEL_STALE,
                              .search = true};
    int status = call_write(cli->client, &call, &root);
    if (status == 0 && !json_is_integer(json_object_get(root, "revision"))) {
        status = call_fail(cli->client, TIERKV_PROTOCOL, "the answer names no revision");
    }
    if (status == 0) {
        *ret_revision = row_number(root, "revision");
    }
    json_decref(root);
    free(target);
    if (status != 0) {
        return cli_report(cli, status);
    }
    return CLI_OK;
}

static int resolve(struct cli *cli, const char *name, const char *text, uint64_t least,
                   uint64_t *ret_revision)
{
    struct when when;

    if (!when_parse(text, strlen(text), &when) ||
        (when.kind == WHEN_REVISION && when.value < least)) {
        fprintf(stderr, "tierkv: %s must be " WHEN_ALLOWED ", not %s; see tierkv --help\n", name,
                text);
        return CLI_USAGE;
    }
    if (when.kind == WHEN_REVISION) {
        *ret_revision = when.value;
        return CLI_OK;
    }
    uint64_t revision = 0;
    const int code = revision_ask(cli, text, &revision);
    if (code != CLI_OK) {
        return code;
    }
    if (revision < least) {
        fprintf(stderr, "tierkv: %s is before the store's first write: name a later time\n", text);
        return CLI_REFUSED;
    }
    fprintf(stderr, "tierkv: %s is revision %" PRIu64 "\n", text, revision);
    *ret_revision = revision;
    return CLI_OK;
}

int cli_when_resolve(struct cli *cli, const char *name, const char *text, uint64_t *ret_revision)
{
    return resolve(cli, name, text, 0, ret_revision);
}

int cli_when_resolve_state(struct cli *cli, const char *name, const char *text,
                           uint64_t *ret_revision)
{
    return resolve(cli, name, text, 1, ret_revision);
}
