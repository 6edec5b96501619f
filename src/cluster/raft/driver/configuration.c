/* Changes Raft's configuration, one server at a time and each in an entry of its own. Also
 * transfers leadership. */
#include "cluster/raft/driver/driver.h"

#include "runtime/log.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

bool driver_lacks_source(const struct driver *driver)
{
    const struct raft_configuration *configuration = &driver->raft.configuration;
    for (unsigned i = 0; i < configuration->n; i++) {
        const struct raft_server *server = &configuration->servers[i];
        raft_index match = 0;
        if (server->id != driver->raft.id && server->role != RAFT_SPARE &&
            (server->role == RAFT_VOTER ||
             raft_match_index(&driver->raft, server->id, &match) != 0 || match > 0)) {
            return false;
        }
    }
    return true;
}

bool driver_is_only_voter(const struct driver *driver)
{
    const struct raft_configuration *configuration = &driver->raft.configuration;
    for (unsigned i = 0; i < configuration->n; i++) {
        if (configuration->servers[i].role == RAFT_VOTER &&
            configuration->servers[i].id != driver->raft.id) {
            return false;
        }
    }
    return true;
}

const struct raft_server *driver_server_find(const struct driver *driver, raft_id id)
{
    const struct raft_configuration *configuration = &driver->raft.configuration;
    for (unsigned i = 0; i < configuration->n; i++) {
        if (configuration->servers[i].id == id) {
            return &configuration->servers[i];
        }
    }
    return NULL;
}

/* Appends the configuration to the log, and closes it. The entry is submitted alone, because
 * libraft loses track of the log if it refuses one entry of a batch. */
static int configuration_submit(struct driver *driver, struct raft_configuration *configuration)
{
    struct raft_buffer payload;
    int rv = raft_configuration_encode(configuration, &payload);
    raft_configuration_close(configuration);
    if (rv != 0) {
        return rv;
    }
    driver_read_lease_end(driver);
    rv = driver_submit(driver, RAFT_CHANGE, payload, NULL);
    if (rv != 0) {
        raft_free(payload.base);
    }
    return rv;
}

static int configuration_begin(struct driver *driver, struct raft_configuration *ret_copy)
{
    if (!driver_is_leader(driver)) {
        return RAFT_NOTLEADER;
    }
    if (driver->raft.configuration_uncommitted_index != 0) {
        return RAFT_CANTCHANGE;
    }
    return driver_configuration_copy(&driver->raft.configuration, ret_copy);
}

int driver_configuration_applied(const struct driver *driver, raft_index index,
                                 struct raft_configuration *ret_configuration,
                                 raft_index *ret_configuration_index)
{
    assert(index <= driver->applied &&
           (index == driver->snapshot_index || log_cache_has(&driver->log, index)));
    for (raft_index i = index; i > driver->committed_seen && log_cache_has(&driver->log, i); i--) {
        const struct log_slot *slot = log_cache_at(&driver->log, i);
        if (slot->type != RAFT_CHANGE) {
            continue;
        }
        *ret_configuration_index = i;
        return raft_configuration_decode(&slot->payload, ret_configuration);
    }
    *ret_configuration_index = driver->configuration_index;
    return driver_configuration_copy(&driver->configuration, ret_configuration);
}

int driver_server_add(struct driver *driver, raft_id id, const char *address, int role)
{
    struct raft_configuration changed;
    int rv = configuration_begin(driver, &changed);
    if (rv != 0) {
        return rv;
    }
    rv = raft_configuration_add(&changed, id, address, role);
    if (rv != 0) {
        raft_configuration_close(&changed);
        return rv;
    }
    return configuration_submit(driver, &changed);
}

int driver_server_assign(struct driver *driver, raft_id id, int role)
{
    struct raft_configuration changed;
    int rv = configuration_begin(driver, &changed);
    if (rv != 0) {
        return rv;
    }
    for (unsigned i = 0; i < changed.n; i++) {
        if (changed.servers[i].id == id) {
            changed.servers[i].role = role;
        }
    }
    return configuration_submit(driver, &changed);
}

int driver_server_remove(struct driver *driver, raft_id id)
{
    if (!driver_is_leader(driver)) {
        return RAFT_NOTLEADER;
    }
    if (driver->raft.configuration_uncommitted_index != 0) {
        return RAFT_CANTCHANGE;
    }
    struct raft_configuration changed;
    raft_configuration_init(&changed);
    for (unsigned i = 0; i < driver->raft.configuration.n; i++) {
        const struct raft_server *server = &driver->raft.configuration.servers[i];
        if (server->id == id) {
            continue;
        }
        int rv = raft_configuration_add(&changed, server->id, server->address, server->role);
        if (rv != 0) {
            raft_configuration_close(&changed);
            return rv;
        }
    }
    return configuration_submit(driver, &changed);
}

