/* Counts the keys below each prefix, so that sync, render and exec keep their old output if a
 * prefix was emptied by mistake. By default the first prefix must have keys. A later prefix (an
 * "overlay") may be empty, unless it had several keys and lost them all at once: it has then
 * "vanished". */
#include "client/cli/delivery/empty_prefixes.h"

#include "client/cli/options.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <stdlib.h>
#include <string.h>

void census_take(struct census *census, const struct snapshot *snapshot)
{
    for (size_t i = 0; i < census->prefixes->n; i++) {
        census->n_keys[i] = snapshot->layers[i].n;
    }
}

bool census_is_shrinking(const struct census *census, const struct snapshot *snapshot)
{
    for (size_t i = 1; i < census->prefixes->n && !census->cli->allow_empty; i++) {
        if (snapshot->layers[i].n > 0 && snapshot->layers[i].n + 1 < census->n_keys[i]) {
            return true;
        }
    }
    return false;
}

static bool deletes_one_key(const json_t *revision)
{
    const json_t *changes = json_object_get(revision, "changes");
    return json_array_size(changes) == 1 &&
           strcmp(row_text(json_array_get(changes, 0), "type"), "put") != 0;
}

/* Whether the history proves that the prefix's last keys were deleted one at a time, even if this
 * host saw no state in between. Checks the last two revisions, because the last one alone may be
 * the remainder of a bulk deletion in steps. */
static bool was_emptied_singly(struct cli *cli, const char *prefix)
{
    char *target =
        endpoint_key_target("/history?prefix=", prefix, strlen(prefix), "&limit=2&values=false");
    json_t *root = NULL;
    const bool is_read =
        target != NULL &&
        call_write(cli->client, &(struct call){.method = "GET", .target = target}, &root) == 0;
    const json_t *revisions = json_object_get(root, "revisions");
    const bool is_proven = is_read && deletes_one_key(json_array_get(revisions, 0)) &&
                           deletes_one_key(json_array_get(revisions, 1));
    json_decref(root);
    free(target);
    return is_proven;
}

static bool has_vanished(const struct census *census, const struct snapshot *snapshot, size_t layer)
{
    return snapshot->layers[layer].n == 0 && census->n_keys[layer] > 1 && !snapshot->is_cached &&
           !was_emptied_singly(census->cli, census->prefixes->texts[layer]);
}

bool census_misses_overlay(const struct census *census, const struct snapshot *snapshot)
{
    for (size_t i = 1; i < census->prefixes->n && !census->cli->allow_empty; i++) {
        if (has_vanished(census, snapshot, i)) {
            return true;
        }
    }
    return false;
}

bool census_admits(const struct census *census, const struct snapshot *snapshot, bool is_start)
{
    const bool requires_keys = cli_item(census->cli, "require-keys") != NULL;
    for (size_t i = 0; i < census->prefixes->n && !census->cli->allow_empty; i++) {
        const char *prefix = census->prefixes->texts[i];
        if (snapshot->layers[i].n > 0) {
            continue;
        }
        if (i == 0 || requires_keys) {
            fprintf(stderr, "tierkv: there is no key below \"%s\"; %s that\n", prefix,
                    requires_keys ? "--require-keys refuses" : "--allow-empty accepts");
            return false;
        }
        if (has_vanished(census, snapshot, i)) {
            fprintf(stderr,
                    "tierkv: warning: there is no key below \"%s\", which had %zu. If that is "
                    "intended, put one key there and delete it once it is delivered, or give "
                    "--allow-empty\n",
                    prefix, census->n_keys[i]);
            return false;
        }
        if (is_start || census->n_keys[i] > 0) {
            fprintf(stderr, "tierkv: note: there is no key below \"%s\", so it overrides nothing\n",
                    prefix);
        }
    }
    return true;
}
