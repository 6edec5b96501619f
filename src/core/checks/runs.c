/* Runs many health checks at once, with libcurl's multi interface and epoll.
 *
 * Each running check occupies a "place": one of a limited number of slots, which holds its probe
 * (probe.h). When a transfer ends, the place follows a redirect, retries the connection, or reports
 * the result. runs_turn() enforces the timeouts. A place whose DNS lookup still runs is freed only
 * after the lookup.
 */
#include "core/checks/runs.h"

#include "base/clock.h"
#include "runtime/address.h"
#include "runtime/networks.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#define EVENTS_MAX 256
#define AGAIN_MS   100
/* How long to wait for the body after the HTTP status has arrived. The body is needed only for the
 * check's output text. */
#define BODY_MS 500

struct run_place {
    struct run *run; /* The caller's handle for this run of a check; NULL after run_forget() */
    size_t index;
    bool has_skipped; /* An address that did not respond was skipped */
    /* No other address worked, so the probe has restarted, and now waits for the unresponsive
     * address until the timeout. */
    bool is_patient;
    struct check_definition definition;
    json_t *texts; /* Owns the strings of `definition` */
    struct probe probe;
};

struct runs {
    const char *networks;
    struct address address; /* This node's peer address */
    char own[sizeof(NETWORKS_LOOPBACK) + NETWORKS_OWN_BYTES];
    int epoll;
    CURLM *transfers;
    uint64_t due_ms; /* When libcurl wants to be called */
    size_t n, n_max;
    struct run_place *places[RUNS_MAX];
};

/* ---- Handling the transfer in one place, and counting free places ---- */

static void place_free(struct runs *runs, struct run_place *place)
{
    runs->places[place->index] = runs->places[--runs->n];
    runs->places[place->index]->index = place->index;
    if (place->run != NULL) {
        place->run->place = NULL;
        place->run->is_under_way = false;
    }
    curl_multi_remove_handle(runs->transfers, place->probe.transfer);
    probe_close(&place->probe);
    json_decref(place->texts);
    free(place);
}

static bool place_is_wanted(const struct run_place *place)
{
    return place->run != NULL && place->run->is_under_way;
}

static void place_report(struct run_place *place, CURLcode code)
{
    char cause[CHECK_OUTPUT_BYTES_MAX + 1];
    if (place_is_wanted(place)) {
        const enum probe_result result = probe_result(&place->probe, code, cause);
        place->run->is_under_way = false;
        place->run->ended(place->run, result, cause);
    }
}

static bool place_request(struct runs *runs, struct run_place *place)
{
    return probe_open(&place->probe) &&
           curl_multi_add_handle(runs->transfers, place->probe.transfer) == CURLM_OK;
}

/* Handles the end of a transfer. Starts another request after a redirect, or if connecting failed
 * after an address was skipped. Otherwise reports the result and frees the place. */
static void place_transfer_end(struct runs *runs, struct run_place *place, CURLcode code)
{
    const bool begins_again =
        code == CURLE_COULDNT_CONNECT && place->has_skipped && !place->is_patient;
    place->is_patient |= begins_again;
    if (place_is_wanted(place) && (begins_again || probe_follow(&place->probe))) {
        curl_multi_remove_handle(runs->transfers, place->probe.transfer);
        if (place_request(runs, place)) {
            return;
        }
        code = CURLE_OUT_OF_MEMORY;
    }
    place_report(place, code);
    place_free(runs, place);
}

bool runs_have_place(const struct runs *runs, size_t taken, bool yields)
{
    return runs->n + taken < runs->n_max - (yields ? runs->n_max / 4 : 0);
}

bool runs_are_idle(const struct runs *runs)
{
    return runs->n == 0;
}

/* ---- Starting, stopping and timing out the runs of checks ---- */

/* Builds the rule for which addresses this run may call. A loopback address in a check refers to
 * one particular machine. If the client registered the check over loopback, that is the machine of
 * the member that it called. Otherwise it is the leader's machine. */
