/* Loads the user's shared libraries, with eviction policies or placement rules. Only for the main
 * thread. */
#ifndef TIERKV_BENCH_TIERBENCH_PLUGIN_LIBRARY_H
#define TIERKV_BENCH_TIERBENCH_PLUGIN_LIBRARY_H

#include "tiers/library.h"

#include <limits.h>

#define LIBRARY_POLICY_SYMBOL TIERS_LIBRARY_POLICY_SYMBOL
#define LIBRARY_RULE_SYMBOL   TIERS_LIBRARY_RULE_SYMBOL
#define LIBRARY_NAME_LETTERS  TIERS_LIBRARY_NAME_LETTERS

struct library {
    void *handle;
    char path[PATH_MAX]; /* As the user wrote it, without control characters */
};

/* Loads the file into `library`; it is never unloaded. Then calls `examine`, and returns its
 * result. The file's constructors and `examine` are watched for crashes and hangs: see watch.h. On
 * failure, prints one line on stderr and returns NULL. */
const void *library_load(struct library *library, const char *path,
                         const void *(*examine)(const struct library *library));

/* Prints one error line on stderr about `word`, which is a path or another command-line argument.
 */
__attribute__((format(printf, 2, 3))) void library_refuse(const char *word, const char *format,
                                                          ...);

/* Checks that `name` is valid for use in reports. `kind` is "policy" or "rule". Prints an error and
 * returns false if the name is invalid. */
bool library_name_is_fit(const struct library *library, const char *kind, const char *name);

#endif
