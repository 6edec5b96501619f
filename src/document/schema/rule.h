/* Checks one key against a rule that demands a format and perhaps a JSON Schema. The server and the
 * command line share this code. No I/O; any thread may call.
 *
 * A key is one of two kinds:
 * - A *file* holds a whole document, which must be valid against the whole schema.
 * - A *field* ("setting") holds one value of a document that was split into keys. It must be valid
 *   against the part of the schema at its path. Under the prefix app/, the key app/db/port has the
 *   path db/port.
 *
 * `tierkv import` marks fields with *format flags* in the key's flags. Without these, the kind is
 * inferred from the schema, the value and the stored keys.
 */
#ifndef TIERKV_DOCUMENT_SCHEMA_RULE_H
#define TIERKV_DOCUMENT_SCHEMA_RULE_H

#include "document/schema/document.h"
#include "document/schema/marker.h"

/* Whether a key is a file or a field. When the kinds of several keys are combined, DOCUMENT_SETTING
 * wins over DOCUMENT_FILE, and DOCUMENT_FILE over DOCUMENT_UNKNOWN. */
enum document_kind { DOCUMENT_UNKNOWN, DOCUMENT_FILE, DOCUMENT_SETTING };

struct document_rule {
    enum document_syntax syntax;
    struct document_schema *schema; /* NULL if the rule demands only the format */
    /* The rule applies to keys with this prefix and suffix; either may be empty. */
    const char *prefix, *suffix;
    bool takes_files; /* The client has declared that each value without format flags is a file */
    struct document_known *known; /* Violations that pass; may be NULL */
    /* A callback that examines keys that are already stored, to help decide whether `key` is a file
     * or a field. It is called only if the result of the check depends on that.
     * - Without `of_neighbours`, it returns document_rule_own_kind() of the stored version of `key`.
     * - With `of_neighbours`, it applies document_rule_shown_kind() to nearby keys, and returns the
     *   greatest enum value.
     *
     * If the callback is NULL, the check assumes that no keys are stored.
     */
    enum document_kind (*store_ask)(const struct document_rule *rule,
                                    const struct document_key *key, bool of_neighbours);
    void *store;
};

/* Returns the offset in the key at which a field's path begins, or SIZE_MAX if the key cannot be a
 * field of this rule. */
size_t document_rule_folder(const struct document_rule *rule, const char *key, size_t key_len);
/* A quick filter that searches the JSON text of a schema without compiling it. Returns false if the
 * schema certainly names no field with this path, and true if it may name one. */
bool document_rule_may_name(const char *schema, const char *path, size_t n);
/* Returns whether the schema names the start of the key's path, so that the key may be a field.
 * Ignores the key's value and flags. */
bool document_rule_names(const struct document_rule *rule, const struct document_key *key);

/* Returns whether a stored key is a file or a field, but only if the evidence is so strong that
 * nearby keys can be assumed to be of the same kind. Otherwise returns DOCUMENT_UNKNOWN. key->value may
 * be NULL if the value was not read. */
enum document_kind document_rule_shown_kind(const struct document_rule *rule,
                                            const struct document_key *key);
/* Returns whether a stored key is a file or a field, or DOCUMENT_UNKNOWN. Accepts weaker evidence than
 * document_rule_shown_kind(), such as a value that is valid as only one of the two. So the result must
 * not be used to classify nearby keys. */
enum document_kind document_rule_own_kind(const struct document_rule *rule,
                                          const struct document_key *key);
/* Returns true if nothing suggests that the key is a file, not even a malformed file. Looks at the
 * key's name and at its value. */
bool document_rule_is_plain(const struct document_rule *rule, const struct document_key *key);
/* Returns whether a stored key is a field, and so belongs in the document that is assembled from
 * the rule's keys. */
bool document_rule_is_setting(const struct document_rule *rule, const struct document_key *key);
/* For the import of a folder, where each local file becomes one key: returns whether this key is a
 * valid field, judged by the schema and the stored keys. `is_into_section` means that the import
 * goes into a subfolder of the rule's prefix, not into the prefix itself. */
bool document_rule_finds_field(const struct document_rule *rule, const struct document_key *key,
                               bool is_into_section);

/* How to write a field into a JSON or YAML file, so that the file is valid against the schema. */
struct document_reading {
    enum { DOCUMENT_AS_USUAL, DOCUMENT_AS_STRING, DOCUMENT_AS_TYPED } type;
    /* One bit for each slash in the key, with bit 0 for the last slash. A set bit means that the
     * slash is part of a name, and does not separate levels. */
    uint32_t inner_slashes;
};

/* Returns the type and nesting with which document_rule_check() accepts the key. Returns zeros if the
 * key is not a field of JSON or YAML, or is invalid. */
struct document_reading document_rule_reading(const struct document_rule *rule,
                                              const struct document_key *key);

/* Checks a key, which must begin with the rule's prefix. A key that is neither a file nor a field,
 * such as a lock, gives DOCUMENT_FITS. */
enum document_result document_rule_check(const struct document_rule *rule,
                                         const struct document_key *key,
                                         struct document_fault *ret_fault);
/* Like document_rule_check(), but returns DOCUMENT_BROKEN after TIME_LIMIT_CHECK_MS, as the server does. Call
 * time_limit_open() first. */
enum document_result document_rule_check_in_time(const struct document_rule *rule,
                                                 const struct document_key *key,
                                                 struct document_fault *ret_fault);

#endif
