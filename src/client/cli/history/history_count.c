/* Counts revisions, changes and different keys for each author.
 *
 * An author is a pair of a user and the name of --by. Keys are remembered by their hashes. Beyond the limits below, an author's number of keys
 * is a lower bound, and the other numbers stay exact.
 */
#include "client/cli/history/history_count.h"

#include "base/array.h"
#include "client/cli/history/history_columns.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

/* The command fails if there are more authors. */
#define AUTHORS_MAX 100000
/* The keys of a large revision take a request for each hundred, so this limits the time. */
#define AUTHOR_KEYS_MAX 200000
#define SEEN_SLOTS      ((size_t)1 << 21)
#define SEEN_MAX        (SEEN_SLOTS / 4 * 3)

struct history_author {
    json_t *user, *by, *first_time, *last_time; /* Strings, or NULL */
    uint64_t n_keys, n_changes, n_revisions, first_revision, last_revision;
    bool has_more_keys;
};

static uint64_t text_hash(const json_t *text, uint64_t seed)
{
    return XXH3_64bits_withSeed(json_string_value(text), json_string_length(text), seed);
}

/* Sets count->current to the author of the revision, and adds that author if it is new. */
static int author_find(struct history_count *count, const json_t *revision)
{
    json_t *user = json_object_get(revision, "user"), *by = json_object_get(revision, "by");
    char hash[17];

    snprintf(hash, sizeof(hash), "%" PRIx64, text_hash(user, text_hash(by, 0)));
    const json_t *index = json_object_get(count->indexes, hash);
    if (index != NULL) {
        count->current = (size_t)json_integer_value(index);
        return CLI_OK;
    }
    if (count->n_authors == AUTHORS_MAX) {
        return cli_fail(CLI_FAILED,
                        "more than %d authors: choose a later --since, or a longer prefix",
                        AUTHORS_MAX);
    }
    count->current = count->n_authors;
    if (!array_reserve(&count->authors, &count->capacity, count->n_authors + 1) ||
        json_object_set_new(count->indexes, hash, json_integer((json_int_t)count->current)) != 0) {
        return cli_no_memory();
    }
    count->authors[count->n_authors++] =
        (struct history_author){.user = json_incref(user),
                                .by = json_incref(by),
                                .last_time = json_incref(json_object_get(revision, "time")),
                                .last_revision = row_number(revision, "revision")};
    return CLI_OK;
}

int history_count_revision(struct history_count *count, const json_t *revision)
{
    if (count->seen == NULL) {
        count->seen = calloc(SEEN_SLOTS, sizeof(*count->seen));
        count->indexes = json_object();
    }
    if (count->seen == NULL || count->indexes == NULL) {
        return cli_no_memory();
    }
    const int code = author_find(count, revision);
    if (code != CLI_OK) {
        return code;
    }
    struct history_author *author = &count->authors[count->current];
    author->n_revisions++;
    author->n_changes +=
        json_array_size(json_object_get(revision, "changes")) + row_number(revision, "more");
    author->first_revision = row_number(revision, "revision");
    json_decref(author->first_time);
    author->first_time = json_incref(json_object_get(revision, "time"));
    return CLI_OK;
}

bool history_count_keys(struct history_count *count, const json_t *changes)
{
    struct history_author *author = &count->authors[count->current];

    for (size_t i = 0; i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);
        const uint64_t seed = text_hash(json_object_get(change, "key_base64"), count->current);
        const uint64_t hash = text_hash(json_object_get(change, "key"), seed) | 1;
        size_t slot = (hash >> 1) % SEEN_SLOTS;
        while (count->seen[slot] != 0 && count->seen[slot] != hash) {
            slot = (slot + 1) % SEEN_SLOTS;
        }
        if (count->seen[slot] == hash) {
            continue;
        }
        if (count->n_seen == SEEN_MAX || author->n_keys == AUTHOR_KEYS_MAX) {
            author->has_more_keys = true;
            break;
        }
        count->seen[slot] = hash;
        count->n_seen++;
        author->n_keys++;
    }
    return !author->has_more_keys;
}

static int by_keys(const void *a, const void *b)
{
    const struct history_author *first = a, *second = b;
    if (first->n_keys != second->n_keys) {
        return first->n_keys > second->n_keys ? -1 : 1;
    }
    return first->last_revision > second->last_revision ? -1 : 1;
}

static json_t *author_object(const struct history_author *author)
{
    return json_pack(
        "{sO* sO* sI so* sI sI sI sO* sI sO*}", "user", author->user, "by", author->by, "keys",
        (json_int_t)author->n_keys, "more_keys", author->has_more_keys ? json_true() : NULL,
        "changes", (json_int_t)author->n_changes, "revisions", (json_int_t)author->n_revisions,
        "first_revision", (json_int_t)author->first_revision, "first_time", author->first_time,
        "last_revision", (json_int_t)author->last_revision, "last_time", author->last_time);
}

static json_t *moment_cell(uint64_t revision, const json_t *time)
{
    return json_sprintf("%" PRIu64 " %s", revision,
                        history_time(time != NULL ? json_string_value(time) : "").text);
}

/* The columns "author" and "--since" have what a revert of these changes needs. */
static json_t *author_row(const struct history_author *author)
{
    json_t *name = author->by != NULL ? author->by : author->user;
    return json_pack(
        "{sO? so sI sI so so sO*}", "author", name, "keys",
        json_sprintf("%" PRIu64 "%s", author->n_keys, author->has_more_keys ? "+" : ""), "changes",
        (json_int_t)author->n_changes, "--since", (json_int_t)author->first_revision - 1, "first",
        moment_cell(author->first_revision, author->first_time), "last",
        moment_cell(author->last_revision, author->last_time), "user",
        author->by != NULL ? author->user : NULL);
}

json_t *history_count_result(struct history_count *count, bool is_table)
{
    json_t *result = json_array();

    if (count->n_authors > 0) {
        qsort(count->authors, count->n_authors, sizeof(*count->authors), by_keys);
    }
    for (size_t i = 0; i < count->n_authors; i++) {
        const struct history_author *author = &count->authors[i];
        if (json_array_append_new(result, is_table ? author_row(author) : author_object(author)) !=
            0) {
            json_decref(result);
            return NULL;
        }
    }
    return result;
}

void history_count_free(struct history_count *count)
{
    for (size_t i = 0; i < count->n_authors; i++) {
        const struct history_author *author = &count->authors[i];
        json_decref(author->user);
        json_decref(author->by);
        json_decref(author->first_time);
        json_decref(author->last_time);
    }
    free(count->authors);
    free(count->seen);
    json_decref(count->indexes);
}
