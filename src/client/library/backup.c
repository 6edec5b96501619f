/* The state of the cluster as a stream. */
#include "client/library/call.h"

#include <inttypes.h>
#include <stdio.h>

/* The server may have to read much before it goes on with an interrupted backup. */
#define SILENCE_MS_MAX 600000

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
