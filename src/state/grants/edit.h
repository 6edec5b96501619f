/* A change that is being applied to a draft, and the editing of rows. Only the files that apply
 * changes use this header. The functions return GRANTS_ACCEPTED, another enum grants_refusal, or
 * GRANTS_NO_MEMORY. */
#ifndef TIERKV_STATE_GRANTS_EDIT_H
#define TIERKV_STATE_GRANTS_EDIT_H

#include "state/grants/change.h"

#include <jansson.h>

#define EDIT_USER_EMPTY "{\"roles\":[],\"password\":\"\",\"tokens\":[]}"

/* A parsed change, and the draft that it applies to. The strings and the JSON values are borrowed
 * from the change's JSON. */
struct edit {
    struct grants *draft;
    enum grants_verb verb;
    const char *name;
    json_t *roles, *password, *token, *grants; /* All except `grants` may be NULL */
    int rights, enables, adds_root;
    const char *issuer, *settings, *claims, *certified; /* Each may be NULL */
    json_int_t issuer_version, session;
    int signer; /* An enum grants_signer */
};

/* Callback that modifies the JSON of one row. */
typedef int (*edit_row_editor)(const struct edit *edit, json_t *row);

/* Parses the row `before`, lets `editor` modify it, checks its limits, and puts the new row into
 * the draft. */
int edit_row(const struct edit *edit, enum grants_kind kind, const char *name, const char *before,
             edit_row_editor editor);
/* The edit_row_editor that adds edit->roles to a user. */
int edit_roles_grant(const struct edit *edit, json_t *row);
/* Sets a member of a row to the version that the draft will have. */
int edit_version_note(const struct edit *edit, json_t *row, const char *member);
/* Removes each element for which same(element, like) is true. Returns whether any was removed. */
bool edit_array_drop(json_t *array, const json_t *like,
                     int (*same)(const json_t *, const json_t *));

/* Converts 0 or an enum grants_error. */
static inline int edit_result_of(int error)
{
    return error == GRANTS_DAMAGED ? GRANTS_INVALID : error;
}

static inline int edit_result_of_jansson(int jansson_result)
{
    return jansson_result == 0 ? GRANTS_ACCEPTED : GRANTS_NO_MEMORY;
}

static inline bool edit_same_member(const json_t *a, const json_t *b, const char *member)
{
    return json_equal(json_object_get(a, member), json_object_get(b, member));
}

#endif
