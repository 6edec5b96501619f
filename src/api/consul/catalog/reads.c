/* Serves reads of the service catalog, including blocking queries (long polls).
 *
 * Each query depends on one part of the catalog, its topic. The registry, which holds the catalog,
 * records the revision of each topic's last change. A request with ?index is answered at once if
 * its topic has changed after that revision. Otherwise the client already has the current result,
 * and waits until the result's hash (its fingerprint) changes.
 *
 * A response that does not fit the memory budget waits for memory, and is then rendered again.
 */
#include "api/consul/catalog/reads.h"

#include "api/consul/answer.h"
#include "api/consul/catalog/builder.h"
#include "api/consul/catalog/filter.h"
#include "api/consul/catalog/response_cache.h"
#include "api/consul/poll.h"
#include "core/kv/view.h"
#include "front/http/parameters.h"
#include "front/http/respond.h"
#include "front/http/topics.h"
#include "front/http/waiter.h"
#include "front/loop/buffers.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define CONDITIONS_MAX 64 /* How often a query may repeat ?tag, ?node-meta or ?filter */

/* The state of one read of the catalog. Allocated in the request's pool. */
struct reading {
    struct poll poll;
    struct builder builder;
    struct response_cache_question asked;
    struct loop *loop;
    const struct caller *caller;
    uint64_t fingerprint; /* Hash of the result that the client already has */
    uint64_t rights_hash; /* Hash of the caller's read rights when the wait began */
    /* The part of the memory budget that was reserved for the response, if the request had to wait
     * for memory. Otherwise NULL. */
    struct reservation *reservation;
    uint64_t index; /* The X-Consul-Index of a response that waits for memory */
};

/* Takes a snapshot of the catalog, and returns its revision. Also sets the filter that hides the
 * services which the caller may not read. The users and roles are fetched after the snapshot, so
 * they are at least as new as the catalog. The filter is valid only until this thread fetches the
 * users and roles again with loop_grants(). */
static uint64_t catalog_take(struct reading *reading, struct catalog *ret_catalog)
{
    struct response_cache_question *asked = &reading->asked;
    const uint64_t revision = catalog_registry_read(asked->registry, ret_catalog);
    asked->query.filter = services_filter(loop_grants(reading->loop), &reading->caller->identity,
                                          &asked->query, &asked->reader);
    return revision;
}

/* Returns a hash of the caller's read rights, as far as they affect this query. Returns 0 if the
 * result need not be filtered by rights. */
static uint64_t rights_hash_of(const struct reading *reading)
{
    const struct services_reader *reader = &reading->asked.reader;
    if (reading->asked.query.filter == NULL) {
        return 0;
    }
    if (catalog_is_of_one_service(&reading->asked.query)) {
        return 1;
    }
    return view_fingerprint(reader->grants, reader->identity, SERVICES_ALL) | 1;
}

/* ---- Responses ---- */

static void answer_send(struct reading *reading, h2o_req_t *req, struct loop *loop,
                        const struct catalog *catalog, uint64_t revision, uint64_t index);

/* Sends a response that had to wait for free memory. The body is built from the current catalog,
 * but X-Consul-Index has its value from before the wait. If the catalog has changed meanwhile, the
 * only effect is that the client's next blocking query may return at once. */
static void reservation_ended(void *own, h2o_req_t *req, struct loop *loop,
                              struct reservation *reservation)
{
    struct reading *reading = own;
    struct catalog catalog;
    if (reservation == NULL) {
        respond_no_room(req, loop);
        return;
    }
    reading->reservation = reservation;
    const uint64_t revision = catalog_take(reading, &catalog);
    answer_send(reading, req, loop, &catalog, revision, reading->index);
    catalog_free(&catalog);
}

/* Renders the result, and sends it with `index` as X-Consul-Index. If the memory budget has no
 * room, waits for memory once, and continues in reservation_ended(). */
