/* Checks the values of a write against the rules. A "rule" demands a format, and perhaps a schema,
 * for the keys with a given prefix. A "job" is the check of one write.
 *
 * - form_checker_survey() finds out whether a rule applies. A "light" job has only a little JSON
 *   and no schema, and is checked at once on the caller's thread.
 * - Any other job waits in a queue, called a lane. Each rule has one lane for small writes and one
 *   for large writes. All rules of a team share two such lanes.
 * - The checker thread picks the lane that has used the least time, and works on its first job for
 *   one time slice, called a turn.
 * - When a job is finished, its write operation is sent back to the submitter with a status.
 *
 * A key is either a "file", which holds a whole document, or a "field", which holds one value of a
 * document (base/form/rule.h). If its kind is unclear, the stored version and nearby keys decide.
 *
 * A job fails with REPLICA_BUSY if its lane is full, its deadline has passed, or the store could
 * not be read.
 */
#include "front/loop/form_checker.h"

#include "base/clock.h"
#include "base/text.h"
#include "base/thread.h"
#include "front/loop/form_store.h"
#include "front/loop/schema_cache.h"
#include "runtime/metrics.h"

#include <stdlib.h>
#include <string.h>

#define LIGHT_BYTES_MAX 2048
#define SMALL_BYTES_MAX 16384
/* The length of a time slice. After it, a write with many values or rules yields to the other
 * lanes. */
#define TURN_US 2000
/* One lane may fill 1/LANE_SHARE of the memory budget, and all lanes together 1/ALL_SHARE. */
#define LANE_SHARE 8
#define ALL_SHARE  2
/* The most puts of the same write that are examined to decide whether a key is a file or a field.
 */
#define SIBLINGS_MAX           64
#define SCHEMA_CACHE_BYTES_MAX (64 << 20)

/* The queue of jobs for one rule or team, and one size class. A lane exists only while it has jobs.
 * A job stays at the front of its lane while it is being checked. */
struct lane {
    bool is_large;
    struct form_job *first, *last;
    size_t n, bytes;
    uint64_t served_us;
    struct lane *next;
};

struct form_checker {
    struct thread thread; /* The thread's lock guards `lanes`, `bytes` and `served_us` */
    struct budget *budget;
    size_t lane_jobs_max;
    struct lane *lanes; /* Linked list, oldest lane first */
    size_t bytes;
    /* The checking time used so far by the lane that was chosen last. A new lane starts as if it
     * had used this much time too. */
    uint64_t served_us;
    struct schema_cache schemas; /* Used only by the checker thread */
    struct form_store store;     /* Used only by the checker thread */
};

/* ---- Which rules apply to a put ---- */

static struct form_key key_of(const struct command_op *put)
{
    const bool locks = put->type == COMMAND_OP_LOCK;
    const bool ends = put->type == COMMAND_OP_PUT || (put->options & COMMAND_LOCK_ENDS) != 0;

    return (struct form_key){.key = put->key,
                             .key_len = put->key_len,
                             .value = put->value,
                             .value_len = put->value_len,
                             .flags = put->flags,
                             .lease = ends ? put->lease : 0,
                             .holder = locks ? put->lease : 0};
}

/* Converts a rule for form_rule_check(). The schema is left NULL; rule_check() adds it. */
static struct form_rule form_of(const struct form_job *job, const struct rule *rule)
{
    return (struct form_rule){.syntax = rule->syntax,
                              .prefix = rule->prefix,
                              .suffix = rule->suffix,
                              .is_former = job->is_former,
                              .takes_files = job->takes_files};
}

/* Returns whether the key must be checked against a rule that matches its prefix. A rule may also
 * name a suffix, such as ".json".
 *
 * - Some keys, such as locks, hold no document (form_key_is_marker()). Such a key is checked only
 *   if the rule names a suffix and the key has it.
 * - Any other key that lacks the rule's suffix is checked only if the schema may name it as a
 *   field. Most such keys are not fields, and so need not wait for the checker thread. A survey
 *   leaves that search in a team's schemas to the thread, so that no team can slow down a loop.
 */
