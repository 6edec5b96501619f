/* Records damage of the node's state, in memory and in the file `damaged`. */
#include "node/directory/damage_note.h"

#include "base/file.h"
#include "runtime/crash.h"
#include "runtime/log.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Sets note->finding, the kind of problem, from the file `damaged`. An empty file is the operator's
 * request for a rebuild, because no release of tierkvd writes an empty one. */
static void load_finding(struct damage_note *note)
{
    char reason[DAMAGE_REASON_BYTES];
    const ssize_t n = file_load(AT_FDCWD, note->path, reason, sizeof(reason));
    if (n < 0 && errno == ENOENT) {
        damage_note_set(note, DAMAGE_FINDING_NOTHING, "", "");
    } else if (n == 0) {
        damage_note_set(note, DAMAGE_FINDING_ORDER, "tiers not opened",
                        "an empty file `damaged` says so");
    } else {
        damage_note_set(note, DAMAGE_FINDING_NOTE, "tiers not opened",
                        n > 0 ? reason : "the file `damaged` cannot be read");
    }
}

void damage_note_open(struct damage_note *note, const struct datadir *datadir)
{
    char index_path[sizeof(datadir->live.warm) + sizeof("/data.mdb")];
    assert(datadir->state != 0);
    snprintf(note->path, sizeof(note->path), "%s/%" PRIu64 "/damaged", datadir->state_directory,
             datadir->state);
    snprintf(index_path, sizeof(index_path), "%s/data.mdb", datadir->live.warm);
    crash_watch(index_path, note->path);
    if (note->state != datadir->state) {
        note->state = datadir->state;
        load_finding(note);
    }
}

static void finding_put(struct damage_note *note, enum damage_finding finding, const char *part,
                        const char *reason)
{
    note->part = part;
    snprintf(note->reason, sizeof(note->reason), "%s", reason);
    note->finding = finding;
}

void damage_note_report(struct damage_note *note, enum damage_finding finding, const char *part,
                        const char *reason)
{
    assert(finding != DAMAGE_FINDING_NOTHING);
    pthread_mutex_lock(&note->mutex);
    if (note->finding == DAMAGE_FINDING_NOTHING) {
        finding_put(note, finding, part, reason);
    }
    pthread_mutex_unlock(&note->mutex);
}

void damage_note_set(struct damage_note *note, enum damage_finding finding, const char *part,
                     const char *reason)
{
    pthread_mutex_lock(&note->mutex);
    finding_put(note, finding, part, reason);
    pthread_mutex_unlock(&note->mutex);
}

void damage_note_reason(struct damage_note *note, char *ret_reason, size_t size)
{
    pthread_mutex_lock(&note->mutex);
    snprintf(ret_reason, size, "%s", note->reason);
    pthread_mutex_unlock(&note->mutex);
}

void damage_note_keep(const struct damage_note *note)
{
    assert(note->finding != DAMAGE_FINDING_NOTHING);
    const char *text = *note->reason != '\0' ? note->reason : note->part;
    if (file_replace(note->path, text, strlen(text)) != 0) {
        log_warning("the next start may not know that the state is damaged",
                    LOG_TEXT("file", note->path), LOG_TEXT("reason", strerror(errno)));
    }
}

void damage_note_remove(struct damage_note *note)
{
    if (note->finding != DAMAGE_FINDING_NOTHING) {
        /* It is harmless if the file cannot be removed: the next start then checks the warm tier's
         * index for damage once more. */
        (void)file_unlink(AT_FDCWD, note->path);
        damage_note_set(note, DAMAGE_FINDING_NOTHING, "", "");
    }
}
