/* Saves the list of keys in use (in_use_file.h): the keys that clients read from memory, and whose
 * values are cold. A restart empties memory, so each of them would cost a seek.
 *
 * Only the fetcher thread calls these functions, or any thread once that one has ended.
 */
#ifndef TIERS_FETCHER_IN_USE_SAVE_H
#define TIERS_FETCHER_IN_USE_SAVE_H

#include "fetcher/in_use_file.h"
#include "hot/walk.h"

/* The sources of a list's keys, in the order in which a save visits them. */
enum in_use_source { IN_USE_OLD_LIST, IN_USE_MEMORY, IN_USE_OFFERS, IN_USE_END };

/* To initialize, set `tiers` and `ended_ms`, and zero the other fields. */
struct in_use_save {
    struct tiers *tiers;
    uint64_t ended_ms; /* When the last save has ended */
    uint64_t rest_ms;  /* The pause that pays for the cost of that save */
    /* A count of the engine's activity, at the start of the last save that has succeeded. */
    uint64_t activity_saved;

    /* The save in progress. */
    struct in_use_writer *writer; /* NULL if there is none */
    uint64_t activity;
    enum in_use_source source;
    struct in_use_reader *old_list;
    struct hot_walk walk;
    size_t offer;
    uint64_t visits;
};

/* Whether a save should go on, or begin: the pause is over, and the list may have changed. */
bool in_use_save_is_due(const struct in_use_save *save);
/* Begins or continues a save into `directory`, for about a millisecond of processor time. Returns
 * true if the save needs another step. */
bool in_use_save_step(struct in_use_save *save, const char *directory);
/* Saves the present list at once, unless the file is up to date. No save may be in progress. */
void in_use_save_now(struct in_use_save *save, const char *directory);
/* Frees any save in progress, and begins the pause. If the save is unfinished, the old list stays. */
void in_use_save_end(struct in_use_save *save);

#endif