static bool rule_applies(const struct form_job *job, const struct rule *rule,
                         const struct form_key *key, bool is_survey)
{
    if (rule_has_suffix(rule, key->key, key->key_len)) {
        return rule->suffix_len > 0 || !form_key_is_marker(key);
    }
    const struct form_rule form = form_of(job, rule);
    const size_t at = form_rule_folder(&form, key->key, key->key_len);
    if (at >= key->key_len || form_key_is_marker(key)) {
        return false;
    }
    return (is_survey && rule_team_is_set(&rule->team)) ||
           form_rule_may_name(rule->schema, key->key + at, key->key_len - at);
}

/* Collects the rules that a put must satisfy, and returns their number. An unlock without a value
 * has no rules, so that a lock can always be released. */
static size_t rules_of(const struct form_job *job, const struct command_op *put, bool is_survey,
                       const struct rule *ret_rules[static RULES_MAX])
{
    const unsigned kinds = job->is_former ? RULE_FORM : RULE_FORM | RULE_SETTINGS;
    const size_t n_matches = rules_match(job->rules, kinds, put->key, put->key_len, ret_rules);
    const struct form_key key = key_of(put);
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
    struct form_job *job;
    size_t bytes;
};

/* Whether a team's rule may yet take the place of job->rule. A write that a team's rule checks must
 * wait in that team's lane, or the check would hold up the writes of others. */
static bool may_change_lane(const struct form_job *job)
{
    return job->rules->has_teams && !rule_team_is_set(&job->rule->team);
}

/* Updates the job's `rule`, `is_light` and `has_quota` for one put. Only short JSON without a
 * schema is light: a few bytes of YAML can expand to a large tree, and checking a schema can take
 * long. Returns false if the remaining puts need not be visited. */
static bool put_survey(void *context, const struct command_op *put)
{
    struct survey *survey = context;
    struct form_job *job = survey->job;
    const struct rule *rules[RULES_MAX];
    const size_t n = rules_of(job, put, true, rules);

    if (n > 0 && job->rule == NULL) {
        job->rule = rules[n - 1];
    }
    for (size_t i = 0; i < n; i++) {
        if (may_change_lane(job) && rule_team_is_set(&rules[i]->team)) {
            job->rule = rules[i];
        }
        survey->bytes += put->value_len + 1;
        job->is_light = job->is_light && survey->bytes <= LIGHT_BYTES_MAX &&
                        rules[i]->syntax == FORM_JSON && rules[i]->schema == NULL;
    }
    if (job->operation->is_dry && !job->has_quota) {
        job->has_quota = rules_match(job->rules, RULE_ROOM, put->key, put->key_len, rules) > 0;
    }
    return job->is_light || job->operation->is_dry || may_change_lane(job);
}

void form_checker_survey(struct form_job *job)
{
    replica_operation_puts_visit(job->operation, put_survey, &(struct survey){.job = job});
}

/* ---- Checking the values of one write ---- */

/* The state of one time slice of work on a job. */
struct turn {
    struct form_job *job;
    struct schema_cache *schemas; /* NULL for a light job, which is checked without a time limit */
    struct form_store *store;
    uint64_t until_us;
    size_t n_seen;
    bool is_cut_short;
    /* The key being checked may hold a whole document. A stored value could confirm this, but was
     * not read because it is in the cold tier. */
    bool needs_cold;
    int status;
};

/* Collects whether the other puts of the same write are files or fields. */
struct siblings {
    const struct form_rule *rule;
    const char *except;
    size_t n;
    enum form_kind kind;
};

static bool classify_sibling(void *context, const struct command_op *put)
{
    struct siblings *siblings = context;
    const struct form_key key = key_of(put);

    if (key.key != siblings->except && text_begins(key.key, key.key_len, siblings->rule->prefix)) {
        const enum form_kind kind = form_rule_shown_kind(siblings->rule, &key);
        siblings->kind = kind > siblings->kind ? kind : siblings->kind;
    }
    return ++siblings->n < SIBLINGS_MAX && siblings->kind != FORM_SETTING;
}

