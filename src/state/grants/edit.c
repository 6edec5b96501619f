/* Edits the stored JSON ("row") of a user, role or issuer in a draft. */
#include "state/grants/edit.h"

#include "state/grants/issuer.h"
#include "state/grants/rows.h"

#include <stdlib.h>
#include <string.h>

int edit_row(const struct edit *edit, enum grants_kind kind, const char *name, const char *before,
             edit_row_editor editor)
{
    json_t *row = NULL;
    char *after = NULL;
    int result = edit_result_of(row_parse(before, strlen(before), &row));
    if (result != 0) {
        goto done;
    }
    result = editor(edit, row);
    if (result != 0) {
        goto done;
    }
    if (json_array_size(json_object_get(row, "roles")) > GRANTS_USER_ROLES_MAX ||
        json_array_size(json_object_get(row, "tokens")) > GRANTS_USER_TOKENS_MAX ||
        json_array_size(json_object_get(row, "grants")) > GRANTS_ROLE_GRANTS_MAX) {
        result = GRANTS_TOO_MANY;
        goto done;
    }
    after = json_dumps(row, ROW_PRINT_FLAGS);
    if (after == NULL) {
        result = GRANTS_NO_MEMORY;
        goto done;
    }
    if (kind == GRANTS_ROW_ISSUER && strlen(after) > ISSUER_ROW_BYTES_MAX) {
        result = GRANTS_TOO_MANY_TRUSTS;
        goto done;
    }
    result = edit_result_of(grants_draft_set(edit->draft, kind, name, after, strlen(after)));
done:
    free(after);
    json_decref(row);
    return result;
}

int edit_version_note(const struct edit *edit, json_t *row, const char *member)
{
    const json_int_t version = (json_int_t)edit->draft->version + 1;
    return edit_result_of_jansson(json_object_set_new(row, member, json_integer(version)));
}

bool edit_array_drop(json_t *array, const json_t *like, int (*same)(const json_t *, const json_t *))
{
    const size_t n = json_array_size(array);
    for (size_t i = n; i > 0; i--) {
        if (same(json_array_get(array, i - 1), like)) {
            json_array_remove(array, i - 1);
        }
    }
    return json_array_size(array) < n;
}

int edit_roles_grant(const struct edit *edit, json_t *row)
{
    json_t *roles = json_object_get(row, "roles");
    int result = json_array_size(edit->roles) > GRANTS_USER_ROLES_MAX ? GRANTS_TOO_MANY : 0;
    for (size_t i = 0; i < json_array_size(edit->roles) && result == 0; i++) {
        json_t *role = json_array_get(edit->roles, i);
        const char *name = json_is_string(role) ? json_string_value(role) : "";
        if (!grants_role_exists(edit->draft, name)) {
            return GRANTS_NO_ROLE;
        }
        edit_array_drop(roles, role, json_equal);
        result = edit_result_of_jansson(json_array_append(roles, role));
    }
    return result;
}
