/* Reads the keys from a node that has no quorum. Every state of a node was once the cluster's
 * state, so it is whole, but it may be old. All endpoints are asked for their revision first,
 * because one of them may have been cut off long before the others. */
#include "client/cli/delivery/stale.h"

#include "client/cli/rows.h"
#include "client/library/call.h"

#include <inttypes.h>
#include <string.h>

/* Points the client at the endpoint with the highest revision. Returns 0, or the TIERKV_ code of a
 * failure if no endpoint has answered. */
static int newest_choose(struct tierkv_client *client, const char *prefix, uint64_t *ret_revision)
{
    size_t newest = SIZE_MAX;
    int status = 0;
    for (size_t i = 0; i < client->endpoints.n; i = client->cursor + 1) {
        uint64_t revision = 0;
        client->cursor = i;
        /* If this endpoint fails, a later one answers, and the cursor moves there. */
        status = rows_revision_read(client, prefix, TIERKV_LEVEL_STALE, &revision);
        if (status == 0 && (newest == SIZE_MAX || revision > *ret_revision)) {
            newest = client->cursor;
            *ret_revision = revision;
        }
        /* A node that lags may refuse a new user. Any other failure has tried all endpoints. */
        if ((status != 0 && status != TIERKV_REFUSED) || client->cursor < i) {
            break;
        }
    }
    if (newest == SIZE_MAX) {
        return status;
    }
    client->cursor = newest;
    return 0;
}

static void failure_tell(const struct tierkv_client *client, int status)
{
    if (status == TIERKV_CANCELLED) {
        return;
    }
    fprintf(stderr, "tierkv: there is no stale state either: %s\n",
            tierkv_client_error_text(client));
    /* A sign-in that must write its user waits for a leader. */
    const bool lacks_session = client->session != NULL && client->credentials.authorization == NULL;
    if (lacks_session && (status == TIERKV_TIMEOUT || strcmp(client->code, "no_leader") == 0)) {
        fputs("tierkv: the sign-in did not finish. Without a quorum, an ID token works only if its "
              "user has signed in before, with the same roles\n",
              stderr);
    }
}

static int no_prelude(void *, uint64_t *ret_revision)
{
    *ret_revision = 0;
    return 0;
}

/* Whether a state is known not to lead back. Revisions of different clusters cannot be compared,
 * and a node without a quorum may be a leftover of the cluster before a restore. */
static bool follows(struct snapshot_position position, struct snapshot_position delivered)
{
    return position.revision >= delivered.revision &&
           (position.cluster_id == delivered.cluster_id || delivered.cluster_id == 0);
}

bool stale_read(struct cli *cli, const struct snapshot_prefixes *prefixes,
                struct snapshot_position delivered, bool needs_newer, struct snapshot *snapshot)
{
    struct tierkv_client *client = cli->client;
    uint64_t revision = 0;
    client->leader[0] = '\0';
    int status = newest_choose(client, prefixes->texts[0], &revision);
    if (status == 0 && needs_newer && revision <= delivered.revision) {
        return false;
    }
    if (status == 0) {
        status = snapshot_read(cli, prefixes, no_prelude, NULL, snapshot);
    }
    const char *endpoint = client->endpoints.texts[client->cursor];
    if (status == 0 && follows(snapshot->position, delivered)) {
        fprintf(stderr,
                "tierkv: warning: no quorum answers; using the stale revision %" PRIu64 " of %s\n",
                snapshot->position.revision, endpoint);
        snapshot->is_stale = true;
        return true;
    }
    if (needs_newer) {
        return false;
    }
    if (status != 0) {
        failure_tell(client, status);
    } else {
        fprintf(stderr,
                "tierkv: the stale revision %" PRIu64 " of %s is older than the delivered %" PRIu64
                ", or from another cluster\n",
                snapshot->position.revision, endpoint, delivered.revision);
    }
    return false;
}