/* Returns whether the keys near `key` are files (whole documents) or fields. First examines the
 * stored keys in the same folder, that is, with the same prefix up to the last slash. Then tries
 * the folder of the rule's prefix, and then the other puts of the same write. The job caches the
 * last result. */
static enum form_kind neighbours_ask(const struct form_rule *rule, const struct form_key *key)
{
    const struct turn *turn = rule->store;
    struct form_job *job = turn->job;

    const char *slash = memrchr(key->key, '/', key->key_len);
    const size_t n = slash != NULL ? (size_t)(slash + 1 - key->key) : 0;
    const size_t root = form_rule_folder(rule, key->key, key->key_len);
    if (job->asked_prefix == rule->prefix && job->asked_len == n &&
        memcmp(job->asked_folder, key->key, n) == 0 &&
        !(job->answer_has_skipped && turn->store->reads_cold)) {
        turn->store->has_skipped |= job->answer_has_skipped;
        return job->answer;
    }
    struct siblings siblings = {.rule = rule,
                                .except = key->key,
                                .kind = form_store_folder_kind(turn->store, rule, key->key, n)};
    if (siblings.kind == FORM_UNKNOWN && root < n) {
        siblings.kind = form_store_folder_kind(turn->store, rule, key->key, root);
    }
    if (siblings.kind == FORM_UNKNOWN) {
        replica_operation_puts_visit(job->operation, classify_sibling, &siblings);
    }
    job->asked_prefix = rule->prefix;
    job->asked_folder = key->key;
    job->asked_len = (uint32_t)n;
    job->answer_has_skipped = turn->store->has_skipped;
    return job->answer = siblings.kind;
}

static enum form_kind store_ask(const struct form_rule *rule, const struct form_key *key,
                                bool of_neighbours)
{
    struct turn *turn = rule->store;
    enum form_kind kind;

    if (of_neighbours) {
        kind = neighbours_ask(rule, key);
    } else {
        kind = form_store_own_kind(turn->store, rule, key);
    }
    turn->needs_cold = turn->store->has_skipped && !form_rule_is_plain(rule, key);
    return kind;
}

/* Checks one put against one rule. Compiles the rule's schema if it is not cached yet. */
static enum form_result rule_check(struct schema_cache *schemas, struct form_rule form,
                                   const struct rule *rule, const struct command_op *put,
                                   struct form_fault *ret_fault)
{
    const struct form_key key = key_of(put);

    if (schemas != NULL && rule->schema != NULL) {
        const enum form_result result = schema_cache_get(schemas, rule, &form.schema);
        if (result != FORM_FITS) {
            *ret_fault = (struct form_fault){.message = "this node cannot use the rule's schema"};
            return result;
        }
    }
    return form_rule_check(&form, &key, ret_fault);
}

/* Checks one put against one rule. The check may read stored keys, to decide whether the put's key
 * is a file or a field. A first attempt skips the values in the cold tier. If it skipped any, and
 * it rejected the put or found that the key may be a file, a second attempt reads them too. */
static enum form_result check_put_warm_first(struct turn *turn, const struct rule *rule,
                                             const struct command_op *put,
                                             struct form_fault *ret_fault)
{
    struct form_store *store = turn->store;
    struct form_rule form = form_of(turn->job, rule);

    form.store_ask = store_ask;
    form.store = turn;
    enum form_result result = rule_check(turn->schemas, form, rule, put, ret_fault);
    if (store == NULL || !store->has_skipped) {
        return result;
    }
    store->has_skipped = false;
    if (result == FORM_BROKEN || turn->needs_cold) {
        store->reads_cold = true;
        result = rule_check(turn->schemas, form, rule, put, ret_fault);
        store->reads_cold = false;
    }
    return result;
}

