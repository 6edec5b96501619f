/* Holds the finding about the live state, while the node closes and opens again.
 *
 * A start does not check a large index. So the reason also goes to the file DIR/state/N/damaged, which vanishes with
 * its state. To the next process that file is a reason to check, and no proof. Main thread, unless marked otherwise. */
#ifndef TIERKV_NODE_DAMAGE_NOTE_H
#define TIERKV_NODE_DAMAGE_NOTE_H

#include "node/damage_policy.h"
#include "node/datadir.h"

#include <limits.h>
#include <pthread.h>

#define DAMAGE_REASON_BYTES 2048

/* Begins as zeros, but for the mutex, and lasts as long as the process. */
struct damage_note {
    uint64_t state; /* Of the data directory. 0: the next damage_note_open reads the file */
    char path[PATH_MAX];
    pthread_mutex_t mutex;
    _Atomic enum damage_finding
        finding;      /* While there is one, only the main thread changes the rest */
    const char *part; /* Who has met it */
    char reason[DAMAGE_REASON_BYTES];
};

/* Before the engine opens. If the live state is another one than before, the finding becomes what its file says. From now
 * on a crash within the index writes the file, too. */
void damage_note_open(struct damage_note *note, const struct datadir *datadir);
/* Any thread. Only the first finding counts. `part` is borrowed for ever. */
void damage_note_report(struct damage_note *note, enum damage_finding finding, const char *part,
                        const char *reason);
/* Replaces the finding. */
void damage_note_set(struct damage_note *note, enum damage_finding finding, const char *part,
                     const char *reason);
/* Any thread. */
void damage_note_reason(struct damage_note *note, char *ret_reason, size_t size);
/* Writes the file. There must be a finding. */
void damage_note_keep(const struct damage_note *note);
/* Forgets the finding, and removes the file. */
void damage_note_remove(struct damage_note *note);

#endif
