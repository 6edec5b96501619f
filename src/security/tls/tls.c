/* Holds the node's TLS contexts, and reloads them when their files change. A thread polls the files
 * a few times a second, which works with every file system and every way to replace a file. It
 * reads changed files once two polls in a row find them the same. */
#include "security/tls/tls.h"

#include "base/clock.h"
#include "base/thread.h"
#include "runtime/log.h"
#include "runtime/metrics.h"
#include "security/tls/context.h"
#include "security/tls/expiry.h"
#include "security/tls/names.h"

#include <errno.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/stat.h>

#define HOST_BYTES 256
#define LOOK_MS    250
/* A failed reload is repeated after this time even if no file has changed, since a certificate's
 * validity period may have begun meanwhile. */
#define RETRY_MS 2000
#define DAY_MS   (UINT64_C(24) * 3600 * 1000)

enum { FILE_CERTIFICATE, FILE_KEY, FILE_AUTHORITY, FILES_OF_SIDE };

/* Device, inode, size and change time of each file, to detect changes. */
struct stamp {
    int64_t files[TLS_SIDES][FILES_OF_SIDE][5];
};

struct tls {
    struct tls_side_options sides[TLS_SIDES];
    char *paths[TLS_SIDES][FILES_OF_SIDE];
    char hosts[TLS_SIDES][HOST_BYTES];
    _Atomic uint64_t generation; /* That of the material of `contexts`; read without the lock */

    /* The thread's lock guards the following fields. Only the thread changes `material` and
     * `contexts`, so it reads them without the lock. */
    struct thread thread;
    struct material material;
    SSL_CTX *contexts[TLS_USES];
    bool is_revoked;           /* This node's revocation lists name one of its own certificates */
    char node[TLS_NAME_BYTES]; /* This node's name; empty before tls_claim_node() */

    /* Only the thread uses the remaining fields. */
    struct stamp seen, tried;
    struct tls_problem problem; /* Why the last reload failed; empty after a success */
    uint64_t retry_ms, renew_ms;
    uint64_t warn_ms[TLS_SIDES][FILES_OF_SIDE];
};

/* ---- Loading the certificate files and building contexts from them ---- */

static void stamp_take(const struct tls *tls, struct stamp *ret_stamp)
{
    for (size_t side = 0; side < TLS_SIDES; side++) {
        for (size_t file = 0; file < FILES_OF_SIDE; file++) {
            struct stat status;
            if (stat(tls->paths[side][file], &status) != 0) {
                status = (struct stat){0};
            }
            const int64_t facts[] = {(int64_t)status.st_dev, (int64_t)status.st_ino, status.st_size,
                                     status.st_ctim.tv_sec, status.st_ctim.tv_nsec};
            memcpy(ret_stamp->files[side][file], facts, sizeof(facts));
        }
    }
}

static struct tls_names *node_names_read(const struct material *material)
{
    const X509 *certificate = sk_X509_value(material->sides[TLS_PEERS].chain.certificates, 0);
    if (certificate == NULL) {
        return NULL;
    }
    return names_read(certificate, true);
}

static int node_check(struct tls *tls, const struct material *material, struct tls_problem *problem)
{
    struct tls_names *names = node_names_read(material);
    thread_lock(&tls->thread);
    int result = 0;
    if (*tls->node != '\0' && !tls_names_have_node(names, tls->node)) {
        result = tls_problem_set(problem, tls->sides[TLS_PEERS].certificate,
                                 "the certificate lacks the DNS name %s" TLS_NODE_SUFFIX
                                 " (in the name of a node, upper and lower case differ)",
                                 tls->node);
    }
    thread_unlock(&tls->thread);
    free(names);
    return result;
}

/* Tests each new certificate with a handshake in memory. OpenSSL checks some of its requirements on
 * keys, signatures and the size of a chain only during a handshake. */
static int contexts_try(const struct tls *tls, const struct material *material,
                        SSL_CTX *const contexts[static TLS_USES], struct tls_problem *problem)
{
    if (material->sides[TLS_PEERS].is_new &&
        context_try(contexts[TLS_CALL_PEERS], contexts[TLS_SERVE_PEERS],
                    tls->sides[TLS_PEERS].certificate, problem) != 0) {
        return -1;
    }
    if (!material->sides[TLS_CLIENTS].is_new) {
        return 0;
    }
    return context_try(NULL, contexts[TLS_SERVE_CLIENTS], tls->sides[TLS_CLIENTS].certificate,
                       problem);
}

