/* The state of the cluster as a stream, and its history in pieces. */
#include "client/library/call.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* The server may have to read much before it goes on with an interrupted backup. */
#define SILENCE_MS_MAX   600000
#define CURSOR_BYTES_MAX 200
/* A cursor begins with its node, and any other node starts the history again. Behind a load balancer that would
 * never end. So another node's piece is taken only after so many in a row. */
#define CURSOR_NODE_BYTES 16
#define STRAYS_MAX        64

int tierkv_backup(struct tierkv_client *client, const struct tierkv_backup_options *backup)
{
    return tierkv_backup_with(client, backup, 0);
}

int tierkv_backup_with(struct tierkv_client *client, const struct tierkv_backup_options *backup,
                       int skips_damaged)
{
    char target[128];
    struct exchange_answer answer;
    bool stale = backup->level == TIERKV_LEVEL_STALE;
    int n = snprintf(target, sizeof(target), "/backup%s", stale ? "?level=stale" : "");

    if (backup->sink == NULL || backup->level == TIERKV_LEVEL_CONSISTENT ||
        (backup->id == 0 && backup->part != 0)) {
        client->status = 0;
        return call_fail(client, TIERKV_INVALID,
                         "a backup needs a sink, the level default or stale, and an id to go on");
    }
    if (backup->id != 0) {
        snprintf(target + n, sizeof(target) - (size_t)n, "%cid=%" PRIu64 "&part=%" PRIu32,
                 stale ? '&' : '?', backup->id, backup->part);
    } else if (skips_damaged) {
        snprintf(target + n, sizeof(target) - (size_t)n, "%cskip-damaged", stale ? '&' : '?');
    }
    int status = call_run(client,
                          &(struct call){.method = "GET",
                                         .target = target,
                                         .anywhere = stale,
                                         .search = backup->id != 0,
                                         .sink = backup->sink,
                                         .context = backup->context,
                                         .silence_ms = SILENCE_MS_MAX},
                          &answer);
    if (status == 0) {
        exchange_answer_free(&answer);
    }
    return status;
}

int tierkv_backup_history(struct tierkv_client *client, uint64_t revision,
                          int (*sink)(void *context, const void *bytes, size_t n), void *context)
{
    char target[CURSOR_BYTES_MAX + 64], node[CURSOR_NODE_BYTES + 1] = "";
    const int n = snprintf(target, sizeof(target), "/backup/history?revision=%" PRIu64, revision);
    const struct call call = {.method = "GET", .target = target, .anywhere = true};
    int status = 0, n_strays = 0;
    for (size_t cursor_len = 1; status == 0 && cursor_len > 0;) {
        struct exchange_answer answer;
        if ((status = call_run(client, &call, &answer)) != 0) {
            break;
        }
        const char *body = answer.body != NULL ? answer.body : "";
        cursor_len = strspn(body, "0123456789abcdef");
        if (cursor_len > CURSOR_BYTES_MAX || body[cursor_len] != '\n') {
            status = call_fail(client, TIERKV_PROTOCOL, "the answer is no piece of a history");
        } else if (cursor_len > 0 && *node != '\0' && strncmp(body, node, CURSOR_NODE_BYTES) != 0 &&
                   ++n_strays < STRAYS_MAX) {
            (void)exchange_disconnect(client->exchange);
        } else if (sink(context, body + cursor_len + 1, answer.body_len - cursor_len - 1) != 0) {
            status = call_fail(client, TIERKV_CANCELLED, "the history was not taken");
        } else {
            n_strays = 0;
            snprintf(node, sizeof(node), "%.*s", CURSOR_NODE_BYTES, body);
            snprintf(target + n, sizeof(target) - (size_t)n, "&cursor=%.*s", (int)cursor_len, body);
        }
        exchange_answer_free(&answer);
    }
    return status;
}
