/* See chronicle.h. Statements are only collected during the round. The judge sorts the changes by
 * revision, and counts those of each span. */
#include "chaos/chronicle.h"

#include "base/clock.h"
#include "chaos/report.h"
#include "lib/test.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#define STATEMENTS_MAX (2u << 20) /* Of each kind. A round has a small part of that */
#define RECENT_N       64
#define SHOWN_MAX      8
#define KIND           "nodes tell different histories"

struct statement {
    struct witness witness;
    uint64_t time_us;
    struct subject subject;
    uint64_t revision; /* Of a span: its last one */
    uint64_t after, n_changes;
    uint64_t hash;
    char beginning[12]; /* Of the value */
};

struct statements {
    struct statement *items;
    size_t n, capacity;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct statements changes, spans, absences;
static uint64_t newest;
static char recent[RECENT_N][KEY_BYTES];
static size_t n_recent;

bool subject_has(const struct subject *subject, const char *key, bool is_delete)
{
    return (subject->kinds & (is_delete ? CHANGES_DELETES : CHANGES_PUTS)) != 0 &&
           strncmp(key, subject->key, subject->is_prefix ? strlen(subject->key) : KEY_BYTES) == 0;
}

static void add(struct statements *list, struct statement statement)
{
    statement.time_us = clock_now_us();
    pthread_mutex_lock(&mutex);
    if (list->n == list->capacity) {
        assert_true(list->n < STATEMENTS_MAX);
        list->capacity = list->n > 0 ? 2 * list->n : 4096;
        list->items = realloc(list->items, list->capacity * sizeof(statement));
        assert_non_null(list->items);
    }
    list->items[list->n++] = statement;
    if (list == &changes && statement.revision > newest) {
        newest = statement.revision;
        if (strncmp(statement.subject.key, KEYS, strlen(KEYS)) == 0) {
            memcpy(recent[n_recent++ % RECENT_N], statement.subject.key, KEY_BYTES);
        }
    }
    pthread_mutex_unlock(&mutex);
}

void chronicle_change(struct witness witness, const char *key, uint64_t revision, const char *value,
                      size_t value_len)
{
    struct statement change = {.witness = witness,
                               .subject.kinds = value != NULL ? CHANGES_PUTS : CHANGES_DELETES,
                               .revision = revision};

    snprintf(change.subject.key, KEY_BYTES, "%s", key);
    if (value != NULL) {
        change.hash = XXH3_64bits(value, value_len);
        memcpy(change.beginning, value,
               value_len < sizeof(change.beginning) ? value_len : sizeof(change.beginning) - 1);
    }
    add(&changes, change);
}

void chronicle_span(struct witness witness, const struct subject *subject, uint64_t after,
                    uint64_t upto, size_t n_changes)
{
    if (upto > after) {
        add(&spans, (struct statement){.witness = witness,
                                       .subject = *subject,
                                       .after = after,
                                       .revision = upto,
                                       .n_changes = n_changes});
    }
}

void chronicle_absence(struct witness witness, const char *key, uint64_t revision)
{
    struct statement absence = {
        .witness = witness, .subject.kinds = CHANGES_ALL, .revision = revision};

    snprintf(absence.subject.key, KEY_BYTES, "%s", key);
    add(&absences, absence);
}

uint64_t chronicle_newest(void)
{
    pthread_mutex_lock(&mutex);
    const uint64_t revision = newest;
    pthread_mutex_unlock(&mutex);
    return revision;
}

void chronicle_some_key(struct random *random, char ret_key[KEY_BYTES])
{
    pthread_mutex_lock(&mutex);
    const size_t n = n_recent < RECENT_N ? n_recent : RECENT_N;
    snprintf(ret_key, KEY_BYTES, "%s", n > 0 ? recent[random_below(random, n)] : KEYS);
    pthread_mutex_unlock(&mutex);
}

void chronicle_forget(void)
{
    changes.n = spans.n = absences.n = n_recent = 0;
    newest = 0;
}

/* ---- The judge ---- */

struct text {
    char bytes[256];
};

static bool is_delete(const struct statement *change)
{
    return change->subject.kinds == CHANGES_DELETES;
}

static struct text witness_text(const struct statement *statement)
{
    struct text text;

    snprintf(text.bytes, sizeof(text.bytes), "%s by %s through n%zu at %.3f s",
             statement->witness.what, statement->witness.api, statement->witness.node,
             report_seconds(statement->time_us));
    return text;
}

static struct text change_text(const struct statement *change)
{
    struct text text;

