/* Owns the node's storage engine (the tiers). Opens it according to the settings, and forwards its
 * events to the program's log and to the replica. */
#ifndef TIERKV_CORE_STORAGE_STORAGE_H
#define TIERKV_CORE_STORAGE_STORAGE_H

#include "cluster/replica/replica.h"
#include "runtime/settings/config.h"
#include "tiers/finding.h"

#include <pthread.h>

/* Paths, sizes and callbacks for the engine that cannot be read directly from the settings. */
struct storage_place {
    const char *warm_path, *cold_path; /* Must stay valid until storage_close() */
    uint64_t hot_bytes, warm_bytes, dirty_bytes_max;
    const struct tiers_rule *placement; /* The placement policy; NULL for the default */
    /* Optional task that needs the cold disk. It is retried in the background until it returns
     * true. */
    bool (*cold_chore)(void *context);
    /* Called, on any thread, when the engine has stopped because of an error. */
    void (*on_stopped)(void *context, enum tiers_finding found, const char *reason);
    void *context;
};

struct cold_watch;

struct storage {
    struct tiers *tiers; /* NULL while the engine is closed */
    struct cold_watch *cold_watch;
    struct storage_place place;

    /* Protects the fields below. The engine's background thread invokes callbacks even before the
     * replica exists, and after it is gone. */
    pthread_mutex_t mutex;
    struct replica *replica; /* Receives the engine's events; may be NULL */
    struct replica_cold_disk cold_disk;
};

/* Opens the engine, on the main thread. Returns which problem, if any, was found; `error_text` then
 * describes it. The engine may be open despite a problem, so always call storage_close(). */
enum tiers_finding storage_open(struct storage *storage, const struct config *config,
                                const struct storage_place *place, char *error_text,
                                size_t error_text_size);
/* Returns the size of the warm tier's memory map if the user has set it, and otherwise 0. The engine
 * is then free to choose a smaller map if address space is short. */
uint64_t storage_map_bytes(const struct config *config);
/* Returns whether the index file is missing or empty, so that storage_open() would create a new
 * one. If so, writes a message to `ret_reason`. */
bool storage_lacks_index(const char *warm_path, char *ret_reason, size_t size);
/* Applies new tier sizes and keep_warm prefixes while the node is serving. Uses only the sizes in
 * `place`. Call it on the main thread. Returns 0, or -1 with a message in `error_text`; nothing has
 * changed then. */
int storage_resize(struct storage *storage, const struct config *config,
                   const struct storage_place *place, char *error_text, size_t error_text_size);
/* Sets the replica that is told which log index is durable, and when the engine accepts writes. The
 * current state is reported at once, so earlier events are not missed. Call it with NULL before the
 * replica stops. */
void storage_lead_to(struct storage *storage, struct replica *replica);
/* From `after_ms` after this call on, a hanging cold disk makes the process exit. Call this before
 * the node closes its components, which wait for that disk. */
void storage_closing(struct storage *storage, uint64_t after_ms);
/* Closes the engine if it is open. Returns the result of tiers_close. */
int storage_close(struct storage *storage);

#endif