static int refuse(struct replica_operation *operation, const struct rule *rule,
                  const struct command_op *put, const struct form_fault *fault)
{
    struct rule_refusal *refusal = calloc(1, sizeof(*refusal) + put->key_len);

    if (refusal == NULL) {
        return REPLICA_NO_MEMORY;
    }
    refusal->cause = RULE_BREAKS_FORM;
    memcpy(refusal->rule, rule->name, strnlen(rule->name, RULE_NAME_BYTES_MAX));
    refusal->fault = *fault;
    refusal->key_len = put->key_len;
    memcpy(refusal->key, put->key, put->key_len);
    operation->refusal = refusal;
    metrics_add(METRIC_FORM_REFUSED, !operation->is_dry);
    return REPLICA_BREAKS_RULE;
}

static bool turn_is_over(const struct turn *turn)
{
    return turn->schemas != NULL && clock_now_us() >= turn->until_us;
}

/* Checks one put against all its rules, unless an earlier turn has done so. Returns false to stop
 * the visit, after a failure or at the end of the time slice. */
static bool put_check(void *context, const struct command_op *put)
{
    struct turn *turn = context;
    struct form_job *job = turn->job;
    const struct rule *rules[RULES_MAX];
    struct form_fault fault;

    if (turn->n_seen++ < job->n_checked) {
        return true;
    }
    if (turn->is_cut_short) {
        return false;
    }
    const size_t n = rules_of(job, put, false, rules);
    for (size_t i = job->n_rules_checked; i < n && turn->status == 0; i++) {
        if (turn->is_cut_short) {
            job->n_rules_checked = i;
            return false;
        }
        const enum form_result result = check_put_warm_first(turn, rules[i], put, &fault);
        if (turn->store != NULL && turn->store->has_failed) {
            turn->status = REPLICA_BUSY;
        } else if (result == FORM_BROKEN) {
            turn->status = refuse(job->operation, rules[i], put, &fault);
        } else if (result != FORM_FITS) {
            turn->status = REPLICA_NO_MEMORY;
        }
        turn->is_cut_short = turn_is_over(turn);
    }
    job->n_checked++;
    job->n_rules_checked = 0;
    if (n == 0) {
        turn->is_cut_short = turn_is_over(turn);
    }
    return turn->status == 0;
}

int form_checker_check_now(struct form_job *job)
{
    struct turn turn = {.job = job};

    replica_operation_puts_visit(job->operation, put_check, &turn);
    return turn.status;
}

/* Works on a job for one time slice. Returns true if the job is finished; the result is then in the
 * operation's status. */
static bool run_time_slice(struct form_checker *checker, struct form_job *job, uint64_t now_us)
{
    struct turn turn = {.job = job,
                        .schemas = &checker->schemas,
                        .store = &checker->store,
                        .until_us = now_us + TURN_US};

    if (atomic_load(&checker->thread.stopping)) {
        turn.status = REPLICA_SHUTDOWN;
    } else if (now_us / 1000 >= job->until_ms) {
        turn.status = REPLICA_BUSY;
    } else {
        checker->store.has_failed = false;
        schema_cache_switch(&checker->schemas, job->rules);
        replica_operation_puts_visit(job->operation, put_check, &turn);
    }
    job->operation->status = turn.status;
    return turn.status != 0 || turn.n_seen == job->n_checked;
}

/* ---- Queueing jobs, and choosing the queue to serve next ---- */

static bool share_lanes(const struct rule *a, const struct rule *b)
{
    return a == b || (rule_team_is_set(&a->team) && strcmp(a->team.role, b->team.role) == 0);
}

static struct lane **lane_find(struct form_checker *checker, const struct rule *rule, bool is_large)
{
    struct lane **link = &checker->lanes;

    while (*link != NULL &&
           (!share_lanes((*link)->first->rule, rule) || (*link)->is_large != is_large)) {
        link = &(*link)->next;
    }
    return link;
}

/* Returns whether a new job must be refused. Only the jobs that are already queued count, so that a
 * write of any size can be admitted. `lane` is NULL if the job's lane does not exist yet. */
static bool lane_is_full(const struct form_checker *checker, const struct lane *lane, bool is_large)
{
    const size_t most = budget_max(checker->budget);

    if (checker->bytes >= most / ALL_SHARE && (lane != NULL || is_large)) {
        return true;
    }
    return lane != NULL && (lane->n >= checker->lane_jobs_max || lane->bytes >= most / LANE_SHARE);
}

