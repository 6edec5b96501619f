/* Parses a JSON body, and checks the objects whose fields Consul defines. Their names match
 * regardless of letter case and underscores, so two spellings are one field. Some clients send both
 * with the same value, which is unambiguous. Objects such as Meta have the client's own names, and
 * are left alone. */
#include "api/consul/json_body.h"

#include "api/consul/scope.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

/* Buffer size for a field's name. A longer name is none of Consul's. */
#define NAME_BYTES 48

/* Writes the name in lower case and without underscores. Returns false if it does not fit. */
static bool name_fold(const char *name, char ret_folded[NAME_BYTES])
{
    size_t n = 0;

    for (; *name != '\0' && n < NAME_BYTES - 1; name++) {
        if (*name != '_') {
            ret_folded[n++] = (char)tolower((unsigned char)*name);
        }
    }
    ret_folded[n] = '\0';
    return *name == '\0';
}

/* Whether the field holds objects whose fields Consul defines. */
static bool has_fields(const char *folded)
{
    static const char *const names[] = {"service",    "check",   "checks", "servicechecks",
                                        "definition", "weights", "connect"};

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcmp(folded, names[i]) == 0) {
            return true;
        }
    }
    return false;
}

static bool refuse(json_error_t *error, const char *message)
{
    snprintf(error->text, sizeof(error->text), "%s", message);
    return false;
}

static bool value_check(json_t *value, json_error_t *error);

/* `seen` has the earlier fields of the object by their folded names, and gets this one. */
static bool field_check(const char *name, json_t *value, json_t *seen, json_error_t *error)
{
    char folded[NAME_BYTES];

    if (json_is_null(value) || !name_fold(name, folded)) {
        return true;
    }
    const json_t *earlier = json_object_get(seen, folded);
    if (earlier != NULL && !json_equal(earlier, value)) {
        snprintf(error->text, sizeof(error->text), "%s is given twice, with different values",
                 folded);
        return false;
    }
    if (json_object_set_nocheck(seen, folded, value) != 0) {
        return refuse(error, "out of memory");
    }
    const char *refusal =
        scope_field_refusal(h2o_iovec_init(folded, strlen(folded)),
                            h2o_iovec_init(json_string_value(value), json_string_length(value)));
    if (refusal != NULL) {
        return refuse(error, refusal);
    }
    return !has_fields(folded) || value_check(value, error);
}

/* Checks an object, or the elements of a list. jansson limits the depth. */
static bool value_check(json_t *value, json_error_t *error)
{
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (!value_check(json_array_get(value, i), error)) {
            return false;
        }
    }
    if (!json_is_object(value)) {
        return true;
    }
    json_t *seen = json_object();
    void *at = json_object_iter(value);
    while (at != NULL &&
           field_check(json_object_iter_key(at), json_object_iter_value(at), seen, error)) {
        at = json_object_iter_next(value, at);
    }
    json_decref(seen);
    return at == NULL;
}

json_t *json_body_load(h2o_iovec_t body, json_error_t *ret_error)
{
    json_t *root =
        json_loadb(body.base, body.len, JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, ret_error);

    if (root != NULL && !value_check(root, ret_error)) {
        json_decref(root);
        return NULL;
    }
    return root;
}