/* Builds new contexts from `material`, and replaces either all current ones or none. */
static int contexts_renew(struct tls *tls, const struct material *material,
                          struct tls_problem *problem)
{
    SSL_CTX *contexts[TLS_USES] = {0};
    bool ok = true;
    for (enum tls_use use = 0; ok && use < TLS_USES; use++) {
        const struct tls_side_options *side = &tls->sides[context_side(use)];
        if (side->mode != TLS_OFF) {
            contexts[use] = context_new(material, use, side->certificate, problem);
            ok = contexts[use] != NULL;
        }
    }
    ok = ok && (material == &tls->material || contexts_try(tls, material, contexts, problem) == 0);
    thread_lock(&tls->thread);
    for (enum tls_use use = 0; ok && use < TLS_USES; use++) {
        SSL_CTX *former = tls->contexts[use];
        tls->contexts[use] = contexts[use];
        contexts[use] = former;
    }
    if (ok) {
        tls->generation = material->generation;
    }
    thread_unlock(&tls->thread);
    for (enum tls_use use = 0; use < TLS_USES; use++) {
        SSL_CTX_free(contexts[use]);
    }
    return ok ? 0 : -1;
}

static int files_load(struct tls *tls, struct tls_problem *problem)
{
    struct material material;
    const int result = material_read(tls->sides, &tls->material, &material, problem);
    material.generation = tls->material.generation + 1;
    if (result != 0 || node_check(tls, &material, problem) != 0 ||
        contexts_renew(tls, &material, problem) != 0) {
        material_free(&material);
        return -1;
    }
    struct material former = tls->material;
    const bool is_revoked =
        material_is_revoked(&material, TLS_CLIENTS) || material_is_revoked(&material, TLS_PEERS);
    thread_lock(&tls->thread);
    tls->is_revoked = is_revoked;
    tls->material = material;
    thread_unlock(&tls->thread);
    material_free(&former);
    memset(tls->warn_ms, 0, sizeof(tls->warn_ms));
    tls->renew_ms = clock_now_ms() + DAY_MS;
    return 0;
}

/* ---- The background thread that reloads changed files and warns of expiry ---- */

static void revocations_warn(const struct tls *tls)
{
    for (enum tls_side side = 0; side < TLS_SIDES; side++) {
        if (material_is_revoked(&tls->material, side)) {
            log_warning("this node's certificate is revoked: others refuse it, and the node will "
                        "not start with it",
                        LOG_TEXT("side", side == TLS_CLIENTS ? "clients" : "peers"),
                        LOG_TEXT("file", tls->sides[side].certificate));
        }
    }
}

static void files_look(struct tls *tls, uint64_t now_ms)
{
    const struct stamp before = tls->seen;
    stamp_take(tls, &tls->seen);
    const bool changed = memcmp(&tls->seen, &tls->tried, sizeof(before)) != 0;
    if (memcmp(&tls->seen, &before, sizeof(before)) != 0 ||
        (!changed && (tls->problem.text[0] == '\0' || now_ms < tls->retry_ms))) {
        return;
    }
    tls->tried = tls->seen;
    tls->retry_ms = now_ms + RETRY_MS;
    struct tls_problem problem;
    if (files_load(tls, &problem) == 0) {
        tls->problem.text[0] = '\0';
        metrics_add(METRIC_TLS_RELOADS_OK, 1);
        log_info("certificates reloaded");
        revocations_warn(tls);
    } else if (changed || strcmp(problem.text, tls->problem.text) != 0) {
        tls->problem = problem;
        metrics_add(METRIC_TLS_RELOADS_FAILED, 1);
        log_warning("certificates not reloaded; the former ones stay in use",
                    LOG_TEXT("cause", problem.text));
    }
}

static const STACK_OF(X509) * certificates_in(const struct tls *tls, size_t side, size_t file)
{
    const struct material_of_side *material = &tls->material.sides[side];
    return file == FILE_CERTIFICATE ? material->chain.certificates
           : file == FILE_AUTHORITY ? material->authorities.certificates
                                    : NULL;
}

