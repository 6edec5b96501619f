/* Remembers that the live state is damaged, from the finding until the rebuild (cluster/replica/rebuild.h).
 *
 * A start does not check a large index. So the reason also goes to the file DIR/state/N/damaged, which vanishes with
 * its state. Main thread, unless marked otherwise. */
#ifndef TIERKV_NODE_DAMAGE_NOTE_H
#define TIERKV_NODE_DAMAGE_NOTE_H

#include "node/datadir.h"

#include <limits.h>
#include <stdatomic.h>

/* Begins as zeros, and lasts as long as the process. */
struct damage_note {
    uint64_t state; /* Of the data directory */
    char path[PATH_MAX];
    bool is_kept; /* The state is to be rebuilt, even if the file could not be written */
    atomic_bool is_begun, is_found; /* Others may read the rest once it is found */
    const char *part;
    char reason[512];
};

/* Before the engine opens. Forgets what was found in this run, unless it is kept. Returns whether the live state is
 * to be rebuilt; `reason` then says why. From now on a crash within the index writes the file, too. */
bool damage_note_open(struct damage_note *note, const struct datadir *datadir);
/* Any thread. Only the first finding counts. `part` is borrowed for ever. */
void damage_note_found(struct damage_note *note, const char *part, const char *reason);
/* After a finding: the next start rebuilds the state. */
void damage_note_keep(struct damage_note *note);
/* A node without other members has done what it can. */
void damage_note_remove(struct damage_note *note);

#endif
