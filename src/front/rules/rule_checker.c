/* Checks the values of a write against the rules. A "rule" demands a format, and perhaps a schema,
 * for the keys with a given prefix. A "job" is the check of one write.
 *
 * - rule_checker_survey() finds out whether a rule applies. A "light" job has only a little JSON
 *   and no schema, and is checked at once on the caller's thread.
 * - Any other job waits in the lanes of the quick thread (rule_lanes.h). That thread works on one job
 *   for one time slice, and then chooses again.
 * - If one value is too large or too slow for the quick thread, the job moves to the lanes of the slow
 *   thread, which checks that value anew, and all further ones.
 * - When a job is finished, its write operation is sent back to the submitter with a status.
 *
 * A key is either a "file", which holds a whole document, or a "field", which holds one value of a
 * document (document/schema/rule.h). If its kind is unclear, the stored version and nearby keys decide.
 *
 * An undo brings a struct rule_document, so that only the violations count which it adds. The slow
 * thread checks whole documents.
 *
 * A job fails with REPLICA_BUSY if its lane is full, its deadline has passed, it was withdrawn, or
 * the store could not be read.
 */
#include "front/rules/rule_checker.h"

#include "base/clock.h"
#include "base/text.h"
#include "base/thread.h"
#include "document/schema/fields.h"
#include "document/tree/time_limit.h"
#include "front/rules/rule_lanes.h"
#include "front/rules/rule_overrun.h"
#include "front/rules/rule_store.h"
#include "front/rules/schema_cache.h"
#include "runtime/metrics.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#define LIGHT_BYTES_MAX 2048
/* The quick thread's processor time for one value or schema. It does not try a larger value, since
 * that work would often be lost. */
#define QUICK_MS_MAX    20
#define QUICK_BYTES_MAX (256 << 10)
/* The processor time for all values and rules of one write. */
#define WRITE_MS_MAX 5000
#define WRITE_TOO_SLOW                                                                             \
    "checking all values of the request takes more than 5 s of processor time; send fewer at once"
#define COMPILE_TOO_SLOW                                                                           \
    "compiling the rule's schema takes more than 4 s of processor time; simplify its patterns"
/* The length of a time slice. After it, a write with many values or rules yields to the other
 * lanes. */
#define SLICE_US 2000
/* The most puts of the same write that are examined to decide whether a key is a file or a field.
 */
#define SIBLINGS_MAX           64
#define SCHEMA_CACHE_BYTES_MAX (64 << 20)

/* One checker thread. Only that thread uses `schemas` and `store`. */
struct level {
    struct thread thread; /* The thread's lock guards `lanes` */
    struct rule_lanes lanes;
    struct level
        *slower; /* Takes over the jobs that exceed `check_ms_max`; NULL: they are refused */
    uint32_t check_ms_max;
    atomic_bool interrupts; /* The node is stopping, so every time limit ends early */
    struct schema_cache schemas;
    struct rule_store store;
};

struct rule_checker {
    struct level quick, slow;
    _Atomic size_t queued_bytes;
};

/* ---- Which rules apply to a put ---- */

static struct document_key key_of(const struct command_op *put)
{
    const bool locks = put->type == COMMAND_OP_LOCK;
    const bool ends = put->type == COMMAND_OP_PUT || (put->options & COMMAND_LOCK_ENDS) != 0;

    return (struct document_key){.key = put->key,
                                 .key_len = put->key_len,
                                 .value = put->value,
                                 .value_len = put->value_len,
                                 .flags = put->flags,
                                 .lease = ends ? put->lease : 0,
                                 .holder = locks ? put->lease : 0};
}

/* Converts a rule for document_rule_check(). The schema is left NULL; rule_check() adds it. */
static struct document_rule document_rule_of(const struct rule_job *job, const struct rule *rule)
{
    return (struct document_rule){.syntax = rule->syntax,
                                  .prefix = rule->prefix,
                                  .suffix = rule->suffix,
                                  .takes_files = job->takes_files};
}

