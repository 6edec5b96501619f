/* The parts of the tierkv command line: options, verbs, printing. */
#ifndef TIERKV_CLIENT_CLI_CLI_H
#define TIERKV_CLIENT_CLI_CLI_H

#include "tierkv/client.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <time.h>

/* X(name, code, meaning). The numbers are part of the interface. */
#define CLI_EXITS(X)                                                                               \
    X(CLI_OK, 0, "done")                                                                           \
    X(CLI_NO, 1,                                                                                   \
      "no: there is no such key, member or user, a condition does not hold, or something differs") \
    X(CLI_USAGE, 2, "the command line is wrong")                                                   \
    X(CLI_UNAVAILABLE, 3, "no server answered, or the cluster cannot serve now")                   \
    X(CLI_REFUSED, 4, "the server refused the request")                                            \
    X(CLI_OUTCOME_UNKNOWN, 5, "the write may or may not have happened")                            \
    X(CLI_FAILED, 6, "another failure: input, output, memory, TLS, an answer not understood")

enum cli_exit {
#define X(name, code, meaning) name = code,
    CLI_EXITS(X)
#undef X
};

#define CLI_ENDPOINTS_DEFAULT "127.0.0.1:8091"

#define CLI_ITEMS_MAX 64

/* An option of user, role, rule or exec. Some may be repeated, and their order counts. */
struct cli_item {
    const char *option; /* Its name */
    const char *text;   /* "" for an option without an argument */
};

/* The connection, and the options that unrelated verbs share. Numbers are 0 unless they are given. */
struct cli {
    const char *endpoints, *format, *to;
    uint64_t timeout_ms, before, limit, revision, ttl_ms;
    bool json, help, version, force, keys, prefix, wait, follow, delete;
    bool dry_run, allow_empty, show_secrets;
    bool keep_ttl, include_transient, need_write; /* See transient.h, rehearsal.h */
    struct cli_item items[CLI_ITEMS_MAX];
    size_t n_items;
    bool compares_ttls; /* For input_compare(): a key that must lose its TTL differs */
    bool was_unchecked; /* Rights were not checked before this command */
    enum tierkv_level level;
    struct tierkv_security security; /* See identity.h */
    const char *token_file, *password_file;
    char *secret; /* A password or token that was read, for `security` */
    struct tierkv_client *client;
    struct json_t *rules; /* See rules/rulebook.h */
    bool has_asked_rules;
};

/* The options of one verb, or of a few related ones. options.c sets them before the verb runs. */
extern struct key_options { /* get, put, patch */
    const char *pointer, *if_revision;
    uint64_t lease;
} key_options;
extern struct list_options { /* list, export */
    const char *delimiter;
    bool details, only_permanent;
} list_options;
extern struct watch_options {
    const char *exec;
    uint64_t after;
    bool initial;
} watch_options;
extern struct lock_options {
    uint64_t wait_ms;
} lock_options;
extern struct backup_options {
    uint64_t keep;
    bool check, history, skip_damaged;
} backup_options;
extern struct node_options { /* tiers, top, defragment */
    const char *node;
    bool cluster;
} node_options;
extern struct certificates_options {
    const char *folder;
    uint64_t days;
    bool renew;
} certificates_options;
extern struct import_options { /* import and diff of files */
    const char *into;
    bool in_steps;
} import_options;
extern struct copy_options { /* import and export between running stores */
    const char *from_etcd, *from_consul, *to_etcd, *only, *revisions;
    const char *etcd_user, *etcd_password_file;
    bool skip, abort, overwrite, source_gone, no_raise, no_ephemeral, keys_only, replace_transient;
} copy_options;
extern struct delivery_options { /* sync, render, exec */
    const char *template, *check_command, *reload, *cache, *mode, *signal;
    uint64_t settle_ms;
} delivery_options;

struct cli_verb {
    const char *name;
    const char *arguments; /* For the help */
    const char *help;
    int n_least, n_most; /* Arguments */
    int (*run)(struct cli *cli, char **arguments, int n);
    const char *details; /* For its own help: paragraphs, after the options; may be NULL */
    bool has_command;    /* Everything from the first argument on is taken as it stands */
    bool is_local;       /* It needs no client, or opens it itself */
    const char *actions; /* For completion: its first argument is one of these words. May be NULL */
};
/* Ends with an entry whose name is NULL. Before that come those that nobody types: they have no help. */
extern const struct cli_verb cli_verbs[];
/* NULL: there is none. */
const struct cli_verb *cli_verb_find(const char *name);

