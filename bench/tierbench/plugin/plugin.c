/* Finds or loads the eviction policy for a word of the command line. A word is a policy's name or a
 * library's path, optionally followed by parameters after colons. */
#include "tierbench/plugin/plugin.h"

#include "tierbench/base/options.h"
#include "tierbench/plugin/guard.h"
#include "tierbench/plugin/library.h"
#include "tierbench/plugin/variant.h"
#include "tierbench/sized/sized.h"

#include <dlfcn.h>
#include <string.h>
#include <unistd.h>

#define TUNING_SYMBOL "tiers_policy_tuning_exported"

struct plugin {
    struct library library;
    const struct policy_type *exported;
    const struct tiers_policy_tuning *tuning; /* The policy's parameters; NULL if it has none */
    const struct policy_type *guarded;
};

/* The user's loaded libraries. The entry after the last loaded library is used while a library is
 * being loaded. */
static struct plugin plugins[GUARDS_MAX + 1];
static size_t n_plugins;
static size_t n_registered;
/* Bit i is set if the command line has named the built-in policy tiers_policy_extra_at(i). A
 * library may then not reuse that policy's name. */
static unsigned extras_named;

bool plugin_is_path(const char *word)
{
    bool in_value = false;

    for (const char *at = word; *at != '\0'; at++) {
        if (*at == '/' || (*at == '.' && !in_value)) {
            return true;
        }
        in_value = *at == '=' || *at == ':' || (in_value && *at != ',');
    }
    return strchr(word, '.') != NULL && access(word, F_OK) == 0;
}

static bool has_room(const char *word)
{
    if (n_registered == GUARDS_MAX) {
        library_refuse(word, "at most %d libraries and policies with parameters can be used",
                       GUARDS_MAX);
    }
    return n_registered < GUARDS_MAX;
}

static const struct policy_type *register_policy(const char *word, const struct policy_type *type)
{
    n_registered++;
    if (!tiers_policy_register(type)) {
        library_refuse(word, "policy %s cannot be registered", type->name);
        return NULL;
    }
    return type;
}

/* ---- Validating and registering the policy that a shared library exports ---- */

/* Returns the policy's bit in `extras_named`, or 0 if tiers_policy_extra_at() does not list the
 * policy. */
static unsigned extra_bit(const struct policy_type *type)
{
    for (unsigned i = 0; tiers_policy_extra_at(i) != NULL; i++) {
        if (tiers_policy_extra_at(i) == type) {
            return 1u << i;
        }
    }
    return 0;
}

/* Checks that no other policy uses `name`, and prints an error otherwise. A library may reuse the
 * name of an extra built-in policy, such as "fifo", unless the command line has named that policy.
 */
static bool name_is_free(const struct library *library, const char *name)
{
    const struct policy_type *namesake = policy_find(name);

    for (size_t i = 0; i < n_plugins; i++) {
        if (plugins[i].guarded == namesake) {
            library_refuse(library->path, "policy %s: the name is taken by %s; change .name", name,
                           plugins[i].library.path);
            return false;
        }
    }
    if ((namesake != NULL && (extra_bit(namesake) & ~extras_named) == 0) ||
        strcmp(name, "all") == 0 || strcmp(name, "auto") == 0 || strcmp(name, "ensemble") == 0) {
        library_refuse(library->path, "policy %s: the name is taken by tierbench; change .name",
                       name);
        return false;
    }
    return true;
}

/* Returns the name of the first required function that the policy lacks, or NULL if it has all. */
static const char *function_missing(const struct policy_type *type)
{
    if (type->create == NULL) {
        return "create";
    }
    if (type->destroy == NULL) {
        return "destroy";
    }
    if (type->insert == NULL) {
        return "insert";
    }
    if (type->hit == NULL) {
        return "hit";
    }
    if (type->remove == NULL) {
        return "remove";
    }
    if (type->victim == NULL) {
        return "victim";
    }
    return NULL;
}

/* Validates and returns the policy that the library exports. On failure, prints an error and
 * returns NULL. */