/* Returns whether the key must be checked against a rule that matches its prefix. A rule may also
 * name a suffix, such as ".json".
 *
 * - Some keys, such as locks, hold no document (document_key_is_marker()). Such a key is checked only
 *   if the rule names a suffix and the key has it.
 * - Any other key that lacks the rule's suffix is checked only if the schema may name it as a
 *   field. Most such keys are not fields, and so need not wait for the checker thread. A survey
 *   leaves that search in a team's schemas to the thread, so that no team can slow down a loop.
 */
static bool rule_applies(const struct rule_job *job, const struct rule *rule,
                         const struct document_key *key, bool is_survey)
{
    if (rule_has_suffix(rule, key->key, key->key_len)) {
        return rule->suffix_len > 0 || !document_key_is_marker(key);
    }
    const struct document_rule document_rule = document_rule_of(job, rule);
    const size_t at = document_rule_folder(&document_rule, key->key, key->key_len);
    if (at >= key->key_len || document_key_is_marker(key)) {
        return false;
    }
    return (is_survey && rule_team_is_set(&rule->team)) ||
           document_rule_may_name(rule->schema, key->key + at, key->key_len - at);
}

/* Collects the rules that a put must satisfy, and returns their number. An unlock without a value
 * has no rules, so that a lock can always be released. */
static size_t rules_of(const struct rule_job *job, const struct command_op *put, bool is_survey,
                       const struct rule *ret_rules[static RULES_MAX])
{
    const unsigned kinds = RULE_FORMAT | RULE_SETTINGS;
    const size_t n_matches = rules_match(job->rules, kinds, put->key, put->key_len, ret_rules);
    const struct document_key key = key_of(put);
    size_t n = 0;

    if (put->type == COMMAND_OP_UNLOCK && put->value_len == 0) {
        return 0;
    }
    for (size_t i = 0; i < n_matches; i++) {
        if (rule_applies(job, ret_rules[i], &key, is_survey)) {
            ret_rules[n++] = ret_rules[i];
        }
    }
    return n;
}

struct survey {
    struct rule_job *job;
    size_t bytes;
};

/* Whether a team's rule may yet take the place of job->rule. A write that a team's rule checks must
 * wait in that team's lane, or the check would hold up the writes of others. */
static bool may_change_lane(const struct rule_job *job)
{
    return job->rules->has_teams && !rule_team_is_set(&job->rule->team);
}

/* Updates the job's `rule`, `is_light` and `has_quota` for one put. Only short JSON without a
 * schema is light: a few bytes of YAML can expand to a large tree, and checking a schema can take
 * long. Returns false if the remaining puts need not be visited. */
static bool put_survey(void *context, const struct command_op *put)
{
    struct survey *survey = context;
    struct rule_job *job = survey->job;
    const struct rule *rules[RULES_MAX];
    const size_t n = job->operation->skips_formats ? 0 : rules_of(job, put, true, rules);

    if (n > 0 && job->rule == NULL) {
        job->rule = rules[n - 1];
    }
    for (size_t i = 0; i < n; i++) {
        if (may_change_lane(job) && rule_team_is_set(&rules[i]->team)) {
            job->rule = rules[i];
        }
        survey->bytes += put->value_len + 1;
        job->is_light = job->is_light && survey->bytes <= LIGHT_BYTES_MAX &&
                        rules[i]->syntax == DOCUMENT_JSON && rules[i]->schema == NULL;
    }
    if (job->operation->is_dry && !job->has_quota) {
        job->has_quota = rules_match(job->rules, RULE_QUOTA, put->key, put->key_len, rules) > 0;
    }
    return job->is_light || job->operation->is_dry || may_change_lane(job);
}

static bool has_whole_document(const struct rule_job *job)
{
    return job->operation->document != NULL && *job->operation->document->rule != '\0';
}

void rule_checker_survey(struct rule_job *job)
{
    if (has_whole_document(job)) {
        job->rule = rules_find(job->rules, job->operation->document->rule);
    } else {
        replica_operation_puts_visit(job->operation, put_survey, &(struct survey){.job = job});
    }
    if (job->operation->document != NULL) {
        job->is_light = job->rule == NULL;
    }
}

