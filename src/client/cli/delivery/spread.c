/* Shuffles a client's endpoints, so that hosts with the same endpoint list connect to different
 * nodes. Also keeps a fleet from checking its nodes all at once. */
#include "client/cli/delivery/spread.h"

#include "client/cli/options.h"
#include "client/library/call.h"

#include <string.h>
#include <sys/random.h>

void spread_apply(const struct cli *cli, struct tierkv_client *client)
{
    static uint32_t draws[ENDPOINTS_MAX];
    static bool has_drawn;
    struct endpoints *endpoints = &client->endpoints;
    client->lookout.is_calm = cli->follow;
    if (!cli->follow || endpoints->n == 1 || cli_item(cli, "no-spread") != NULL) {
        return;
    }
    if (!has_drawn) { /* If getrandom() fails, `draws` stays zero, which keeps the given order. */
        has_drawn = getrandom(draws, sizeof(draws), 0) > 0;
    }
    for (size_t i = 0; i < endpoints->n; i++) {
        char *chosen = endpoints->texts[i + draws[i] % (endpoints->n - i)];
        char kept[ENDPOINT_BYTES_MAX];
        memcpy(kept, chosen, sizeof(kept));
        memmove(chosen, endpoints->texts[i], sizeof(kept));
        memcpy(endpoints->texts[i], kept, sizeof(kept));
    }
    client->forwards = true;
}
