/* What a rule of form demands of one key. The key is a document, which must fit the whole schema. Or it is a field of
 * a file that was split, and must fit the schema at its path. The server and the command line both ask here. No I/O;
 * any thread. */
#ifndef TIERKV_BASE_FORM_RULE_H
#define TIERKV_BASE_FORM_RULE_H

#include "base/form/form.h"
#include "base/form/marker.h"

/* Among several keys, the later kind wins. */
enum form_kind { FORM_UNKNOWN, FORM_FILE, FORM_SETTING };

struct form_rule {
    enum form_syntax syntax;
    struct form_schema *schema;  /* May be NULL */
    const char *prefix, *suffix; /* Each may be empty */
    bool is_former;   /* Judge as release 0.4 does, because a member of the cluster may run that */
    bool takes_files; /* The writer says that each value without format flags is a file */
    /* Asked only if the verdict depends on the key's kind: form_rule_own_kind() of the stored key, or
     * form_rule_shown_kind() of its neighbours. NULL: the store is empty */
    enum form_kind (*store_ask)(const struct form_rule *rule, const struct form_key *key,
                                bool of_neighbours);
    void *store;
};

/* How many bytes of the key stand before its path in the file. SIZE_MAX: the rule has no fields there. */
size_t form_rule_folder(const struct form_rule *rule, const char *key, size_t key_len);
/* A quick look at the text of a schema. False: it names no field with this path. */
bool form_rule_may_name(const char *schema, const char *path, size_t n);
/* Whether the schema has a place for the key, whatever its value and flags. */
bool form_rule_names(const struct form_rule *rule, const struct form_key *key);

/* What a stored key proves to its neighbours, and what it is itself. Its value may be NULL: it was not read. */
enum form_kind form_rule_shown_kind(const struct form_rule *rule, const struct form_key *key);
enum form_kind form_rule_own_kind(const struct form_rule *rule, const struct form_key *key);
/* Whether nothing in the key or its value suggests a file, be it valid or broken. */
bool form_rule_is_plain(const struct form_rule *rule, const struct form_key *key);
/* Whether a stored key is part of the file that the rule's fields make. */
bool form_rule_is_setting(const struct form_rule *rule, const struct form_key *key);
/* Whether a file of an imported folder holds a fitting field, by the schema and the store. `is_into_section`: the
 * folder goes below the rule's prefix, not into the prefix itself. */
bool form_rule_finds_field(const struct form_rule *rule, const struct form_key *key,
                           bool is_into_section);

/* How a file must write a field, so that it fits. */
struct form_reading {
    enum { FORM_AS_USUAL, FORM_AS_STRING, FORM_AS_TYPED } type;
    uint32_t
        inner_slashes; /* A bit for each slash from the key's end backwards: it opens no level */
};

/* The reading by which form_rule_check() accepts the key. Zeros if it is no field of JSON or YAML, or is broken. */
struct form_reading form_rule_reading(const struct form_rule *rule, const struct form_key *key);

/* The key begins with the rule's prefix. One that is neither a document nor a field fits. */
enum form_result form_rule_check(const struct form_rule *rule, const struct form_key *key,
                                 struct form_fault *ret_fault);

#endif
