/* All that any node has told any client about the history of the keys. It must be one history.
 *
 * There are three kinds of statements:
 * - a change: at this revision the key got this value, or was deleted,
 * - a span: between two revisions there were exactly so many changes of these keys,
 * - an absence: at this revision there was no such key.
 *
 * Acknowledged writes, reads of any level, lists, watches and backups all come down to these. So a
 * write that a node has lost, an event that a watch has left out, and a value that was never
 * committed all show as two statements that contradict each other. Any thread. */
#ifndef TIERKV_TESTS_DISTURBANCE_CHRONICLE_H
#define TIERKV_TESTS_DISTURBANCE_CHRONICLE_H

#include "lib/random.h"

#define KEY_BYTES 48
#define KEYS      "k/" /* All keys but those of the ballast begin so */

enum { CHANGES_PUTS = 1, CHANGES_DELETES = 2, CHANGES_ALL = 3 };

/* Who has said it. The texts are static. */
struct witness {
    size_t node;
    const char *api, *what;
};

struct subject {
    char key[KEY_BYTES];
    bool is_prefix;
    unsigned kinds; /* CHANGES_… */
};

bool subject_has(const struct subject *subject, const char *key, bool is_delete);

/* `value` NULL: a delete. */
void chronicle_change(struct witness witness, const char *key, uint64_t revision, const char *value,
                      size_t value_len);
/* Of the revisions above `after`, and up to `upto`. The witness has told each of these changes, too. */
void chronicle_span(struct witness witness, const struct subject *subject, uint64_t after,
                    uint64_t upto, size_t n_changes);
void chronicle_absence(struct witness witness, const char *key, uint64_t revision);

/* The highest revision of a change so far. */
uint64_t chronicle_newest(void);
/* A key below KEYS that has changed recently, or KEYS itself. */
void chronicle_some_key(struct random *random, char ret_key[KEY_BYTES]);

void chronicle_forget(void);

/* Reports contradictions. Once, when all clients have stopped. */
void chronicle_judge(void);

#endif
