/* Plays seeded fleets against the judge, and compares its verdicts with what the hosts have really been through.
 * A planted defect takes one rule out of force, by changing what the judge sees or remembers.
 *
 * A step may pass only if enough affected hosts were healthy for a whole bake, and each changed key was tried.
 * Hosts that join or shut down cleanly must not abort it. */
#include "client/cli/rollout/judge.h"

#include "base/number.h"
#include "lib/random.h"
#include "lib/test.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define TICK_MS    UINT64_C(500)
#define POLL_MS    UINT64_C(3000)
#define BAKE_MS    UINT64_C(20000)
#define TIMEOUT_MS UINT64_C(60000)
#define STORY_MS   UINT64_C(1000000)
#define JOINS_MAX  200
#define STORIES    1500

/* All from REJECTED on fail on each affected host, within the bake. */
enum change {
    GOOD,
    ONE_BLIP,
    HARMS_ONE,
    REJECTED,
    NEVER_STARTS,
    SICKENS,
    FLAPS,
    KILLS,
    STOPS,
    CHANGES
};
enum churn { STEADY, AUTOSCALER, ROLLING_RESTART, SHUTDOWNS, LATE_RETURN, CHURNS };
enum defect {
    NO_DEFECT,
    UNAFFECTED_COUNT,
    FAILURES_ARE_NOT_COUNTED,
    NO_CLOSING_CHECK,
    BAKE_RESTARTS_FOREVER,
    START_TAKES_FOREVER,
    SILENCE_IS_HEALTH,
    LEAVING_IS_SILENCE,
    LAST_CHECK_IS_IGNORED,
    CANARIES_ARE_REPLACED_FOREVER,
    NO_PREVIEW,
    NO_SURVEY,
    WIDENS_TOO_FAR,
    ONE_WITNESS_IS_ENOUGH,
    NEWCOMERS_ARE_AWAITED,
    FAILOVER_IS_SILENCE,
    HIDDEN_KEYS_COUNT,
    PICKS_ALL,
    NOBODY_RETURNS,
    SHUTDOWN_IS_FAILURE,
    NO_TIME_TO_SIGN_OFF,
    ALL_IS_TOLERATED
};

struct host {
    struct judge_host judged;
    struct judge_report own, sent;
    bool is_exec; /* It has no last check when it stops */
    bool is_affected, has_ended, has_baked;
    uint64_t down_ms; /* When its service was shut down */
    uint64_t born_ms, sent_ms, taken_ms, passing_ms;
    unsigned n_checks, n_failures;
};

struct world {
    struct random random;
    enum defect defect;
    enum change change;
    enum churn churn;
    uint64_t now_ms, looked_ms, interval_ms, onset_ms, outage_ms, exec_percent, affected_percent;
    struct judge judge;
    struct host *hosts;
    struct judge_host **ranked;
    size_t n, n_first, n_restarted, n_unchecked_left, n_shut_down;
    bool has_two_keys; /* Most hosts hide the second one, and only that can do harm */
};

static bool chance(struct world *world, uint64_t percent)
{
    return random_below(&world->random, 100) < percent;
}

static uint64_t one_of(struct world *world, uint64_t a, uint64_t b, uint64_t c)
{
    return (uint64_t[]){a, b, c}[random_below(&world->random, 3)];
}

/* ---- Hosts ---- */

static void host_send(const struct world *world, struct host *host)
{
    host->sent = host->own;
    host->sent_ms = world->now_ms;
}

/* `former`: the process that it replaces; may be NULL. */
static void host_join(struct world *world, const struct host *former)
{
    size_t at = world->n++;
    struct host *host = &world->hosts[at];
    host->is_exec = former != NULL ? former->is_exec : chance(world, world->exec_percent);
    host->is_affected = former != NULL ? former->is_affected
                                       : chance(world, world->affected_percent) ||
                                             (at == 0 && world->affected_percent > 0);
    host->born_ms = world->now_ms;
    host->own.hidden = former != NULL                                       ? former->own.hidden
                       : world->has_two_keys && at > 0 && chance(world, 80) ? 2
                                                                            : 0;
    host->own.rank = former != NULL ? former->own.rank : random_next(&world->random);
    host->own.health = JUDGE_PASSING;
    host_send(world, host);
    host->judged.report = host->sent;
    for (; at > 0 && world->ranked[at - 1]->report.rank > host->own.rank; at--) {
        world->ranked[at] = world->ranked[at - 1];
    }
    world->ranked[at] = &host->judged;
}