    snprintf(text.bytes, sizeof(text.bytes), "revision %" PRIu64 " %s %s%s%s (%.128s)",
             change->revision, is_delete(change) ? "deletes" : "sets", change->subject.key,
             is_delete(change) ? "" : " to ", change->beginning, witness_text(change).bytes);
    return text;
}

static int by_revision(const void *left, const void *right)
{
    const struct statement *one = left, *other = right;
    const int order = strcmp(one->subject.key, other->subject.key);

    if (one->revision != other->revision) {
        return one->revision < other->revision ? -1 : 1;
    }
    return order != 0 ? order : (one->time_us > other->time_us) - (one->time_us < other->time_us);
}

/* Leaves the first statement of each change. */
static void changes_judge(void)
{
    size_t n = 0;

    if (changes.n > 0) {
        qsort(changes.items, changes.n, sizeof(*changes.items), by_revision);
    }
    for (size_t i = 0; i < changes.n; i++) {
        const struct statement *change = &changes.items[i];
        const struct statement *first = n > 0 ? &changes.items[n - 1] : NULL;
        if (first == NULL || first->revision != change->revision ||
            strcmp(first->subject.key, change->subject.key) != 0) {
            changes.items[n++] = *change;
        } else if (first->hash != change->hash || is_delete(first) != is_delete(change)) {
            report_finding(KIND, "%s, but %s", change_text(first).bytes, change_text(change).bytes);
        }
    }
    changes.n = n;
}

/* The index of the first change after that revision. */
static size_t first_after(uint64_t revision)
{
    size_t low = 0, high = changes.n;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (changes.items[middle].revision <= revision) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static void span_judge(const struct statement *span)
{
    const struct statement *known[SHOWN_MAX];
    char shown[SHOWN_MAX * (sizeof(struct text) + 8)] = "";
    size_t n = 0;

    for (size_t i = first_after(span->after), end = first_after(span->revision); i < end; i++) {
        const struct statement *change = &changes.items[i];
        if (subject_has(&span->subject, change->subject.key, is_delete(change))) {
            known[n++ % SHOWN_MAX] = change;
        }
    }
    if (n == span->n_changes) {
        return;
    }
    for (size_t i = 0, at = 0; i < n && i < SHOWN_MAX; i++) {
        at += (size_t)snprintf(shown + at, sizeof(shown) - at, "\n      %s",
                               change_text(known[i]).bytes);
    }
    report_finding(KIND,
                   "%s tells of %" PRIu64 " changes of %s%s after revision %" PRIu64
                   " and up to %" PRIu64 ", but %zu are known:%s",
                   witness_text(span).bytes, span->n_changes, span->subject.key,
                   span->subject.is_prefix ? "*" : "", span->after, span->revision, n, shown);
}

/* Whether spans leave no room for an unknown delete of the key between the two revisions. */
static bool deletes_are_known(const char *key, uint64_t after, uint64_t upto)
{
    for (bool moves = true; moves && after < upto;) {
        moves = false;
        for (size_t i = 0; i < spans.n; i++) {
            const struct statement *span = &spans.items[i];
            if (span->after <= after && span->revision > after &&
                subject_has(&span->subject, key, true)) {
                after = span->revision;
                moves = true;
            }
        }
    }
    return after >= upto;
}

static void absence_judge(const struct statement *absence)
{
    size_t i = first_after(absence->revision);

    while (i > 0 && strcmp(changes.items[i - 1].subject.key, absence->subject.key) != 0) {
        i--;
    }
    const struct statement *last = i > 0 ? &changes.items[i - 1] : NULL;
    if (last != NULL && !is_delete(last) &&
        deletes_are_known(last->subject.key, last->revision, absence->revision)) {
        report_finding(KIND, "%s finds no %s at revision %" PRIu64 ", but %s",
                       witness_text(absence).bytes, absence->subject.key, absence->revision,
                       change_text(last).bytes);
    }
}

void chronicle_judge(void)
{
    report_count(SECTION_JUDGED, "statements about the history", changes.n + spans.n + absences.n);
    changes_judge();
    for (size_t i = 0; i < spans.n; i++) {
        span_judge(&spans.items[i]);
    }
    for (size_t i = 0; i < absences.n; i++) {
        absence_judge(&absences.items[i]);
    }
}
