/* See form_schema_doubt() in form.h. JSON Schema ignores unknown keywords, so a typo turns a check off. */
#include "base/form/schema.h"
#include "base/nearest.h"

#include <stdio.h>
#include <string.h>

#define KIND_FLAT (KIND(STRING) | KIND(NUMBER) | KIND_INTEGER | KIND(BOOLEAN))

/* The keyword that the member probably misspells, or NULL. A misspelt annotation does no harm. */
static const char *keyword_meant(const struct tree_node *member)
{
    const char *names[KEYWORD_UNKNOWN];
    char name[64];
    size_t n = 0;

    snprintf(name, sizeof(name), "%.*s", (int)member->name_len, member->name);
    for (const struct keyword_row *row = keywords; row < keywords + KEYWORD_UNKNOWN; row++) {
        if (strcmp(name, row->name) == 0) {
            return NULL;
        }
        if (row->kinds != KIND_NONE || row->takes == TAKES_SCHEMA) {
            names[n++] = row->name;
        }
    }
    if (strncmp(name, "x-", 2) == 0) {
        return NULL;
    }
    /* Two swapped letters count as two mistakes, which is too many for a short name. */
    const char *meant = nearest_name(name, names, n);
    for (size_t i = 0; meant == NULL && i + 1 < strlen(name); i++) {
        char swapped[sizeof(name)];
        memcpy(swapped, name, strlen(name) + 1);
        swapped[i] = name[i + 1];
        swapped[i + 1] = name[i];
        for (size_t k = 0; k < n; k++) {
            meant = strcmp(swapped, names[k]) == 0 ? names[k] : meant;
        }
    }
    return meant;
}

static bool is_never_flat(const struct schema *schema)
{
    const struct tree_node *type = keyword_find(schema->spot.node, KEYWORD_TYPE);

    return type != NULL && schema->spot.parent != NULL && schema->spot.parent->parent != NULL &&
           schema->spot.parent->parent->parent == NULL &&
           schema->spot.parent->node ==
               keyword_find(schema->spot.parent->parent->node, KEYWORD_PROPERTIES) &&
           (keyword_types(type) & KIND_FLAT) == 0;
}

void form_schema_doubt(const struct form_schema *schema, enum form_syntax syntax,
                       void (*tell)(const struct form_fault *doubt))
{
    struct form_fault doubt;
    struct walk walk = {.tree = &(struct tree){.fault = &doubt}};

    for (const struct schema *each = schema->root; each != NULL; each = each->next) {
        const struct tree_node *node = each->spot.node;
        for (size_t i = 0; node->kind == TREE_OBJECT && i < node->n; i++) {
            const struct spot member = spot_member(&each->spot, i);
            const char *meant = keyword_meant(member.node);
            if (meant != NULL) {
                walk_fail(&walk, &member, "this unknown keyword checks nothing; did you mean %s?",
                          meant);
                tell(&doubt);
            }
        }
        if ((syntax == FORM_PROPERTIES || syntax == FORM_ENV) && is_never_flat(each)) {
            walk_fail(&walk, &each->spot,
                      "no value of the format %s has this type; names are flat, such as a.b",
                      form_syntax_name(syntax));
            tell(&doubt);
        }
    }
}
