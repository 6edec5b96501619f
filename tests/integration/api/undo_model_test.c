/* Real processes: POST /undo against a model of its rule. A job, a customer and undos of all kinds
 * change a few keys. There are few values, so a key often returns to one that it has had. */
#include "lib/expect.h"
#include "lib/random.h"
#include "lib/test.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define KEYS     6
#define ROUNDS   8
#define EVENTS   40
#define COMPARED 8 /* The most chosen changes whose values count */
#define ABSENT   0
#define VALUES   6 /* Besides ABSENT: value 1 with flags 0, value 1 with flags 1, and so on */
#define REVISION "%" PRIu64
#define SERVER   NODE(cluster, 0)

struct change {
    uint64_t revision;
    const char *author;
    unsigned value;
};

/* The changes of one key. The first is its absence before the round. */
static struct key {
    struct change changes[EVENTS + 1];
    size_t n;
} keys[KEYS];

struct choice {
    uint64_t since, until;
    const char *author; /* NULL: anybody */
};

static struct cluster *cluster;
static struct random dice;
static size_t round_number, n_begun_anew, n_back_after_others, n_stays;
static uint64_t first, last; /* The revisions before the round, and at present */

static const struct change *present_of(const struct key *key)
{
    return &key->changes[key->n - 1];
}

static bool is_chosen(const struct choice *choice, const struct change *change)
{
    return change->revision > choice->since && change->revision <= choice->until &&
           (choice->author == NULL || strcmp(choice->author, change->author) == 0);
}

/* Whether the key has, after change `at`, a value of the chosen changes from `from` on. */
static bool has_chosen_value(const struct choice *choice, const struct key *key, size_t from,
                             size_t at)
{
    for (size_t i = at, n = 0; i >= from && n < COMPARED; i--) {
        n += is_chosen(choice, &key->changes[i]);
        if (is_chosen(choice, &key->changes[i]) &&
            key->changes[i].value == key->changes[at].value) {
            return true;
        }
    }
    return false;
}

/* Returns the value that the key has after the undo. */
static unsigned value_after(const struct choice *choice, const struct key *key, bool *ret_stays)
{
    const unsigned now = present_of(key)->value;
    size_t from = 0;

    *ret_stays = false;
    for (size_t i = 1; i < key->n; i++) {
        if (is_chosen(choice, &key->changes[i]) &&
            (from == 0 || !has_chosen_value(choice, key, from, i - 1))) {
            n_begun_anew += from != 0;
            from = i;
        }
    }
    if (from == 0 || key->changes[from - 1].value == now) {
        return now;
    }
    *ret_stays = !has_chosen_value(choice, key, from, key->n - 1);
    n_back_after_others += !*ret_stays && !is_chosen(choice, present_of(key));
    return *ret_stays ? now : key->changes[from - 1].value;
}

static void write_run(const char *author)
{
    char body[KEYS * 64] = "", *at = body;

    for (size_t i = 0; i < KEYS; i++) {
        const unsigned value = (unsigned)random_below(&dice, VALUES + 1);
        if (random_below(&dice, 2) == 0 ||
            (value == ABSENT && present_of(&keys[i])->value == ABSENT)) {
            continue;
        }
        if (value == ABSENT) {
            at += sprintf(at, ",{\"delete\":\"%zu/%zu\"}", round_number, i);
        } else {
            at += sprintf(at, ",{\"put\":\"%zu/%zu\",\"value\":\"%u\",\"flags\":%u}", round_number,
                          i, (value + 1) / 2, (value + 1) % 2);
        }
        keys[i].changes[keys[i].n++] = (struct change){last + 1, author, value};
    }
    if (at > body) {
        expect(SERVER, "POST /txn\ntierkv-by: %s\n\n{\"then\":[%s]}", 200, "", author, body + 1);
        assert_int_equal(answered_number("revision"), ++last);
    }
}

/* Chooses an undo, and writes its query. */
static struct choice choice_make(char query[static 128])
{
    struct choice choice = {.since = first + random_below(&dice, last - first), .until = last};
    const uint64_t kind = random_below(&dice, 5);

    if (kind <= 1) {
        choice.since = kind == 0 ? last - 1 : choice.since;
        choice.until = choice.since + 1;
        sprintf(query, "revert=" REVISION, choice.until);
        return choice;
    }
    choice.author = kind == 2 ? NULL : "job";
    query += sprintf(query, "prefix=%zu/&%s=" REVISION, round_number,
                     kind == 2 ? "to" : "changed_by=job&since", choice.since);
    if (random_below(&dice, 2) == 0) {
        choice.until = choice.since + 1 + random_below(&dice, last - choice.since);
        sprintf(query, "&until=" REVISION, choice.until);
    }
    return choice;
}

static void store_compare(void)
{
    size_t n = 0;

    expect(SERVER, "GET /key?prefix=%zu/", 200, "", round_number);
    for (size_t i = 0; i < KEYS; i++) {
        const unsigned value = present_of(&keys[i])->value;
        if (value != ABSENT) {
            assert_string_equal(answered_text(textf("keys.%zu.key", n)),
                                textf("%zu/%zu", round_number, i));
            assert_string_equal(answered_text(textf("keys.%zu.value", n)),
                                textf("%u", (value + 1) / 2));
            assert_int_equal(answered_number(textf("keys.%zu.flags", n++)), (value + 1) % 2);
        }
    }
    assert_null(answered_json(textf("keys.%zu", n)));
}

static void undo_run(void)
{
    char query[128];
    const struct choice choice = choice_make(query);
    size_t n_puts = 0, n_deletes = 0, n_stayed = 0;

    expect(SERVER, "POST /undo?%s\ntierkv-by: operator", 200, "", query);
    for (struct key *key = keys; key < keys + KEYS; key++) {
        bool stays;
        const unsigned value = value_after(&choice, key, &stays);
        if (stays) {
            assert_int_equal(answered_number(textf("keys.%zu.last.revision", n_stayed)),
                             present_of(key)->revision);
            assert_string_equal(answered_text(textf("keys.%zu.last.by", n_stayed++)),
                                present_of(key)->author);
        } else if (value != present_of(key)->value) {
            key->changes[key->n++] = (struct change){last + 1, "operator", value};
            n_puts += value != ABSENT;
            n_deletes += value == ABSENT;
        }
    }
    assert_int_equal(answered_number("puts"), n_puts);
    assert_int_equal(answered_number("deletes"), n_deletes);
    assert_int_equal(answered_number("stayed"), n_stayed);
    n_stays += n_stayed;
    last += n_puts + n_deletes > 0;
    store_compare();
    expect(SERVER, "POST /undo?%s&dry_run", 200, "{'changed':0}", query);
}

TEST_WITH(random_undos_follow_the_rule_and_a_second_run_changes_nothing, NULL, cluster_teardown)
{
    dice = random_new();
    cluster = cluster_start(1, NULL);
    expect(SERVER, "PUT /key/start 0", 200, "");
    last = answered_number("revision");

    for (round_number = 0; round_number < ROUNDS; round_number++) {
        first = last;
        for (size_t i = 0; i < KEYS; i++) {
            keys[i] = (struct key){.n = 1};
        }
        for (size_t i = 0; i < EVENTS; i++) {
            const uint64_t kind = random_below(&dice, 5);
            if (kind < 2 && last > first) {
                undo_run();
            } else {
                write_run(kind == 2 ? "customer" : "job");
            }
        }
    }
    assert_true(n_begun_anew > 0 && n_back_after_others > 0 && n_stays > 0);
    cluster_stop(cluster);
}
