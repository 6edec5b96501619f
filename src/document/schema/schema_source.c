/* Traverses and serializes a JSON Schema that is held as a jansson tree. See schema_source.h. */
#include "document/schema/schema_source.h"

#include "document/json/exact.h"
#include "document/schema/keywords.h"

#include <stdlib.h>
#include <string.h>

/* Returns whether a member is an unknown keyword that may contain schemas. A $ref may lead into
 * such a keyword, for example into OpenAPI's `components`. */
static bool may_hold_schemas(const char *name, const json_t *value)
{
    return keyword_named(name, strlen(name)) == KEYWORD_UNKNOWN && strcmp(name, "default") != 0 &&
           (json_is_object(value) || json_is_array(value));
}

static bool members_visit(json_t *parent, bool (*visit)(void *context, json_t *schema),
                          void *context)
{
    bool goes_on = true;

    for (size_t i = 0; i < json_array_size(parent) && goes_on; i++) {
        goes_on = document_source_visit(json_array_get(parent, i), visit, context);
    }
    for (void *at = json_object_iter(parent); at != NULL && goes_on;
         at = json_object_iter_next(parent, at)) {
        goes_on = document_source_visit(json_object_iter_value(at), visit, context);
    }
    return goes_on;
}

bool document_source_visit(json_t *schema, bool (*visit)(void *context, json_t *schema),
                           void *context)
{
    if (!json_is_object(schema)) {
        return members_visit(schema, visit, context);
    }
    bool goes_on = visit(context, schema);
    for (void *at = json_object_iter(schema); at != NULL && goes_on;
         at = json_object_iter_next(schema, at)) {
        const char *name = json_object_iter_key(at);
        json_t *value = json_object_iter_value(at);
        const enum keyword keyword = keyword_named(name, strlen(name));
        const enum keyword_takes takes =
            keyword < KEYWORD_UNKNOWN ? keywords[keyword].takes : KEYWORD_TAKES_ANYTHING;
        if (takes == KEYWORD_TAKES_SCHEMA_MAP || takes == KEYWORD_TAKES_DEPENDENCIES) {
            goes_on = members_visit(value, visit, context);
        } else if (takes >= KEYWORD_TAKES_SCHEMA || may_hold_schemas(name, value)) {
            goes_on = document_source_visit(value, visit, context);
        }
    }
    return goes_on;
}

/* Adds each path segment of the schema's $ref to the set `steps`, which is a JSON object. Returns
 * false if out of memory. */
static bool collect_ref_names(void *steps, json_t *schema)
{
    const char *at = json_string_value(json_object_get(schema, "$ref"));

    while (at != NULL && (at = strchr(at, '/')) != NULL) {
        at++;
        if (json_object_setn_nocheck(steps, at, strcspn(at, "/"), json_true()) != 0) {
            return false;
        }
    }
    return true;
}

struct dropping {
    json_t *steps; /* The names that occur in the path of any $ref, from collect_ref_names() */
    bool keeps_format;
};

/* Removes annotations and unknown keywords from one schema, unless a $ref may lead into them. */
static bool annotations_drop(void *context, json_t *schema)
{
    const struct dropping *dropping = context;

    for (void *at = json_object_iter(schema), *next; at != NULL; at = next) {
        const char *name = json_object_iter_key(at);
        const enum keyword keyword = keyword_named(name, strlen(name));
        const bool is_annotation = keyword == KEYWORD_UNKNOWN ||
                                   (keyword >= KEYWORD_COMMENT && keyword <= KEYWORD_EXAMPLES &&
                                    !(keyword == KEYWORD_FORMAT && dropping->keeps_format));
        const json_t *value = json_object_iter_value(at);
        next = json_object_iter_next(schema, at);
        if (is_annotation &&
            (json_is_string(value) || json_object_get(dropping->steps, name) == NULL)) {
            json_object_del(schema, name);
        }
    }
    return true;
}

char *document_source_write(json_t *schema)
{
    char *text = json_exact_dump(schema);

    /* If the text is too large, remove the keywords that check nothing, such as `description`.
     * Remove `format` only in a second pass, if the text is still too large. Our validator does not
     * check formats, but the keyword has one effect: a string may match several branches of oneOf
     * if these branches have a `format`. */
    for (int round = 0; round < 2 && text != NULL && strlen(text) > DOCUMENT_SOURCE_BYTES_MAX;
         round++) {
        struct dropping dropping = {json_object(), .keeps_format = round == 0};
        const bool is_brief = dropping.steps != NULL &&
                              document_source_visit(schema, collect_ref_names, dropping.steps) &&
                              document_source_visit(schema, annotations_drop, &dropping);
        json_decref(dropping.steps);
        free(text);
        if (!is_brief) {
            return NULL;
        }
        text = json_exact_dump(schema);
    }
    return text;
}
