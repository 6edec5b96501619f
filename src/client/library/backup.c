/* Downloads a backup: the cluster's state as one stream, and its history in pieces, with one
 * request for each piece. */
#include "client/library/call.h"

#include "base/bytes.h"
#include "base/number.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Idle timeout of the download. It is long because the server may have to read much data before it
 * resumes an interrupted backup. */
#define SILENCE_MS_MAX   600000
#define CURSOR_BYTES_MAX 200
/* Each piece of the history comes with a cursor for requesting the next piece. The cursor's first
 * CURSOR_NODE_BYTES identify the node that issued it. Any other node restarts the history from the
 * beginning, so behind a load balancer the download might never end. The client therefore drops a
 * piece from another node and reconnects, up to STRAYS_MAX times in a row. */
#define CURSOR_NODE_BYTES 16
#define STRAYS_MAX        64

/* Sizes and offsets of the backup format, as defined in state/backup/format.h. */
#define HEAD_BYTES      256
#define PART_HEAD_BYTES 24
#define PART_LENGTH_AT  8

/* Tracks the parts of a backup stream, to verify that it ends with the final, empty part. HTTP
 * cannot guarantee that: a proxy that speaks HTTP/1.0 to the node treats a broken connection as the
 * end, and passes on a response that looks complete. */
struct download {
    const struct tierkv_backup_options *backup;
    uint64_t left; /* Bytes to skip before the header of the next part */
    unsigned char part_head[PART_HEAD_BYTES];
    size_t part_head_len;
    bool ended;
};

static int download_take(void *context, const void *bytes, size_t n)
{
    struct download *download = context;
    for (size_t at = 0; at < n && !download->ended;) {
        const size_t skipped = number_min(download->left, n - at);
        download->left -= skipped;
        at += skipped;
        if (at < n) {
            download->part_head[download->part_head_len++] = ((const unsigned char *)bytes)[at++];
        }
        if (download->part_head_len == PART_HEAD_BYTES) {
            download->part_head_len = 0;
            download->left = bytes_little_endian_get(download->part_head + PART_LENGTH_AT, 4);
            download->ended = download->left == 0;
        }
    }
    return download->backup->sink(download->backup->context, bytes, n);
}

int tierkv_backup(struct tierkv_client *client, const struct tierkv_backup_options *backup)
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
    } else if (backup->skips_damaged) {
        snprintf(target + n, sizeof(target) - (size_t)n, "%cskip-damaged", stale ? '&' : '?');
    }
    struct download download = {.backup = backup, .left = backup->id == 0 ? HEAD_BYTES : 0};
    int status = call_run(client,
                          &(struct call){.method = "GET",
                                         .target = target,
                                         .anywhere = stale,
                                         .stays = backup->id != 0,
                                         .search = backup->id != 0,
                                         .sink = download_take,
                                         .context = &download,
                                         .silence_ms = SILENCE_MS_MAX},
                          &answer);
    if (status != 0) {
        return status;
    }
    exchange_answer_free(&answer);
    if (!download.ended) {
        return call_fail(client, TIERKV_UNREACHABLE, "the connection ended before the backup did");
    }
    return 0;
}

int tierkv_backup_history(struct tierkv_client *client, uint64_t revision,
                          int (*sink)(void *context, const void *bytes, size_t n), void *context)
{
    char target[CURSOR_BYTES_MAX + 64], node[CURSOR_NODE_BYTES + 1] = "";
    const int n = snprintf(target, sizeof(target), "/backup/history?revision=%" PRIu64, revision);
    const struct call call = {.method = "GET", .target = target, .anywhere = true, .stays = true};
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