/* The exit code for a TIERKV_ code. */
int cli_exit_of(int error);
/* Says on standard error what a TIERKV_ code means here and returns the exit code for it. */
int cli_report(const struct cli *cli, int error);
/* The same for errno after a call on this file. Returns CLI_FAILED. */
int cli_report_errno(const char *path);

int cli_run_auth(struct cli *cli, char **arguments, int n);
int cli_run_backup(struct cli *cli, char **arguments, int n);
int cli_run_certificates(struct cli *cli, char **arguments, int n);
int cli_run_check(struct cli *cli, char **arguments, int n);
int cli_run_defragment(struct cli *cli, char **arguments, int n);
int cli_run_delete(struct cli *cli, char **arguments, int n);
int cli_run_erase(struct cli *cli, char **arguments, int n);
int cli_run_diff(struct cli *cli, char **arguments, int n);
int cli_run_edit(struct cli *cli, char **arguments, int n);
int cli_run_exec(struct cli *cli, char **arguments, int n);
int cli_run_export(struct cli *cli, char **arguments, int n);
int cli_run_get(struct cli *cli, char **arguments, int n);
int cli_run_health(struct cli *cli, char **arguments, int n);
int cli_run_history(struct cli *cli, char **arguments, int n);
int cli_run_import(struct cli *cli, char **arguments, int n);
int cli_run_lease(struct cli *cli, char **arguments, int n);
int cli_run_list(struct cli *cli, char **arguments, int n);
int cli_run_lock(struct cli *cli, char **arguments, int n);
int cli_run_login(struct cli *cli, char **arguments, int n);
int cli_run_members(struct cli *cli, char **arguments, int n);
int cli_run_patch(struct cli *cli, char **arguments, int n);
int cli_run_put(struct cli *cli, char **arguments, int n);
int cli_run_render(struct cli *cli, char **arguments, int n);
int cli_run_role(struct cli *cli, char **arguments, int n);
int cli_run_rollback(struct cli *cli, char **arguments, int n);
int cli_run_rollout(struct cli *cli, char **arguments, int n);
int cli_run_rule(struct cli *cli, char **arguments, int n);
int cli_run_status(struct cli *cli, char **arguments, int n);
int cli_run_sync(struct cli *cli, char **arguments, int n);
int cli_run_tiers(struct cli *cli, char **arguments, int n);
int cli_run_top(struct cli *cli, char **arguments, int n);
int cli_run_txn(struct cli *cli, char **arguments, int n);
int cli_run_user(struct cli *cli, char **arguments, int n);
int cli_run_watch(struct cli *cli, char **arguments, int n);
int cli_run_whoami(struct cli *cli, char **arguments, int n);
int cli_run_complete(struct cli *cli, char **arguments, int n);

/* Adds a slash to a prefix that ends with a letter or digit, so that app does not take in apple/. From malloc;
 * NULL: out of memory. */
char *cli_folder(const char *prefix);

/* Says that there is no memory. Returns CLI_FAILED. */
int cli_no_memory(void);

/* Of CLOCK_MONOTONIC or CLOCK_REALTIME. */
uint64_t cli_now_ms(clockid_t clock);

/* Printing. All return an exit code; failures of standard output are reported. */

/* Brings out what was printed to standard output. */
int cli_print_finish(void);

/* {"key":…,"value":…,"mod_revision":N}; what is not UTF-8 text goes as key_base64, value_base64. */
int cli_print_record(const void *key, size_t key_len, const void *value, size_t value_len,
                     uint64_t mod_revision);
/* The exact bytes. A terminal gets them as screen.h says, and a newline. */
int cli_print_bytes(const void *bytes, size_t length);
/* Columns of the terminal. SIZE_MAX: the output is none, and nothing is shortened. */
size_t cli_columns(void);
/* As much of the bytes as fits, on one line, without a newline. Control characters are escaped. */
void cli_print_line(const void *value, size_t n, size_t columns);
void cli_write_line(FILE *out, const void *value, size_t n, size_t columns);
/* Such as "1.5 MiB". */
struct cli_size {
    char text[32];
};
struct cli_size cli_size(uint64_t bytes);
/* "revision N" or {"revision":N}. */
int cli_print_revision(uint64_t revision, bool json);
/* Compact JSON whose numbers look as people wrote them. From malloc; NULL: out of memory. */
char *cli_json_text(const struct json_t *json);
/* A JSON text as it came. */
int cli_print_text(const char *text);
/* A JSON object as lines "path.to.name  value", aligned. */
int cli_print_properties(const char *json);
/* The array of objects called `name` in a JSON object as a table with one row an object. */
int cli_print_table(const char *json, const char *name);

#endif