static const struct policy_type *policy_of(const struct library *library)
{
    const struct tiers_policy_export *exported = dlsym(library->handle, LIBRARY_POLICY_SYMBOL);

    if (exported != NULL && exported->interface_version != TIERS_POLICY_INTERFACE_VERSION) {
        library_refuse(
            library->path,
            "built for version %u of the policy interface, but this tierbench has version %d; "
            "build it again with the tiers/policy.h of this release",
            exported->interface_version, TIERS_POLICY_INTERFACE_VERSION);
        return NULL;
    }
    if (exported == NULL && dlsym(library->handle, LIBRARY_RULE_SYMBOL) != NULL) {
        library_refuse(library->path,
                       "exports a placement rule, not an eviction policy; give it to "
                       "`tierbench tiers --placement`");
        return NULL;
    }
    if (exported == NULL || exported->type == NULL) {
        library_refuse(library->path,
                       "exports no policy; after `const struct policy_type mine = {...};` add the "
                       "line `TIERS_POLICY_EXPORT(mine);`");
        return NULL;
    }
    const struct policy_type *type = exported->type;
    if (!library_name_is_fit(library, "policy", type->name) || !name_is_free(library, type->name)) {
        return NULL;
    }
    const char *missing = function_missing(type);
    if (missing != NULL) {
        library_refuse(library->path,
                       "policy %s: %s is NULL, but every policy must have this function",
                       type->name, missing);
        return NULL;
    }
    return type;
}

/* Callback of library_load(): registers the library's policy, in a wrapper that checks each call
 * (guard.h), unless the library was loaded before. Returns the library's entry in the table of
 * loaded libraries, or NULL after printing an error. */
static const void *examine_library(const struct library *library)
{
    struct plugin *plugin = &plugins[n_plugins];

    for (size_t i = 0; i < n_plugins; i++) {
        if (plugins[i].library.handle == library->handle) {
            return &plugins[i];
        }
    }
    const struct tiers_policy_tuning *const *tuning = dlsym(library->handle, TUNING_SYMBOL);
    plugin->tuning = tuning != NULL ? *tuning : NULL;
    plugin->exported = policy_of(library);
    if (plugin->exported == NULL || !variant_tuning_is_fit(library->path, plugin->tuning) ||
        !has_room(library->path)) {
        return NULL;
    }
    plugin->guarded = register_policy(library->path, guard_new(plugin->exported, library->path));
    if (plugin->guarded == NULL) {
        return NULL;
    }
    n_plugins++;
    return plugin;
}

const char *plugin_policy_file(const struct policy_type *type)
{
    for (size_t i = 0; i < n_plugins; i++) {
        if (plugins[i].guarded == type) {
            return plugins[i].library.path;
        }
    }
    return NULL;
}

/* ---- Parsing the words of the command line ---- */

/* Returns the colon at which the parameters of `word` begin, or the end of `word` if it has none. A
 * path may contain colons too. */
static const char *parameters_of(const char *word)
{
    const char *slash = strrchr(word, '/');

    if (plugin_is_path(word) && access(word, F_OK) == 0) {
        return strchr(word, '\0');
    }
    const char *colon = strchr(word, ':');
    bool in_value = colon != NULL && slash != NULL && slash > colon &&
                    memchr(colon, '=', (size_t)(slash - colon)) != NULL;
    return strchrnul(slash != NULL && !in_value ? slash : word, ':');
}

/* Returns the policy of this name that weighs sizes, or NULL. Such a policy is registered only when
 * the command line names it. Until then a library may use its name. */
static const struct policy_type *sized_find(const char *name)
{
    size_t i = 0;

    while (sized_at(i) != NULL && strcmp(sized_at(i)->name, name) != 0) {
        i++;
    }
    return sized_at(i);
}

/* Finds a built-in policy by name, or loads a policy by path. `name` has no parameters. On failure,
 * prints an error and returns NULL. */
static const struct policy_type *base_find(const char *name)
{
    if (plugin_is_path(name)) {
        const struct plugin *plugin =
            library_load(&plugins[n_plugins].library, name, examine_library);
        return plugin != NULL ? plugin->guarded : NULL;
    }
    const struct policy_type *type = policy_find(name);
    if (type == NULL && sized_find(name) != NULL) {
        return has_room(name) ? register_policy(name, sized_find(name)) : NULL;
    }
    if (type == NULL) {
        (void)options_refuse("policy", name, "no such policy (--help lists all)");
    }
    extras_named |= extra_bit(type);
    return type;
}

