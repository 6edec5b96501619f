/* Gets the state from the leader: see transfer.h.
 *
 * The Raft loop starts a thread and learns when it ends. The thread owns the socket. On success the
 * replica's owner must stop it and start it again. The log then follows (install.c).
 *
 * Sometimes the state here is as new as the leader's, and only the log is too old. Committed
 * entries are applied before they are written here, so a crash can lose the end of the log. Then
 * the leader's manifest is enough. The log begins again at its index, and some entries that the
 * state already has come once more.
 *
 * If the leader changes during the transfer, the former one usually still sends the rest. If it falls
 * silent, the transfer begins anew with the next leader. That one may need this node's confirmations to
 * commit anything. */
#include "cluster/replica/transfer/transfer.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "base/file.h"
#include "cluster/replica/health/health.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/transfer/manifest.h"
#include "runtime/address.h"
#include "runtime/log.h"

#include "tiers/checkpoint.h"

#include <errno.h>
#include <netdb.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define RETRY_MS_LEAST 200
#define RETRY_MS_MOST  5000
/* How long a former leader may be silent. */
#define FORMER_SILENT_MS_MAX 2000
#define READ_BYTES_MAX       (64u << 10)
/* Outside the engine's codes. */
#define SOURCE_BROKEN -1000
#define SOURCE_LARGE  -1001

struct transfer_fetch {
    struct thread thread;
    struct replica *replica;
    raft_id leader;
    _Atomic uint64_t waits_since_ms; /* For the leader, by clock_now_ms; 0: it does not wait */
    struct preamble preamble;
    char address[256];
    struct link link; /* The thread's lock guards its descriptor */
    bool deserted;    /* Cancelled because another node leads. Only the loop uses it */
    _Atomic bool ended;
    bool succeeded;
    bool is_damaged; /* Bytes had a wrong checksum */
    /* The manifest of a leader whose state is not newer than this node's; otherwise NULL. */
    void *manifest;
    size_t manifest_bytes;
    char reason[512];
};

/* ---- The thread ---- */

__attribute__((format(printf, 2, 3))) static bool fetch_fail(struct transfer_fetch *fetch,
                                                             const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(fetch->reason, sizeof(fetch->reason), format, arguments);
    va_end(arguments);
    return false;
}

/* Publishes the socket in place of an earlier one, so that the loop can end a wait. False: the transfer is cancelled. */
static bool socket_publish(struct transfer_fetch *fetch, int fd)
{
    thread_lock(&fetch->thread);
    link_close(&fetch->link);
    fetch->link.fd = fd;
    thread_unlock(&fetch->thread);
    return !fetch->thread.stopping;
}

static bool socket_connect(struct transfer_fetch *fetch)
{
    struct address address;
    if (!address_parse(fetch->address, &address)) {
        return fetch_fail(fetch, "the leader's address %s cannot be read", fetch->address);
    }
    char port[8];
    snprintf(port, sizeof(port), "%u", address.port);
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_protocol = IPPROTO_TCP};
    struct addrinfo *found = NULL;
    if (getaddrinfo(address.host, port, &hints, &found) != 0) {
        return fetch_fail(fetch, "the leader's address %s cannot be resolved", fetch->address);
    }
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, IPPROTO_TCP);
    bool ok = false;
    if (fd >= 0) {
        transfer_socket_configure(fd);
        atomic_store(&fetch->waits_since_ms, clock_now_ms());
        ok = socket_publish(fetch, fd) && connect(fd, found->ai_addr, found->ai_addrlen) == 0;
    }
    freeaddrinfo(found);
    return ok || fetch_fail(fetch, "%s: %s", fetch->address, strerror(errno));
}

static bool connect_to_leader(struct transfer_fetch *fetch)
{
    struct tls *tls = fetch->replica->options.tls;
    const enum tls_mode mode = tls_mode(tls, TLS_PEERS);
    if (!socket_connect(fetch)) {
        return false;
    }
    if (mode != TLS_OFF) {
        const enum link_greeted greeted =
            link_greet(&fetch->link, tls, &fetch->preamble, fetch->reason, sizeof(fetch->reason));
        if (greeted != LINK_UNANSWERED || mode == TLS_REQUIRED) {
            return greeted == LINK_GREETED;
        }
        if (!socket_connect(fetch)) {
            return false;
        }
    }
    unsigned char bytes[PREAMBLE_BYTES];
    preamble_encode(&fetch->preamble, bytes);
    return link_send(&fetch->link, bytes, sizeof(bytes)) == 0 ||
           fetch_fail(fetch, "%s: %s", fetch->address, strerror(errno));
}

static int stream_read(void *context, void *bytes, size_t n)
{
    struct transfer_fetch *fetch = context;
    unsigned char *to = bytes;
    int error = 0;
    while (n > 0 && error == 0) {
        size_t part = n < READ_BYTES_MAX ? n : READ_BYTES_MAX;
        atomic_store(&fetch->waits_since_ms, clock_now_ms());
        error = link_receive(&fetch->link, to, part);
        to += part;
        n -= part;
    }
    atomic_store(&fetch->waits_since_ms, 0);
    fetch->is_damaged = error != 0 && errno == EPROTO;
    return error == 0 ? 0 : SOURCE_BROKEN;
}

