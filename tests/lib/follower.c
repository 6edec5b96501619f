#include "lib/follower.h"

#include "lib/http.h"
#include "lib/test.h"
#include "lib/wait.h"

#include <curl/curl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define POLL_WAIT_MS 1000
/* Without a word for so long, the network may be cut. Somebody else may answer. */
#define SILENCE_S_MAX 2

struct follower {
    const struct cluster *cluster;
    size_t n_nodes, node;
    enum follower_form form;
    char prefix[64];
    pthread_t thread;
    _Atomic bool stopping;
    _Atomic uint64_t seen; /* Everything up to this revision */
    _Atomic uint64_t failures, compacted;
    bool began, initial;

    struct follower_change *changes;
    size_t n, capacity;
    size_t whole; /* Of changes whose revision is complete */

    /* The event that arrives */
    char *line;
    size_t line_len, line_capacity;
    char name[16];
    uint64_t id;
    json_t *data;
};

static uint64_t follower_value(const char *text)
{
    uint64_t sum = 14695981039346656037u;
    while (text != NULL && *text != '\0') {
        sum = (sum ^ (unsigned char)*text++) * 1099511628211u;
    }
    return sum;
}

static void change_add(struct follower *follower, const json_t *row, bool deleted)
{
    if (follower->n == follower->capacity) {
        follower->capacity = 2 * follower->capacity + 1000;
        follower->changes =
            realloc(follower->changes, follower->capacity * sizeof(*follower->changes));
        assert_non_null(follower->changes);
    }
    struct follower_change *change = &follower->changes[follower->n++];
    *change = (struct follower_change){
        .revision = (uint64_t)json_integer_value(json_object_get(row, "revision")),
        .deleted = deleted,
        .value = follower_value(json_string_value(json_object_get(row, "value")))};
    snprintf(change->key, sizeof(change->key), "%s",
             json_string_value(json_object_get(row, "key")));
}

static void seen_set(struct follower *follower, uint64_t revision)
{
    if (revision < follower->seen) {
        fail_msg("revision %" PRIu64 " comes after %" PRIu64, revision, follower->seen);
    }
    follower->whole = follower->n;
    follower->seen = revision;
}

/* ---- Server-sent events ---- */

static void event_end(struct follower *follower)
{
    bool deleted = strcmp(follower->name, "delete") == 0;
    if (deleted || strcmp(follower->name, "put") == 0) {
        change_add(follower, follower->data, deleted);
    } else if (strcmp(follower->name, "compacted") == 0) {
        follower->compacted++;
    } else if (strcmp(follower->name, "error") != 0) {
        assert_string_equal(follower->name, "progress");
    }
    if (follower->id != 0) {
        seen_set(follower, follower->id);
    }
    json_decref(follower->data);
    follower->data = NULL;
    follower->id = 0;
}

static void line_end(struct follower *follower)
{
    char *line = follower->line;
    line[follower->line_len] = '\0';
    if (follower->line_len == 0) {
        event_end(follower);
    } else if (strncmp(line, "event: ", 7) == 0) {
        snprintf(follower->name, sizeof(follower->name), "%s", line + 7);
    } else if (strncmp(line, "id: ", 4) == 0) {
        follower->id = strtoull(line + 4, NULL, 10);
    } else {
        assert_int_equal(strncmp(line, "data: ", 6), 0);
        follower->data = json_loads(line + 6, 0, NULL);
        assert_non_null(follower->data);
    }
    follower->line_len = 0;
}

static size_t received(char *bytes, size_t size, size_t n, void *context)
{
    struct follower *follower = context;
    for (size_t i = 0; i < size * n; i++) {
        if (follower->line_len + 1 >= follower->line_capacity) {
            follower->line_capacity = 2 * follower->line_capacity + 4096;
            follower->line = realloc(follower->line, follower->line_capacity);
            assert_non_null(follower->line);
        }
        if (bytes[i] == '\n') {
            line_end(follower);
        } else {
            follower->line[follower->line_len++] = bytes[i];
        }
    }
    return size * n;
}

static int is_stopping(void *context, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d)
{
    return ((struct follower *)context)->stopping;
}

