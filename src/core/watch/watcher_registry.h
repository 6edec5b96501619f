/* A registry of who watches which keys on this node, and up to which revision each watcher has been
 * sent changes. The functions are thread-safe.
 *
 * A watcher gets an entry (a "seat") when it starts. Recording each delivery then costs one atomic
 * store. When a long poll ends, its seat stays listed as "vacant" for a minute. The same client's
 * next poll replaces it, on any event loop. If the vacant seats exceed
 * WATCHER_REGISTRY_VACANT_BYTES_MAX in total, older ones are dropped early.
 */
#ifndef TIERKV_CORE_WATCH_WATCHER_REGISTRY_H
#define TIERKV_CORE_WATCH_WATCHER_REGISTRY_H

#include "core/watch/range_set.h"
#include "runtime/source.h"

#define WATCHER_REGISTRY_VACANT_MS        60000
#define WATCHER_REGISTRY_VACANT_BYTES_MAX (2u << 20)
/* Longest client name that is stored. Longer names are truncated. */
#define WATCHER_REGISTRY_CLIENT_BYTES_MAX 64
/* Buffer size for a copy of the client's name. It includes the NUL, and one extra byte that shows
 * whether the limit would split a UTF-8 character. */
#define WATCHER_REGISTRY_CLIENT_BUFFER_BYTES (WATCHER_REGISTRY_CLIENT_BYTES_MAX + 2)

enum watcher_registry_api {
    WATCHER_REGISTRY_NATIVE,
    WATCHER_REGISTRY_ETCD,
    WATCHER_REGISTRY_CONSUL
};

#define WATCHER_REGISTRY_HOST_BYTES_MAX    64
#define WATCHER_REGISTRY_FAILURE_BYTES_MAX 120
#define WATCHER_REGISTRY_WORD_BYTES_MAX    16

/* The status that a `tierkv sync`, `render` or `exec` process reports with its polls. The strings
 * are UTF-8. Some fields concern a rollout, in which new values (the "candidate") are tried on some
 * hosts before all hosts get them. */
struct watcher_delivery_report {
    const char *command; /* The command's name, as a static string */
    /* Identifies the process; 0 if unknown. A report replaces an earlier report with the same
     * `run`. */
    uint64_t run;
    uint64_t serial;                /* Increases whenever the process's report changes */
    uint64_t read, applied, failed; /* Last revisions read, applied, and failed to apply */
    uint64_t failed_ms;             /* Unix time of the failure, by the reporting host's clock */
    char host[WATCHER_REGISTRY_HOST_BYTES_MAX + 1];
    char failure[WATCHER_REGISTRY_FAILURE_BYTES_MAX +
                 1]; /* Error message; empty if nothing has failed */
    /* This is the final report of an exiting process. Only watcher_registry_visit_left() lists such
     * reports. */
    bool is_last;
    bool is_unaffected; /* The rollout's candidate values have not changed this process's output. */
    /* The process takes part in rollouts. Each of the next four strings may be empty. */
    bool in_rollouts;
    char candidate[WATCHER_REGISTRY_WORD_BYTES_MAX + 1],
        rejected[WATCHER_REGISTRY_WORD_BYTES_MAX + 1],
        previewed[WATCHER_REGISTRY_WORD_BYTES_MAX + 1], health[WATCHER_REGISTRY_WORD_BYTES_MAX + 1];
    /* Results of trying the candidate values that `previewed` names. `failed_checks` counts the
     * failed health checks, and `healthy_ms` is how long the checks have been passing. In `hidden`,
     * bit i % 32 is set if change number i of the rollout does not affect the process's output. */
    uint64_t failed_checks, healthy_ms, hidden;
    /* If not 0, the process is not waiting for changes. It has been busy applying a change for this
     * many milliseconds. */
    uint64_t busy_ms;
};

struct watcher_description {
    const char *client, *user; /* Names of the client and the user; empty if absent */
    struct source source;
    enum watcher_registry_api api;
    bool polls;
    struct range_keys keys;
    const struct watcher_delivery_report *delivery; /* The client's status report; may be NULL */
    /* Set only for `visit` callbacks: when the last poll ended, or 0 if it is still waiting. */
    uint64_t left_ms;
    bool is_woken; /* Set only for `visit` callbacks: the last poll returned a change. */
    /* If not NULL, only these parts of `keys` are watched. They are borrowed until the watcher
     * leaves, so its seat never becomes vacant. */
    const struct range_set *parts;
};

struct watcher_registry *watcher_registry_new(void); /* Returns NULL if out of memory */
/* Frees the registry, which may be NULL. All watchers must have left. */
void watcher_registry_free(struct watcher_registry *registry);

/* Registers a watcher that has seen everything up to `revision`. Copies *description. Returns NULL
 * if out of memory; all functions that take a seat accept NULL. */
struct seat *watcher_registry_enter(struct watcher_registry *registry,
                                    const struct watcher_description *description,
                                    uint64_t revision);
/* Records that the watcher has been sent all changes of its keys up to `revision`. */
void watcher_seat_sent(struct seat *seat, uint64_t revision);
/* Records that the watcher's poll is ending because a key has changed. */
void watcher_seat_wake(struct seat *seat);
/* Unregisters a watcher. A long poll stays listed as vacant, unless `now_ms` is 0. */
void watcher_registry_leave(struct watcher_registry *registry, struct seat *seat, uint64_t now_ms);
/* Records that the process identified by `user` and `delivery` has exited. Its polls are no longer
 * listed, including any that arrive late. */
void watcher_registry_dismiss(struct watcher_registry *registry, const char *user,
                              const struct watcher_delivery_report *delivery);
/* Frees the seats that have been vacant for too long. Call it about once a second. */
void watcher_registry_sweep(struct watcher_registry *registry, uint64_t now_ms);

/* Calls `visit` for each watcher whose range overlaps `keys`. A mutex is held during the callback.
 */
void watcher_registry_visit(struct watcher_registry *registry, const struct range_keys *keys,
                            void (*visit)(void *context, const struct watcher_description *,
                                          uint64_t revision),
                            void *context);
/* Like watcher_registry_visit(), for processes that are gone. The final report of a clean exit
 * (`is_last`) is kept for a minute. A vacant seat that has a candidate comes here for a day. */
void watcher_registry_visit_left(struct watcher_registry *registry, const struct range_keys *keys,
                                 void (*visit)(void *context, const struct watcher_description *,
                                               uint64_t revision),
                                 void *context);

#endif
