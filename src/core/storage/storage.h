/* The node's engine: opened by the settings. Its events go to the program's log and to the
 * replica. */
#ifndef TIERKV_CORE_STORAGE_STORAGE_H
#define TIERKV_CORE_STORAGE_STORAGE_H

#include "cluster/replica/replica.h"
#include "runtime/settings/config.h"
#include "tiers/finding.h"

#include <pthread.h>

/* Values that do not come from the settings alone. */
struct storage_place {
    const char *warm_path, *cold_path; /* Valid until storage_close */
    uint64_t hot_bytes, warm_bytes, dirty_bytes_max;
    const struct tiers_rule *placement; /* NULL: the default policy */
    bool (*cold_chore)(void *context);  /* See cold_watch_options.chore */
    /* Any thread. The engine has stopped. */
    void (*on_stopped)(void *context, enum tiers_finding found, const char *reason);
    void *context;
};

struct cold_watch;

struct storage {
    struct tiers *tiers; /* NULL: not open */
    struct cold_watch *cold_watch;
    struct storage_place place;

    /* The engine calls back on the mover thread, even before the replica exists and after it has
     * gone. */
    pthread_mutex_t mutex;
    struct replica *replica; /* NULL: there is no replica to tell */
    struct replica_cold_disk cold_disk;
};

/* Main thread. error_text describes a finding. The engine may be open in spite of one: call storage_close in any case. */
enum tiers_finding storage_open(struct storage *storage, const struct config *config,
                                const struct storage_place *place, char *error_text,
                                size_t error_text_size);
/* Whether the index is missing or empty, so that storage_open would make a new one. If so, ret_reason says it. */
bool storage_lacks_index(const char *warm_path, char *ret_reason, size_t size);
/* Applies the sizes of the tiers and keep_warm while the node serves. Of `place` it reads the sizes.
 * Main thread. 0, or -1: nothing has changed, and error_text says why. */
int storage_resize(struct storage *storage, const struct config *config,
                   const struct storage_place *place, char *error_text, size_t error_text_size);
/* From now on the replica learns what is durable, and when the engine accepts writes. This includes
 * events that it has missed. NULL: nobody is told. Call it with NULL before the replica stops. */
void storage_lead_to(struct storage *storage, struct replica *replica);
/* Call it before the node closes its parts. They wait for the cold disk: if that hangs after `after_ms`,
 * the process ends. */
void storage_closing(struct storage *storage, uint64_t after_ms);
/* Closes the engine if it is open. Returns the result of tiers_close. */
int storage_close(struct storage *storage);

#endif