static struct allowed_addresses
rule_of(const struct runs *runs, const struct check_definition *definition, const char *leader_host)
{
    const bool has_member = *definition->member_host != '\0';
    const char *home = has_member ? definition->member_host : leader_host;
    const bool is_away =
        home != NULL && !allowed_addresses_is_same_machine(runs->address.host, runs->own, home);
    return (struct allowed_addresses){.networks = runs->networks,
                                      .from = definition->from,
                                      .excluded = is_away && has_member ? runs->own : "",
                                      .refuses_loopback = is_away && leader_host != NULL};
}

bool run_begin(struct runs *runs, struct run *run, const struct catalog_item *check,
               const char *leader_host)
{
    assert(run->place == NULL && runs->n < runs->n_max);
    struct run_place *place = calloc(1, sizeof(*place));
    if (place == NULL ||
        (place->texts = check_definition_read(check->details, &place->definition)) == NULL) {
        free(place);
        return false;
    }
    place->probe.kind = probe_kind_of(check->type);
    place->probe.definition = &place->definition;
    place->probe.rule = rule_of(runs, &place->definition, leader_host);
    place->index = runs->n;
    runs->places[runs->n++] = place;
    if (!place_request(runs, place)) {
        place_free(runs, place);
        return false;
    }
    place->run = run;
    run->place = place;
    run->began_ms = clock_now_ms();
    run->is_under_way = true;
    return true;
}

bool run_is_connected(const struct run *run)
{
    return run->place->probe.is_connected;
}

void run_stop(struct runs *runs, struct run *run)
{
    run->is_under_way = false;
    if (run->place != NULL && !run->place->probe.is_resolving) {
        place_free(runs, run->place);
    }
}

void run_forget(struct runs *runs, struct run *run)
{
    run_stop(runs, run);
    if (run->place != NULL) {
        run->place->run = NULL;
        run->place = NULL;
    }
}

