/* Probes the known addresses of the other members, to make sure that none of them runs before
 * force_new_cluster takes effect. A "row" is a member's record in the member table, with its ids
 * and addresses. survivors.h has the rules. */
#include "cluster/replica/members/survivors.h"

#include "cluster/raft/backend.h"
#include "cluster/replica/members/address_claims.h"
#include "cluster/replica/replica_private.h"

#include "cluster/replica/members/peer_probe.h"

#include <stdio.h>
#include <string.h>

/* Each member may have two rows: one in the state, and a newer one in the log. */
#define ROWS_MAX (2 * STATE_MEMBERS_MAX)
/* Capacity of search.settled: this node's address, the addresses in the configuration, and two for
 * each row. These two are the row's peer address, and that of an unrelated node found at its client
 * address. */
#define SETTLED_MAX (1 + STATE_MEMBERS_MAX + 2 * ROWS_MAX)
/* Timeout of a probe. An unrelated server that reacts more slowly counts as a member that hangs,
 * which errs on the safe side. */
#define KNOCK_MS 1000

struct search {
    const struct replica *replica;
    struct command_member rows[ROWS_MAX];
    size_t n_rows;
    /* Peer addresses that need no further probe, because no other member is there. */
    char settled[SETTLED_MAX][PREAMBLE_ADDRESS_BYTES];
    size_t n_settled;
    char *text;
    size_t text_size;
};

/* Adds the address to search->settled. Returns false if it was already there. */
static bool settle(struct search *search, const char *raft_address)
{
    for (size_t i = 0; i < search->n_settled; i++) {
        if (strcmp(search->settled[i], raft_address) == 0) {
            return false;
        }
    }
    if (search->n_settled < SETTLED_MAX) {
        snprintf(search->settled[search->n_settled++], PREAMBLE_ADDRESS_BYTES, "%s", raft_address);
    }
    return true;
}

static bool client_address_has_member(struct search *search, const char *http_address)
{
    const struct replica_options *options = &search->replica->options;
    struct replica_neighbour node;
    if (strcmp(http_address, options->http_address) == 0 ||
        !options->neighbour_ask(options->context, http_address, &node)) {
        return false;
    }
    bool is_member = node.cluster_id == search->replica->identity.cluster_id;
    /* Also compare the node with each member's row, because a member may have formed a new cluster
     * with another id. */
    for (size_t i = 0; i < search->n_rows; i++) {
        const struct command_member *row = &search->rows[i];
        is_member |= node.incarnation != 0 ? node.incarnation == row->incarnation
                                           : node.raft_id == row->raft_id &&
                                                 node.raft_id != search->replica->identity.raft_id;
    }
    if (is_member) {
        snprintf(search->text, search->text_size, "a member still answers at %s", http_address);
    } else {
        (void)settle(search, node.raft_address);
    }
    return is_member;
}

static bool any_member_admits(const struct search *search, const char *raft_address)
{
    const struct replica *replica = search->replica;
    struct preamble preamble = {.kind = PREAMBLE_RAFT,
                                .cluster_id = replica->identity.cluster_id,
                                .source = replica->identity.raft_id,
                                .is_probe = true};
    snprintf(preamble.address, sizeof(preamble.address), "%s", replica->options.raft_address);
    for (size_t i = 0; i < search->n_rows; i++) {
        preamble.destination = search->rows[i].raft_id;
        preamble.incarnation = search->rows[i].incarnation;
        if (preamble.destination != preamble.source &&
            peer_probe_is_admitted(raft_address, &preamble, KNOCK_MS)) {
            return true;
        }
    }
    return false;
}

static bool peer_address_has_member(struct search *search, const char *raft_address)
{
    if (address_claims_is_placeholder(raft_address) || !settle(search, raft_address)) {
        return false;
    }
    const enum peer_probe_result result = peer_probe(raft_address, KNOCK_MS);
    if (result == PEER_PROBE_NO_NODE ||
        (result == PEER_PROBE_WAITS && !any_member_admits(search, raft_address))) {
        return false;
    }
    snprintf(search->text, search->text_size,
             "a member, or a process that does not say who it is, still answers at %s",
             raft_address);
    return true;
}

/* Collects the members' rows from the state, and adds those rows from the log that differ. The
 * state may lack the last membership changes. */
static void rows_collect(struct search *search, const struct raft_configuration *logged)
{
    struct state *state = search->replica->state;
    const struct backend_loaded *loaded = &search->replica->backend->loaded;
    const struct command_member *applied = state_members(state, &search->n_rows);
    memcpy(search->rows, applied, search->n_rows * sizeof(*applied));
    for (unsigned i = 0; i < logged->n && search->n_rows < ROWS_MAX; i++) {
        const raft_id id = logged->servers[i].id;
        const struct command_member *known = state_member_find(state, id);
        struct command_member *row = &search->rows[search->n_rows];
        bool found = false;
        for (size_t k = loaded->n; k > 0 && !found; k--) {
            const struct raft_entry *entry = &loaded->entries[k - 1];
            found = entry->type == RAFT_COMMAND &&
                    state_entry_member(state, entry->buf.base, entry->buf.len, id, row);
        }
        search->n_rows += found && (known == NULL || !command_member_equal(known, row));
    }
}

bool survivors_find(const struct replica *replica, char *ret_text, size_t size)
{
    if (replica->options.neighbour_ask == NULL) {
        return false;
    }
    struct search search = {.replica = replica, .text_size = size};
    search.text = ret_text;
    struct raft_configuration logged;
    if (backend_configuration(replica->backend, &logged) != 0) {
        raft_configuration_init(&logged);
    }
    rows_collect(&search, &logged);
    wire_queue(replica->wire);
    (void)settle(&search, replica->options.raft_address);
    bool found = false;
    for (size_t i = 0; i < search.n_rows && !found; i++) {
        found = client_address_has_member(&search, search.rows[i].http_address);
    }
    for (size_t i = 0; i < search.n_rows && !found; i++) {
        found = peer_address_has_member(&search, search.rows[i].raft_address);
    }
    for (unsigned i = 0; i < logged.n && !found; i++) {
        found = peer_address_has_member(&search, logged.servers[i].address);
    }
    raft_configuration_close(&logged);
    return found;
}