static void host_leave(const struct world *world, struct host *host)
{
    host->has_ended = host->own.has_left = true;
    host->own.has_candidate = false;
    host->own.health = host->is_exec ? JUDGE_UNCHECKED : host->own.health;
    host_send(world, host);
}

static void host_check(const struct world *world, struct host *host, enum change change)
{
    host->n_checks++;
    const bool fails = (change == FLAPS && host->n_checks % 2 == 0) ||
                       (change == ONE_BLIP && host->n_checks == 2) ||
                       (change == SICKENS && host->passing_ms + host->n_failures > 0 &&
                        world->now_ms >= host->passing_ms + world->onset_ms);
    host->n_failures = fails ? host->n_failures + 1 : 0;
    host->passing_ms = fails ? 0 : host->passing_ms != 0 ? host->passing_ms : world->now_ms;
    host->own.health = fails ? JUDGE_FAILING : JUDGE_PASSING;
    host->own.failed_checks += fails;
    host->own.healthy_ms = fails ? 0 : world->now_ms - host->passing_ms;
}

static void host_run(struct world *world, struct host *host)
{
    struct judge_report *own = &host->own;
    const enum change change = !host->is_affected || own->hidden != 0 ? GOOD
                               : world->change != HARMS_ONE           ? world->change
                               : host == world->hosts                 ? REJECTED
                                                                      : GOOD;
    const uint64_t age_ms = world->now_ms - host->taken_ms;
    bool sends = !own->has_previewed || world->now_ms >= host->sent_ms + POLL_MS;
    own->has_previewed = true;
    own->is_unaffected = !host->is_affected;
    if (host->taken_ms == 0 && (own->rank <= world->judge.threshold || host->judged.is_picked)) {
        host->taken_ms = world->now_ms;
        own->health = host->is_affected ? JUDGE_STARTING : own->health;
        own->has_candidate = sends = true;
    } else if (own->has_candidate && change >= KILLS && age_ms >= world->onset_ms) {
        host->has_ended = true;
        if (change == STOPS) {
            own->failed_checks += !host->is_exec;
            host_leave(world, host);
        }
    } else if (own->has_candidate && change != NEVER_STARTS && age_ms % world->interval_ms == 0) {
        host_check(world, host, change);
    }
    if (own->has_candidate && (change == REJECTED || host->n_failures == 3)) {
        own->has_candidate = false;
        own->has_rejected = sends = true;
    }
    host->has_baked |=
        host->is_affected && host->passing_ms != 0 && world->now_ms >= host->passing_ms + BAKE_MS;
    if (sends) {
        host_send(world, host);
    }
}

/* A host of exec, or one without a preview, does not tell why it stops, so the judge lets only two of them go. */
static bool host_stop(struct world *world, struct host *host)
{
    const bool is_unchecked = host->is_exec || !host->sent.has_previewed;
    if (host->has_ended ||
        (is_unchecked && (host == world->hosts || ++world->n_unchecked_left > 2))) {
        return false;
    }
    host_leave(world, host);
    return true;
}

/* Twice in a story, the service of a canary ends a second before its host. A check fails, or exec gives the candidate up. */
static void host_shut_down(struct world *world, struct host *host)
{
    if (host->down_ms != 0 && world->now_ms >= host->down_ms + 1000) {
        host_leave(world, host);
    } else if (host->down_ms == 0 && host->own.has_candidate && world->n_shut_down < 2 &&
               chance(world, 5)) {
        world->n_shut_down++;
        host->down_ms = world->now_ms;
        host->own.failed_checks++;
        host->own.health = JUDGE_FAILING;
        host->own.has_rejected = host->judged.is_healthy && chance(world, 50);
        host_send(world, host);
    }
}

static void fleet_run(struct world *world)
{
    if (world->churn == LATE_RETURN && world->now_ms == 2 * world->onset_ms) {
        host_join(world, world->hosts);
        world->hosts->is_affected = false;
    }
    if (world->churn == AUTOSCALER && world->n < world->n_first + JOINS_MAX && chance(world, 10)) {
        host_join(world, NULL);
    }
    if (world->churn == AUTOSCALER && world->n > 1 && chance(world, 10)) {
        (void)host_stop(world, &world->hosts[1 + random_below(&world->random, world->n - 1)]);
    }
    if (world->churn == ROLLING_RESTART && world->n_restarted < world->n_first &&
        chance(world, 15)) {
        struct host *host = &world->hosts[world->n_restarted++];
        if (host_stop(world, host)) {
            host_join(world, host);
        }
    }
    for (size_t i = 0; i < world->n; i++) {
        if (world->churn == SHUTDOWNS && i > 0 && !world->hosts[i].has_ended) {
            host_shut_down(world, &world->hosts[i]);
        }
        if (!world->hosts[i].has_ended && world->hosts[i].down_ms == 0) {
            host_run(world, &world->hosts[i]);
        }
    }
}

