/* Finds expired API tokens, and proposes their removal. */
#include "cluster/replica/lease/token_expiry.h"

#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/stage.h"

#include "state/grants/change.h"
#include "state/grants/registry.h"

/* The most removals of one call. Further tokens wait for the next. */
#define REMOVALS_MAX 64

static raft_index removal_propose(struct replica *replica, const struct grants_token_place *place)
{
    struct replica_operation *removal = replica_grant_new(&(struct grants_change){
        .verb = GRANTS_TOKEN_REMOVE, .name = place->user->item.name, .token = place->token});
    if (removal == NULL) {
        return 0;
    }
    const raft_index index = write_own(replica, removal->command, removal->command_bytes);
    removal->command = NULL;
    replica_operation_free(removal);
    return index;
}

static bool has_passed(uint64_t expires_ms, uint64_t now_ms)
{
    return expires_ms != 0 && expires_ms <= now_ms;
}

uint64_t token_expiry_propose(struct replica *replica, uint64_t now_ms)
{
    struct grants *grants = NULL;
    grants_registry_renew(state_grants(replica->state), &grants);
    const size_t n_tokens = has_passed(grants->first_expiry_ms, now_ms) ? grants->n_tokens : 0;
    raft_index index = 0;
    for (size_t i = 0, n_removals = 0; i < n_tokens && n_removals < REMOVALS_MAX; i++) {
        if (has_passed(grants->tokens[i].token->expires_ms, now_ms)) {
            index = removal_propose(replica, &grants->tokens[i]);
            n_removals++;
        }
    }
    grants_release(grants);
    return index;
}
