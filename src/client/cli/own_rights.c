/* Compares a prefix with the grants that GET /whoami shows. The server lists a prefix if the user
 * may read any key that begins with it. */
#include "client/cli/own_rights.h"

#include "base/clock.h"
#include "base/key.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <stdlib.h>
#include <string.h>

/* Where one bound of a grant lies, as seen from the keys with a prefix. */
enum place {
    PLACE_NONE,   /* The grant has no such bound */
    PLACE_BEFORE, /* Before all these keys */
    PLACE_ABOVE,  /* Before all these keys, and a part of their prefix */
    PLACE_EQUAL,  /* The prefix itself */
    PLACE_WITHIN, /* A longer key with the prefix */
    PLACE_AFTER,
};

static enum place place_of(const json_t *grant, const char *member, const void *prefix, size_t n)
{
    char *bound = NULL;
    size_t bound_len = 0;
    if (row_bytes_read(grant, member, &bound, &bound_len) != 0 || bound == NULL) {
        return PLACE_NONE;
    }
    const size_t shared = bound_len < n ? bound_len : n;
    const int order = key_compare(bound, shared, prefix, shared);
    free(bound);
    if (order != 0) {
        return order < 0 ? PLACE_BEFORE : PLACE_AFTER;
    }
    if (bound_len == n) {
        return PLACE_EQUAL;
    }
    return bound_len < n ? PLACE_ABOVE : PLACE_WITHIN;
}

/* Whether the grant covers some key with the prefix. */
static bool overlaps(const json_t *grant, const void *prefix, size_t n)
{
    const enum place key = place_of(grant, "key", prefix, n);
    const enum place folder = place_of(grant, "prefix", prefix, n);
    const enum place from = place_of(grant, "from", prefix, n);
    const enum place to = place_of(grant, "to", prefix, n);
    if (key != PLACE_NONE) {
        return key == PLACE_EQUAL || key == PLACE_WITHIN;
    }
    if (folder != PLACE_NONE) {
        return folder != PLACE_BEFORE && folder != PLACE_AFTER;
    }
    return from != PLACE_NONE && from != PLACE_AFTER &&
           (to == PLACE_NONE || to == PLACE_WITHIN || to == PLACE_AFTER);
}

/* Returns the response of /whoami, or NULL. A client without credentials asks only if it `insists`,
 * because the server may refuse that request too. */
static const json_t *self_read(struct cli *cli, bool insists)
{
    const struct tierkv_client *client = cli->client;
    const bool has_credentials = client->credentials.authorization != NULL ||
                                 client->session != NULL || cli->security.certificate != NULL;
    if (cli->self == NULL && (has_credentials || insists)) {
        /* In an outage, the command's own request waits too, and reports the failure. */
        const struct call call = {
            .method = "GET", .target = "/whoami", .until_ms = clock_now_ms() + cli->timeout_ms / 3};
        if (call_write(cli->client, &call, &cli->self) != 0) {
            cli->self = json_null();
        }
    }
    return cli->self;
}

bool own_rights_may_list(struct cli *cli, const void *prefix, size_t prefix_len)
{
    const json_t *self = self_read(cli, false), *grants = json_object_get(self, "grants");
    if (!json_is_true(json_object_get(self, "checked")) || !json_is_array(grants) ||
        row_list_has(json_object_get(self, "allow"), "admin")) {
        return true;
    }
    for (size_t i = 0; i < json_array_size(grants); i++) {
        const json_t *grant = json_array_get(grants, i);
        if (row_list_has(json_object_get(grant, "allow"), "read") &&
            overlaps(grant, prefix, prefix_len)) {
            return true;
        }
    }
    return false;
}

/* Whether one grant gives both `read` and the right `other` on the whole prefix. */
static bool is_covered(const json_t *self, const char *other, const void *prefix, size_t prefix_len)
{
    const json_t *grants = json_object_get(self, "grants");
    if (json_is_false(json_object_get(self, "checked")) ||
        row_list_has(json_object_get(self, "allow"), "admin")) {
        return true;
    }
    for (size_t i = 0; i < json_array_size(grants); i++) {
        const json_t *grant = json_array_get(grants, i), *allowed = json_object_get(grant, "allow");
        const enum place folder = place_of(grant, "prefix", prefix, prefix_len);
        if (row_list_has(allowed, "read") && row_list_has(allowed, other) &&
            (folder == PLACE_ABOVE || folder == PLACE_EQUAL)) {
            return true;
        }
    }
    return false;
}

bool own_rights_cover_reading(struct cli *cli, const void *prefix, size_t prefix_len)
{
    return is_covered(self_read(cli, true), "read", prefix, prefix_len);
}

bool own_rights_cover(struct cli *cli, const void *prefix, size_t prefix_len)
{
    return is_covered(self_read(cli, true), "write", prefix, prefix_len);
}

int own_rights_demand_read(struct cli *cli, const json_t *self, const char *prefix)
{
    if (is_covered(self, "read", prefix, strlen(prefix))) {
        return 0;
    }
    /* This request needs exactly that right, and reads no value. */
    char *target = endpoint_key_target("/tiers/usage?prefix=", prefix, strlen(prefix), "");
    return call_write_at(cli->client, target, (struct call){.method = "GET", .anywhere = true},
                         NULL);
}

void own_rights_read_advise(const struct cli *cli, const char *prefix)
{
    if (strcmp(tierkv_client_error_code(cli->client), "forbidden") == 0) {
        fprintf(stderr,
                "tierkv: without the right read on all keys below \"%s\", keys could be missing. "
                "Name a narrower prefix, or ask for: tierkv role grant ROLE read --prefix '%s'\n",
                prefix, prefix);
    }
}

int own_rights_read_check(struct cli *cli, const char *prefix)
{
    const int status = own_rights_demand_read(cli, NULL, prefix);
    if (status == 0) {
        return CLI_OK;
    }
    const int code = cli_report(cli, status);
    own_rights_read_advise(cli, prefix);
    return code;
}