/* Returns the policy `base` with the given parameters, and registers it on first use. On failure,
 * prints an error and returns NULL. */
static const struct policy_type *variant_find(const char *word, const struct policy_type *base,
                                              const char *parameters)
{
    const struct plugin *plugin = NULL;
    char name[PLUGIN_NAME_BYTES_MAX];

    for (size_t i = 0; i < n_plugins; i++) {
        plugin = plugins[i].guarded == base ? &plugins[i] : plugin;
    }
    if (snprintf(name, sizeof(name), "%s%s", base->name, parameters) >= (int)sizeof(name)) {
        library_refuse(word, "the name with its parameters is longer than %zu bytes",
                       sizeof(name) - 1);
        return NULL;
    }
    const struct policy_type *type = policy_find(name);
    if (type != NULL || !has_room(word)) {
        return type;
    }
    if (plugin != NULL) {
        type = variant_new(plugin->exported, plugin->tuning, name);
    } else {
        type = variant_new(base, tiers_policy_tuning_of(base), name);
    }
    if (type == NULL) {
        return NULL;
    }
    if (plugin != NULL) {
        type = guard_new(type, plugin->library.path);
    }
    return register_policy(word, type);
}

const char *plugin_unknown(const char *word)
{
    if (plugin_is_path(word)) {
        return NULL;
    }
    char name[PLUGIN_NAME_BYTES_MAX];
    snprintf(name, sizeof(name), "%.*s", (int)strcspn(word, ":"), word);
    if (policy_find(name) != NULL || sized_find(name) != NULL) {
        return NULL;
    }
    if (strchr(name, '=') != NULL) {
        return "no such policy; put a colon before each parameter, as in s3fifo:small=0.2:hits=1";
    }
    if (strchr(word, ':') != NULL &&
        (strcmp(name, "auto") == 0 || strcmp(name, "all") == 0 || strcmp(name, "ensemble") == 0 ||
         strcmp(name, "belady") == 0)) {
        return "this takes no parameters";
    }
    return "no such policy (--help lists all)";
}

const struct policy_type *plugin_policy(const char *word)
{
    const char *unknown = plugin_unknown(word), *parameters = parameters_of(word);
    char name[PATH_MAX];

    if (unknown != NULL) {
        (void)options_refuse("policy", word, unknown);
        return NULL;
    }
    snprintf(name, sizeof(name), "%.*s", (int)(parameters - word), word);
    const struct policy_type *base = base_find(name);
    if (base == NULL || *parameters == '\0') {
        return base;
    }
    return variant_find(word, base, parameters);
}

static const void *accept_any(const struct library *library)
{
    return library;
}

int plugin_is_policy(const char *word, bool *ret_is_policy)
{
    /* Static, because library_load() keeps a pointer to the path for crash messages. */
    static struct library library;
    char path[PATH_MAX];

    if (!plugin_is_path(word)) {
        *ret_is_policy = plugin_unknown(word) == NULL;
        return 0;
    }
    snprintf(path, sizeof(path), "%.*s", (int)(parameters_of(word) - word), word);
    if (library_load(&library, path, accept_any) == NULL) {
        return -1;
    }
    *ret_is_policy = dlsym(library.handle, LIBRARY_POLICY_SYMBOL) != NULL &&
                     dlsym(library.handle, LIBRARY_RULE_SYMBOL) == NULL;
    return 0;
}

typedef const struct policy_type *policy_lister(size_t i);

void plugin_policies_help(const char *other, FILE *out)
{
    policy_lister *const lists[] = {policy_at, tiers_policy_extra_at, sized_at};
    const size_t n_lists = sizeof(lists) / sizeof(lists[0]);

    fputs("Policies:", out);
    for (size_t list = 0; list < n_lists; list++) {
        for (size_t i = 0; lists[list](i) != NULL; i++) {
            fprintf(out, " %s", lists[list](i)->name);
        }
        if (list == 0) {
            fprintf(out, " %s\nOnly for comparisons:", other);
        }
    }
    fputc('\n', out);
    fputs("Parameters follow the name, as in s3fifo:small=0.2:hits=1. With their defaults:\n", out);
    for (size_t list = 0; list < n_lists; list++) {
        for (size_t i = 0; lists[list](i) != NULL; i++) {
            variant_help(lists[list](i), out);
        }
    }
}
