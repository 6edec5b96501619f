/* Looks for running members of an earlier release, by two probes of each member's peer address.
 * Such a member accepts a preamble for any release, and refuses one that needs this release.
 * The probes need neither the state, which must stay closed, nor credentials for the client API. */
#include "cluster/replica/members/old_members.h"

#include "base/cluster_version_table.h"
#include "cluster/peer/identity.h"
#include "cluster/raft/backend.h"
#include "cluster/replica/members/address_claims.h"
#include "cluster/replica/members/peer_probe.h"
#include "security/tls/tls.h"

#include <stdio.h>
#include <unistd.h>

/* A member that has not refused a plain connection after this time counts as accepting it. */
#define PLAIN_MS 250
#define TLS_MS   2000

static bool accepts(const char *address, struct tls *tls, const struct preamble *preamble)
{
    const enum tls_mode mode = tls_mode(tls, TLS_PEERS);
    if (mode != TLS_OFF && peer_probe_is_greeted(address, tls, preamble, TLS_MS)) {
        return true;
    }
    return mode != TLS_REQUIRED && peer_probe_is_admitted(address, preamble, PLAIN_MS);
}

static bool runs_earlier_release(const struct replica_options *options, const struct identity *own,
                                 const struct raft_server *server)
{
    if (server->id == own->raft_id || address_claims_is_placeholder(server->address)) {
        return false;
    }
    struct preamble preamble = {.kind = PREAMBLE_RAFT,
                                .cluster_id = own->cluster_id,
                                .source = own->raft_id,
                                .destination = server->id,
                                .is_probe = true};
    snprintf(preamble.address, sizeof(preamble.address), "%s", options->raft_address);
    if (!accepts(server->address, options->tls, &preamble)) {
        return false;
    }
    preamble.version_needed = CLUSTER_VERSION_NOW;
    return !accepts(server->address, options->tls, &preamble);
}

bool old_members_find(const struct replica_options *options, char *ret_text, size_t size)
{
    struct identity own;
    struct raft_configuration members;
    raft_index ignored;
    /* The start of the replica reports a file that is missing or cannot be read. */
    if (access(options->identity_path, F_OK) != 0 ||
        identity_open(options->identity_path, options->name, &own, ret_text, size) != 0 ||
        backend_look(NULL, options->directory, BACKEND_ANY_STATE, &members, &ignored) != 0) {
        return false;
    }
    bool is_found = false;
    for (unsigned i = 0; i < members.n && !is_found; i++) {
        is_found = runs_earlier_release(options, &own, &members.servers[i]);
        if (is_found) {
            snprintf(ret_text, size,
                     "the member at %s runs an earlier release, and this node's data is from "
                     "before cluster version %d. Either stop all members before you start the "
                     "first with %s, or first run %s on every member, until cluster_version is %d",
                     members.servers[i].address, CLUSTER_VERSION_OLDEST, options->version,
                     cluster_version_first_release(CLUSTER_VERSION_OLDEST), CLUSTER_VERSION_OLDEST);
        }
    }
    raft_configuration_close(&members);
    return is_found;
}
