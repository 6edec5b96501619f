/* Refuses the options that a verb would ignore. Three tables say which options need another one,
 * which have no effect beside another one, and which belong to only some actions of a verb. Each
 * string in the tables is a list of words.
 *
 * A verb itself refuses an option whose use depends on an argument, or on the value of another
 * option. access_run() does so for user, role, issuer and rule.
 */
#include "client/cli/option_modes.h"

#include "client/cli/options.h"

#include <string.h>

#define SOURCES "from-etcd from-consul"

/* Each of `options` has an effect only with one of `needed`. */
static const struct need {
    const char *verbs, *options, *needed;
} needs[] = {
    {"del erase", "force", "prefix"},
    {"backup", "include-transient", "revision"},
    {"import revert rollback", "need-write context show-secrets", "dry-run"},
    {"history", "count", "prefix"},
    {"revert", "since", "prefix"},
    {"revert", "until author", "since"},
    {"rollback", "in-steps", "prefix"},

    {"import put", "bake gate tolerate", "rollout"},
    {"import put", "hold", "hosts"},
    {"import put", "step-timeout", "rollout wait"},

    {"import",
     "follow prefix overwrite source-gone no-raise allow-open keys-only replace-transient",
     SOURCES},
    {"import", "revisions etcd-user etcd-password-file", "from-etcd"},
    {"export",
     "follow prefix delete skip overwrite force dry-run source-gone no-raise allow-open "
     "etcd-user etcd-password-file",
     "to-etcd"},
    {"import export", "etcd-password-file", "etcd-user"},
    {"export", "allow-empty", "format to"},

    {"sync render exec", "settle instance no-spread rollout", "follow"},
    {"sync render exec", "health health-url", "rollout"},
    {"sync render exec", "health-interval health-start", "health health-url"},
    {"sync render", "command-timeout", "check reload reload-url"},
    {"render", "candidate-beside", "check"},
    {"exec", "signal reload reload-url min-uptime", "follow"},
    {"exec", "min-uptime", "cache"},
    {"exec", "command-timeout", "check follow"},
};

/* None of `options` has an effect with one of `modes`. NULL stands for all other options. */
static const struct exclusion {
    const char *verbs, *modes, *options;
} exclusions[] = {
    {"get list txn history backup export diff", "level", "stale"},
    {"list", "long", "keys"},
    {"list", "count", "keys long delimiter"},
    {"watch", "initial", "after"},
    {"history", "prefix", "show-secrets"},
    {"history", "count", "limit"},
    {"diff", "revision", "into format include-hidden include-links skip"},
    {"backup", "check", NULL},
    {"backup", "history revision", "no-history"},
    {"import", "abort", NULL},
    {"import", SOURCES,
     "into format in-steps allow-empty keep-ttl include-hidden include-links include-transient "
     "need-write context show-secrets rollout hosts wait"},
    {"export", "to-etcd", "format to revision level stale"},
};

/* Only `actions` of the verb use `options`. */
static const struct action_use {
    const char *verbs, *options, *actions;
} action_uses[] = {
    {"members", "force", "remove replace demote"}, {"rollout", "force", "promote"},
    {"rollout", "note by", "promote abort"},       {"certificates", "days", "init node client"},
    {"certificates", "renew", "node client"},
};

/* Returns one of `names` that the command line has as an option, or NULL. */
static const char *find_given(const char *names)
{
    const char *option;
    for (size_t i = 0; (option = cli_option_given(i)) != NULL; i++) {
        if (cli_words_have(names, option)) {
            return option;
        }
    }
    return NULL;
}

static int refuse_without(const char *verb, const char *option, const char *needed)
{
    fprintf(stderr, "tierkv: %s takes --%s only with --", verb, option);
    for (const char *at = needed; *at != '\0'; at++) {
        if (*at == ' ') {
            fputs(" or --", stderr);
        } else {
            fputc(*at, stderr);
        }
    }
    fprintf(stderr, "; see tierkv %s --help\n", verb);
    return CLI_USAGE;
}

static int check_needs(const char *verb, const char *option)
{
    for (size_t i = 0; i < sizeof(needs) / sizeof(needs[0]); i++) {
        const struct need *need = &needs[i];
        if (cli_words_have(need->verbs, verb) && cli_words_have(need->options, option) &&
            find_given(need->needed) == NULL) {
            return refuse_without(verb, option, need->needed);
        }
    }
    return CLI_OK;
}

static int check_exclusions(const char *verb, const char *option)
{
    for (size_t i = 0; i < sizeof(exclusions) / sizeof(exclusions[0]); i++) {
        const struct exclusion *exclusion = &exclusions[i];
        const char *mode = find_given(exclusion->modes);
        if (mode == NULL || strcmp(mode, option) == 0 || !cli_words_have(exclusion->verbs, verb)) {
            continue;
        }
        if (exclusion->options == NULL || cli_words_have(exclusion->options, option)) {
            char dashed[64];
            snprintf(dashed, sizeof(dashed), "--%s", mode);
            return cli_option_refuse(verb, dashed, option);
        }
    }
    return CLI_OK;
}

static int check_action(const char *verb, const char *action, const char *option)
{
    for (size_t i = 0; i < sizeof(action_uses) / sizeof(action_uses[0]); i++) {
        const struct action_use *use = &action_uses[i];
        if (cli_words_have(use->verbs, verb) && cli_words_have(use->options, option) &&
            !cli_words_have(use->actions, action)) {
            return cli_option_refuse(verb, action, option);
        }
    }
    return CLI_OK;
}

int option_modes_check(const struct cli_verb *verb, const char *action)
{
    const char *option;
    for (size_t i = 0; (option = cli_option_given(i)) != NULL; i++) {
        if (check_exclusions(verb->name, option) != CLI_OK ||
            check_needs(verb->name, option) != CLI_OK ||
            check_action(verb->name, action, option) != CLI_OK) {
            return CLI_USAGE;
        }
    }
    return CLI_OK;
}