/* ---- Checking the values of one write ---- */

/* The state of one time slice of work on a job. */
struct slice {
    struct rule_job *job;
    struct level *level; /* NULL for a light job, which is checked without a time limit */
    struct rule_store *store;
    uint64_t until_us;
    size_t n_seen;
    bool is_cut_short;
    bool moves_on; /* The slow thread must take over the job */
    /* The key being checked may hold a whole document. A stored value could confirm this, but was
     * not read because it is in the cold tier. */
    bool needs_cold;
    int status;
};

/* Collects whether the other puts of the same write are files or fields. */
struct siblings {
    const struct document_rule *rule;
    const char *except;
    size_t n;
    enum document_kind kind;
};

static bool classify_sibling(void *context, const struct command_op *put)
{
    struct siblings *siblings = context;
    const struct document_key key = key_of(put);

    if (key.key != siblings->except && text_begins(key.key, key.key_len, siblings->rule->prefix)) {
        const enum document_kind kind = document_rule_shown_kind(siblings->rule, &key);
        siblings->kind = kind > siblings->kind ? kind : siblings->kind;
    }
    return ++siblings->n < SIBLINGS_MAX && siblings->kind != DOCUMENT_SETTING;
}

/* Returns whether the keys near `key` are files (whole documents) or fields. First examines the
 * stored keys in the same folder, that is, with the same prefix up to the last slash. Then tries
 * the folder of the rule's prefix, and then the other puts of the same write. The job caches the
 * last result. */
static enum document_kind neighbours_ask(const struct document_rule *rule,
                                         const struct document_key *key)
{
    const struct slice *slice = rule->store;
    struct rule_job *job = slice->job;

    const char *slash = memrchr(key->key, '/', key->key_len);
    const size_t n = slash != NULL ? (size_t)(slash + 1 - key->key) : 0;
    const size_t root = document_rule_folder(rule, key->key, key->key_len);
    if (job->asked_prefix == rule->prefix && job->asked_len == n &&
        memcmp(job->asked_folder, key->key, n) == 0 &&
        !(job->answer_has_skipped && slice->store->reads_cold)) {
        slice->store->has_skipped |= job->answer_has_skipped;
        return job->answer;
    }
    struct siblings siblings = {.rule = rule,
                                .except = key->key,
                                .kind = rule_store_folder_kind(slice->store, rule, key->key, n)};
    if (siblings.kind == DOCUMENT_UNKNOWN && root < n) {
        siblings.kind = rule_store_folder_kind(slice->store, rule, key->key, root);
    }
    if (siblings.kind == DOCUMENT_UNKNOWN) {
        replica_operation_puts_visit(job->operation, classify_sibling, &siblings);
    }
    job->asked_prefix = rule->prefix;
    job->asked_folder = key->key;
    job->asked_len = (uint32_t)n;
    job->answer_has_skipped = slice->store->has_skipped;
    return job->answer = siblings.kind;
}

static enum document_kind store_ask(const struct document_rule *rule,
                                    const struct document_key *key, bool of_neighbours)
{
    struct slice *slice = rule->store;
    enum document_kind kind;

    if (of_neighbours) {
        kind = neighbours_ask(rule, key);
    } else {
        kind = rule_store_own_kind(slice->store, rule, key);
    }
    slice->needs_cold = slice->store->has_skipped && !document_rule_is_plain(rule, key);
    return kind;
}

/* Checks one put against one rule. The check may read stored keys, to decide whether the put's key
 * is a file or a field. A first attempt skips the values in the cold tier. If it skipped any, and
 * it rejected the put or found that the key may be a file, a second attempt reads them too. */
static enum document_result check_put_warm_first(struct slice *slice,
                                                 struct document_rule document_rule,
                                                 const struct command_op *put,
                                                 struct document_fault *ret_fault)
{
    struct rule_store *store = slice->store;
    const struct document_key key = key_of(put);

