/* See damage_note.h. */
#include "node/damage_note.h"

#include "base/file.h"
#include "runtime/crash.h"
#include "runtime/log.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

bool damage_note_open(struct damage_note *note, const struct datadir *datadir)
{
    char index_path[PATH_MAX];
    note->is_kept = note->is_kept && note->state == datadir->state;
    note->state = datadir->state;
    note->is_begun = note->is_found = false;
    snprintf(note->path, sizeof(note->path), "%s/%" PRIu64 "/damaged", datadir->state_directory,
             datadir->state);
    snprintf(index_path, sizeof(index_path), "%s/data.mdb", datadir->warm_path);
    crash_watch(index_path, note->path);
    return note->is_kept ||
           file_load(AT_FDCWD, note->path, note->reason, sizeof(note->reason)) >= 0;
}

void damage_note_found(struct damage_note *note, const char *part, const char *reason)
{
    if (!atomic_exchange(&note->is_begun, true)) {
        note->part = part;
        snprintf(note->reason, sizeof(note->reason), "%s", reason);
        note->is_found = true;
    }
}

void damage_note_keep(struct damage_note *note)
{
    if (!note->is_kept && file_replace(note->path, note->reason, strlen(note->reason)) != 0) {
        log_warning("the next start may not know that the state is damaged",
                    LOG_TEXT("file", note->path), LOG_TEXT("reason", strerror(errno)));
    }
    note->is_kept = true;
}

void damage_note_remove(struct damage_note *note)
{
    /* If it stays, the next start checks the index again. */
    (void)file_unlink(AT_FDCWD, note->path);
    note->is_kept = false;
}
