/* What the answers of two histories say together. Each of the second has gone through the codec. */
#include "cluster/replica/history/answers.h"

#include "cluster/replica/history/codec.h"
#include "lib/test.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct history_moment moment = {.index = 7, .revision = 100};

/* Takes the operation. Returns it as the asker gets it; NULL: it is refused. No shorter answer may pass. */
static struct replica_operation *carried(struct replica_operation *operation)
{
    size_t question_bytes, bytes;
    struct history_moment told;
    unsigned char *question = history_question_encode(operation, moment, &question_bytes);
    unsigned char *answer = history_answer_encode(operation, &bytes);
    for (size_t n = 0; n < question_bytes; n++) {
        assert_null(history_question_decode(question, n, &told));
    }
    bool is_taken = false;
    for (size_t n = 0; n <= bytes; n++) {
        assert_false(is_taken);
        replica_operation_free(operation);
        operation = history_question_decode(question, question_bytes, &told);
        assert_non_null(operation);
        assert_memory_equal(&told, &moment, sizeof(told));
        is_taken = history_answer_decode(answer, n, told, operation);
    }
    free(question);
    free(answer);
    if (!is_taken) {
        replica_operation_free(operation);
        return NULL;
    }
    return operation;
}

/* ---- Versions ---- */

/* "9 7 +": these revisions, and more. */
static struct replica_operation *versions(size_t n_max, uint64_t oldest, const char *text)
{
    struct replica_operation *operation = replica_history_new("k", 1, UINT64_MAX, n_max, 1000);
    struct history_versions *found = &operation->history->versions;
    operation->history->gaps = true;
    *found = (struct history_versions){.versions = calloc(n_max + 1, sizeof(*found->versions)),
                                       .more = strchr(text, '+') != NULL,
                                       .oldest = oldest};
    char *end;
    for (uint64_t revision; (revision = strtoull(text, &end, 10)) != 0; text = end) {
        found->versions[found->n++] =
            (struct history_version){.revision = revision, .value = strdup("v"), .value_len = 1};
    }
    return operation;
}

static void expect_joined(struct replica_operation *own, struct replica_operation *other,
                          const char *expected)
{
    char text[100];
    other = carried(other);
    assert_false(history_answer_is_complete(own));
    history_answers_join(own, other);
    replica_operation_free(other);
    const struct history_versions *found = &own->history->versions;
    int n = sprintf(text, "from %" PRIu64 ":", found->oldest);
    for (size_t i = 0; i < found->n; i++) {
        assert_memory_equal(found->versions[i].value, "v", 1);
        n += sprintf(text + n, " %" PRIu64, found->versions[i].revision);
    }
    sprintf(text + n, "%s%s", found->more ? " +" : "",
            history_answer_is_complete(own) ? ", complete" : "");
    assert_string_equal(text, expected);
    replica_operation_free(own);
}

TEST(versions_of_two_members_fill_each_others_gaps)
{
    expect_joined(versions(9, 80, "90 10"), versions(9, 40, "90 50"), "from 40: 90 50 10");
    expect_joined(versions(9, 80, ""), versions(9, 1, "50 10"), "from 1: 50 10, complete");
    expect_joined(versions(2, 80, "90 10"), versions(2, 40, "90 50"), "from 40: 90 50 +, complete");
    /* The next page may have a version between 50 and 10. */
    expect_joined(versions(9, 80, "90 10"), versions(9, 20, "90 50 +"),
                  "from 20: 90 50 +, complete");
}

TEST(a_version_keeps_the_author_that_one_member_knows)
{
    struct replica_operation *own = versions(1, 80, "50"), *other = versions(1, 90, "50");
    struct history_version *version = other->history->versions.versions;
    version->time_ms = 5;
    version->authorship = (struct history_authorship){.author = "ann", .author_len = 3};
    version->claims.lock_token = 4;
    other = carried(other);
    history_answers_join(own, other);
    assert_memory_equal(own->history->versions.versions->authorship.author, "ann", 3);
    assert_int_equal(own->history->versions.versions->claims.lock_token, 4);
    replica_operation_free(own);
    replica_operation_free(other);
}

/* ---- Changes ---- */

/* Of the keys from "a" to before "c", after revision 10. `key` NULL: they are gone. */
static struct replica_operation *changes(uint64_t oldest, const char *key, uint64_t revision)
{
    struct replica_operation *operation = replica_changes_new("a", 1, "c", 1, 10, 1000);
    struct history_changes *found = operation->changes;
    found->oldest = oldest;
    found->upto = key != NULL ? moment.revision : found->after;
    if (key != NULL) {
        found->changes = calloc(1, sizeof(*found->changes));
        found->changes[found->n++] =
            (struct history_change){.key = strdup(key), .key_len = 1, .revision = revision};
    }
    return operation;
}

