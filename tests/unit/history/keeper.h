/* A node's history that follows a story, as the history's thread makes it, and what it must then answer. */
#ifndef TIERKV_TESTS_HISTORY_KEEPER_H
#define TIERKV_TESTS_HISTORY_KEEPER_H

#include "lib/temp_folder.h"

#include "history/period_list.h"
#include "history/step.h"
#include "history/upkeep/erasing.h"
#include "unit/history/story.h"

struct keeper {
    const struct story *story;
    struct period period;
    struct erasing erasing;
    struct volume_series_options options;
    /* Replaced versions take the server's path, with a sync, and to the store of quiet keys too. */
    bool saves_lists;
    atomic_bool may_split; /* True at first */
    uint64_t n_rearrangements;
    char directory[TEMP_FOLDER_PATH_BYTES + 16];
    /* By key: its versions that were replaced by this revision are erased */
    uint64_t erased[STORY_KEYS];
};

/* In that folder of the test's temporary one. */
void keeper_open(struct keeper *keeper, const struct story *story, const char *name,
                 uint64_t bytes_max);
void keeper_close(struct keeper *keeper);
void keeper_reopen(struct keeper *keeper);
/* Takes the next entry. */
void keeper_take(struct keeper *keeper);
/* Takes the entries that it lacks, and trims. */
void keeper_follow(struct keeper *keeper);
/* Leaves them out. */
void keeper_skip(struct keeper *keeper);

/* Run a whole trim without a report limit, of all periods or of one. Return its result. */
int keeper_trim(struct period *period, uint64_t now_ms);
int keeper_trim_one(struct period *period, uint64_t now_ms);

/* Whether a change of the story is a put that has been erased. */
bool keeper_has_erased(const struct keeper *keeper, size_t change);
/* It has the changes of the key after that revision, as a watcher reads them. */
void keeper_changes_check(struct keeper *keeper, unsigned key, uint64_t after);
/* From `oldest` on, it has each change and each key at each revision, unless that is erased. */
void keeper_check(struct keeper *keeper);

#endif
