/* Finds or loads the placement rule for a word of the command line. A rule computes a key's rank
 * from how the key was used, and the ranks decide which values stay on the SSD. A library's rule is
 * wrapped in a guard, which checks each rank against the contract of tiers/placement.h. Any thread
 * may ask for ranks. */
#include "tierbench/plugin/plugin.h"
#include "tierbench/sized/sized.h"

#include "tierbench/base/options.h"
#include "tierbench/plugin/guard.h"
#include "tierbench/plugin/library.h"
#include "tierbench/plugin/watch.h"
#include "tiers/tiers.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct plugin {
    struct library library;
    struct tiers_rule exported;
    struct tiers_rule guarded;
    struct watch_site site;
    char subject[PATH_MAX + 64];
    char absolute_path[PATH_MAX];
};

/* The user's loaded libraries. The entry after the last loaded library is used while a library is
 * being loaded. */
static struct plugin plugins[GUARDS_MAX + 1];
static size_t n_plugins;

/* Returns the rank from the user's rule, and ends the process if the rule breaks its contract.
 * Calls the rule twice to detect a rank that depends on more than `use`, which would silently
 * distort the results. */
static unsigned guard_rank(const struct plugin *plugin, const struct tiers_key_use *use)
{
    struct tiers_key_use copy = *use;

    watch_suspect(plugin->subject);
    watch_enter(&plugin->site);
    unsigned rank = plugin->exported.rank(&copy), again = plugin->exported.rank(&copy);
    watch_leave();
    if (memcmp(&copy, use, sizeof(copy)) != 0) {
        watch_fail(&plugin->site, "changed the history; a rule must only read it");
    }
    if (rank != again) {
        watch_fail(&plugin->site,
                   "returned %u and then %u for the same history; a rule must keep no state", rank,
                   again);
    }
    if (rank > INT_MAX) {
        watch_fail(&plugin->site,
                   "returned %d for count %u and recency %u; a rank must not be below 0", (int)rank,
                   use->count, use->recency);
    }
    return rank;
}

#define X(i)                                                                                       \
    static unsigned guard_rank_##i(const struct tiers_key_use *use)                                \
    {                                                                                              \
        return guard_rank(&plugins[i], use);                                                       \
    }
GUARD_NUMBERS(X)
#undef X

static unsigned (*const ranks[GUARDS_MAX])(const struct tiers_key_use *use) = {
#define X(i) guard_rank_##i,
    GUARD_NUMBERS(X)
#undef X
};

static bool name_is_free(const struct library *library, const char *name)
{
    static const char *const rows[] = {"all", "auto", "default", "lru", "belady"};
    const char *holder = tiers_rule_find(name) != NULL ? "tierbench" : NULL;

    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        holder = strcmp(rows[i], name) == 0 ? "tierbench" : holder;
    }
    for (size_t i = 0; i < n_plugins; i++) {
        holder = strcmp(plugins[i].guarded.name, name) == 0 ? plugins[i].library.path : holder;
    }
    if (holder != NULL) {
        library_refuse(library->path, "rule %s: the name is taken by %s; change .name", name,
                       holder);
    }
    return holder == NULL;
}

/* Returns the rule that the library exports. On failure, prints an error and returns NULL. */
static const struct tiers_rule *rule_of(const struct library *library)
{
    char reason[256];
    const struct tiers_rule *rule = tiers_library_rule(library->handle, reason, sizeof(reason));

    if (rule == NULL) {
        /* A library without any export may be meant as an eviction policy, which tierbench takes
         * too. */
        const bool exports_rule = dlsym(library->handle, LIBRARY_RULE_SYMBOL) != NULL;
        library_refuse(library->path, "%s%s", reason,
                       exports_rule ? "" : ". An eviction policy needs TIERS_POLICY_EXPORT");
        return NULL;
    }
    return name_is_free(library, rule->name) ? rule : NULL;
}

/* Callback of library_load(): wraps the library's rule in a guard, unless the library was loaded
 * before. Returns the guarded rule, or NULL after printing an error. */
static const void *examine_library(const struct library *library)
{
    struct plugin *plugin = &plugins[n_plugins];

    for (size_t i = 0; i < n_plugins; i++) {
        if (plugins[i].library.handle == library->handle) {
            return &plugins[i].guarded;
        }
    }
    const struct tiers_rule *rule = rule_of(library);
    if (rule == NULL) {
        return NULL;
    }
    if (n_plugins == GUARDS_MAX) {
        library_refuse(library->path, "at most %d libraries of rules can be loaded", GUARDS_MAX);
        return NULL;
    }
    snprintf(plugin->subject, sizeof(plugin->subject), "%s: rule %.32s", library->path, rule->name);
    plugin->site = (struct watch_site){plugin->subject, "rank"};
    plugin->exported = plugin->guarded = *rule;
    plugin->guarded.rank = ranks[n_plugins++];
    return &plugin->guarded;
}

/* Appends the names of eviction policies to `text`, each after a comma. */
static void policies_append(const struct policy_type *(*policy_of)(size_t i), char *text,
                            size_t size)
{
    for (size_t i = 0; policy_of(i) != NULL; i++) {
        const size_t used = strlen(text);
        snprintf(text + used, size - used, ", %s", policy_of(i)->name);
    }
}

/* Prints that `word` is unknown, with the names that --placement takes. */
static void refuse_unknown(const char *word)
{
    char why[512] = "no such placement policy; give a library such as ./mine.so, or one of: "
                    "all, default";

    for (size_t i = 0; tiers_placement_rule_at(i) != NULL; i++) {
        const size_t used = strlen(why);
        snprintf(why + used, sizeof(why) - used, ", %s", tiers_placement_rule_at(i));
    }
    policies_append(policy_at, why, sizeof(why));
    policies_append(tiers_policy_extra_at, why, sizeof(why));
    policies_append(sized_at, why, sizeof(why));
    (void)options_refuse("placement", word, why);
}

const struct tiers_rule *plugin_rule(const char *word)
{
    const struct tiers_rule *rule = tiers_rule_find(word);
    const char *slash = strrchr(word, '/');

    if (strchr(slash != NULL ? slash : word, '=') != NULL) {
        (void)options_refuse("placement", word, "a placement policy takes no parameters");
        return NULL;
    }
    if (plugin_is_path(word)) {
        if (realpath(word, plugins[n_plugins].absolute_path) == NULL) {
            library_refuse(word, "%s", strerror(errno));
            return NULL;
        }
        return library_load(&plugins[n_plugins].library, word, examine_library);
    }
    if (rule == NULL) {
        refuse_unknown(word);
    }
    return rule;
}

const char *plugin_rule_path(const struct tiers_rule *rule)
{
    for (size_t i = 0; i < n_plugins; i++) {
        if (&plugins[i].guarded == rule) {
            return plugins[i].absolute_path;
        }
    }
    return NULL;
}