/* ---- The judge ---- */

static void defect_plant(enum defect defect, struct judge *judge, struct judge_host *host)
{
    struct judge_report *report = &host->report;
    report->is_unaffected &= defect != UNAFFECTED_COUNT;
    report->has_left &= defect != LEAVING_IS_SILENCE;
    report->has_previewed &= defect != NO_PREVIEW;
    host->is_awaited |= defect == NEWCOMERS_ARE_AWAITED;
    judge->is_surveyed |= defect == NO_SURVEY;
    if (defect == FAILURES_ARE_NOT_COUNTED) {
        report->healthy_ms = report->failed_checks > 0 ? BAKE_MS : report->healthy_ms;
        report->failed_checks = 0;
    } else if (defect == NO_CLOSING_CHECK) {
        report->healthy_ms = BAKE_MS;
    } else if (defect == BAKE_RESTARTS_FOREVER) {
        host->steady_by_ms = 0;
    } else if (defect == START_TAKES_FOREVER) {
        host->waited_ms = 0;
    } else if (defect == SILENCE_IS_HEALTH && report->idle_ms > 0) {
        report->idle_ms = 0;
        report->health = JUDGE_UNCHECKED;
    } else if (defect == LAST_CHECK_IS_IGNORED && report->has_left) {
        report->failed_checks = 0;
    } else if (defect == CANARIES_ARE_REPLACED_FOREVER) {
        judge->n_unproven = 0;
    } else if (defect == WIDENS_TOO_FAR && host->is_chosen && host->effect == JUDGE_EFFECT_NONE) {
        judge->threshold |= report->rank << 1;
    } else if (defect == ONE_WITNESS_IS_ENOUGH) {
        judge->step.share.number = 1;
    } else if (defect == HIDDEN_KEYS_COUNT) {
        report->hidden = 0;
    } else if (defect == PICKS_ALL && host->is_picked) {
        judge->threshold = UINT64_MAX;
    } else if (defect == NOBODY_RETURNS) {
        report->away_ms = JUDGE_ABSENCE_MS;
    } else if (defect == SHUTDOWN_IS_FAILURE) {
        judge->step.n_fallen = judge->n_tried_max + 1;
    } else if (defect == NO_TIME_TO_SIGN_OFF && report->has_rejected) {
        host->waited_ms = TIMEOUT_MS;
    } else if (defect == ALL_IS_TOLERATED) {
        judge->tolerated = (struct judge_share){100, true};
    }
}

/* In an outage nobody answers for 2 s. Then a member is missing for 15 s, and with it a third of the hosts. */
static enum judge_verdict look(struct world *world)
{
    const uint64_t since_ms = world->now_ms - world->outage_ms,
                   ms = world->now_ms - world->looked_ms;
    const bool is_partial = world->now_ms >= world->outage_ms && since_ms < 17000;
    world->looked_ms = world->now_ms;
    if (is_partial && since_ms < 2000) {
        return JUDGE_WAIT;
    }
    for (size_t i = 0; i < world->n; i++) {
        struct host *host = &world->hosts[i];
        const bool is_hidden = is_partial && i % 3 == 0 && host->judged.is_known;
        host->judged.report = is_hidden ? host->judged.report : host->sent;
        host->judged.report.idle_ms = is_hidden || host->own.has_left ? UINT64_MAX
                                      : host->has_ended ? world->now_ms - host->sent_ms
                                                        : 0;
        defect_plant(world->defect, &world->judge, &host->judged);
    }
    return judge_look(&world->judge, world->ranked, world->n, ms,
                      is_partial && world->defect != FAILOVER_IS_SILENCE);
}

struct truth {
    size_t n_affected, n_exposed, n_harmed, n_baked;
};

