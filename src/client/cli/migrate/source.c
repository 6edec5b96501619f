/* Helpers shared by the readers of etcd, Consul and the cluster (the possible *sources* of an
 * import or export), mainly for storing and printing errors. */
#include "client/cli/migrate/source.h"

#include "client/cli/input_file.h"
#include "client/cli/migrate/target.h"
#include "client/cli/options.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

int source_pems_admit(const char *authority, const char *certificate, const char *key)
{
    const char *const variables[] = {authority, certificate, key};
    for (size_t i = 0; i < sizeof(variables) / sizeof(*variables); i++) {
        const char *given = cli_variable(variables[i], NULL), *path = given;
        const int code = input_file_pem_admit(&path);
        if (code != CLI_OK) {
            return code;
        }
        if (path != given && setenv(variables[i], path, 1) != 0) {
            return cli_no_memory();
        }
    }
    return CLI_OK;
}

enum source_status source_fail(struct source *source, enum source_status status, const char *format,
                               ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(source->error, sizeof(source->error), format, arguments);
    va_end(arguments);
    return status;
}

int source_report(const struct source *source, enum source_status status)
{
    if (status == SOURCE_OK) {
        return CLI_OK;
    }
    if (status == SOURCE_ANEW) {
        return TARGET_ANEW;
    }
    if (!migrate_is_ended()) {
        fprintf(stderr, "tierkv: %s\n", source->error);
    }
    return status == SOURCE_AGAIN ? CLI_UNAVAILABLE : CLI_REFUSED;
}

bool source_again(const struct source *source, struct retry *retry, enum source_status status)
{
    if (status == SOURCE_AGAIN) {
        return retry_wait(retry, source->error);
    }
    retry_reset(retry);
    return false;
}

enum source_status source_unreachable(struct source *source, struct fetch *fetch)
{
    source_fail(source, SOURCE_AGAIN, "%s", fetch_error(fetch));
    fetch_elsewhere(fetch);
    return SOURCE_AGAIN;
}

enum source_status source_strange(struct source *source, const struct fetch *fetch,
                                  const char *expected)
{
    size_t n;
    const char *text = fetch_text(fetch, &n);
    if (memmem(text, n, "HTTPS", 5) != NULL) {
        return source_fail(source, SOURCE_REFUSED, "%s speaks TLS: write https://",
                           fetch_endpoint(fetch));
    }
    if (memmem(text, n, "CommonName", 10) != NULL) {
        return source_fail(source, SOURCE_REFUSED,
                           "%s takes no user from a certificate at its JSON gateway, because of "
                           "its --client-cert-auth: use one without a common name, and --etcd-user",
                           fetch_endpoint(fetch));
    }
    return source_fail(source, SOURCE_REFUSED, "%s does not answer as %s does (status %ld): %s",
                       fetch_endpoint(fetch), source->type->name, fetch_status(fetch), expected);
}

int source_open_fail(const char *option, const char *what)
{
    if (strcmp(what, "out of memory") == 0) {
        return cli_no_memory();
    }
    return cli_fail(CLI_USAGE, "%s %s; see tierkv import --help", option, what);
}

uint64_t source_hash(const void *text, size_t n)
{
    const unsigned char *bytes = text;
    uint64_t hash = 14695981039346656037u;
    for (size_t i = 0; i < n; i++) {
        hash = (hash ^ bytes[i]) * 1099511628211u;
    }
    return hash;
}
