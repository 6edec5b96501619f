/* See erasing.h. */
#include "cluster/history/erasing.h"

#include "base/clock.h"
#include "cluster/history/notes.h"
#include "runtime/log.h"

#include <errno.h>

/* A volume, and whose it is. */
struct suspect {
    struct past *past;
    struct archive *archive;
    size_t volume;
};

int erasing_open(struct erasing *erasing, const struct past *present)
{
    return note_read(present->archive.options.directory, NOTE_ERASED, 0, &erasing->done);
}

static int done_note(struct erasing *erasing, const struct past *present, uint64_t serial)
{
    const int error = note_write(present->archive.options.directory, NOTE_ERASED, serial);
    erasing->done = error == 0 ? serial : erasing->done;
    erasures_drop(&erasing->waiting, erasing->done);
    return error;
}

int erasing_restart(struct erasing *erasing, const struct past *present)
{
    return erasing->done > erasing->waiting.serial
               ? done_note(erasing, present, erasing->waiting.serial)
               : 0;
}

/* The last serial up to which the archive has the entries before each erasure. */
static uint64_t reached(const struct erasing *erasing, const struct past *present)
{
    const struct erasures *waiting = &erasing->waiting;
    const struct history_place *place = &present->archive.writer.place;
    const bool has_all = waiting->all_revision <= place->revision;
    uint64_t serial = erasing->done;
    for (const struct erasure *each = waiting->first; each != NULL; each = each->next) {
        if (each->revision > place->revision || each->index > place->index ||
            (!has_all && each->serial > waiting->all_serial)) {
            return serial;
        }
        serial = each->serial;
    }
    return has_all && waiting->all_serial > serial ? waiting->all_serial : serial;
}

bool erasing_is_due(struct erasing *erasing, const struct past *present)
{
    erasures_drop(&erasing->waiting, erasing->done);
    return reached(erasing, present) > erasing->done;
}

/* Marks all volumes, or else finds the next one. False: all are clean. */
static bool volumes_visit(struct past *present, bool marks, struct suspect *ret_suspect)
{
    bool is_found = false;
    for (struct past *past = present; past != NULL; past = past->older) {
        for (enum history_part part = 0; part < HISTORY_PARTS; part++) {
            struct archive *archive = past_part(past, part);
            for (size_t i = 0; archive != NULL && i <= archive->n_volumes; i++) {
                struct volume *volume = archive_volume(archive, i);
                volume->sweep = marks ? VOLUME_SUSPECT : volume->sweep;
                if (volume->sweep == VOLUME_SWEEPING ||
                    (volume->sweep == VOLUME_SUSPECT && !is_found)) {
                    *ret_suspect = (struct suspect){past, archive, i};
                    is_found = true;
                }
            }
        }
    }
    return is_found;
}

/* An erasure of all keys takes more than the cluster has erased, so the pasts must admit that. */
static int pass_begin(struct erasing *erasing, struct past *present)
{
    int error = 0;
    erasing->pass = reached(erasing, present);
    for (struct past *past = present; past != NULL && error == 0; past = past->older) {
        const uint64_t all = erasing->waiting.all_revision, end = past_end(past);
        error = past_sync(past);
        error = error == 0 ? past_lack(past, all < end ? all : end) : error;
    }
    (void)volumes_visit(present, true, &(struct suspect){0});
    present->is_marked = true;
    return error;
}

static int damage_remove(struct suspect suspect)
{
    struct archive *archive = suspect.archive;
    const struct history_place place = archive->writer.place;
    const size_t n = suspect.volume + 1;
    log_warning("the history gives up old versions to carry out an erasure: a file is damaged",
                LOG_TEXT("directory", archive->options.directory));
    const int error = n > archive->n_volumes ? archive_restart(archive, &place)
                                             : archive_remove_oldest(archive, n);
    return error == 0 ? past_lack(suspect.past, past_end(suspect.past)) : error;
}

int erasing_step(struct erasing *erasing, struct past *present, uint64_t until_ms)
{
    struct suspect suspect;
    int error = present->is_marked ? 0 : pass_begin(erasing, present);
    while (error == 0 && volumes_visit(present, false, &suspect)) {
        error = sweep_step(&erasing->sweep, present, suspect.archive,
                           suspect.archive != &suspect.past->archive, suspect.volume, until_ms);
        if (error == -ENOSPC || error == -EBADMSG) {
            return error == -ENOSPC ? ERASING_NO_ROOM : damage_remove(suspect);
        }
        if (clock_now_ms() >= until_ms) {
            return error;
        }
    }
    sweep_close(&erasing->sweep);
    present->is_marked = false;
    /* A start must not bring entries from before the erasure again. */
    error = error == 0 ? archive_sync(&present->archive) : error;
    return error == 0 ? done_note(erasing, present, erasing->pass) : error;
}