/* A host that joins below the threshold takes the candidate by itself, so only the first ones count as exposed. */
static struct truth truth_of(const struct world *world)
{
    struct truth truth = {0};
    for (size_t i = 0; i < world->n; i++) {
        const struct host *host = &world->hosts[i];
        truth.n_affected += host->is_affected;
        truth.n_exposed += host->is_affected && i < world->n_first && !host->has_ended &&
                           host->own.rank <= world->judge.threshold;
        truth.n_harmed += host->is_affected && host->own.hidden == 0 && host->taken_ms != 0 &&
                          world->change >= REJECTED;
        truth.n_baked += host->has_baked;
    }
    return truth;
}

/* Returns the broken property, or "". */
static const char *step_play(struct world *world, struct judge_share share,
                             enum judge_verdict *verdict)
{
    const uint64_t began_ms = world->now_ms;
    const bool is_steady = world->churn == STEADY;
    struct truth truth = {0};
    size_t allowed = 0;
    judge_step_begin(&world->judge, share, world->ranked, world->n);
    for (*verdict = JUDGE_WAIT; *verdict == JUDGE_WAIT;) {
        const uint64_t threshold = world->judge.threshold;
        *verdict = look(world);
        truth = truth_of(world);
        allowed = share.is_percent ? (truth.n_affected * share.number + 99) / 100 : share.number;
        const size_t harmed_max = world->exec_percent > 0  ? 4 * allowed
                                  : world->change == STOPS ? 2 * (allowed + world->has_two_keys) + 1
                                                           : allowed;
        if ((world->judge.threshold != threshold && truth.n_exposed > allowed) ||
            (is_steady && truth.n_harmed > harmed_max)) {
            return "too many are exposed";
        }
        if (world->now_ms > began_ms + STORY_MS) {
            return "it never ends";
        }
        for (uint64_t n = one_of(world, 1, 1, 3); n > 0; n--) {
            world->now_ms += TICK_MS;
            fleet_run(world);
        }
    }
    if (*verdict == JUDGE_FAILED || *verdict == JUDGE_DESERTED) {
        return world->change <= ONE_BLIP || truth.n_affected == 0 ? "a good change aborts" : "";
    }
    if (truth.n_affected > 0 && world->change >= REJECTED) {
        return "a bad change passes";
    }
    const size_t needed = is_steady && world->change != HARMS_ONE ? allowed : 1;
    if (truth.n_baked < number_min(needed, truth.n_affected) ||
        (*verdict == JUDGE_PASSED) != (truth.n_affected > 0)) {
        return "too few have baked";
    }
    return world->change == GOOD && world->now_ms > began_ms + (!is_steady            ? 800000
                                                                : world->has_two_keys ? 200000
                                                                                      : 100000)
               ? "it is slow"
               : "";
}

static void world_draw(struct world *world, bool is_large)
{
    world->change = chance(world, 30) ? GOOD : (enum change)random_below(&world->random, CHANGES);
    world->affected_percent = chance(world, 5) ? 0 : one_of(world, 10, 50, 100);
    world->exec_percent = one_of(world, 0, 0, chance(world, 50) ? 50 : 100);
    world->churn = (enum churn)random_below(&world->random, CHURNS);
    if (is_large || world->change == ONE_BLIP || world->change == HARMS_ONE ||
        world->affected_percent == 0) {
        world->churn = STEADY;
    }
    world->interval_ms = one_of(world, TICK_MS, 5000, 30000);
    world->onset_ms = one_of(world, 1000, 6000, 12000);
    world->outage_ms = chance(world, 30) ? 6000 + random_below(&world->random, 60000) : UINT64_MAX;
    world->n_first = 1 + random_below(&world->random, one_of(world, 3, 10, 30));
    world->judge = (struct judge){
        .bake_ms = BAKE_MS, .timeout_ms = TIMEOUT_MS, .tolerated = {one_of(world, 0, 0, 1), false}};
    if (world->churn >= SHUTDOWNS) {
        world->exec_percent = 0;
        world->n_first++;
        world->outage_ms = UINT64_MAX;
    }
    world->has_two_keys = world->exec_percent == 0 && chance(world, 30);
    if (is_large) {
        world->n_first = 1000;
        world->affected_percent = 1;
    }
}

