/* Looks up a time or an age with GET /revision. So the cluster's clock measures an age, and this
 * machine's does not matter. */
#include "client/cli/history/when.h"

#include "base/when.h"

#include <inttypes.h>
#include <string.h>

static int resolve(struct cli *cli, const char *name, const char *text, uint64_t least,
                   uint64_t *ret_revision)
{
    struct when when;

    if (!when_parse(text, strlen(text), &when) ||
        (when.kind == WHEN_REVISION && when.value < least)) {
        return cli_fail(CLI_USAGE, "%s must be " WHEN_ALLOWED ", not %s; see tierkv --help", name,
                        text);
    }
    if (when.kind == WHEN_REVISION) {
        *ret_revision = when.value;
        return CLI_OK;
    }
    uint64_t revision = 0;
    const int status = tierkv_revision_at(cli->client, text, cli->level, &revision);
    if (status != 0) {
        return cli_report(cli, status);
    }
    if (revision < least) {
        return cli_fail(CLI_REFUSED, "%s is before the store's first write: name a later time",
                        text);
    }
    if (revision == 0) {
        fprintf(stderr, "tierkv: %s is before the first write\n", text);
    } else {
        fprintf(stderr, "tierkv: %s is revision %" PRIu64 "\n", text, revision);
    }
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

int cli_when_resolve_before(struct cli *cli, const char *name, const char *text,
                            uint64_t *ret_revision)
{
    struct when when;

    const bool is_time = when_parse(text, strlen(text), &when) && when.kind != WHEN_REVISION;
    const int code = resolve(cli, name, text, is_time ? 0 : 1, ret_revision);
    if (code == CLI_OK && is_time) {
        ++*ret_revision;
    }
    return code;
}