    document_rule.store_ask = store_ask;
    document_rule.store = slice;
    enum document_result result = document_rule_check(&document_rule, &key, ret_fault);
    if (store == NULL || !store->has_skipped) {
        return result;
    }
    store->has_skipped = false;
    if ((result == DOCUMENT_BROKEN || slice->needs_cold) && !time_limit_is_over()) {
        store->reads_cold = true;
        result = document_rule_check(&document_rule, &key, ret_fault);
        store->reads_cold = false;
    }
    return result;
}

static int refuse(struct replica_operation *operation, const struct rule *rule,
                  const struct command_op *put, const struct document_fault *fault)
{
    struct rule_refusal *refusal = calloc(1, sizeof(*refusal) + put->key_len);

    if (refusal == NULL) {
        return REPLICA_NO_MEMORY;
    }
    refusal->cause = RULE_BREAKS_FORMAT;
    memcpy(refusal->rule, rule->name, strnlen(rule->name, RULE_NAME_BYTES_MAX));
    refusal->fault = *fault;
    refusal->key_len = put->key_len;
    memcpy(refusal->key, put->key, put->key_len);
    operation->refusal = refusal;
    metrics_add(METRIC_FORM_REFUSED, !operation->is_dry);
    return REPLICA_BREAKS_RULE;
}

static int refuse_as_slow(const struct slice *slice, const struct rule *rule,
                          const struct command_op *put, const char *cause)
{
    struct document_fault fault = {0};

    snprintf(fault.message, sizeof(fault.message), "%s", cause);
    rule_overrun_report(rule->name, rule->team.role, cause);
    return refuse(slice->job->operation, rule, put, &fault);
}

/* Ends a slice in which a time limit was over. Returns the slice's status. */
static int give_up(struct slice *slice, const struct rule *rule, const struct command_op *put,
                   const char *cause)
{
    /* The interrupted check may have judged the neighbouring keys wrongly. */
    slice->job->asked_prefix = NULL;
    if (atomic_load(&slice->level->interrupts)) {
        return REPLICA_SHUTDOWN;
    }
    slice->moves_on = slice->level->slower != NULL;
    return slice->moves_on ? 0 : refuse_as_slow(slice, rule, put, cause);
}

static int status_of(const struct slice *slice, const struct rule *rule,
                     const struct command_op *put, enum document_result result,
                     const struct document_fault *fault)
{
    if (slice->store != NULL && slice->store->has_failed) {
        return REPLICA_BUSY;
    }
    if (result == DOCUMENT_BROKEN) {
        return refuse(slice->job->operation, rule, put, fault);
    }
    return result == DOCUMENT_FITS ? 0 : REPLICA_NO_MEMORY;
}

/* ---- Checking the changes of an undo ---- */

/* Checks a put of an undo that breaks the rule, once more: the violations of the present value pass. */
static enum document_result put_compare(struct slice *slice, struct document_rule document_rule,
                                        const struct command_op *put,
                                        struct document_fault *ret_fault)
{
    const struct document_key *now = &slice->job->operation->document->keys[slice->job->n_checked];
    struct command_op present = *put;
    struct document_known known = {0};

    if (now->key_len == 0) {
        return DOCUMENT_BROKEN;
    }
    present.value = now->value;
    present.value_len = now->value_len;
    present.flags = now->flags;
    document_rule.known = &known;
    (void)check_put_warm_first(slice, document_rule, &present, ret_fault);
    known.is_complete = true;
    const enum document_result result = check_put_warm_first(slice, document_rule, put, ret_fault);
    free(known.lines.bytes);
    return result;
}

/* Checks the document against the rule's whole schema, if the undo changes a field. The violations of
 * the present document pass. */
static enum document_result document_check(struct document_rule document_rule,
                                           const struct rule_document *document,
                                           struct document_fault *ret_fault)
{
    const struct document_key *now = document->keys + document->n_changed,
                              *then = now + document->n_now;
    const size_t n_then = document->n - document->n_changed - document->n_now;
    struct document_known known = {0};
    bool changes_field = false;