static void answer_send(struct reading *reading, h2o_req_t *req, struct loop *loop,
                        const struct catalog *catalog, uint64_t revision, uint64_t index)
{
    struct builder *builder = &reading->builder;
    struct budget_account account = {.budget = loop->server->budget,
                                     .forces = reading->reservation != NULL};
    size_t bytes;
    struct blob *json = response_cache_answer(&reading->asked, catalog, revision,
                                              loop->server->options.datacenter, &account, &bytes);
    budget_account_settle(&account);
    if (reading->reservation != NULL) {
        reservation_leave(reading->reservation);
    }
    if (filter_is_exhausted(reading->asked.query.condition)) {
        blob_release(json);
        answer_text(req, loop, 400,
                    "The filter takes too much work: simplify it and its patterns, or ask for one "
                    "service or one node");
        return;
    }
    const bool is_too_large =
        bytes > RENDER_BYTES_MAX || bytes > reservation_bytes_max(loop->server);
    if (json == NULL && bytes > 0 && !is_too_large && reading->reservation == NULL) {
        reading->index = index;
        request_reserve(req, loop, bytes, reservation_ended, reading);
        return;
    }
    answer_add_index(req, loop, index);
    if (reading->asked.query.filter != NULL) {
        answer_add_filtered(req);
    }
    if (json == NULL) {
        answer_text(req, loop, 500,
                    is_too_large ? "The answer is too large: ask for one service or one node"
                                 : "out of memory");
        return;
    }
    if (bytes == 0) {
        builder_fail(builder, 404, "unknown service ID: %s", reading->asked.query.id);
    } else if (reading->asked.shape == RENDER_SERVICE) {
        const char *hash = builder_print(
            builder, "%" PRIx64, response_cache_fingerprint(&reading->asked, catalog, revision));
        h2o_add_header_by_str(&req->pool, &req->res.headers, H2O_STRLIT("x-consul-contenthash"), 0,
                              "X-Consul-ContentHash", hash, strlen(hash));
    }
    if (builder->status != 0) {
        answer_text(req, loop, builder->status, builder->error);
    } else {
        if (answer_is_pretty(req, json->bytes)) {
            buffers_count(loop, json->bytes);
        }
        answer_blob(req, loop, "", json, "");
    }
    blob_release(json);
}

/* ---- Blocking queries: waiting until the result changes ---- */

static bool is_news(void *context)
{
    struct reading *reading = context;
    struct catalog catalog;
    const uint64_t revision = catalog_take(reading, &catalog);
    const bool differs =
        rights_hash_of(reading) != reading->rights_hash ||
        response_cache_fingerprint(&reading->asked, &catalog, revision) != reading->fingerprint;
    catalog_free(&catalog);
    return differs || filter_is_exhausted(reading->asked.query.condition);
}

static void waited_answer(struct reading *reading, h2o_req_t *req)
{
    struct catalog catalog;
    const uint64_t revision = catalog_take(reading, &catalog);
    const uint64_t index = reading->poll.options.index;
    answer_send(reading, req, reading->loop, &catalog, revision,
                reading->poll.is_over && index != 0 ? index : revision);
    catalog_free(&catalog);
}

static void waited_read(struct runner *runner)
{
    waited_answer(POLL_OWNER(&runner->call, struct reading), request_take(runner->request));
}

/* Responds when a blocking query's wait has ended. Whether this node's state is current enough was
 * checked when the request arrived. Only the age limit ?max_stale is checked again. */
static void wait_ended(void *context, h2o_req_t *req, struct loop *loop, enum topic_end end)
{
    struct reading *reading = context;
    struct poll *poll = &reading->poll;
    poll->is_over = end == TOPIC_UNCHANGED;
    if (end == TOPIC_NO_LEADER) {
        answer_add_index(req, loop, poll->options.index);
        answer_text(req, loop, 500, "No cluster leader");
    } else if (poll->options.level == URI_LEVEL_STALE && poll->options.stale_ms_max != 0) {
        poll->read = waited_read;
        poll_ask(req, loop, poll);
    } else {
        waited_answer(reading, req);
    }
}

/* Whether the request is a blocking query whose ?index or ?hash shows that the client already has
 * the current result. */
static bool client_has_result(const struct reading *reading, h2o_req_t *req,
                              const struct catalog *catalog, uint64_t revision)
{
    const h2o_iovec_t hash = query_value(req, "hash");
    if (reading->asked.shape == RENDER_SERVICE && hash.len > 0) {
        return strtoull(hash.base, NULL, 16) ==
               response_cache_fingerprint(&reading->asked, catalog, revision);
    }
    const uint64_t index = reading->poll.options.index;
    return index != 0 && index <= revision &&
           catalog_registry_stamp(reading->asked.registry,
                                  catalog_topic_of_query(&reading->asked.query)) <= index;
}