static void stream_follow(struct follower *follower)
{
    char url[300], id[64];
    struct curl_slist *headers = curl_slist_append(NULL, "Accept: text/event-stream");
    CURL *curl = curl_easy_init();
    /* The id counts, and not the number in the address. */
    snprintf(url, sizeof(url), "http://%s/watch?prefix=%s&%s=%" PRIu64,
             cluster_address(follower->cluster, follower->node), follower->prefix,
             follower->initial ? "initial" : "after",
             follower->initial ? 1
             : follower->began ? 0
                               : follower->seen);
    snprintf(id, sizeof(id), "Last-Event-ID: %" PRIu64, follower->seen);
    if (follower->began && follower->seen > 0) {
        headers = curl_slist_append(headers, id);
    }
    follower->line_len = 0;
    json_decref(follower->data);
    follower->data = NULL;
    follower->id = 0;
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, received);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, follower);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, 1L);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, (long)SILENCE_S_MAX);
    curl_easy_setopt(curl, CURLOPT_FAILONERROR, 1L);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, is_stopping);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, follower);
    curl_easy_perform(curl);
    curl_easy_cleanup(curl);
    curl_slist_free_all(headers);
}

/* ---- Long polls ---- */

/* Whether the node has answered. */
static bool poll_follow(struct follower *follower)
{
    char path[200];
    struct http_answer answer;
    size_t i;
    const json_t *event;
    snprintf(path, sizeof(path), "/watch?prefix=%s&after=%" PRIu64 "&wait=%dms", follower->prefix,
             follower->seen, POLL_WAIT_MS);
    http_run(&(struct http_request){.address = cluster_address(follower->cluster, follower->node),
                                    .path = path,
                                    .timeout_ms = SILENCE_S_MAX * 1000},
             &answer);
    bool answered = answer.status == 200;
    if (answered) {
        json_t *object = json_loads(answer.body, 0, NULL);
        assert_non_null(object);
        json_array_foreach(json_object_get(object, "events"), i, event)
        {
            const char *type = json_string_value(json_object_get(event, "type"));
            change_add(follower, event, strcmp(type, "delete") == 0);
        }
        seen_set(follower, (uint64_t)json_integer_value(json_object_get(object, "revision")));
        json_decref(object);
    }
    follower->compacted += answer.status == 410;
    http_free(&answer);
    return answered;
}

/* ---- The thread ---- */

static void *follow(void *argument)
{
    struct follower *follower = argument;
    while (!follower->stopping) {
        if (follower->form == FOLLOWER_STREAM) {
            stream_follow(follower);
        } else if (poll_follow(follower)) {
            continue;
        }
        follower->began = true;
        follower->n = follower->whole; /* What was cut off comes again */
        follower->node = (follower->node + 1) % follower->n_nodes;
        follower->failures++;
        test_sleep_ms(10); /* So that it does not fail all the time while no node answers */
    }
    return NULL;
}

struct follower *follower_start(const struct cluster *cluster, size_t n_nodes, size_t first,
                                const char *prefix, enum follower_form form, uint64_t after)
{
    struct follower *follower = calloc(1, sizeof(*follower));
    assert_non_null(follower);
    follower->cluster = cluster;
    follower->n_nodes = n_nodes;
    follower->node = first;
    follower->form = form;
    follower->initial = after == FOLLOWER_INITIAL;
    follower->seen = follower->initial ? 0 : after;
    snprintf(follower->prefix, sizeof(follower->prefix), "%s", prefix);
    assert_int_equal(pthread_create(&follower->thread, NULL, follow, follower), 0);
    return follower;
}

void follower_wait(struct follower *follower, uint64_t revision)
{
    WAIT_UNTIL(follower->seen >= revision);
}

uint64_t follower_failures(struct follower *follower)
{
    return follower->failures;
}

uint64_t follower_compacted(struct follower *follower)
{
    return follower->compacted;
}

const struct follower_change *follower_stop(struct follower *follower, size_t *ret_n)
{
    follower->stopping = true;
    pthread_join(follower->thread, NULL);
    *ret_n = follower->whole;
    return follower->changes;
}

void follower_free(struct follower *follower)
{
    json_decref(follower->data);
    free(follower->changes);
    free(follower->line);
    free(follower);
}
