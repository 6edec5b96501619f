/* Writes to ZooKeeper without a pause, and reports rate and latencies like compare/write_load.c.
 * bench/server measures it beside TierKV.
 *
 * Happy path: each session creates its share of the keys, unless an earlier run has left them. Then
 * it puts random values into random ones. A call begins when another one of its session ends. Once
 * all sessions have their keys, the warm-up and the measurement begin.
 *
 * The program exits with 1 after any error, since a part of the load would then be missing. The
 * client library runs completions on one thread for each session, which owns the session's data.
 * The main thread waits, and reads this data at the end.
 */
#include "compare/writes.h"
#include "tierbench/base/clock.h"
#include "tierbench/base/latency.h"
#include "tierbench/base/options.h"

#include <zookeeper/zookeeper.h>

#include <inttypes.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#define SESSIONS_MAX       64
#define CALLS_MAX          4096
#define VALUE_MAX          65536
#define SESSION_TIMEOUT_MS 30000
#define KEY_PATH_BYTES     (1 + WRITES_KEY_BYTES)
#define POLL_NS            1000000
#define CREATE_NS_MAX      (300 * NS_PER_SECOND)
#define END_NS_MAX         (30 * NS_PER_SECOND) /* For unfinished calls at the end */

#define ZOOKEEPER_LOAD_OPTIONS(X)                                                                  \
    X(text, endpoints, "", 0, 0, "HOST:PORT,… of the servers; each session takes one of them")     \
    X(count, sessions, "8", 1, SESSIONS_MAX, "sessions")                                           \
    X(count, in_flight, "64", 1, CALLS_MAX, "writes under way, over all sessions")                 \
    X(real, seconds, "5", 0.1, 1e6, "length of the measurement")                                   \
    X(real, warmup, "0.5", 0, 1e6, "seconds before it")                                            \
    X(count, keys, "100000", 1, 9999999999, "keys that are written to")                            \
    X(count, value_bytes, "256", 1, VALUE_MAX, "size of a value")

struct zookeeper_load_options {
#define X(type, name, text_default, least, most, help) OPTION_FIELD_##type(name)
    ZOOKEEPER_LOAD_OPTIONS(X)
#undef X
};

static const struct option_entry option_entries[] = {
#define X(type, name, text_default, least, most, help)                                             \
    {OPTION_##type, #name, offsetof(struct zookeeper_load_options, name), text_default, least,     \
     most,          help},
    ZOOKEEPER_LOAD_OPTIONS(X)
#undef X
};

struct call {
    struct session *session;
    uint64_t began_ns;
};

struct session {
    struct load *load;
    zhandle_t *handle;
    struct call *calls;
    size_t n_calls, n_under_way;
    bool begun;
    uint64_t first_key; /* Its keys are this one and every n-th after it, for n sessions */
    uint64_t n_keys, n_created;
    uint64_t random;
    struct latency latency;
    uint64_t last_ns; /* Last acknowledgement */
    unsigned char value[VALUE_MAX];
};

struct load {
    struct zookeeper_load_options options;
    struct session *sessions;
    struct call calls[CALLS_MAX];
    atomic_size_t n_with_keys; /* Sessions that have sent all their creations */
    atomic_size_t n_ended;     /* Sessions without a call under way */
    atomic_bool measures;
    atomic_bool ends;
    atomic_int error; /* The first one; ZOK: none */
};

static void on_created(int error, const char *path, const void *owner);
static void on_set(int error, const struct Stat *stat, const void *owner);

static void key_path(const struct session *session, uint64_t number, char path[KEY_PATH_BYTES])
{
    snprintf(path, KEY_PATH_BYTES, "/" WRITES_KEY_FORMAT,
             session->first_key + number * session->load->options.sessions);
}

