/* What the rivals saw, against what was promised: see rivals.h. Main thread. */
#include "lib/rivals_private.h"

#include "lib/test.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool takes_effect(const struct deed *deed)
{
    return deed->op.write && !deed->op.refused && deed->op.end != HISTORY_UNKNOWN;
}

/* What the clients of one form did. */
struct account {
    struct history_op *ops;
    struct history_guarded *guarded;
    struct history_grant *grants;
    size_t n_ops, n_guarded, n_grants, n_refused, n_unknown, n_done;
};

static struct account account_make(const struct rivals *rivals, enum form form)
{
    size_t n_max = rivals->n_nodes * DEEDS_MAX;
    struct account account = {.ops = malloc(n_max * sizeof(*account.ops)),
                              .guarded = malloc(n_max * sizeof(*account.guarded)),
                              .grants = malloc(n_max * sizeof(*account.grants))};

    assert_true(account.ops != NULL && account.guarded != NULL && account.grants != NULL);
    for (size_t i = form; i < rivals->n; i += FORMS) {
        const struct rival *rival = &rivals->rivals[i];
        account.n_refused += rival->n_late;
        for (size_t k = 0; k < rival->n_deeds; k++) {
            const struct deed *deed = &rival->deeds[k];
            account.ops[account.n_ops++] = deed->op;
            account.n_refused += deed->op.refused;
            account.n_unknown += deed->op.end == HISTORY_UNKNOWN;
            account.n_done += takes_effect(deed);
            if (takes_effect(deed) && form == LOCK) {
                account.guarded[account.n_guarded++] =
                    (struct history_guarded){deed->token, deed->revision, deed->op.begin};
            }
        }
        memcpy(&account.grants[account.n_grants], rival->grants,
               rival->n_grants * sizeof(*account.grants));
        account.n_grants += rival->n_grants;
    }
    return account;
}

static unsigned form_judge(struct rivals *rivals, enum form form)
{
    struct found found;
    unsigned faults = 0;

    assert_true(rival_read(&rivals->rivals[form], &found)); /* The last read of the history */
    struct account account = account_make(rivals, form);
    uint64_t count = found.value >> UNIQUE;
    if (count < account.n_done || count > account.n_done + account.n_unknown) {
        faults |= RIVALS_COUNT_WRONG;
    }
    if (history_check(account.ops, account.n_ops) != HISTORY_LINEARIZABLE) {
        history_explain(stdout, account.ops, account.n_ops);
        faults |= RIVALS_NOT_LINEARIZABLE;
    }
    if (!history_is_fenced(account.grants, account.n_grants, account.guarded, account.n_guarded)) {
        faults |= RIVALS_NOT_FENCED;
    }
    print_message("%s: counted to %" PRIu64
                  ", %zu changes acknowledged, %zu refused, %zu unknown; faults: %u\n",
                  rivals_names[form][0], count, account.n_done, account.n_refused,
                  account.n_unknown, faults);
    free(account.ops);
    free(account.guarded);
    free(account.grants);
    return faults;
}

unsigned rivals_judge(struct rivals *rivals)
{
    unsigned faults = 0;

    for (size_t form = 0; form < FORMS; form++) {
        faults |= form_judge(rivals, (enum form)form);
    }
    if (atomic_load(&rivals->torn)) {
        print_message("a transaction read half of another one\n");
        faults |= RIVALS_NOT_LINEARIZABLE;
    }
    return faults;
}

struct follower_change *rivals_changes(const struct rivals *rivals, uint64_t after, size_t *ret_n,
                                       size_t *ret_n_unknown)
{
    struct follower_change *changes = calloc(2 * rivals->n * DEEDS_MAX, sizeof(*changes));
    size_t n = 0, n_unknown = 0;

    assert_non_null(changes);
    for (size_t i = 0; i < rivals->n; i++) {
        const struct rival *rival = &rivals->rivals[i];
        for (size_t k = 0; k < rival->n_deeds; k++) {
            const struct deed *deed = &rival->deeds[k];
            n_unknown += deed->op.end == HISTORY_UNKNOWN;
            for (size_t key = 0; key < 2 && rivals_names[rival->form][key] != NULL; key++) {
                if (takes_effect(deed) && deed->revision > after) {
                    char value[24];
                    snprintf(value, sizeof(value), "%" PRIu64, deed->op.value);
                    changes[n] = (struct follower_change){.revision = deed->revision,
                                                          .value = follower_value(value)};
                    snprintf(changes[n++].key, sizeof(changes[0].key), RIVALS_PREFIX "%s",
                             rivals_names[rival->form][key]);
                }
            }
        }
    }
    qsort(changes, n, sizeof(*changes), follower_by_revision);
    *ret_n = n;
    *ret_n_unknown = 2 * n_unknown;
    return changes;
}