static const char *story_play(uint64_t seed, enum defect defect)
{
    struct world world = {.defect = defect};
    random_init(&world.random, seed);
    world_draw(&world, seed % 100 == 0);
    world.hosts = calloc(world.n_first + JOINS_MAX, sizeof(*world.hosts));
    world.ranked = calloc(world.n_first + JOINS_MAX, sizeof(struct judge_host *));
    assert_true(world.hosts != NULL && world.ranked != NULL);
    while (world.n < world.n_first) {
        host_join(&world, NULL);
    }
    if (world.churn == LATE_RETURN) {
        host_leave(&world, world.hosts);
    }
    const struct judge_share steps[] = {{one_of(&world, 1, 1, 3), false}, {30, true}, {100, true}};
    const bool must_abort = world.change == HARMS_ONE && world.affected_percent > 0 &&
                            world.judge.tolerated.number == 0;
    const char *broken = "";
    bool has_passed = true;
    for (size_t i = one_of(&world, 0, 0, chance(&world, 50) ? 1 : 2);
         i < 3 && has_passed && *broken == '\0'; i++) {
        enum judge_verdict verdict;
        broken = step_play(&world, steps[i], &verdict);
        has_passed = verdict == JUDGE_PASSED || verdict == JUDGE_UNAFFECTED;
    }
    free(world.hosts);
    free(world.ranked);
    return *broken == '\0' && has_passed && must_abort ? "a failure is overlooked" : broken;
}

TEST(no_fleet_misleads_the_judge)
{
    const uint64_t first = getenv("TIERKV_SEED") != NULL ? random_seed() : 1;
    for (uint64_t i = 0, seed = first; i < STORIES; i++, seed++) {
        const char *broken = story_play(seed, NO_DEFECT);
        if (*broken != '\0') {
            fail_msg("seed %" PRIu64 ": %s", seed, broken);
        }
    }
}

/* Looks at the hosts until the step has a verdict. */
static enum judge_verdict verdict_await(struct judge *judge, struct judge_host *const *hosts,
                                        size_t n)
{
    enum judge_verdict verdict = JUDGE_WAIT;
    while (verdict == JUDGE_WAIT && judge->now_ms < STORY_MS) {
        verdict = judge_look(judge, hosts, n, TICK_MS, false);
    }
    return verdict;
}

/* Only one host sees the harmful key, and the change has stopped it before the judge sees it. The
 * witness of the other key stays, or gives way to an unaffected host. */
TEST(a_key_whose_only_host_has_stopped_does_not_pass)
{
    for (int witness_leaves = 0; witness_leaves <= 1; witness_leaves++) {
        struct judge judge = {.bake_ms = BAKE_MS, .timeout_ms = TIMEOUT_MS};
        struct judge_host hiding = {
            .report = {.rank = 1, .has_candidate = true, .has_previewed = true, .hidden = 2}};
        struct judge_host stopped = {
            .report = {.rank = 2, .has_previewed = true, .has_left = true, .failed_checks = 1}};
        struct judge_host unaffected = {
            .report = {.rank = 3, .has_previewed = true, .is_unaffected = true}};
        struct judge_host *const hosts[] = {&hiding, &stopped, &unaffected};
        judge_step_begin(&judge, (struct judge_share){1, false}, hosts, 3);
        while (!hiding.is_witness) {
            assert_int_equal(judge_look(&judge, hosts, 3, TICK_MS, false), JUDGE_WAIT);
        }
        if (witness_leaves) {
            hiding.report.has_left = true;
            hiding.report.failed_checks = 1;
        }
        assert_int_equal(verdict_await(&judge, hosts, 3), JUDGE_DESERTED);
    }
}

TEST(a_host_that_takes_the_candidate_without_a_preview_fails_the_step)
{
    struct judge judge = {.bake_ms = BAKE_MS, .timeout_ms = TIMEOUT_MS};
    struct judge_host host = {.report = {.rank = 1, .has_candidate = true}};
    struct judge_host *const hosts[] = {&host};
    judge_step_begin(&judge, (struct judge_share){1, false}, hosts, 1);
    assert_int_equal(verdict_await(&judge, hosts, 1), JUDGE_FAILED);
    assert_int_equal(host.fault, JUDGE_LATE);
}