/* Creates the session's next key, or writes to one that it has created. */
static int send_write(struct session *session, struct call *call)
{
    const struct zookeeper_load_options *options = &session->load->options;
    bool creates = session->n_created < session->n_keys;
    uint64_t number =
        creates ? session->n_created++ : writes_random(&session->random) % session->n_keys;
    char path[KEY_PATH_BYTES];
    const char *value = (const char *)session->value;

    key_path(session, number, path);
    writes_value(&session->random, session->value, options->value_bytes);
    call->began_ns = clock_now_ns();
    /* The library copies the value. */
    if (!creates) {
        return zoo_aset(session->handle, path, value, (int)options->value_bytes, -1, on_set, call);
    }
    if (session->n_created == session->n_keys) {
        atomic_fetch_add(&session->load->n_with_keys, 1);
    }
    return zoo_acreate(session->handle, path, value, (int)options->value_bytes,
                       &ZOO_OPEN_ACL_UNSAFE, 0, on_created, call);
}

static void load_fail(struct load *load, int error)
{
    int none = ZOK;

    atomic_compare_exchange_strong(&load->error, &none, error);
    atomic_store(&load->ends, true);
}

static void call_begin(struct session *session, struct call *call)
{
    struct load *load = session->load;

    if (!atomic_load(&load->ends)) {
        int error = send_write(session, call);
        if (error == ZOK) {
            return;
        }
        load_fail(load, error);
    }
    if (--session->n_under_way == 0) {
        atomic_fetch_add(&load->n_ended, 1);
    }
}

static void call_end(struct call *call, int error)
{
    struct session *session = call->session;
    struct load *load = session->load;

    if (error != ZOK) {
        load_fail(load, error);
    } else if (atomic_load(&load->measures)) {
        session->last_ns = clock_now_ns();
        latency_add(&session->latency, session->last_ns - call->began_ns);
    }
    call_begin(session, call);
}

/* The library hands back as const what it got as an owner. */
static void *mutable(const void *owner)
{
    return (void *)(uintptr_t)owner;
}

static void on_created(int error, const char *path, const void *owner)
{
    (void)path;
    /* An earlier run was interrupted. */
    call_end(mutable(owner), error == ZNODEEXISTS ? ZOK : error);
}

static void on_set(int error, const struct Stat *stat, const void *owner)
{
    (void)stat;
    call_end(mutable(owner), error);
}

static void on_last_key(int error, const struct Stat *stat, const void *owner)
{
    struct session *session = mutable(owner);

    (void)stat;
    if (error == ZOK) {
        session->n_created = session->n_keys;
        atomic_fetch_add(&session->load->n_with_keys, 1);
    } else if (error != ZNONODE) {
        load_fail(session->load, error);
    }
    session->n_under_way = session->n_calls;
    for (size_t i = 0; i < session->n_calls; i++) {
        call_begin(session, &session->calls[i]);
    }
}

/* The session begins here and not on the main thread, since its completions run on this one. */
static void on_event(zhandle_t *handle, int type, int state, const char *path, void *owner)
{
    struct session *session = owner;
    char last_key[KEY_PATH_BYTES];

    (void)path;
    if (type != ZOO_SESSION_EVENT || state != ZOO_CONNECTED_STATE || session->begun) {
        return;
    }
    session->begun = true;
    session->handle = handle;
    key_path(session, session->n_keys - 1, last_key);
    int error = zoo_aexists(handle, last_key, 0, on_last_key, session);
    if (error != ZOK) {
        load_fail(session->load, error);
    }
}

static void sleep_ns(uint64_t duration_ns)
{
    struct timespec duration = {.tv_sec = (time_t)(duration_ns / NS_PER_SECOND),
                                .tv_nsec = (long)(duration_ns % NS_PER_SECOND)};

    nanosleep(&duration, NULL);
}

/* Waits until all sessions are counted. Returns false after an error, or if it takes too long. */
static bool wait_for_all(struct load *load, atomic_size_t *count, uint64_t limit_ns)
{
    uint64_t end_ns = clock_now_ns() + limit_ns;

    while (atomic_load(count) < load->options.sessions) {
        if (atomic_load(&load->error) != ZOK || clock_now_ns() > end_ns) {
            return false;
        }
        sleep_ns(POLL_NS);
    }
    return atomic_load(&load->error) == ZOK;
}

