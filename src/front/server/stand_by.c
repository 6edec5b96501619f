/* Answers health probes and clients while the node checks or rebuilds its state, and the real
 * server does not run. */
#include "front/server/stand_by.h"

#include "base/clock.h"
#include "base/text.h"
#include "front/http/probe_checks.h"

#include <string.h>

#define REASON_BYTES 1024
#define DRAIN_MS     200

static void error_write(const struct stand_by *stand_by, const char *code, struct text *body)
{
    char reason[REASON_BYTES];
    stand_by->describe(stand_by->context, reason, sizeof(reason));
    for (char *at = reason; *at != '\0'; at++) {
        /* Replace characters that JSON would need escaped; the reason may contain a file path. */
        *at = *at < ' ' || *at > '~' || *at == '"' || *at == '\\' ? '?' : *at;
    }
    text_add_string(body, "{\"error\":{\"code\":\"");
    text_add_string(body, code);
    text_add_string(body, "\",\"message\":\"");
    text_add_string(body, reason);
    text_add_string(body, "\",\"outcome\":\"not applied\"}}\n");
}

static void refusal(void *context, struct text *body)
{
    error_write(context, "no_leader", body);
}

static int page(void *context, const char *path, const char *, struct text *body)
{
    if (probe_checks_is_livez(path, strlen(path))) {
        text_add_string(body, "ok\n");
        return 200;
    }
    error_write(context, probe_checks_is_readyz(path, strlen(path)) ? "not_ready" : "no_leader",
                body);
    return 503;
}

int stand_by_start(struct stand_by *stand_by, const char *listen, const char *metrics_listen,
                   struct tls *tls, char *error_text, size_t error_text_size)
{
    struct metrics_port_pages pages = {
        .page = page, .refusal = refusal, .context = stand_by, .tls = tls};
    stand_by->clients = metrics_port_start(listen, &pages, NULL, error_text, error_text_size);
    if (stand_by->clients == NULL || *metrics_listen == '\0') {
        return stand_by->clients != NULL ? 0 : -1;
    }
    pages.tls = NULL;
    stand_by->metrics =
        metrics_port_start(metrics_listen, &pages, NULL, error_text, error_text_size);
    return stand_by->metrics != NULL ? 0 : -1;
}

void stand_by_stop(struct stand_by *stand_by)
{
    metrics_port_stop(stand_by->clients, clock_now_ms() + DRAIN_MS);
    metrics_port_stop(stand_by->metrics, clock_now_ms() + DRAIN_MS);
    *stand_by = (struct stand_by){0};
}