int driver_server_readdress(struct driver *driver, raft_id id, const char *address)
{
    if (!driver_is_leader(driver)) {
        return RAFT_NOTLEADER;
    }
    if (driver->raft.configuration_uncommitted_index != 0) {
        return RAFT_CANTCHANGE;
    }
    const struct raft_configuration *present = &driver->raft.configuration;
    struct raft_configuration changed;
    /* Keep the servers' order, because libraft finds a server's progress by its position. */
    raft_configuration_init(&changed);
    for (unsigned i = 0; i < present->n; i++) {
        const struct raft_server *server = &present->servers[i];
        int rv = raft_configuration_add(&changed, server->id,
                                        server->id == id ? address : server->address, server->role);
        if (rv != 0) {
            raft_configuration_close(&changed);
            return rv;
        }
    }
    return configuration_submit(driver, &changed);
}

bool driver_transferring(const struct driver *driver)
{
    return driver->successor != 0 || raft_transferee(&driver->raft) != 0;
}

int driver_transfer(struct driver *driver, raft_id id)
{
    if (!driver_is_leader(driver) || driver_transferring(driver)) {
        return RAFT_NOTLEADER;
    }
    const struct raft_server *server = driver_server_find(driver, id);
    if (server == NULL || server->role != RAFT_VOTER || id == driver->raft.id) {
        return RAFT_BADID;
    }
    if (driver_peer_is_closed(driver, id)) {
        return 0;
    }
    driver->successor = id;
    driver->successor_until_ms =
        driver->callbacks->now_ms(driver->context) + driver->raft.election_timeout;
    driver_transfer_check(driver);
    return 0;
}

/* Starts a pending transfer of leadership, or abandons it after its timeout.
 *
 * libraft is asked only when the successor has all entries, and they are committed. Otherwise
 * libraft sends TimeoutNow at the first acknowledgement, even of an old entry. A voter that is
 * still storing later entries ignores that message, and writes wait until libraft gives up. An
 * unhealthy leader may never commit its last entries, so at the timeout it only requires that the
 * successor has them.
 *
 * TimeoutNow may still arrive long after a transfer has failed, so an empty entry follows the
 * failure. A successor with that entry ignores the message, and a successor without it gets no
 * majority.
 */
void driver_transfer_check(struct driver *driver)
{
    raft_id id = driver->successor;
    if (id == 0) {
        return;
    }
    raft_index last = raft_last_index(&driver->raft);
    raft_index match = 0;
    const bool is_over = driver->callbacks->now_ms(driver->context) >= driver->successor_until_ms;
    if (raft_match_index(&driver->raft, id, &match) == 0 && match == last &&
        (raft_commit_index(&driver->raft) == last ||
         (is_over && driver->health != DRIVER_HEALTHY))) {
        driver->successor = 0;
        driver->handover_index = last + 1;
        driver->barrier_due = true;
        struct raft_event event = {.type = RAFT_TRANSFER, .transfer.server_id = id};
        if (driver_step(driver, &event) != 0) {
            log_warning("leadership cannot be handed over", LOG_HEX("raft_id", id));
        }
    } else if (is_over) {
        driver->successor = 0;
    }
}

int driver_server_promote(struct driver *driver, raft_id id)
{
    if (!driver_is_leader(driver)) {
        return RAFT_NOTLEADER;
    }
    if (driver->promoting != 0 || driver->raft.configuration_uncommitted_index != 0) {
        return RAFT_CANTCHANGE;
    }
    raft_index match;
    if (raft_match_index(&driver->raft, id, &match) != 0) {
        return RAFT_BADID;
    }
    /* Promote an up-to-date server at once. libraft ends a catch-up only when the server
     * acknowledges another entry, so it would wait for the next write. */
    if (match == raft_last_index(&driver->raft)) {
        if (driver_pressure_would_slow(driver, id)) {
            return RAFT_CANTCHANGE;
        }
        return driver_server_assign(driver, id, RAFT_VOTER);
    }
    driver->promoting = id;
    struct raft_event event = {.type = RAFT_CATCH_UP, .catch_up.server_id = id};
    return driver_step(driver, &event);
}

void driver_promotion_check(struct driver *driver)
{
    raft_id id = driver->promoting;
    int status;
    if (id == 0 || !driver_is_leader(driver) || raft_catch_up(&driver->raft, id, &status) != 0 ||
        status == RAFT_CATCH_UP_RUNNING) {
        return;
    }
    driver->promoting = 0;
    if (status != RAFT_CATCH_UP_FINISHED) {
        log_warning("server did not catch up", LOG_HEX("raft_id", id));
        return;
    }
    if (driver_pressure_would_slow(driver, id)) {
        return;
    }
    int rv = driver_server_assign(driver, id, RAFT_VOTER);
    if (rv != 0) {
        log_warning("server cannot become a voter", LOG_HEX("raft_id", id),
                    LOG_TEXT("cause", raft_strerror(rv)));
    }
}