static bool sessions_open(struct load *load, zhandle_t **handles)
{
    const struct zookeeper_load_options *options = &load->options;
    size_t n_given = 0;

    for (size_t i = 0; i < options->sessions; i++) {
        struct session *session = &load->sessions[i];
        session->load = load;
        session->calls = &load->calls[n_given];
        session->n_calls = (options->in_flight + i) / options->sessions;
        n_given += session->n_calls;
        session->first_key = i;
        session->n_keys = (options->keys + options->sessions - 1 - i) / options->sessions;
        session->random = WRITES_RANDOM + i;
        for (size_t j = 0; j < session->n_calls; j++) {
            session->calls[j].session = session;
        }
        handles[i] =
            zookeeper_init(options->endpoints, on_event, SESSION_TIMEOUT_MS, NULL, session, 0);
        if (handles[i] == NULL) {
            return false;
        }
        /* Or the client looks up its servers' names for each message, which costs half its time. */
        zoo_set_servers_resolution_delay(handles[i], -1);
    }
    return true;
}

/* Returns the time from the begin of the measurement to the last acknowledgement; 0: it failed. */
static uint64_t measure_writes(struct load *load)
{
    const struct zookeeper_load_options *options = &load->options;
    uint64_t last_ns = 0;

    if (!wait_for_all(load, &load->n_with_keys, CREATE_NS_MAX)) {
        return 0;
    }
    sleep_ns((uint64_t)(options->warmup * (double)NS_PER_SECOND));
    uint64_t measured_ns = clock_now_ns();
    atomic_store(&load->measures, true);
    sleep_ns((uint64_t)(options->seconds * (double)NS_PER_SECOND));
    atomic_store(&load->ends, true);
    if (!wait_for_all(load, &load->n_ended, END_NS_MAX)) {
        return 0;
    }
    for (size_t i = 0; i < options->sessions; i++) {
        last_ns = load->sessions[i].last_ns > last_ns ? load->sessions[i].last_ns : last_ns;
    }
    return last_ns > measured_ns ? last_ns - measured_ns : 0;
}

int main(int argc, char **argv)
{
    static const struct option_table table = {
        .usage = "usage: zookeeper_load --endpoints HOST:PORT[,…] [OPTION]…\n"
                 "Writes random values to ZooKeeper without a break; tells rate and latencies.\n",
        .entries = option_entries,
        .n = sizeof(option_entries) / sizeof(option_entries[0])};
    static struct load load;
    static struct latency latency;
    zhandle_t *handles[SESSIONS_MAX] = {0};
    int rv = options_parse(&table, &load.options, argc, argv, NULL);

    if (rv != 0) {
        return rv > 0 ? 0 : 2;
    }
    if (load.options.endpoints[0] == '\0' || load.options.in_flight < load.options.sessions ||
        load.options.keys < load.options.sessions) {
        fprintf(stderr, "zookeeper_load: it needs --endpoints, and a write under way and a key for "
                        "each session\n");
        return 2;
    }
    load.sessions = calloc(load.options.sessions, sizeof(*load.sessions));
    if (load.sessions == NULL) {
        fprintf(stderr, "zookeeper_load: out of memory\n");
        return 1;
    }
    zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
    uint64_t duration_ns = sessions_open(&load, handles) ? measure_writes(&load) : 0;
    /* Unfinished calls then end with an error and begin no new ones. */
    atomic_store(&load.ends, true);
    for (size_t i = 0; i < load.options.sessions; i++) {
        if (handles[i] != NULL) {
            zookeeper_close(handles[i]);
        }
        latency_merge(&latency, &load.sessions[i].latency);
    }
    if (duration_ns > 0) {
        writes_report(&latency, duration_ns);
    } else {
        int error = atomic_load(&load.error);
        fprintf(stderr, "zookeeper_load: not every write was acknowledged: %s\n",
                error != ZOK ? zerror(error) : "no answer");
    }
    free(load.sessions);
    return duration_ns > 0 && fflush(stdout) == 0 ? 0 : 1;
}