/* Makes each probe that has waited too long for one address of a host name try the next address. */
static void addresses_advance(struct runs *runs)
{
    bool is_connecting = false;
    for (size_t i = 0; i < runs->n; i++) {
        struct run_place *place = runs->places[i];
        if (place->probe.is_connected || place->probe.attempt.began_ms == 0) {
            continue;
        }
        is_connecting = true;
        if (!place->is_patient && probe_address_skip(&place->probe)) {
            place->has_skipped = true;
        }
    }
    if (!is_connecting) {
        return;
    }
    /* Make libcurl process all transfers. Between two addresses, a transfer of libcurl 7.88 has
     * neither a socket nor a timer, so only this deprecated call continues it. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
    curl_multi_socket_all(runs->transfers, &(int){0});
#pragma GCC diagnostic pop
    runs_work(runs);
}

void runs_turn(struct runs *runs, uint64_t paused_ms)
{
    addresses_advance(runs);
    const uint64_t now_ms = clock_now_ms();
    for (size_t i = runs->n; i-- > 0;) {
        struct run_place *place = runs->places[i];
        if (place_is_wanted(place)) {
            const uint64_t answered_ms = place->probe.answered_ms;
            place->run->began_ms += paused_ms;
            if (now_ms >= place->run->began_ms + place->definition.timeout_ms ||
                (answered_ms != 0 && now_ms >= answered_ms + BODY_MS)) {
                place_report(place, CURLE_OPERATION_TIMEDOUT);
            }
        }
        if (!place_is_wanted(place) && !place->probe.is_resolving) {
            place_free(runs, place);
        }
    }
}

/* ---- Connecting libcurl's sockets and timer to epoll ---- */

/* libcurl's callback to add, change or remove a socket in the epoll set. Errors are ignored: the
 * socket's run then times out. */
static int socket_watch(CURL *, curl_socket_t fd, int what, void *context, void *own)
{
    const struct runs *runs = context;
    struct epoll_event event = {.events = ((what & CURL_POLL_IN) != 0 ? EPOLLIN : 0) |
                                          ((what & CURL_POLL_OUT) != 0 ? EPOLLOUT : 0),
                                .data.fd = fd};
    if (what == CURL_POLL_REMOVE) {
        epoll_ctl(runs->epoll, EPOLL_CTL_DEL, fd, NULL);
    } else if (own != NULL) {
        epoll_ctl(runs->epoll, EPOLL_CTL_MOD, fd, &event);
    } else if (epoll_ctl(runs->epoll, EPOLL_CTL_ADD, fd, &event) == 0) {
        /* Makes `own` non-NULL in later calls for this socket. */
        curl_multi_assign(runs->transfers, fd, context);
    }
    return 0;
}

static int timer_set(CURLM *, long ms, void *context)
{
    ((struct runs *)context)->due_ms = ms < 0 ? UINT64_MAX : clock_now_ms() + (uint64_t)ms;
    return 0;
}

int runs_fd(const struct runs *runs)
{
    return runs->epoll;
}

uint64_t runs_due_ms(const struct runs *runs)
{
    return runs->due_ms;
}

void runs_work(struct runs *runs)
{
    struct epoll_event events[EVENTS_MAX];
    int left;
    const int n = epoll_wait(runs->epoll, events, EVENTS_MAX, 0);
    for (int i = 0; i < n; i++) {
        curl_multi_socket_action(runs->transfers, events[i].data.fd, 0, &left);
    }
    if (clock_now_ms() >= runs->due_ms) {
        /* Set a fallback timer, because libcurl does not set its timer again if it is called
         * slightly early. */
        runs->due_ms = runs->n > 0 ? clock_now_ms() + AGAIN_MS : UINT64_MAX;
        curl_multi_socket_action(runs->transfers, CURL_SOCKET_TIMEOUT, 0, &left);
    }
    for (const CURLMsg *end; (end = curl_multi_info_read(runs->transfers, &left)) != NULL;) {
        size_t i = 0;
        while (runs->places[i]->probe.transfer != end->easy_handle) {
            i++;
        }
        place_transfer_end(runs, runs->places[i], end->data.result);
    }
}

/* ---- Setup and teardown ---- */

void runs_locate(struct runs *runs, const char *raft_address)
{
    (void)address_parse(raft_address, &runs->address);
    networks_own(stpcpy(runs->own, NETWORKS_LOOPBACK ","));
}

const char *runs_host(const struct runs *runs)
{
    return runs->address.host;
}

struct runs *runs_new(const char *networks, size_t places)
{
    struct runs *runs = malloc(sizeof(*runs));
    if (runs == NULL || curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        free(runs);
        return NULL;
    }
    *runs = (struct runs){.networks = networks,
                          .epoll = epoll_create1(EPOLL_CLOEXEC),
                          .transfers = curl_multi_init(),
                          .due_ms = UINT64_MAX,
                          .n_max = places < RUNS_MAX ? places : RUNS_MAX};
    if (runs->epoll < 0 || runs->transfers == NULL) {
        runs_free(runs);
        return NULL;
    }
    curl_multi_setopt(runs->transfers, CURLMOPT_PIPELINING, (long)CURLPIPE_NOTHING);
    curl_multi_setopt(runs->transfers, CURLMOPT_SOCKETFUNCTION, socket_watch);
    curl_multi_setopt(runs->transfers, CURLMOPT_SOCKETDATA, runs);
    curl_multi_setopt(runs->transfers, CURLMOPT_TIMERFUNCTION, timer_set);
    curl_multi_setopt(runs->transfers, CURLMOPT_TIMERDATA, runs);
    return runs;
}

void runs_free(struct runs *runs)
{
    if (runs == NULL) {
        return;
    }
    while (runs->n > 0) {
        place_free(runs, runs->places[runs->n - 1]);
    }
    curl_multi_cleanup(runs->transfers);
    if (runs->epoll >= 0) {
        close(runs->epoll);
    }
    free(runs);
}
