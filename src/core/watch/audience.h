/* Who watches which keys on this node, and which revision each has been sent. Any thread.
 *
 * A watcher takes a seat when it begins. A delivery then costs one store. The seat of a long poll stays for a
 * minute after its end, and the same client's next poll takes it again, on whichever loop. Such vacant seats have
 * AUDIENCE_VACANT_BYTES_MAX together; beyond that, older ones go early. */
#ifndef TIERKV_CORE_WATCH_AUDIENCE_H
#define TIERKV_CORE_WATCH_AUDIENCE_H

#include "core/watch/ranges.h"
#include "runtime/source.h"

#define AUDIENCE_VACANT_MS        60000
#define AUDIENCE_VACANT_BYTES_MAX (2u << 20)
/* Of a client's name. The rest is cut off. */
#define AUDIENCE_CLIENT_BYTES_MAX 64
/* For a copy of the name, with its NUL. One more byte shows whether the limit cuts a character. */
#define AUDIENCE_CLIENT_ROOM (AUDIENCE_CLIENT_BYTES_MAX + 2)

enum audience_api { AUDIENCE_NATIVE, AUDIENCE_ETCD, AUDIENCE_CONSUL };

#define AUDIENCE_HOST_BYTES_MAX    64
#define AUDIENCE_FAILURE_BYTES_MAX 120
#define AUDIENCE_WORD_BYTES_MAX    16

/* What `tierkv sync`, `render` or `exec` says about itself. The texts are UTF-8. */
struct delivery_report {
    const char *command; /* A static string */
    uint64_t
        run; /* The same in all reports of one process. A later one replaces the earlier; 0: unknown */
    uint64_t serial;                /* Grows with each change within a run */
    uint64_t read, applied, failed; /* Revisions */
    uint64_t failed_ms;             /* Unix time, by the clock of its host */
    char host[AUDIENCE_HOST_BYTES_MAX + 1];
    char failure[AUDIENCE_FAILURE_BYTES_MAX + 1]; /* Empty: there was none */
    bool is_last;                                 /* The process ends: see audience_visit_left() */
    bool is_unaffected;                           /* Its candidate has not changed its output */
    bool in_rollouts; /* It takes part in them. Each of the next four may be empty */
    char candidate[AUDIENCE_WORD_BYTES_MAX + 1], rejected[AUDIENCE_WORD_BYTES_MAX + 1],
        previewed[AUDIENCE_WORD_BYTES_MAX + 1], health[AUDIENCE_WORD_BYTES_MAX + 1];
    uint64_t failed_checks, healthy_ms, hidden; /* With the previewed candidate */
    uint64_t
        busy_ms; /* Not 0: this is no poll, but says that it has been applying a change for so long */
};

struct spectator {
    const char *client, *user; /* Empty: it has none */
    struct source source;
    enum audience_api api;
    bool polls;
    struct range_keys keys;
    const struct delivery_report *delivery; /* May be NULL */
    uint64_t left_ms; /* Only in a visit: when its last poll ended. 0: it is waiting */
    bool is_woken;    /* The same: that poll has brought it a change */
};

struct audience *audience_new(void); /* NULL: out of memory */
/* When all have left. May be NULL. */
void audience_free(struct audience *audience);

/* Copies the spectator, which knows this revision. NULL: out of memory; the functions of seats accept that. */
struct seat *audience_enter(struct audience *audience, const struct spectator *spectator,
                            uint64_t revision);
/* It has been sent all changes of its keys up to this revision. */
void seat_sent(struct seat *seat, uint64_t revision);
/* Its poll ends with a change. */
void seat_wake(struct seat *seat);
/* The watch ends now. 0: not even a long poll stays listed. */
void audience_leave(struct audience *audience, struct seat *seat, uint64_t now_ms);
/* The process of this user and report has ended. None of its polls is listed any more, not even one that comes late. */
void audience_dismiss(struct audience *audience, const char *user,
                      const struct delivery_report *delivery);
/* Frees the seats that have been vacant for too long. About once a second. */
void audience_sweep(struct audience *audience, uint64_t now_ms);

/* Calls `visit` for all who watch one of the keys, while it holds a lock. */
void audience_visit(struct audience *audience, const struct range_keys *keys,
                    void (*visit)(void *context, const struct spectator *, uint64_t revision),
                    void *context);
/* The same for the last reports of processes that have ended in order. They stay as long as vacant seats. */
void audience_visit_left(struct audience *audience, const struct range_keys *keys,
                         void (*visit)(void *context, const struct spectator *, uint64_t revision),
                         void *context);

#endif
