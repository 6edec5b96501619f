/* The user's shared libraries, whatever they export. Main thread. */
#ifndef TIERKV_BENCH_TIERBENCH_PLUGIN_LIBRARY_H
#define TIERKV_BENCH_TIERBENCH_PLUGIN_LIBRARY_H

#include "tiers/library.h"

#include <limits.h>
#include <stdbool.h>

#define LIBRARY_POLICY_SYMBOL TIERS_LIBRARY_POLICY_SYMBOL
#define LIBRARY_RULE_SYMBOL   TIERS_LIBRARY_RULE_SYMBOL
#define LIBRARY_NAME_LETTERS  TIERS_LIBRARY_NAME_LETTERS

struct library {
    void *handle;
    char path[PATH_MAX]; /* As the user wrote it, without control characters */
};

/* Loads the file into `library`, for good. Then calls `examine`, and returns its result. The
 * constructors of the file and `examine` are watched: see watch.h. NULL after one line on stderr. */
const void *library_load(struct library *library, const char *path,
                         const void *(*examine)(const struct library *library));

/* Prints one line about a file, or about another word of the command line. */
__attribute__((format(printf, 2, 3))) void library_refuse(const char *word, const char *format,
                                                          ...);

/* Whether reports can show the name of a `kind`, "policy" or "rule". False after a message. */
bool library_name_is_fit(const struct library *library, const char *kind, const char *name);

#endif
