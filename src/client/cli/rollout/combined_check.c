/* Checks whether a change set breaks a schema that spans several keys, each of which holds one
 * field of a file. A *rule* of the cluster may attach a schema to a key prefix.
 *
 * The server judges each such rule (server_check.h). If a file is invalid after two change sets, a second
 * check without the later one tells whether that is the cause.
 */
#include "client/cli/rollout/combined_check.h"

#include "base/number.h"
#include "client/cli/rollout/change_walk.h"
#include "client/cli/rules/rulebook.h"
#include "client/cli/rules/server_check.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static int guarded_match(void *context, const struct tierkv_operation *change)
{
    return rulebook_may_check(context, change->key, change->key_len) ? CHANGE_WALK_FOUND : 0;
}

/* Searches `changes` for a key that the rule's schema may apply to. Returns like change_walk(). */
static int guarded_find(json_t *rule, const struct change_set *changes)
{
    if (json_object_get(rule, "schema") == NULL) {
        return 0;
    }
    return change_walk(changes, row_text(rule, "prefix"), guarded_match, rule);
}

int combined_check_is_shared(struct cli *cli, const struct change_set *changes, const char *prefix,
                             bool *ret_is_shared)
{
    const json_t *rules = rulebook_read(cli);
    int result = 0;
    for (size_t i = 0; i < json_array_size(rules) && result == 0; i++) {
        json_t *rule = json_array_get(rules, i);
        const char *root = row_text(rule, "prefix");
        if (memcmp(root, prefix, number_min(strlen(root), strlen(prefix))) == 0) {
            result = guarded_find(rule, changes);
        }
    }
    if (result < 0) {
        return result;
    }
    *ret_is_shared = result == CHANGE_WALK_FOUND;
    return 0;
}

struct gathering {
    struct server_check_schema check;
    const struct change_set *later; /* Its changes replace the earlier ones of the same keys */
};

static int earlier_add(void *context, const struct tierkv_operation *change)
{
    struct gathering *gathering = context;
    if (!change_set_has(gathering->later, change->key, change->key_len)) {
        server_check_schema_add(&gathering->check, change);
    }
    return 0;
}

/* Tells whether the file that `tierkv render` would write after both change sets breaks the rule. */
static int file_check(struct cli *cli, const json_t *rule,
                      const struct document_rule *document_rule, const struct change_set *earlier,
                      const struct change_set *later, bool *ret_is_broken)
{
    struct gathering gathering = {{.document_rule = document_rule, .rule = row_text(rule, "name")},
                                  later};
    for (size_t i = 0; i < later->n; i++) {
        server_check_schema_add(&gathering.check, &later->operations[i]);
    }
    int status = change_walk(earlier, document_rule->prefix, earlier_add, &gathering);
    if (status == 0) {
        status = server_check_schema_finish(cli, &gathering.check);
    }
    free(gathering.check.body.bytes);
    *ret_is_broken = gathering.check.verdict == SERVER_CHECK_BREAKS;
    return status;
}

int combined_check_judge(struct cli *cli, const struct change_set *earlier,
                         const struct change_set *changes, bool *ret_breaks)
{
    static const struct change_set nothing;
    const struct change_set *first = earlier != NULL ? earlier : &nothing;
    assert(changes->source == NULL);
    json_t *answer = NULL;
    int status =
        call_write(cli->client, &(struct call){.method = "GET", .target = "/rules"}, &answer);
    const json_t *rules = json_object_get(answer, "rules");
    *ret_breaks = false;
    for (size_t i = 0; i < json_array_size(rules) && status == 0 && !*ret_breaks; i++) {
        json_t *rule = json_array_get(rules, i);
        struct document_rule document_rule = {0};
        bool is_broken = false, was_broken = false;
        if (guarded_find(rule, changes) == CHANGE_WALK_FOUND &&
            rulebook_document_rule_read(rule, &document_rule) == CLI_OK) {
            status = file_check(cli, rule, &document_rule, first, changes, &is_broken);
        }
        if (is_broken) {
            status = file_check(cli, rule, &document_rule, first, &nothing, &was_broken);
        }
        *ret_breaks = is_broken && !was_broken;
        document_schema_free(document_rule.schema);
    }
    json_decref(answer);
    return status == TIERKV_REFUSED || status == TIERKV_NOT_FOUND ? 0 : status;
}
