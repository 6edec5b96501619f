/* Turns words of the command line into eviction policies and placement rules, built-in ones or
 * those of the user's shared libraries. Call these functions before any thread starts. Libraries
 * stay loaded.
 *
 * Each call into a library is checked against the contract of its header. If the library breaks it,
 * crashes or hangs, one line on stderr names the file, the function and the fault. Then the process
 * ends with status 1. The same holds for the constructors of the library. */
#ifndef TIERKV_BENCH_TIERBENCH_PLUGIN_PLUGIN_H
#define TIERKV_BENCH_TIERBENCH_PLUGIN_PLUGIN_H

#include "tiers/placement.h"
#include "tiers/policy.h"

#include <stdio.h>

#define PLUGIN_NAME_BYTES_MAX 96 /* Size of a policy's name, with parameters and the NUL */

/* Whether a word, or a list of words, names a file: it has a slash, or a dot outside the values of
 * parameters. */
bool plugin_is_path(const char *word);

/* Returns the policy for a word such as `lru`, `s3fifo:small=0.2:hits=1`, `./mine.so` or
 * `./mine.so:depth=3`. The policy's name includes the parameters, and is known to policy_find() and
 * so to the engine. The same word always gives the same policy. On failure, prints one line on
 * stderr and returns NULL. */
const struct policy_type *plugin_policy(const char *word);

/* Returns the path of a policy's library, for messages. Returns NULL for a built-in policy, and for
 * a policy with parameters. */
const char *plugin_policy_file(const struct policy_type *type);

/* Returns an error text if the word names neither a policy nor a file, and NULL otherwise. */
const char *plugin_unknown(const char *word);

/* Sets *ret_is_policy to whether a command-line word names an eviction policy, as opposed to a
 * placement rule. If the word is the path of a library, loads the library to find out. A library
 * that exports both counts as a rule. Returns 0, or -1 after printing an error on stderr. */
int plugin_is_policy(const char *word, bool *ret_is_policy);

/* Lists the built-in policies and their parameters, for --help. The text `other` is appended to the
 * names of the policies that a server has. */
void plugin_policies_help(const char *other, FILE *out);

/* Returns the placement rule for a word such as `balanced` or `./mine.so`. The same file always
 * gives the same rule. On failure, prints one line on stderr and returns NULL. */
const struct tiers_rule *plugin_rule(const char *word);

/* Returns the absolute path of the rule's library. Returns NULL if `rule` is built in or NULL. */
const char *plugin_rule_path(const struct tiers_rule *rule);

#endif
