/* Picks up a new token, password or certificate while a client runs. The file with the token or
 * password is read again before each call. If a call fails with a TLS error, 401 or 403, all files
 * are checked for changes, so that the call can be retried. */
#include "client/library/rotation.h"

#include "base/clock.h"
#include "client/library/call.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define LOOK_EVERY_MS 100

/* Returns a hash of the metadata of the CA, certificate and key files. The hash changes when any of
 * them does. */
static uint64_t tls_stamp_of(const struct credentials *credentials)
{
    const char *const paths[] = {credentials->authority, credentials->certificate,
                                 credentials->key};
    uint64_t stamp = 0;
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        struct stat file;
        if (paths[i] != NULL && stat(paths[i], &file) == 0) {
            const uint64_t facts[] = {file.st_ino, (uint64_t)file.st_size,
                                      (uint64_t)file.st_ctim.tv_sec,
                                      (uint64_t)file.st_ctim.tv_nsec};
            for (size_t k = 0; k < sizeof(facts) / sizeof(facts[0]); k++) {
                stamp = (stamp ^ facts[k]) * UINT64_C(1099511628211);
            }
        }
    }
    return stamp;
}

void rotation_begin(struct tierkv_client *client, struct rotation rotation)
{
    client->rotation = rotation;
    client->rotation.tls_stamp = tls_stamp_of(&client->credentials);
}

bool rotation_refresh(struct tierkv_client *client)
{
    const struct rotation *rotation = &client->rotation;
    if (rotation->secret_path == NULL) {
        return false;
    }
    char *secret = rotation->secret_load(rotation->secret_path, rotation->user == NULL);
    if (secret == NULL) {
        return false;
    }
    const bool is_new = credentials_secret_replace(&client->credentials, rotation->user, secret);
    explicit_bzero(secret, strlen(secret));
    free(secret);
    return is_new;
}

static bool tls_refresh(struct tierkv_client *client)
{
    const uint64_t stamp = tls_stamp_of(&client->credentials);
    if (stamp == client->rotation.tls_stamp || !exchange_disconnect(client->exchange)) {
        return false;
    }
    client->rotation.tls_stamp = stamp;
    return true;
}

bool rotation_mends(struct tierkv_client *client, int status, uint64_t until_ms)
{
    struct rotation *rotation = &client->rotation;
    const long refusal = status == TIERKV_REFUSED ? client->status : 0;
    rotation->has_worked |= status == 0;
    if (status != TIERKV_TLS && refusal != 401 && refusal != 403) {
        return false;
    }
    /* Decide whether to wait for new credentials. Do not wait after a 403: the current credentials
     * are valid, so nobody is about to replace them. */
    const bool may_come = status == TIERKV_TLS
                              ? rotation->tls_stamp != 0
                              : refusal == 401 && (rotation->secret_path != NULL ||
                                                   client->credentials.certificate != NULL);
    while (!exchange_cancelled(client->exchange)) {
        const bool has_secret = rotation_refresh(client);
        if (tls_refresh(client) || has_secret) {
            return true;
        }
        if (!may_come || !rotation->is_patient || !rotation->has_worked ||
            clock_now_ms() + LOOK_EVERY_MS >= until_ms) {
            rotation->has_worked = false;
            break;
        }
        call_sleep(client, LOOK_EVERY_MS);
    }
    return false;
}