/* Stops before the disk is full, because the log needs the rest. */
static int state_read(void *context, void *bytes, size_t n)
{
    struct transfer_fetch *fetch = context;
    return health_takes_state(fetch->replica) ? stream_read(context, bytes, n) : SOURCE_LARGE;
}

/* *ret_bytes belongs to the caller. */
static bool manifest_receive(struct transfer_fetch *fetch, struct manifest *ret_manifest,
                             void **ret_bytes, size_t *ret_n)
{
    unsigned char length[4];
    if (stream_read(fetch, length, sizeof(length)) != 0) {
        return fetch_fail(fetch, "the leader refused: %s", strerror(errno));
    }
    const uint32_t n = (uint32_t)little_endian_get(length, sizeof(length));
    void *bytes = n <= MANIFEST_BYTES_MAX ? malloc(n > 0 ? n : 1) : NULL;
    if (bytes == NULL) {
        fetch->is_damaged = n > MANIFEST_BYTES_MAX;
        return fetch_fail(fetch, "the manifest has %u bytes", n);
    }
    const bool is_whole = stream_read(fetch, bytes, n) == 0;
    if (!is_whole || manifest_decode(bytes, n, ret_manifest) != 0) {
        fetch->is_damaged = fetch->is_damaged || is_whole;
        free(bytes);
        return fetch_fail(fetch, "the manifest is damaged");
    }
    *ret_bytes = bytes;
    *ret_n = n;
    return true;
}

static bool state_receive(struct transfer_fetch *fetch, const struct manifest *manifest,
                          const struct replica_state_paths *paths)
{
    struct tiers_position position = {0};
    char reason[400] = "";
    int error = tiers_checkpoint_install(paths->warm, paths->cold, state_read, fetch, &position,
                                         reason, sizeof(reason));
    if (error == SOURCE_LARGE || error == TIERS_NO_SPACE) {
        return fetch_fail(fetch, "the disk of %s has no space for the new state beside the old one",
                          fetch->replica->options.directory);
    }
    if (error != 0) {
        fetch->is_damaged = fetch->is_damaged || error == TIERS_CORRUPT;
        return fetch_fail(fetch, "%s", error == SOURCE_BROKEN ? "the connection broke" : reason);
    }
    if (position.index != manifest->index) {
        return fetch_fail(fetch, "the state does not belong to its manifest");
    }
    return true;
}

static bool fetch_all(struct transfer_fetch *fetch)
{
    struct manifest manifest = {0};
    void *bytes = NULL;
    size_t n = 0;
    if (!connect_to_leader(fetch) || !manifest_receive(fetch, &manifest, &bytes, &n)) {
        return false;
    }
    struct tiers_position position;
    tiers_position_applied(fetch->replica->tiers, &position);
    if (manifest.index <= position.index) {
        fetch->manifest = bytes;
        fetch->manifest_bytes = n;
        manifest_close(&manifest);
        return fetch_fail(fetch, "this node has the state, up to index %llu",
                          (unsigned long long)position.index);
    }
    const struct replica_options *options = &fetch->replica->options;
    struct replica_state_paths paths;
    bool ok =
        options->state_begin(options->context, &paths, fetch->reason, sizeof(fetch->reason)) == 0 &&
        state_receive(fetch, &manifest, &paths);
    /* Meanwhile the leader may have continued the log after all. */
    tiers_position_applied(fetch->replica->tiers, &position);
    if (ok && manifest.index <= position.index) {
        ok = fetch_fail(fetch, "this node has caught up by itself, up to index %llu",
                        (unsigned long long)position.index);
    }
    if (ok && file_replace(paths.manifest, bytes, n) != 0) {
        ok = fetch_fail(fetch, "%s: %s", paths.manifest, strerror(errno));
    }
    if (ok) {
        ok = options->state_commit(options->context, fetch->reason, sizeof(fetch->reason)) == 0;
    } else {
        char ignored[1]; /* Empties the place again: there may be no next attempt */
        (void)options->state_begin(options->context, &paths, ignored, sizeof(ignored));
    }
    manifest_close(&manifest);
    free(bytes);
    return ok;
}

static void fetch_run(void *argument)
{
    struct transfer_fetch *fetch = argument;
    fetch->succeeded = fetch_all(fetch);
    atomic_store(&fetch->ended, true);
    replica_loop_wake(fetch->replica);
}

/* ---- The loop ---- */

static void fetch_free(struct transfer_fetch *fetch)
{
    link_close(&fetch->link);
    free(fetch->manifest);
    free(fetch);
}