/* Saves the hashes of the current result and of the caller's rights, to detect a change later.
 * Returns false if ?filter has exceeded its work limit, in which case the request must not wait. */
static bool save_hashes(struct reading *reading, const struct catalog *catalog, uint64_t revision)
{
    reading->fingerprint = response_cache_fingerprint(&reading->asked, catalog, revision);
    reading->rights_hash = rights_hash_of(reading);
    return !filter_is_exhausted(reading->asked.query.condition);
}

static void catalog_read(struct runner *runner)
{
    struct reading *reading = POLL_OWNER(&runner->call, struct reading);
    struct request *request = runner->request;
    struct loop *loop = runner->loop;
    const struct query_read *options = &reading->poll.options;
    struct catalog catalog;
    const uint64_t revision = catalog_take(reading, &catalog);
    if (options->index > revision && options->level == URI_LEVEL_STALE) {
        poll_confirm(runner);
    } else if (client_has_result(reading, request->req, &catalog, revision) &&
               save_hashes(reading, &catalog, revision)) {
        const struct topic_wait wait = {.topic = catalog_topic_of_query(&reading->asked.query),
                                        .after = revision,
                                        .until_ms = reading->poll.until_ms,
                                        .rights = GRANTS_RIGHT_READ,
                                        .space = GRANT_SERVICES,
                                        .is_news = is_news,
                                        .ended = wait_ended,
                                        .context = reading};
        /* The query's parameters are decoded, and then joined. */
        waiter_hold(request->req, loop,
                    2 * request->req->path.len + filter_bytes(reading->asked.query.condition));
        topic_wait(request_take(request), loop, &wait);
    } else {
        answer_send(reading, request_take(request), loop, &catalog, revision, revision);
    }
    catalog_free(&catalog);
}

/* ---- Query parameters ---- */

/* Returns all non-empty values of a repeated query parameter. With `are_pairs`, each value has the
 * pattern NAME:VALUE, and is split into two strings. */
static struct catalog_texts values_read(struct builder *builder, h2o_req_t *req, const char *name,
                                        bool are_pairs)
{
    const char *texts[2 * CONDITIONS_MAX];
    size_t n = 0, place = 0;
    for (char *value; (value = query_next(req, name, &place).base) != NULL;) {
        if (*value == '\0') {
            continue;
        }
        if (n == (are_pairs ? 2 : 1) * (size_t)CONDITIONS_MAX) {
            builder_fail(builder, 400, "%s may be given at most %d times", name, CONDITIONS_MAX);
            break;
        }
        if (are_pairs) {
            texts[n++] = strsep(&value, ":");
        }
        texts[n++] = value != NULL ? value : "";
    }
    return builder_join(builder, texts, n);
}

static void conditions_read(struct builder *builder, h2o_req_t *req, struct catalog_query *query)
{
    query->node_meta = values_read(builder, req, "node-meta", true);
    if (query->subject == CATALOG_OF_INSTANCES || query->subject == CATALOG_OF_HEALTH) {
        query->tags = values_read(builder, req, "tag", false);
    }
    const char *passing = query_value(req, "passing").base;
    bool only_passing = false;
    if (query->subject == CATALOG_OF_HEALTH && passing != NULL &&
        !parameter_flag_read(passing, &only_passing)) {
        builder_fail(builder, 400, "Invalid value for ?passing");
    }
    if (only_passing) {
        query->unwanted = ~(1u << CATALOG_PASSING);
    }
}

void catalog_serve_read(h2o_req_t *req, struct loop *loop, struct catalog_query query,
                        enum render_shape shape)
{
    struct reading *reading = h2o_mem_alloc_pool(&req->pool, sizeof(*reading));
    *reading = (struct reading){
        .poll = {.read = catalog_read},
        .builder.pool = &req->pool,
        .asked = {.registry = loop->server->options.catalog, .query = query, .shape = shape},
        .loop = loop,
        .caller = caller_of(req)};
    conditions_read(&reading->builder, req, &reading->asked.query);
    reading->asked.query.condition = filter_new(&reading->builder, query_value(req, "filter"),
                                                shape, loop->server->options.datacenter);
    if (reading->builder.status != 0) {
        answer_text(req, loop, reading->builder.status, reading->builder.error);
    } else {
        poll_begin(req, loop, &reading->poll);
    }
}
