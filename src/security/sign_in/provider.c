/* Fetches and caches the discovery documents and keys of identity providers. */
#include "security/sign_in/provider.h"

#include "runtime/log.h"

#include <stdio.h>
#include <stdlib.h>

#define AGE_MS_MAX     (3600 * 1000)
#define RETRY_MS       1000  /* The pause between refreshes while there are no keys */
#define REFRESH_MS_MIN 30000 /* The pause between refreshes while there are some */
#define DISCOVERY_PATH "/.well-known/openid-configuration"

static const char *setting_of(const struct provider *provider, const char *name)
{
    return json_string_value(json_object_get(provider->settings, name));
}

static void provider_clear(struct provider *provider)
{
    fetch_free(provider->fetch);
    json_decref(provider->settings);
    json_decref(provider->discovery);
    json_decref(provider->keys);
    *provider = (struct provider){0};
}

struct provider *provider_of(struct providers *providers, const struct grants_issuer *issuer,
                             uint64_t now_ms)
{
    struct provider *oldest = providers->all;
    for (struct provider *provider = providers->all; provider < providers->all + PROVIDERS_N;
         provider++) {
        const bool has_name = strcmp(provider->name, issuer->item.name) == 0;
        if (has_name && provider->set_version == issuer->set_version) {
            provider->used_ms = now_ms;
            return provider;
        }
        /* An outdated provider goes first, so that it displaces no keys of a quiet issuer. */
        if (has_name && provider->set_version < issuer->set_version && provider->fetch == NULL) {
            provider->used_ms = 0;
        }
        oldest = provider->used_ms < oldest->used_ms ? provider : oldest;
    }
    provider_clear(oldest);
    oldest->settings = json_deep_copy(issuer->settings);
    if (oldest->settings == NULL) {
        return NULL;
    }
    snprintf(oldest->name, sizeof(oldest->name), "%s", issuer->item.name);
    oldest->set_version = issuer->set_version;
    oldest->used_ms = now_ms;
    return oldest;
}

const char *provider_endpoint(const struct provider *provider, const char *name)
{
    const char *url = json_string_value(json_object_get(provider->discovery, name));
    return url != NULL && text_begins(url, strlen(url), "https://") ? url : NULL;
}

/* ---- A refresh ---- */

static void refresh_succeed(struct provider *provider, uint64_t now_ms)
{
    provider->failure[0] = '\0';
    provider->refreshed_ms = provider->ended_ms = now_ms;
}

static void refresh_fail(struct provider *provider, const char *cause, uint64_t now_ms)
{
    const bool is_news = provider->failure[0] == '\0';
    id_token_refuse(provider->failure, "cannot fetch the %s of %s: %s",
                    provider->fetches_keys ? "keys" : "discovery document", provider->name, cause);
    provider->ended_ms = now_ms;
    if (is_news) {
        log_warning("an identity provider has failed", LOG_TEXT("error", provider->failure));
    }
}

static void request_send(struct providers *providers, struct provider *provider, const char *url,
                         uint64_t now_ms)
{
    provider->fetch = fetch_start(
        providers->multi,
        &(struct fetch_options){.url = url, .authority = setting_of(provider, "authority")});
    if (provider->fetch == NULL) {
        refresh_fail(provider, "out of memory", now_ms);
    }
}

static void refresh_start(struct providers *providers, struct provider *provider, uint64_t now_ms)
{
    const char *issuer_url = setting_of(provider, "url");
    int n = (int)strlen(issuer_url);
    if (n > 0 && issuer_url[n - 1] == '/') {
        n--;
    }
    provider->fetches_keys = false;
    char *url;
    if (asprintf(&url, "%.*s" DISCOVERY_PATH, n, issuer_url) < 0) {
        refresh_fail(provider, "out of memory", now_ms);
        return;
    }
    request_send(providers, provider, url, now_ms);
    free(url);
}

static void discovery_take(struct providers *providers, struct provider *provider,
                           json_t *discovery, uint64_t now_ms)
{
    const json_t *named = json_object_get(discovery, "issuer");
    if (!json_equal(named, json_object_get(provider->settings, "url"))) {
        char cause[ID_TOKEN_REASON_BYTES];
        id_token_refuse(cause, "it names another issuer, \"%s\"",
                        json_is_string(named) ? json_string_value(named) : "");
        refresh_fail(provider, cause, now_ms);
        return;
    }
    json_decref(provider->discovery);
    provider->discovery = json_incref(discovery);
    if (json_object_get(provider->settings, "keys") != NULL) {
        refresh_succeed(provider, now_ms);
        return;
    }
    provider->fetches_keys = true;
    const char *url = provider_endpoint(provider, "jwks_uri");
    if (url == NULL) {
        refresh_fail(provider, "its discovery document has no jwks_uri with HTTPS", now_ms);
        return;
    }
    request_send(providers, provider, url, now_ms);
}

static void keys_take(struct provider *provider, json_t *keys, uint64_t now_ms)
{
    if (!json_is_array(json_object_get(keys, "keys"))) {
        refresh_fail(provider, "the response is no JSON Web Key Set", now_ms);
        return;
    }
    json_decref(provider->keys);
    provider->keys = json_incref(keys);
    refresh_succeed(provider, now_ms);
}

void providers_advance(struct providers *providers, uint64_t now_ms)
{
    for (struct provider *provider = providers->all; provider < providers->all + PROVIDERS_N;
         provider++) {
        struct fetch *fetch = provider->fetch;
        if (fetch == NULL || !fetch->is_done) {
            continue;
        }
        provider->fetch = NULL;
        if (fetch->failure[0] != '\0') {
            refresh_fail(provider, fetch->failure, now_ms);
        } else if (provider->fetches_keys) {
            keys_take(provider, fetch->json, now_ms);
        } else {
            discovery_take(providers, provider, fetch->json, now_ms);
        }
        fetch_free(fetch);
    }
}

void providers_close(struct providers *providers)
{
    for (size_t i = 0; i < PROVIDERS_N; i++) {
        provider_clear(&providers->all[i]);
    }
}

/* ---- When a refresh is due ---- */

/* Whether `then_ms` is 0, which means never, or at least `ms` ago. */
static bool is_past(uint64_t then_ms, uint64_t ms, uint64_t now_ms)
{
    return then_ms == 0 || now_ms - then_ms >= ms;
}

enum provider_state provider_prepare(struct providers *providers, struct provider *provider,
                                     uint64_t now_ms)
{
    if (!is_past(provider->refreshed_ms, AGE_MS_MAX, now_ms)) {
        return PROVIDER_READY;
    }
    const bool has_old = provider->refreshed_ms != 0;
    if (provider->fetch == NULL &&
        is_past(provider->ended_ms, has_old ? REFRESH_MS_MIN : RETRY_MS, now_ms)) {
        refresh_start(providers, provider, now_ms);
    }
    /* Once a refresh has failed, the old keys serve without a wait for the next attempt. */
    if (has_old && provider->failure[0] != '\0') {
        return PROVIDER_READY;
    }
    return provider->fetch != NULL ? PROVIDER_PENDING : PROVIDER_FAILED;
}

bool provider_miss_key(struct providers *providers, struct provider *provider, uint64_t now_ms)
{
    if (provider->fetch == NULL && is_past(provider->missed_ms, REFRESH_MS_MIN, now_ms)) {
        provider->missed_ms = now_ms;
        refresh_start(providers, provider, now_ms);
    }
    return provider->fetch != NULL;
}
