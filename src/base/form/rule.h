/* What a rule of form demands of one key. The key is a document, which must fit the whole schema. Or it is a setting of
 * a file that was split, and must fit the schema at its path. The server and the command line both ask here. No I/O;
 * any thread. */
#ifndef TIERKV_BASE_FORM_RULE_H
#define TIERKV_BASE_FORM_RULE_H

#include "base/form/form.h"
#include "base/form/marker.h"

struct form_rule {
    enum form_syntax syntax;
    struct form_schema *schema;  /* May be NULL */
    const char *prefix, *suffix; /* Each may be empty */
    bool is_former; /* Judge as release 0.4 does, because a member of the cluster may run that */
};

/* How many bytes of the key stand before its path in the file. SIZE_MAX: the rule has no settings there. */
size_t form_rule_folder(const struct form_rule *rule, const char *key, size_t key_len);
/* A quick look at the text of a schema. False: it names no setting with this path. */
bool form_rule_may_name(const char *schema, const char *path, size_t n);
bool form_rule_is_setting(const struct form_rule *rule, const struct form_key *key);

/* How a file must write a setting, so that it fits. */
struct form_reading {
    enum { FORM_AS_USUAL, FORM_AS_STRING, FORM_AS_TYPED } type;
    uint32_t
        inner_slashes; /* A bit for each slash from the key's end backwards: it opens no level */
};

/* The reading by which form_rule_check() accepts the key. Zeros if it is no setting of JSON or YAML, or is broken. */
struct form_reading form_rule_reading(const struct form_rule *rule, const struct form_key *key);

/* The key begins with the rule's prefix. One that is neither a document nor a setting fits. */
enum form_result form_rule_check(const struct form_rule *rule, const struct form_key *key,
                                 struct form_fault *ret_fault);

#endif