static struct transfer_fetch *fetch_new(struct replica *replica, raft_id leader,
                                        const char *address)
{
    struct transfer_fetch *fetch = calloc(1, sizeof(*fetch));
    if (fetch == NULL) {
        return NULL;
    }
    fetch->replica = replica;
    fetch->leader = leader;
    fetch->link.fd = -1;
    snprintf(fetch->address, sizeof(fetch->address), "%s", address);
    struct preamble preamble = {.kind = PREAMBLE_STATE,
                                .source = replica->identity.raft_id,
                                .destination = leader,
                                .is_sealed = true};
    snprintf(preamble.address, sizeof(preamble.address), "%s", replica->options.raft_address);
    admission_introduce(replica, leader, &preamble);
    fetch->preamble = preamble;
    return fetch;
}

void transfer_fetch(struct replica *replica)
{
    struct transfer_fetching *fetching = &replica->fetching;
    const char *address = NULL;
    raft_id leader = 0;
    raft_leader(&replica->driver.raft, &leader, &address);
    if (fetching->fetch != NULL || fetching->done || leader == 0 || address == NULL ||
        replica->options.state_begin == NULL || replica_now_ms(replica) < fetching->after_ms ||
        replica->health.cold_disk.state != REPLICA_COLD_WORKS) {
        return;
    }
    struct transfer_fetch *fetch = fetch_new(replica, leader, address);
    if (fetch == NULL) {
        return;
    }
    log_info("state is being fetched", LOG_TEXT("leader", address));
    if (thread_start(&fetch->thread, "transfer", fetch_run, fetch) == 0) {
        fetching->fetch = fetch;
    } else {
        fetch_free(fetch);
    }
}

/* Whether the log lacks the manifest's entry. If so, stores the manifest, so that the next start
 * makes the log continue there. */
static bool log_follows(struct replica *replica, struct transfer_fetch *fetch)
{
    struct manifest manifest = {0};
    if (fetch->manifest == NULL || replica->options.manifest_path == NULL ||
        manifest_decode(fetch->manifest, fetch->manifest_bytes, &manifest) != 0) {
        return false;
    }
    const struct log_cache *log = &replica->driver.log;
    bool lacks = log_cache_has(log, manifest.index)
                     ? log_cache_at(log, manifest.index)->term != manifest.term
                     : manifest.index > log->last;
    manifest_close(&manifest);
    return lacks && file_replace(replica->options.manifest_path, fetch->manifest,
                                 fetch->manifest_bytes) == 0;
}

/* Ends the thread's waiting. */
static void fetch_cancel(struct transfer_fetch *fetch)
{
    thread_ask_to_stop(&fetch->thread);
    thread_lock(&fetch->thread);
    if (fetch->link.fd >= 0) {
        shutdown(fetch->link.fd, SHUT_RDWR);
    }
    thread_unlock(&fetch->thread);
}

static void former_leader_check(struct replica *replica, struct transfer_fetch *fetch)
{
    const char *address;
    raft_id leader = 0;
    uint64_t since_ms = atomic_load(&fetch->waits_since_ms);
    raft_leader(&replica->driver.raft, &leader, &address);
    if (!fetch->deserted && leader != 0 && leader != fetch->leader && since_ms != 0 &&
        clock_now_ms() - since_ms > FORMER_SILENT_MS_MAX) {
        fetch->deserted = true;
        fetch_cancel(fetch);
    }
}

void transfer_fetch_poll(struct replica *replica)
{
    struct transfer_fetching *fetching = &replica->fetching;
    struct transfer_fetch *fetch = fetching->fetch;
    if (fetch == NULL && replica->catch_up.too_far_behind) {
        transfer_fetch(replica);
    }
    if (fetch == NULL) {
        return;
    }
    if (!atomic_load(&fetch->ended)) {
        former_leader_check(replica, fetch);
        return;
    }
    thread_join(&fetch->thread);
    fetching->fetch = NULL;
    if (fetch->succeeded || log_follows(replica, fetch)) {
        log_info(fetch->succeeded ? "state received: starting on it"
                                  : "state already present: starting with a log that continues it");
        fetching->done = true;
        replica->options.state_received(replica->options.context);
    } else {
        fetching->n_damaged += fetch->is_damaged;
        fetching->pause_ms *= 2;
        if (fetching->pause_ms < RETRY_MS_LEAST) {
            fetching->pause_ms = RETRY_MS_LEAST;
        }
        if (fetching->pause_ms > RETRY_MS_MOST) {
            fetching->pause_ms = RETRY_MS_MOST;
        }
        fetching->after_ms = replica_now_ms(replica) + fetching->pause_ms;
        log_warning("state not received", LOG_TEXT("leader", fetch->address),
                    LOG_TEXT("reason", fetch->deserted ? "it is silent, and another node leads"
                                                       : fetch->reason));
    }
    fetch_free(fetch);
}

void transfer_fetch_stop(struct replica *replica)
{
    struct transfer_fetching *fetching = &replica->fetching;
    struct transfer_fetch *fetch = fetching->fetch;
    if (fetch == NULL) {
        return;
    }
    fetch_cancel(fetch);
    thread_join(&fetch->thread);
    fetching->fetch = NULL;
    fetch_free(fetch);
}
