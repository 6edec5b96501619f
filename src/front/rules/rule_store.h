/* Finds out whether keys stored on this node are files (whole documents) or fields (single values
 * of a document). This "kind" decides how a new value is validated. The functions block on disk
 * reads, so only the thread of rule_checker.h calls them. Their reads do not count as accesses when
 * a key's tier is chosen. */
#ifndef TIERKV_FRONT_RULES_RULE_STORE_H
#define TIERKV_FRONT_RULES_RULE_STORE_H

#include "document/schema/rule.h"
#include "tiers/tiers.h"

struct rule_store {
    struct tiers *tiers;
    struct tiers_reader *reader; /* Opened on first use */
    /* A read failed, so the result is invalid; a retry may succeed. The owner resets this flag. */
    bool has_failed;
    bool reads_cold; /* Set by the owner to allow reads from the cold disk */
    /* A value in the cold tier was not read, and might have changed the reported kind. The caller
     * resets this flag. */
    bool has_skipped;
};

enum document_kind rule_store_own_kind(struct rule_store *store, const struct document_rule *rule,
                                       const struct document_key *key);
/* Returns whether the keys with the prefix `folder` are whole documents or single fields, judged by
 * the first few of them. */
enum document_kind rule_store_folder_kind(struct rule_store *store,
                                          const struct document_rule *rule, const char *folder,
                                          size_t n);
void rule_store_close(struct rule_store *store);

#endif
