/* One step of each background job: copies, erasures and the scrubber. turns.c decides when. The history's thread. */
#include "base/clock.h"
#include "base/number.h"
#include "cluster/history/eras.h"
#include "cluster/history/history_private.h"
#include "cluster/history/notes.h"
#include "runtime/log.h"

#include <errno.h>

/* An erasure works for so long, and then rests as long as it has worked. */
#define ERASE_STEP_MS 20

/* ---- Copies and erasures ---- */

/* The pass that covers a later erasure must be yet to begin. */
int history_piece_import(struct history *history, const struct history_copy *copy)
{
    struct erasing *erasing = &history->erasing;
    struct past *past = &history->past;
    uint64_t era = 0;
    if (copy->cursor[0] == HISTORY_CURSOR_PATCHES) { /* They are swept when they are used */
        return erasing->patches.state == PATCHES_WANTED && copy->erased >= erasing->done
                   ? patches_take(&erasing->patches, &past->archive, copy->bytes, copy->n)
                   : -EAGAIN;
    }
    if (erasing->waiting.all_serial != 0 || copy->erased < erasing_covered(erasing, past) ||
        past->archive.writer.place.index == 0) {
        return -EAGAIN;
    }
    const int error = history_import_take(&history->import, &past->archive.options,
                                          &past->archive.writer.place, copy->bytes, copy->n, &era);
    if (error == 0 && era != 0) {
        const int adopted = eras_adopt(past, era);
        history->has_adopted = true;
        history_settle(history, adopted == 0 ? history_trim(history) : adopted);
    }
    return error != 0 ? error : history->trouble;
}

/* An erasure of all keys is this node's own. A copy takes only what the files have. */
int history_piece_export(struct history *history, struct history_copy *copy)
{
    const uint64_t upto = number_least(copy->upto, past_end(&history->past));
    return history->erasing.waiting.all_serial != 0 ||
                   (copy->cursor[0] != HISTORY_CURSOR_PATCHES &&
                    !kept_fetch_hurry(&history->fetch, &history->past, upto))
               ? -EAGAIN
               : history_export(&history->past, history->source, copy);
}

void history_erase_step(struct history *history)
{
    const uint64_t began_ms = clock_now_ms();
    const struct erasures *waiting = &history->erasing.waiting;
    const bool begins = erasing_begins(&history->erasing, &history->past);
    history->healing.wants_copy |= begins && waiting->all_serial != 0 &&
                                   (atomic_load(&history->wanted) == 0 ||
                                    waiting->all_revision > archive_begin(&history->past.archive));
    int error = begins && history->import.is_open
                    ? history_import_drop(&history->import, history->options.directory)
                    : 0;
    if (error == 0) {
        error = erasing_step(&history->erasing, &history->past, began_ms + ERASE_STEP_MS);
    }
    history->erase_at_ms = 2 * clock_now_ms() - began_ms;
    if (error == ERASING_UNREAD) {
        log_warning("a file of the history cannot be read now: it is kept, and read again",
                    LOG_TEXT("directory", history->options.directory));
        history->erase_at_ms += history->erasing.pause_ms;
        error = 0;
    }
    if (error == ERASING_NO_ROOM) {
        if (began_ms >= history->erase_warn_at_ms) {
            log_warning(
                "erased versions or damage stay in the history's files until its disk has room",
                LOG_TEXT("directory", history->options.directory));
            history->erase_warn_at_ms = began_ms + TRIM_MS;
        }
        history->erase_at_ms += RETRY_SOON_MS;
        return;
    }
    error = error == 0 ? history_horizon_follow(history) : error;
    history_settle(history, error);
    history->options.ask(history->options.context); /* It waits for the end */
}

void history_import_end(struct history *history, uint64_t wanted)
{
    int error = 0;
    if (wanted == atomic_load(&history->wanted)) {
        if (history->has_adopted && !history->healing.wants_copy) {
            history->healing.n_losses = 0;
        }
        error = history_import_drop(&history->import, history->options.directory);
        history_settle(history, error == 0 ? history_wanted_note(history, 0) : error);
    }
}

/* ---- Damage ---- */

/* An era cannot tell that a later entry has replaced its version. So all entries report what they replace, until the
 * history has begun anew. */
static void aside_begin(struct history *history)
{
    atomic_store(&history->horizon, UINT64_MAX);
    history->aside_at = atomic_load(&history->applying) + 1;
}

void history_aside_end(struct history *history)
{
    const struct history_place place = history->past.archive.writer.place;
    history->healing.wants_copy = history->has_adopted = false;
    history->aside_at = history->raised = 0;
    history->agreed = place.revision;
    erasing_close(&history->erasing);
    int error = archive_sync(&history->past.archive);
    error = error == 0 ? history_wanted_note(history, place.revision) : error;
    error = error == 0 ? eras_skip(&history->past, &place) : error;
    atomic_store(&history->horizon, place.revision);
    history_settle(history, error == 0 ? history_trim(history) : error);
}

bool history_aside_is_due(const struct history *history)
{
    return history->aside_at != 0 &&
           history->past.archive.writer.place.index + 1 >= history->aside_at;
}

void history_scrub_turn(struct history *history)
{
    struct healing *healing = &history->healing;
    const char *directory = history->options.directory;
    int error = 0;
    if (clock_now_ms() >= scrub_due_ms(&history->scrub, healing->has_doubt) &&
        scrub_step(&history->scrub, &history->past, clock_now_ms())) {
        error = healing_files_check(healing, &history->past);
        error = error == 0 ? healing_note_check(healing, directory, NOTE_WANTED,
                                                atomic_load(&history->wanted))
                           : error;
        error = error == 0
                    ? healing_note_check(healing, directory, NOTE_ERASED, history->erasing.done)
                    : error;
    }
    history_settle(history, error);
}

/* When history_scrub_turn has work. */
uint64_t history_scrub_at_ms(const struct history *history)
{
    const struct healing *healing = &history->healing;
    return number_least(scrub_due_ms(&history->scrub, healing->has_doubt),
                        healing->retry_at_ms != 0 ? healing->retry_at_ms : UINT64_MAX);
}

/* Takes what other threads have said of copies and patches. The lock is held. */
void history_healing_follow(struct history *history)
{
    history->erasing.is_held = clock_now_ms() < history->expects_until_ms;
    if (history->holes_ended != 0 && history->holes_ended == atomic_load(&history->holes_number)) {
        patches_end(&history->erasing.patches);
        atomic_store(&history->holes_number, 0);
    }
    if (history->copies_again && history->healing.wants_copy && history->aside_at == 0) {
        aside_begin(history);
    }
    history->copies_again = false;
}
