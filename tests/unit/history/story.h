/* A random log, for the tests of the history: makes entries of all kinds, applies them to a state, and
 * remembers what each has changed. */
#ifndef TIERKV_TESTS_HISTORY_STORY_H
#define TIERKV_TESTS_HISTORY_STORY_H

#include "lib/random.h"

#include "history/journal/journal_dictionaries.h"
#include "log/format.h"
#include "state/command/command.h"
#include "state/command/compression.h"
#include "state/machine/state.h"

#define STORY_COMMAND_TYPE   1
#define STORY_OUTCOME_NEEDED 1
#define STORY_KEYS           60
#define STORY_COMMANDS_MAX   1000
#define STORY_ENTRIES_MAX    3000
#define STORY_CHANGES_MAX    60000
#define STORY_TIME_MS        1000000000000 /* Of the first entry; one second later for each other */

struct story_change {
    uint64_t revision, time_ms;
    unsigned key;
    const struct tiers_record *record;  /* A tombstone if the key was deleted */
    const struct tiers_record *applied; /* The same as the engine has reported it, maybe packed */
};

struct story {
    struct random random;
    struct tiers *tiers;
    struct state *state;
    struct command_compressor *compressor;
    bool is_old; /* Outcomes are those of earlier builds */
    bool loses;  /* Crashes have lost the outcomes of puts alone. There are no transactions */
    /* If not 0, one entry in this many has commands so large that the history splits it */
    unsigned batch_every;
    /* If not 0, puts are packed, and one entry in this many sets another dictionary */
    unsigned dictionary_every;
    struct journal_dictionaries *dictionaries;
    size_t n_packed; /* Commands with packed puts */

    struct log_entry entries[STORY_ENTRIES_MAX]; /* By index */
    struct log_entry outcomes[STORY_ENTRIES_MAX];
    uint64_t last;
    /* By revision; a later one of the same key and revision counts */
    struct story_change changes[STORY_CHANGES_MAX];
    size_t n_changes;
};

/* In the test's temporary folder. */
void story_open(struct story *story, bool is_old, bool loses);
/* Adds an entry. */
void story_go_on(struct story *story);
/* Adds an entry of n commands. Each has the next `each` operations, on keys of story_key. */
void story_tell(struct story *story, enum command_type type, const struct command_op *ops, size_t n,
                size_t each);
/* Adds an entry that sets a dictionary. Later puts are packed if their values allow it. */
void story_dictionary_tell(struct story *story);
/* Makes a value: random bytes, or text that the dictionary shortens if there is one. */
void story_value_fill(struct story *story, void *value, size_t value_len);
void story_close(struct story *story);

/* Writes the name of a key, and returns its length. */
size_t story_key(unsigned key, char ret_text[40]);

#endif
