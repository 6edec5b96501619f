/* Tells a rule whether this node's store has files or fields at a key and near it. It waits for the disks, so only
 * the checker's thread asks. Reads count as no access. */
#ifndef TIERKV_FRONT_LOOP_FORM_STORE_H
#define TIERKV_FRONT_LOOP_FORM_STORE_H

#include "base/form/rule.h"
#include "tiers/tiers.h"

struct form_store {
    struct tiers *tiers;
    struct tiers_reader *reader; /* Opened for the first question */
    bool has_failed;  /* An answer is void, but a later try may succeed. The owner resets it */
    bool reads_cold;  /* The owner allows a wait for the cold disk */
    bool has_skipped; /* A cold value might have changed an answer. The owner resets it */
};

enum form_kind form_store_own_kind(struct form_store *store, const struct form_rule *rule,
                                   const struct form_key *key);
/* By the first few keys that begin with the folder. */
enum form_kind form_store_folder_kind(struct form_store *store, const struct form_rule *rule,
                                      const char *folder, size_t n);
void form_store_close(struct form_store *store);

#endif