    for (size_t i = 0; i < document->n_changed && !changes_field; i++) {
        changes_field = document_rule.schema != NULL &&
                        document_rule_is_setting(&document_rule, &document->keys[i]);
    }
    if (!changes_field) {
        return DOCUMENT_FITS;
    }
    if (document->obstacle != NULL) {
        *ret_fault = (struct document_fault){0};
        snprintf(ret_fault->message, sizeof(ret_fault->message),
                 "the whole schema cannot be checked: %s", document->obstacle);
        return DOCUMENT_BROKEN;
    }
    enum document_result result = fields_check(&document_rule, then, n_then, ret_fault);
    if (result == DOCUMENT_BROKEN) {
        document_rule.known = &known;
        (void)fields_check(&document_rule, now, document->n_now, ret_fault);
        known.is_complete = true;
        result = fields_check(&document_rule, then, n_then, ret_fault);
        free(known.lines.bytes);
    }
    return result;
}

/* If an undo collects its refusals, makes the operation's refusal the result of change `i`. Returns the
 * new status. A refusal without a key concerns the whole write. */
static int refusal_collect(struct replica_operation *operation, size_t i, int status)
{
    struct rule_document *document = operation->document;

    if (status != REPLICA_BREAKS_RULE || document == NULL || document->refusals == NULL ||
        operation->refusal->key_len == 0) {
        return status;
    }
    free(document->refusals[i]);
    document->refusals[i] = operation->refusal;
    operation->refusal = NULL;
    return 0;
}

/* Refuses each field that the undo changes in a broken document. Returns the slice's status. */
static int fields_refuse(struct replica_operation *operation, const struct rule *rule,
                         const struct document_rule *document_rule,
                         const struct document_fault *fault)
{
    int status = 0;

    for (size_t i = 0; i < operation->document->n_changed && status == 0; i++) {
        const struct document_key *key = &operation->document->keys[i];
        if (document_rule_is_setting(document_rule, key)) {
            const struct command_op put = {.key = key->key, .key_len = key->key_len};
            status = refusal_collect(operation, i, refuse(operation, rule, &put, fault));
        }
    }
    return status;
}

/* ---- Running a job ---- */

/* Checks one put, or the write's document, against one rule, within the limits of the slice's thread. Compiles the rule's schema
 * if it is not cached yet. Returns the slice's status. */
static int rule_check(struct slice *slice, const struct rule *rule, const struct command_op *put)
{
    struct level *level = slice->level;
    struct document_rule document_rule = document_rule_of(slice->job, rule);
    struct document_fault fault;

    if (level == NULL) {
        return status_of(slice, rule, put, check_put_warm_first(slice, document_rule, put, &fault),
                         &fault);
    }
    const struct rule_document *document = slice->job->operation->document;
    const bool is_whole = has_whole_document(slice->job);
    if (level->slower != NULL && (put->value_len > QUICK_BYTES_MAX || is_whole)) {
        slice->moves_on = true;
        return 0;
    }
    if (slice->job->used_ms > WRITE_MS_MAX) {
        /* No single key is at fault, so the refusal names none. */
        return refuse_as_slow(slice, rule, &(struct command_op){.key = ""}, WRITE_TOO_SLOW);
    }
    enum document_result result =
        rule->schema != NULL ? schema_cache_get(&level->schemas, rule, &document_rule.schema)
                             : DOCUMENT_FITS;
    if (result != DOCUMENT_FITS && schema_cache_is_slow(&level->schemas, rule)) {
        return give_up(slice, rule, put, COMPILE_TOO_SLOW);
    }
    if (result != DOCUMENT_FITS) {
        fault = (struct document_fault){.message = "this node cannot use the rule's schema"};
        return status_of(slice, rule, put, result, &fault);
    }
    const uint64_t began_ms = time_limit_used_ms();
    time_limit_begin(level->check_ms_max);
    if (is_whole) {
        result = document_check(document_rule, document, &fault);
    } else {
        result = check_put_warm_first(slice, document_rule, put, &fault);
    }
    if (result == DOCUMENT_BROKEN && document != NULL && !is_whole) {
        result = put_compare(slice, document_rule, put, &fault);
    }
    if (!time_limit_end()) {
        return give_up(slice, rule, put, TIME_LIMIT_CHECK_TEXT);
    }
    slice->job->used_ms += (uint32_t)(time_limit_used_ms() - began_ms);
    if (result == DOCUMENT_BROKEN && is_whole) {
        return fields_refuse(slice->job->operation, rule, &document_rule, &fault);
    }
    return status_of(slice, rule, put, result, &fault);
}

