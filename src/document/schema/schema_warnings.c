/* Finds probable mistakes in a valid JSON Schema, and reports them as warnings ("doubts"). For
 * example, JSON Schema ignores unknown keywords, so a typo silently turns a check off. See
 * document_schema_doubt() in document.h. */
#include "base/nearest.h"
#include "base/text.h"
#include "document/schema/schema.h"

#include <stdio.h>
#include <string.h>

#define KIND_FLAT                                                                                  \
    (KEYWORD_KIND(STRING) | KEYWORD_KIND(NUMBER) | KEYWORD_KIND_INTEGER | KEYWORD_KIND(BOOLEAN))

/* Returns the keyword that the member's name probably misspells, or NULL. Annotations are not
 * suggested, because misspelling one does no harm. */
static const char *keyword_meant(const struct tree_node *member)
{
    const char *names[KEYWORD_UNKNOWN];
    char name[64];
    size_t n = 0;

    snprintf(name, sizeof(name), "%.*s", (int)member->name_len, member->name);
    for (const struct keyword_row *row = keywords; row < keywords + KEYWORD_UNKNOWN; row++) {
        if (row->kinds != KEYWORD_KIND_NONE || row->takes == KEYWORD_TAKES_SCHEMA) {
            names[n++] = row->name;
        }
    }
    /* nearest_name() counts two swapped letters as two edits, which is too many for a short name.
     * So if it finds nothing, try each swap of adjacent letters. */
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

/* Returns whether the schema describes a top-level property with a type that no value in a
 * .properties or .env file has. */
static bool is_never_flat(const struct schema *schema, enum document_syntax syntax)
{
    const struct tree_node *type = keyword_find(schema->spot.node, KEYWORD_TYPE);

    return type != NULL && schema->spot.parent != NULL && schema->spot.parent->parent != NULL &&
           schema->spot.parent->parent->parent == NULL &&
           schema->spot.parent->node ==
               keyword_find(schema->spot.parent->parent->node, KEYWORD_PROPERTIES) &&
           (keyword_types(type) & KIND_FLAT) == 0 &&
           (syntax == DOCUMENT_ENV || schema_clause_find(schema, KEYWORD_PROPERTIES) == NULL);
}

/* Returns whether an unknown keyword looks like a common annotation or extension, which nobody
 * expects to check anything. */
static bool is_annotation(const struct tree_node *member)
{
    static const char *const starts[] = {"x-",        "$",        "default",
                                         "deprecat",  "example",  "markdown",
                                         "writeOnly", "enumDesc", "errorMessage"};

    for (size_t i = 0; i < sizeof(starts) / sizeof(*starts); i++) {
        if (text_begins(member->name, member->name_len, starts[i])) {
            return true;
        }
    }
    return false;
}

/* Returns a message that explains why a known keyword has no effect in this schema, or NULL if it
 * has an effect. */
static const char *why_ineffective(const struct document_schema *whole,
                                   const struct tree_node *schema, enum keyword keyword,
                                   bool is_flat)
{
    const struct tree_node *type = keyword_find(schema, KEYWORD_TYPE);
    const struct tree_node *items = keyword_find(schema, KEYWORD_ITEMS);
    const unsigned kinds = keywords[keyword].kinds;
    unsigned types = type != NULL ? keyword_types(type) : KEYWORD_KIND_ANY;

    types |= (types & KEYWORD_KIND_INTEGER) != 0 ? KEYWORD_KIND(NUMBER) : 0;
    types |= is_flat && (types & KIND_FLAT) != 0 ? KIND_FLAT : 0;
    if (keyword >= KEYWORD_FORMAT && keyword <= KEYWORD_CONTENT_ENCODING) {
        return "it is an annotation; use pattern";
    }
    if (kinds != KEYWORD_KIND_NONE && keyword != KEYWORD_REF && !whole->ref_has_siblings &&
        keyword_find(schema, KEYWORD_REF) != NULL) {
        return "draft-07 ignores it beside $ref; put both into allOf";
    }
    if ((keyword == KEYWORD_THEN || keyword == KEYWORD_ELSE) &&
        keyword_find(schema, KEYWORD_IF) == NULL) {
        return "it needs if";
    }
    if (keyword == KEYWORD_IF && keyword_find(schema, KEYWORD_THEN) == NULL &&
        keyword_find(schema, KEYWORD_ELSE) == NULL) {
        return "it needs then or else";
    }
    if (keyword == KEYWORD_ADDITIONAL_ITEMS && (items == NULL || items->kind != TREE_ARRAY)) {
        return "it needs an array as items";
    }
    return kinds != KEYWORD_KIND_NONE && (kinds & types) == 0 ? "it is for values of another type"
                                                              : NULL;
}

/* Checks one keyword of a schema. Returns true if it deserves a warning, which is then stored in
 * walk->tree->fault. With `wants_mistake`, reports only probable mistakes. Without it, reports only
 * keywords that check nothing but may be intended as annotations. */
static bool find_warning(struct walk *walk, const struct document_schema *whole,
                         const struct walk_spot *member, bool wants_mistake)
{
    const enum keyword keyword = keyword_named(member->node->name, member->node->name_len);

    if (keyword != KEYWORD_UNKNOWN) {
        const char *cause =
            why_ineffective(whole, member->parent->node, keyword, tree_is_flat(walk->tree));
        return cause != NULL && wants_mistake == (keyword < KEYWORD_FORMAT) &&
               !walk_fail(walk, member, "the keyword %s checks nothing: %s", keywords[keyword].name,
                          cause);
    }
    if (text_begins(member->node->name, member->node->name_len, "x-")) {
        return false;
    }
    const char *meant = keyword_meant(member->node);
    if (meant != NULL) {
        return wants_mistake &&
               !walk_fail(walk, member, "this unknown keyword checks nothing; did you mean %s?",
                          meant);
    }
    return !wants_mistake && !is_annotation(member->node) &&
           !walk_fail(walk, member, "this unknown keyword checks nothing");
}

/* Calls `tell` for the warnings in all subschemas: with `wants_mistake` for probable mistakes, and
 * otherwise for keywords that check nothing but may be intended as annotations. */
static void report_warnings(const struct document_schema *schema, enum document_syntax syntax,
                            document_tell *tell, bool wants_mistake)
{
    struct document_fault doubt;
    struct walk walk = {.tree = &(struct tree){.fault = &doubt, .syntax = syntax}};

    for (const struct schema *each = schema->root; each != NULL; each = each->next) {
        const struct tree_node *node = each->spot.node;
        for (size_t i = 0; node->kind == TREE_OBJECT && i < node->n; i++) {
            const struct walk_spot member = walk_spot_member(&each->spot, i);
            if (find_warning(&walk, schema, &member, wants_mistake)) {
                tell(&doubt);
            }
        }
        if (wants_mistake && tree_is_flat(walk.tree) && is_never_flat(each, syntax)) {
            walk_fail(&walk, &each->spot,
                      "no value of the format %s has this type; names are flat, such as a.b",
                      document_syntax_name(syntax));
            tell(&doubt);
        }
    }
}

/* Reports probable mistakes before the other warnings, because the caller may show only the first
 * few. */
void document_schema_doubt(const struct document_schema *schema, enum document_syntax syntax,
                           document_tell *tell)
{
    report_warnings(schema, syntax, tell, true);
    report_warnings(schema, syntax, tell, false);
}