static void expiries_warn(struct tls *tls, uint64_t now_ms)
{
    const int64_t now_s = (int64_t)(clock_wall_ms() / 1000);
    for (size_t side = 0; side < TLS_SIDES; side++) {
        for (size_t file = 0; file < FILES_OF_SIDE; file++) {
            const char *path = tls->paths[side][file];
            const bool is_shared = side == TLS_PEERS &&
                                   certificates_in(tls, TLS_CLIENTS, file) != NULL &&
                                   strcmp(path, tls->paths[TLS_CLIENTS][file]) == 0;
            if (!is_shared && now_ms >= tls->warn_ms[side][file] &&
                expiry_warn(certificates_in(tls, side, file), path, now_s)) {
                /* Warn again in a day, or when the certificate expires. */
                const int64_t left_s = expiry_first_s(certificates_in(tls, side, file)) - now_s;
                const bool is_sooner = left_s > 0 && (uint64_t)left_s * 1000 < DAY_MS;
                tls->warn_ms[side][file] = now_ms + (is_sooner ? (uint64_t)left_s * 1000 : DAY_MS);
            }
        }
    }
}

static void chores_do(struct tls *tls)
{
    const uint64_t now_ms = clock_now_ms();
    files_look(tls, now_ms);
    expiries_warn(tls, now_ms);
    /* Rebuild the contexts daily, which replaces their key for session tickets. A stolen ticket key
     * can decrypt recorded sessions, so no key may stay in use for long. */
    struct tls_problem problem;
    if (now_ms >= tls->renew_ms && contexts_renew(tls, &tls->material, &problem) == 0) {
        tls->renew_ms = now_ms + DAY_MS;
    }
}

static void tls_run(void *argument)
{
    struct tls *tls = argument;
    while (thread_pause(&tls->thread, LOOK_MS)) {
        chores_do(tls);
    }
}

/* ---- Opening and closing ---- */

static struct tls *tls_new(const struct tls_side_options sides[static TLS_SIDES])
{
    struct tls *tls = calloc(1, sizeof(*tls));
    if (tls == NULL) {
        return NULL;
    }
    for (size_t side = 0; side < TLS_SIDES; side++) {
        const char *given[] = {sides[side].certificate, sides[side].key, sides[side].authority};
        char **paths = tls->paths[side];
        for (size_t file = 0; file < FILES_OF_SIDE; file++) {
            paths[file] = strdup(given[file] != NULL ? given[file] : "");
            if (paths[file] == NULL) {
                tls_close(tls);
                return NULL;
            }
        }
        snprintf(tls->hosts[side], HOST_BYTES, "%s",
                 sides[side].host != NULL ? sides[side].host : "");
        tls->sides[side] =
            (struct tls_side_options){sides[side].mode, paths[FILE_CERTIFICATE], paths[FILE_KEY],
                                      paths[FILE_AUTHORITY], tls->hosts[side]};
    }
    return tls;
}

int tls_open(const struct tls_side_options sides[static TLS_SIDES], struct tls **ret_tls,
             char *error_text, size_t error_text_size)
{
    if (sides[TLS_CLIENTS].mode == TLS_OFF && sides[TLS_PEERS].mode == TLS_OFF) {
        *ret_tls = NULL;
        return 0;
    }
    struct tls *tls = tls_new(sides);
    if (tls == NULL) {
        snprintf(error_text, error_text_size, "out of memory");
        return -1;
    }
    stamp_take(tls, &tls->seen);
    tls->tried = tls->seen;
    struct tls_problem problem;
    if (files_load(tls, &problem) != 0) {
        snprintf(error_text, error_text_size, "%s", problem.text);
        tls_close(tls);
        return -1;
    }
    expiries_warn(tls, clock_now_ms());
    tls->thread.blocks_signals = true; /* The caller may not have blocked signals yet */
    if (thread_start(&tls->thread, "certificates", tls_run, tls) != 0) {
        snprintf(error_text, error_text_size, "cannot start a thread: %s", strerror(errno));
        tls_close(tls);
        return -1;
    }
    *ret_tls = tls;
    return 0;
}

