/* Remembers which problem (the *finding*) the node's current state has, while the node closes and
 * opens again.
 *
 * A normal start does not check a large index, and could miss the damage. So the reason is also
 * written to the file DIR/state/N/damaged, which is deleted together with state N. The next process
 * takes that file as a reason to check the index, not as proof of damage.
 *
 * Main thread only, unless a function says otherwise.
 */
#ifndef TIERKV_NODE_DIRECTORY_DAMAGE_NOTE_H
#define TIERKV_NODE_DIRECTORY_DAMAGE_NOTE_H

#include "node/damage_policy.h"
#include "node/directory/datadir.h"

#include <limits.h>
#include <pthread.h>

#define DAMAGE_REASON_BYTES 2048

/* A finding and its description. Zero the struct and initialise the mutex before use. The note
 * lives as long as the process. */
struct damage_note {
    /* The number N of the state in the data directory. If 0, the next damage_note_open reads the
     * file. */
    uint64_t state;
    char path[PATH_MAX];
    pthread_mutex_t mutex;
    /* The problem that was found. While a finding is set, only the main thread changes the other
     * fields. */
    _Atomic enum damage_finding finding;
    const char *part; /* The step that failed, as a log message such as "tiers not opened" */
    char reason[DAMAGE_REASON_BYTES];
};

/* Attaches the note to the current state of `datadir`; call this before the storage engine opens.
 * If that state is not the same as at the last call, loads the finding from the state's file
 * `damaged`. From now on, that file is also written if the process crashes while it accesses the
 * warm tier's index. */
void damage_note_open(struct damage_note *note, const struct datadir *datadir);
/* Records a finding, unless the note already has one. `part` is not copied, and must stay valid
 * forever. Any thread may call this. */
void damage_note_report(struct damage_note *note, enum damage_finding finding, const char *part,
                        const char *reason);
/* Replaces the finding. */
void damage_note_set(struct damage_note *note, enum damage_finding finding, const char *part,
                     const char *reason);
/* Copies the description of the finding to ret_reason. Any thread may call this. */
void damage_note_reason(struct damage_note *note, char *ret_reason, size_t size);
/* Writes the reason to the file `damaged`, for the next process. The note must have a finding. */
void damage_note_keep(const struct damage_note *note);
/* Forgets the finding, and removes the file `damaged`. */
void damage_note_remove(struct damage_note *note);

#endif
