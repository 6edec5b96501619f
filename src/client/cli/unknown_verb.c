/* Suggests a command in place of an unknown one: first by the words that users know from shells,
 * etcdctl, consul and redis-cli, and then by spelling. A suggestion is never run. */
#include "client/cli/unknown_verb.h"

#include "base/nearest.h"
#include "client/cli/cli.h"
#include "client/cli/options.h"

#include <strings.h>

#define NAMES_MAX 6
/* Further verbs than these are not suggested for a misspelling. */
#define VERBS_MAX 64

static const struct suggestion {
    const char *names[NAMES_MAX];
    const char *text;
} suggestions[] = {
    {{"ls", "dir"}, "to list keys, use tierkv list [PREFIX]"},
    {{"keys", "scan"}, "to list keys without values, use tierkv list --keys [PREFIX]"},
    {{"dbsize", "count"}, "to count keys, use tierkv list --count [PREFIX]"},
    {{"set", "write", "create", "add", "update"}, "to set a key, use tierkv put KEY VALUE"},
    {{"setex", "expire", "ttl"}, "to let a key expire, use tierkv put KEY VALUE --ttl TIME"},
    {{"setnx"}, "to set only a new key, use tierkv put KEY VALUE --if-revision 0"},
    {{"cat", "read", "show", "exists"}, "to read a key, use tierkv get KEY"},
    {{"delete", "rm", "remove", "unlink"}, "to delete a key, use tierkv del KEY"},
    {{"mget", "mset", "multi"}, "for several keys at once, use tierkv txn"},
    {{"subscribe"}, "to follow changes, use tierkv watch KEY"},
    {{"elect"}, "to elect a leader among processes, use tierkv lock KEY COMMAND"},
    {{"kv"}, "leave out kv, as in tierkv get KEY"},
    {{"restore"},
     "to restore a backup, start a new node with tierkvd --restore FILE. "
     "For earlier values, use tierkv rollback KEY REVISION, or tierkv revert REVISION"},
    {{"snapshot", "save", "bgsave"},
     "to save the state, use tierkv backup FILE. "
     "To restore it, start a new node with tierkvd --restore FILE"},
    {{"undo"}, "to take back a change, use tierkv revert REVISION"},
    {{"log"}, "for the changes of a key, use tierkv history KEY"},
    {{"dump", "make-mirror"}, "to copy keys, use tierkv export and tierkv import"},
    {{"member", "cluster", "nodes", "operator"}, "for the cluster's nodes, use tierkv members"},
    {{"move-leader"}, "to change the leader, use tierkv members transfer [NAME]"},
    {{"endpoint", "info", "ping", "alarm"},
     "use tierkv status for a node, or tierkv health for all"},
    {{"defrag", "compact", "compaction"}, "to give disk space back, use tierkv defragment"},
    {{"acl"}, "to manage rights, use tierkv user and tierkv role"},
    {{"version"}, "use tierkv --version"},
};

static const char *suggestion_find(const char *name)
{
    for (size_t i = 0; i < sizeof(suggestions) / sizeof(*suggestions); i++) {
        const struct suggestion *suggestion = &suggestions[i];
        for (size_t j = 0; j < NAMES_MAX && suggestion->names[j] != NULL; j++) {
            if (strcasecmp(suggestion->names[j], name) == 0) {
                return suggestion->text;
            }
        }
    }
    return NULL;
}

/* Returns the verb that `name` probably misspells, or NULL. */
static const char *nearest_verb(const char *name)
{
    const char *names[VERBS_MAX];
    size_t n = 0;

    for (; n < VERBS_MAX && cli_verbs[n].help != NULL; n++) {
        names[n] = cli_verbs[n].name;
    }
    return nearest_name(name, names, n);
}

int unknown_verb_report(const char *name)
{
    const char *suggestion = suggestion_find(name);
    if (suggestion != NULL) {
        return cli_fail(CLI_USAGE, "unknown command %s; %s", name, suggestion);
    }
    const char *nearest = nearest_verb(name);
    if (nearest != NULL) {
        return cli_fail(CLI_USAGE, "unknown command %s; did you mean %s?", name, nearest);
    }
    return cli_usage_error("unknown command ", name);
}