void tls_close(struct tls *tls)
{
    if (tls == NULL) {
        return;
    }
    thread_stop(&tls->thread);
    for (enum tls_use use = 0; use < TLS_USES; use++) {
        SSL_CTX_free(tls->contexts[use]);
    }
    for (size_t side = 0; side < TLS_SIDES; side++) {
        for (size_t file = 0; file < FILES_OF_SIDE; file++) {
            free(tls->paths[side][file]);
        }
    }
    material_free(&tls->material);
    free(tls);
}

/* ---- Accessors ---- */

enum tls_mode tls_mode(const struct tls *tls, enum tls_side side)
{
    return tls != NULL ? tls->sides[side].mode : TLS_OFF;
}

const struct tls_side_options *tls_side_options(const struct tls *tls, enum tls_side side)
{
    return &tls->sides[side];
}

bool tls_claim_node(struct tls *tls, const char *name)
{
    if (tls == NULL) {
        return false;
    }
    thread_lock(&tls->thread);
    struct tls_names *names = node_names_read(&tls->material);
    const bool is_named = tls_names_have_node(names, name);
    if (is_named) {
        snprintf(tls->node, sizeof(tls->node), "%s", name);
    }
    thread_unlock(&tls->thread);
    free(names);
    return is_named;
}

bool tls_node_name(struct tls *tls, char ret_name[static TLS_NAME_BYTES])
{
    if (tls == NULL) {
        return false;
    }
    thread_lock(&tls->thread);
    struct tls_names *names = node_names_read(&tls->material);
    thread_unlock(&tls->thread);
    if (names == NULL) {
        return false;
    }
    snprintf(ret_name, TLS_NAME_BYTES, "%s", names->names[0]);
    free(names);
    return true;
}

SSL_CTX *tls_context(struct tls *tls, enum tls_use use)
{
    if (tls_mode(tls, context_side(use)) == TLS_OFF) {
        return NULL;
    }
    thread_lock(&tls->thread);
    SSL_CTX *context = tls->contexts[use];
    SSL_CTX_up_ref(context);
    thread_unlock(&tls->thread);
    return context;
}

struct tls_names *tls_names_of(struct tls *tls, SSL *connection)
{
    if (tls == NULL) {
        return NULL;
    }
    return context_names_of(connection);
}

bool tls_still_trusts(struct tls *tls, SSL *connection)
{
    if (!context_proof_is_outdated(connection, tls->generation)) {
        return true;
    }
    SSL_CTX *current = tls_context(tls, context_use_of(connection));
    const bool is_trusted = context_proof_renew(current, connection);
    SSL_CTX_free(current);
    return is_trusted;
}

int64_t tls_expiry_s(struct tls *tls)
{
    int64_t first_s = INT64_MAX;

    if (tls == NULL) {
        return first_s;
    }
    thread_lock(&tls->thread);
    for (size_t side = 0; side < TLS_SIDES; side++) {
        for (size_t file = 0; file < FILES_OF_SIDE; file++) {
            const STACK_OF(X509) *certificates = certificates_in(tls, side, file);
            const int64_t end_s = certificates != NULL ? expiry_first_s(certificates) : INT64_MAX;
            first_s = end_s < first_s ? end_s : first_s;
        }
    }
    thread_unlock(&tls->thread);
    return first_s;
}

void tls_metrics_render(struct tls *tls, struct text *text)
{
    if (tls == NULL) {
        return;
    }
    thread_lock(&tls->thread);
    for (size_t side = 0; side < TLS_SIDES; side++) {
        for (size_t file = 0; file < FILES_OF_SIDE; file++) {
            const STACK_OF(X509) *certificates = certificates_in(tls, side, file);
            if (certificates == NULL) {
                continue;
            }
            char name[128];
            snprintf(name, sizeof(name),
                     "tierkv_tls_expiry_timestamp_seconds{side=\"%s\",file=\"%s\"}",
                     side == TLS_CLIENTS ? "clients" : "peers",
                     file == FILE_CERTIFICATE ? "certificate" : "authority");
            metrics_render_one(text, name, "gauge",
                               "Unix time at which the first certificate of the file expires",
                               (double)expiry_first_s(certificates));
        }
    }
    metrics_render_one(text, "tierkv_tls_revoked", "gauge",
                       "1 if a certificate of this node is revoked", tls->is_revoked);
    thread_unlock(&tls->thread);
}