static bool slice_is_over(const struct slice *slice)
{
    return slice->level != NULL && clock_now_us() >= slice->until_us;
}

/* Checks one put against all its rules, unless an earlier slice has done so. Returns false to stop
 * the visit, after a failure or at the end of the time slice. */
static bool put_check(void *context, const struct command_op *put)
{
    struct slice *slice = context;
    struct rule_job *job = slice->job;
    const struct rule *rules[RULES_MAX];

    if (slice->n_seen++ < job->n_checked) {
        /* The time slice begins after these puts. If passing them used it up, each slice would check
         * only one put. */
        if (slice->n_seen == job->n_checked) {
            slice->until_us = clock_now_us() + SLICE_US;
        }
        return true;
    }
    if (slice->is_cut_short) {
        return false;
    }
    const size_t n = rules_of(job, put, false, rules);
    for (size_t i = job->n_rules_checked; i < n && slice->status == 0; i++) {
        if (slice->is_cut_short) {
            job->n_rules_checked = i;
            return false;
        }
        slice->status =
            refusal_collect(job->operation, job->n_checked, rule_check(slice, rules[i], put));
        if (slice->moves_on) {
            job->n_rules_checked = i;
            return false;
        }
        slice->is_cut_short = slice_is_over(slice);
    }
    job->n_checked++;
    job->n_rules_checked = 0;
    if (n == 0) {
        slice->is_cut_short = slice_is_over(slice);
    }
    return slice->status == 0;
}

int rule_checker_check_now(struct rule_job *job)
{
    struct slice slice = {.job = job};

    replica_operation_puts_visit(job->operation, put_check, &slice);
    return slice.status;
}

/* Checks the job's document. If that is too slow, the refusal names the rule's prefix as its key. */
static int document_slice_run(struct slice *slice)
{
    const struct rule *rule = slice->job->rule;
    const char *key = rule->prefix_len > 0 ? rule->prefix : "/";

    return rule_check(slice, rule, &(struct command_op){.key = key, .key_len = strlen(key)});
}

/* Works on a job for one time slice. Returns true if this thread is done with the job. Unless the job
 * moves on, the result is then in the operation's status. */
static bool run_time_slice(struct slice *slice, uint64_t now_us)
{
    struct level *level = slice->level;
    struct rule_job *job = slice->job;

    slice->until_us = now_us + SLICE_US;
    if (atomic_load(&level->thread.stopping)) {
        slice->status = REPLICA_SHUTDOWN;
    } else if (atomic_load(&job->is_withdrawn) || now_us / 1000 >= job->until_ms) {
        slice->status = REPLICA_BUSY;
    } else {
        level->store.has_failed = false;
        schema_cache_switch(&level->schemas, job->rules);
        if (has_whole_document(job)) {
            slice->status = document_slice_run(slice);
        } else {
            replica_operation_puts_visit(job->operation, put_check, slice);
        }
    }
    job->operation->status = slice->status;
    return slice->status != 0 || slice->moves_on || slice->n_seen == job->n_checked;
}

/* ---- Queueing jobs ---- */

static int level_submit(struct level *level, struct rule_job *job)
{
    thread_lock(&level->thread);
    const int status = rule_lanes_add(&level->lanes, job);
    thread_notify(&level->thread);
    thread_unlock(&level->thread);
    return status;
}

