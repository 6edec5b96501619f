/* Grants that a test changes step by step. */
#ifndef TIERKV_TESTS_GRANTS_STORY_H
#define TIERKV_TESTS_GRANTS_STORY_H

#include "base/cluster_version_table.h"
#include "lib/test.h"
#include "state/grants/authorize.h"
#include "state/grants/change.h"

#include <stdlib.h>
#include <string.h>

static struct grants *present;
static uint64_t cluster_version;

static inline int story_begin(void **state)
{
    present = grants_empty();
    cluster_version = CLUSTER_VERSION_NOW;
    return 0;
}

static inline int story_end(void **state)
{
    grants_release(present);
    return 0;
}

#define STORY(test) TEST_WITH(test, story_begin, story_end)

/* Returns an enum grants_refusal. */
static inline int story_change(struct grants_change change)
{
    char *text = grants_change_encode(&change);
    assert_non_null(text);
    struct grants *after;
    const int refusal = grants_change_apply(present, text, strlen(text), cluster_version, &after);
    free(text);
    if (refusal == GRANTS_ACCEPTED) {
        grants_release(present);
        present = after;
    }
    return refusal;
}

#define TRY(...)    story_change((struct grants_change){.verb = __VA_ARGS__})
#define CHANGE(...) assert_int_equal(TRY(__VA_ARGS__), GRANTS_ACCEPTED)
#define ROLE(name)  .roles = (const char *const[]){name}, .n_roles = 1

static inline struct grants_identity certified(const char *name)
{
    struct grants_identity identity = {.kind = GRANTS_IDENTITY_CERTIFICATE};
    memcpy(identity.name, name, strlen(name));
    return identity;
}

#endif