static int lane_add(struct form_checker *checker, struct form_job *job)
{
    const size_t bytes = job->operation->command_bytes;
    const bool is_large = bytes > SMALL_BYTES_MAX;
    struct lane **link = lane_find(checker, job->rule, is_large), *lane = *link;

    if (lane_is_full(checker, lane, is_large)) {
        return REPLICA_BUSY;
    }
    if (lane != NULL) {
        lane->last->next = job;
    } else if ((lane = *link = malloc(sizeof(*lane))) != NULL) {
        *lane = (struct lane){.is_large = is_large, .first = job, .served_us = checker->served_us};
    } else {
        return REPLICA_NO_MEMORY;
    }
    lane->last = job;
    lane->n++;
    lane->bytes += bytes;
    checker->bytes += bytes;
    budget_force(checker->budget, bytes);
    return 0;
}

int form_checker_submit(struct form_checker *checker, struct form_job *job)
{
    thread_lock(&checker->thread);
    const int status = lane_add(checker, job);
    thread_notify(&checker->thread);
    thread_unlock(&checker->thread);
    return status;
}

static void lane_remove_first(struct form_checker *checker, struct lane *lane)
{
    const size_t bytes = lane->first->operation->command_bytes;

    budget_give(checker->budget, bytes);
    checker->bytes -= bytes;
    lane->bytes -= bytes;
    if (--lane->n > 0) {
        lane->first = lane->first->next;
        return;
    }
    *lane_find(checker, lane->first->rule, lane->is_large) = lane->next;
    free(lane);
}

/* Waits for a job, and returns the lane that has used the least time. Returns NULL if the thread
 * must stop and no job is left. */
static struct lane *lane_choose(struct form_checker *checker)
{
    while (checker->lanes == NULL && !atomic_load(&checker->thread.stopping)) {
        (void)thread_wait(&checker->thread, NULL);
    }
    struct lane *chosen = checker->lanes;
    for (struct lane *lane = chosen; lane != NULL; lane = lane->next) {
        chosen = lane->served_us < chosen->served_us ? lane : chosen;
    }
    return chosen;
}

/* ---- Running, starting and stopping the checker thread ---- */

static void checker_run(void *context)
{
    struct form_checker *checker = context;

    thread_lock(&checker->thread);
    for (struct lane *lane; (lane = lane_choose(checker)) != NULL;) {
        struct form_job *job = lane->first;
        struct replica_operation *operation = job->operation;
        checker->served_us = lane->served_us;
        thread_unlock(&checker->thread);
        const uint64_t began_us = clock_now_us();
        const bool is_over = run_time_slice(checker, job, began_us);
        const uint64_t took_us = clock_now_us() - began_us + 1;
        thread_lock(&checker->thread);
        lane->served_us += took_us;
        if (is_over) {
            lane_remove_first(checker, lane);
            thread_unlock(&checker->thread);
            inbox_put_chain(operation->reply, &operation->item, &operation->item);
            thread_lock(&checker->thread);
        }
    }
    thread_unlock(&checker->thread);
    schema_cache_switch(&checker->schemas, rules_empty());
    form_store_close(&checker->store);
}

struct form_checker *form_checker_start(struct tiers *tiers, struct budget *budget,
                                        size_t lane_jobs_max)
{
    struct form_checker *checker = calloc(1, sizeof(*checker));

    if (checker == NULL) {
        return NULL;
    }
    checker->store.tiers = tiers;
    checker->budget = budget;
    checker->schemas.bytes_max = SCHEMA_CACHE_BYTES_MAX;
    checker->lane_jobs_max = lane_jobs_max;
    if (thread_start(&checker->thread, "forms", checker_run, checker) != 0) {
        free(checker);
        return NULL;
    }
    return checker;
}

void form_checker_stop(struct form_checker *checker)
{
    if (checker != NULL) {
        thread_stop(&checker->thread);
        free(checker);
    }
}