static uint64_t owner_of(const struct rule *rule, const char *user)
{
    if (rule_team_is_set(&rule->team)) {
        return XXH3_64bits(rule->team.role, strlen(rule->team.role));
    }
    return XXH3_64bits(user, strlen(user)) ^ (uintptr_t)rule;
}

int rule_checker_submit(struct rule_checker *checker, struct rule_job *job, const char *user)
{
    job->owner = owner_of(job->rule, user);
    return level_submit(&checker->quick, job);
}

/* Passes a job that has left its lane to the slow thread, or back to its submitter. */
static void job_pass(const struct slice *slice)
{
    struct replica_operation *operation = slice->job->operation;

    if (slice->moves_on) {
        const int status = level_submit(slice->level->slower, slice->job);
        if (status == 0) {
            return;
        }
        operation->status = status;
    }
    inbox_put_chain(operation->reply, &operation->item, &operation->item);
}

/* ---- Running, starting and stopping the checker threads ---- */

/* Waits for a job. Returns NULL if the thread must stop and no job is left. */
static struct rule_job *job_await(struct level *level)
{
    struct rule_job *job;

    while ((job = rule_lanes_choose(&level->lanes)) == NULL &&
           !atomic_load(&level->thread.stopping)) {
        (void)thread_wait(&level->thread, NULL);
    }
    return job;
}

static void level_run(void *context)
{
    struct level *level = context;

    rule_overrun_watch(&level->interrupts);
    thread_lock(&level->thread);
    for (struct rule_job *job; (job = job_await(level)) != NULL;) {
        struct slice slice = {.job = job, .level = level, .store = &level->store};
        thread_unlock(&level->thread);
        const uint64_t began_us = clock_now_us();
        const bool is_over = run_time_slice(&slice, began_us);
        const uint64_t took_us = clock_now_us() - began_us + 1;
        thread_lock(&level->thread);
        rule_lanes_charge(&level->lanes, took_us, is_over);
        if (is_over) {
            thread_unlock(&level->thread);
            job_pass(&slice);
            thread_lock(&level->thread);
        }
    }
    thread_unlock(&level->thread);
    time_limit_close();
    schema_cache_switch(&level->schemas, rules_empty());
    rule_store_close(&level->store);
}

struct rule_checker *rule_checker_start(struct tiers *tiers, struct budget *budget,
                                        size_t lane_jobs_max)
{
    struct rule_checker *checker = calloc(1, sizeof(*checker));

    if (checker == NULL) {
        return NULL;
    }
    struct level *quick = &checker->quick, *slow = &checker->slow;
    quick->lanes = slow->lanes = (struct rule_lanes){
        .budget = budget, .all_bytes = &checker->queued_bytes, .lane_jobs_max = lane_jobs_max};
    quick->store.tiers = slow->store.tiers = tiers;
    quick->slower = slow;
    quick->check_ms_max = quick->schemas.compile_ms_max = QUICK_MS_MAX;
    quick->schemas.bytes_max = SCHEMA_CACHE_BYTES_MAX;
    slow->check_ms_max = TIME_LIMIT_CHECK_MS;
    slow->schemas.compile_ms_max = TIME_LIMIT_COMPILE_MS;
    slow->schemas.bytes_max = SCHEMA_CACHE_BYTES_MAX / 4;
    if (thread_start(&slow->thread, "forms-slow", level_run, slow) != 0 ||
        thread_start(&quick->thread, "forms", level_run, quick) != 0) {
        rule_checker_stop(checker);
        return NULL;
    }
    return checker;
}

void rule_checker_drain(struct rule_checker *checker)
{
    if (checker != NULL) {
        atomic_store(&checker->slow.interrupts, true);
    }
}

void rule_checker_stop(struct rule_checker *checker)
{
    if (checker != NULL) {
        atomic_store(&checker->quick.interrupts, true);
        atomic_store(&checker->slow.interrupts, true);
        /* The quick thread stops first, because it passes jobs to the slow one. */
        thread_stop(&checker->quick.thread);
        thread_stop(&checker->slow.thread);
        free(checker);
    }
}
