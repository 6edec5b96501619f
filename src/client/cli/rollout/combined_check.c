/* Checks whether a change set breaks a schema that spans several keys, each of which holds one
 * field of a file. A *rule* of the cluster may attach a schema to a key prefix.
 *
 * For each such rule, this reads the stored fields, applies the changes in memory, builds the file,
 * and validates it. If the file is invalid, a second check without the changes tells whether they
 * are the cause.
 */
#include "client/cli/rollout/combined_check.h"

#include "base/number.h"
#include "client/cli/overlays/overlay_format.h"
#include "client/cli/rollout/change_walk.h"
#include "client/cli/rows.h"
#include "client/cli/rules/field_types.h"
#include "client/cli/rules/rulebook.h"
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

/* Adds the key `row` to `settings` as a field of the file. Skips a key that is not a field. */
static int setting_add(const struct document_rule *form, const struct tierkv_row *row,
                       struct settings *settings)
{
    const struct document_key key = rulebook_key(row);
    const size_t folder = document_rule_folder(form, row->key, row->key_len);
    if (row->value == NULL || folder >= row->key_len || !document_rule_is_setting(form, &key)) {
        return 0;
    }
    if (!row_to_setting(row, folder, settings)) {
        return TIERKV_NO_MEMORY;
    }
    field_types_apply(form, row, &settings->list[settings->n - 1]);
    return 0;
}

static struct tierkv_row change_row(const struct tierkv_operation *change)
{
    return (struct tierkv_row){.key = (char *)(uintptr_t)change->key,
                               .key_len = change->key_len,
                               .value = (char *)(uintptr_t)change->value,
                               .value_len = change->value_len,
                               .flags = change->flags};
}

/* Merges the stored keys with the changes of a change set, so that only the fields take memory. */
struct merge {
    const struct document_rule *form;
    const struct change_set *later; /* Its keys are left out */
    struct settings *settings;
    struct rows rows;
    const struct tierkv_row *stored; /* The next stored key, or NULL after the last */
};

static int merge_add(struct merge *merge, const struct tierkv_row *row)
{
    if (change_set_has(merge->later, row->key, row->key_len)) {
        return 0;
    }
    return setting_add(merge->form, row, merge->settings);
}

static int stored_next(struct merge *merge)
{
    if (rows_next_if_allowed(&merge->rows, &merge->stored) != CLI_OK) {
        merge->stored = NULL;
    }
    return merge->rows.status;
}

/* Adds the stored keys before `changed`, and skips that key itself. NULL adds all that are left. */
static int stored_merge(struct merge *merge, const struct tierkv_row *changed)
{
    int status = 0;
    while (status == 0 && merge->stored != NULL) {
        const int order = changed != NULL ? row_compare(merge->stored, changed) : -1;
        if (order > 0) {
            break;
        }
        if (order < 0) {
            status = merge_add(merge, merge->stored);
        }
        if (status == 0) {
            status = stored_next(merge);
        }
    }
    return status;
}

static int change_merge(void *context, const struct tierkv_operation *change)
{
    const struct tierkv_row row = change_row(change);
    const int status = stored_merge(context, &row);
    if (status != 0) {
        return status;
    }
    return merge_add(context, &row);
}

/* Collects the fields under the rule's prefix as they would be after writing `earlier` and then
 * `later`. */
static int settings_gather(struct cli *cli, const struct document_rule *form,
                           const struct change_set *earlier, const struct change_set *later,
                           struct settings *settings)
{
    struct merge merge = {.form = form, .later = later, .settings = settings};
    rows_open(&merge.rows, cli, form->prefix, strlen(form->prefix), 0);
    merge.rows.silent = merge.rows.takes_lost = true;
    int status = stored_next(&merge);
    if (status == 0) {
        status = change_walk(earlier, form->prefix, change_merge, &merge);
    }
    if (status == 0) {
        status = stored_merge(&merge, NULL);
    }
    rows_close(&merge.rows);
    for (size_t i = 0; i < later->n && status == 0; i++) {
        const struct tierkv_row row = change_row(&later->operations[i]);
        status = setting_add(form, &row, settings);
    }
    settings_sort(settings);
    return status;
}

/* Validates the file that `tierkv render` would write after both change sets. Also sets
 * *ret_is_broken if the fields cannot be combined into a file. */
static int file_check(struct cli *cli, const struct document_rule *form,
                      const struct change_set *earlier, const struct change_set *later,
                      bool *ret_is_broken)
{
    struct settings settings = {0};
    struct settings_format_error error;
    struct document_fault fault;
    char *text = NULL;
    size_t n;
    const int status = settings_gather(cli, form, earlier, later, &settings);
    *ret_is_broken =
        status == 0 && settings.n > 0 &&
        (!overlay_format_write(overlay_format_named(document_syntax_name(form->syntax)), &settings,
                               &text, &n, &error) ||
         document_text_check(form->syntax, form->schema, text, n, &fault) != DOCUMENT_FITS);
    free(text);
    settings_free(&settings);
    return status == TIERKV_REFUSED ? 0 : status;
}

int combined_check_judge(struct cli *cli, const struct change_set *earlier,
                         const struct change_set *changes, enum combined_check_verdict *ret_verdict)
{
    static const struct change_set nothing;
    const struct change_set *first = earlier != NULL ? earlier : &nothing;
    assert(changes->source == NULL);
    json_t *answer = NULL;
    int status =
        call_write(cli->client, &(struct call){.method = "GET", .target = "/rules"}, &answer);
    const json_t *rules = json_object_get(answer, "rules");
    *ret_verdict = COMBINED_CHECK_FITS;
    for (size_t i = 0;
         i < json_array_size(rules) && status == 0 && *ret_verdict != COMBINED_CHECK_BREAKS; i++) {
        json_t *rule = json_array_get(rules, i);
        struct document_rule form = {0};
        bool is_broken = false;
        if (guarded_find(rule, changes) == CHANGE_WALK_FOUND &&
            rulebook_form_read(rule, &form) == CLI_OK) {
            status = file_check(cli, &form, first, changes, &is_broken);
        }
        if (is_broken) {
            status = file_check(cli, &form, first, &nothing, &is_broken);
            *ret_verdict = is_broken ? COMBINED_CHECK_STAYS_BROKEN : COMBINED_CHECK_BREAKS;
        }
        document_schema_free(form.schema);
    }
    json_decref(answer);
    return status == TIERKV_REFUSED || status == TIERKV_NOT_FOUND ? 0 : status;
}