TEST(only_a_member_that_reaches_far_enough_is_asked_for_changes)
{
    struct replica_operation *own = changes(80, NULL, 0), *other = carried(changes(11, "b", 20));
    assert_int_equal(history_answer_promise(own, 12), HISTORY_PROMISE_NONE);
    assert_int_equal(history_answer_promise(own, 11), HISTORY_PROMISE_SURE);
    history_answer_widen(own, 70, 12);
    assert_int_equal(own->changes->oldest, 80); /* All members have erased up to there */
    history_answer_widen(own, 80, 12);
    assert_int_equal(own->changes->oldest, 12);
    assert_false(history_answer_is_complete(own));
    history_answers_join(own, other);
    assert_true(history_answer_is_complete(own));
    assert_int_equal(own->changes->changes[0].revision, 20);
    replica_operation_free(own);
    replica_operation_free(other);
}

TEST(an_answer_to_another_question_is_refused)
{
    assert_null(carried(changes(1, "c", 20)));
    assert_null(carried(changes(1, "b", 10)));
    assert_null(carried(changes(1, "b", moment.revision + 1)));
    assert_null(carried(versions(9, 1, "101")));
    assert_null(carried(versions(9, 1, "10 50")));
    assert_null(carried(versions(1, 1, "50 10")));
}

/* Each letter is a deleted key, whose version had three bytes. */
static struct replica_operation *page(const char *keys, enum history_detail detail)
{
    struct replica_operation *operation = changes(1, NULL, 0);
    struct history_changes *found = operation->changes;
    found->kind = HISTORY_PAGE;
    found->keys_max = 2;
    found->detail = detail;
    found->with_erased = found->is_by_key = found->is_cut = true;
    found->upto = moment.revision;
    found->changes = calloc(strlen(keys) + 1, sizeof(*found->changes));
    for (const char *key = keys; *key != '\0'; key++) {
        struct history_change *change = &found->changes[found->n++];
        *change = (struct history_change){.key = strndup(key, 1),
                                          .key_len = 1,
                                          .deleted = true,
                                          .existed = true,
                                          .revision = 50 - found->n,
                                          .previous = malloc(sizeof(*change))};
        *change->previous =
            (struct history_change){.key = strndup(key, 1),
                                    .key_len = 1,
                                    .value = detail == HISTORY_VALUES ? "old" : NULL,
                                    .value_len = 3,
                                    .revision = 5};
    }
    return operation;
}

TEST(an_answer_by_key_is_in_order_and_has_values_only_if_they_are_wanted)
{
    for (enum history_detail detail = HISTORY_METADATA; detail <= HISTORY_VALUES; detail++) {
        struct replica_operation *operation = carried(page("ab", detail));
        assert_non_null(operation);
        const struct history_changes *found = operation->changes;
        assert_true(found->is_by_key && found->is_cut && history_answer_is_complete(operation));
        assert_int_equal(found->changes[1].previous->value_len, 3);
        assert_int_equal(found->changes[1].previous->value != NULL, detail == HISTORY_VALUES);
        replica_operation_free(operation);
    }
    assert_null(carried(page("ba", HISTORY_VALUES)));
    assert_null(carried(page("aa", HISTORY_VALUES)));
    assert_null(carried(page("bc", HISTORY_VALUES)));
    assert_null(carried(page("", HISTORY_VALUES)));
}

/* ---- Revisions ---- */

static struct replica_operation *revisions(uint64_t oldest, uint64_t revision)
{
    struct replica_operation *operation = replica_changes_new("", 0, "", 0, 0, 1000);
    struct history_revisions *back = calloc(1, sizeof(*back) + sizeof(back->spans[0]));
    *back = (struct history_revisions){.before = UINT64_MAX,
                                       .n_max = 9,
                                       .revisions = calloc(1, sizeof(*back->revisions)),
                                       .n = 1,
                                       .n_spans = 1};
    back->spans[0] = (struct history_span){"a", "c", 1, 1};
    back->revisions[0].revision = revision;
    operation->changes->kind = HISTORY_REVISIONS;
    operation->changes->back = back;
    operation->changes->oldest = oldest;
    return operation;
}

TEST(a_list_of_revisions_goes_on_with_what_lies_before_the_own_gap)
{
    struct replica_operation *own = revisions(80, 10), *other = carried(revisions(40, 50));
    assert_int_equal(history_answer_promise(own, 80), HISTORY_PROMISE_NONE);
    history_answers_join(own, other);
    assert_int_equal(own->changes->back->revisions[0].revision, 50);
    assert_int_equal(own->changes->back->next, 40);
    replica_operation_free(own);
    replica_operation_free(other);
}