/* Seven healthy hosts have the candidate, beside an unaffected one. Then some of them stop, with this many failed checks. */
static enum judge_verdict whole_fleet_play(size_t n_stopped, uint64_t failed_checks,
                                           uint64_t tolerated)
{
    struct judge judge = {
        .bake_ms = BAKE_MS, .timeout_ms = TIMEOUT_MS, .tolerated = {tolerated, false}};
    struct judge_host hosts[8], *ranked[8];
    for (size_t i = 0; i < 8; i++) {
        hosts[i] = (struct judge_host){.report = {.rank = i,
                                                  .health = JUDGE_PASSING,
                                                  .has_candidate = true,
                                                  .has_previewed = true,
                                                  .is_unaffected = i == 7,
                                                  .healthy_ms = BAKE_MS}};
        ranked[i] = &hosts[i];
    }
    enum judge_verdict verdict = JUDGE_WAIT;
    for (size_t step = 0; step < 2; step++) {
        judge_step_begin(&judge, (struct judge_share){100, true}, ranked, 8);
        for (verdict = JUDGE_WAIT; verdict == JUDGE_WAIT && judge.now_ms < STORY_MS;) {
            verdict = judge_look(&judge, ranked, 8, TICK_MS, false);
            for (size_t i = 0; step == 1 && i < n_stopped; i++) {
                hosts[i].report.has_left = true;
                hosts[i].report.failed_checks = failed_checks;
            }
        }
    }
    return verdict;
}

TEST(the_survivors_of_a_change_do_not_pass_it)
{
    assert_int_equal(whole_fleet_play(4, 1, 0), JUDGE_PASSED);
    assert_int_equal(whole_fleet_play(5, 1, 4), JUDGE_DESERTED);
    assert_int_equal(whole_fleet_play(5, 1, 5), JUDGE_PASSED);
    assert_int_equal(whole_fleet_play(7, 1, 7), JUDGE_DESERTED); /* At least one must succeed */
    assert_int_equal(whole_fleet_play(6, 0, 0), JUDGE_PASSED);   /* The fleet has scaled in */
}

TEST(each_planted_defect_is_found)
{
    static const char *const symptoms[] = {
        [UNAFFECTED_COUNT] = "a bad change passes",
        [FAILURES_ARE_NOT_COUNTED] = "a bad change passes",
        [NO_CLOSING_CHECK] = "a bad change passes",
        [BAKE_RESTARTS_FOREVER] = "it never ends",
        [START_TAKES_FOREVER] = "it never ends",
        [SILENCE_IS_HEALTH] = "a bad change passes",
        [LEAVING_IS_SILENCE] = "a good change aborts",
        [LAST_CHECK_IS_IGNORED] = "too many are exposed",
        [CANARIES_ARE_REPLACED_FOREVER] = "too many are exposed",
        [NO_PREVIEW] = "a good change aborts",
        [NO_SURVEY] = "too many are exposed",
        [WIDENS_TOO_FAR] = "too many are exposed",
        [ONE_WITNESS_IS_ENOUGH] = "too few have baked",
        [NEWCOMERS_ARE_AWAITED] = "a good change aborts",
        [FAILOVER_IS_SILENCE] = "a good change aborts",
        [HIDDEN_KEYS_COUNT] = "a bad change passes",
        [PICKS_ALL] = "too many are exposed",
        [NOBODY_RETURNS] = "a bad change passes",
        [SHUTDOWN_IS_FAILURE] = "a good change aborts",
        [NO_TIME_TO_SIGN_OFF] = "a good change aborts",
        [ALL_IS_TOLERATED] = "a failure is overlooked",
    };
    for (enum defect defect = UNAFFECTED_COUNT; defect <= ALL_IS_TOLERATED; defect++) {
        uint64_t seed = 1;
        while (strcmp(story_play(seed, defect), symptoms[defect]) != 0) {
            if (++seed > STORIES) {
                fail_msg("no story shows defect %d", defect);
            }
        }
        assert_string_equal(story_play(seed, NO_DEFECT), "");
    }
}

TEST(a_hidden_key_waits_for_a_host_that_another_rollout_occupies)
{
    struct judge judge = {.timeout_ms = TIMEOUT_MS};
    struct judge_host hiding = {
        .report = {.rank = 1, .has_candidate = true, .has_previewed = true, .hidden = 2}};
    struct judge_host busy = {.report = {.rank = 2, .is_busy = true}};
    struct judge_host *const hosts[] = {&hiding, &busy};
    judge_step_begin(&judge, (struct judge_share){1, false}, hosts, 2);
    while (judge.now_ms < TIMEOUT_MS - TICK_MS) {
        assert_int_equal(judge_look(&judge, hosts, 2, TICK_MS, false), JUDGE_WAIT);
    }
    busy.report = (struct judge_report){.rank = 2, .has_previewed = true};
    assert_int_equal(judge_look(&judge, hosts, 2, TICK_MS, false), JUDGE_WAIT);
    assert_true(busy.is_picked);
}
