/* Parses the options of tierkv, and prints their help. The table `options` defines each option: its
 * name, type, destination and help, and the verbs (subcommands) that accept it.
 *
 * The command line is parsed in two passes: first the options before the verb, while the verb is
 * still unknown, then those after it. option_modes.c then checks how the options fit together.
 */
#include "client/cli/options.h"

#include "base/duration.h"
#include "client/cli/overlays/overlay_format.h"
#include "client/library/call.h"
#include "document/schema/document.h"

#include <errno.h>
#include <getopt.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#define HELP_COLUMN 25
#define HELP_WIDTH  54

/* getopt_long() returns this number plus the row for a long option, and the letter for a short one. */
#define LONG_BASE 256

/* How the text of an option becomes its value. */
enum kind {
    KIND_TEXT,   /* A string, stored as const char * */
    KIND_FLAG,   /* No argument; sets a bool */
    KIND_NUMBER, /* A positive integer, stored as uint64_t */
    KIND_TIME,   /* A duration of at most a day, stored as uint64_t milliseconds */
    KIND_TTL,    /* Like KIND_TIME, but at most a year */
    /* Like KIND_TIME, but accepts 0. That is stored as 1 ms, because a stored 0 means no limit. */
    KIND_WAIT,
    KIND_ITEM,   /* The option's name and argument are appended to the list cli->items */
    KIND_COUNT,  /* Like KIND_ITEM, but the argument must be an integer >= 0 */
    KIND_FORMAT, /* The name of a file format, stored as const char * */
    KIND_LEVEL,
    KIND_STALE,
    KIND_OUTPUT,
};

struct cli_option {
    const char *name;
    int letter; /* Letter of the short option; 0: none */
    const char *argument;
    enum kind kind;
    /* Where the value is stored, if that is a field of a global struct such as cli_list_options;
     * otherwise NULL. */
    void *own;
    size_t at;         /* If `own` is NULL: offset of the destination in struct cli */
    const char *verbs; /* Space-separated verbs that accept the option; "": all */
    const char *help;
};

#define AT(member)        NULL, offsetof(struct cli, member)
#define ITEM              KIND_ITEM, AT(items)
#define OWN(verb, member) &cli_##verb##_options.member, 0

struct cli_list_options cli_list_options;
struct cli_key_options cli_key_options;
struct cli_watch_options cli_watch_options;
struct cli_lock_options cli_lock_options;
struct cli_backup_options cli_backup_options;
struct cli_node_options cli_node_options;
struct cli_certificates_options cli_certificates_options = {.folder = "certificates"};
struct cli_copy_options cli_copy_options;
struct cli_import_options cli_import_options;
struct cli_delivery_options cli_delivery_options = {.settle_ms = 200};

static const struct cli_option options[] = {
    {"endpoints", 'e', "LIST", KIND_TEXT, AT(endpoints), "",
     "Comma-separated nodes, each as [https://]HOST:PORT. Default: TIERKV_ENDPOINTS, "
     "else " CLI_ENDPOINTS_DEFAULT "."},
    {"output", 'o', "FORMAT", KIND_OUTPUT, AT(json), "", "text (default) or json."},
    {"json", 0, NULL, KIND_FLAG, AT(json), "", "The same as -o json."},
    {"timeout", 't', "TIME", KIND_TIME, AT(timeout_ms), "",
     "Time limit, such as 500ms, 5s (default) or 1m. In long-running commands it limits each wait "
     "for an answer."},
    {"authority", 0, "FILE", KIND_TEXT, AT(security.authority), "",
     "Use TLS, and trust only this CA (TIERKV_AUTHORITY)."},
    {"certificate", 0, "FILE", KIND_TEXT, AT(security.certificate), "",
     "Use TLS, and present this client certificate (TIERKV_CERTIFICATE)."},
    {"key", 0, "FILE", KIND_TEXT, AT(security.key), "",
     "The key of the certificate (TIERKV_KEY_FILE)."},
    {"token", 0, "TOKEN", KIND_TEXT, AT(security.token), "",
     "An API token or a session token. Prefer TIERKV_TOKEN, since other local users can see "
     "options."},
    {"token-file", 0, "FILE", KIND_TEXT, AT(token_file), "",
     "Read the token from the first line of FILE (TIERKV_TOKEN_FILE)."},
    {"id-token-file", 0, "FILE", KIND_TEXT, AT(security.id_token_file), "",
     "Sign in with the JWT of a CI job or a pod, and renew the session automatically "
     "(TIERKV_ID_TOKEN_FILE)."},
    {"user", 'u', "NAME", KIND_TEXT, AT(security.user), "",
     "Sign in as this user (TIERKV_USER). The password comes from TIERKV_PASSWORD or a prompt."},
    {"password-file", 0, "FILE", KIND_TEXT, AT(password_file), "",
     "Read that password from the first line of FILE (TIERKV_PASSWORD_FILE)."},
    {"help", 'h', NULL, KIND_FLAG, AT(help), "", "Print help."},
    {"version", 'V', NULL, KIND_FLAG, AT(version), "", "Print the version."},
    {"level", 'l', "LEVEL", KIND_LEVEL, AT(level), "get list txn history backup export diff",
     "Read level: default (the leader answers), consistent (the leader first asks a quorum) or "
     "stale (any node answers)."},
    {"stale", 0, NULL, KIND_STALE, AT(level), "get list txn history backup export diff",
     "The same as --level stale."},
    {"limit", 0, "N", KIND_NUMBER, AT(limit), "history",
     "Print at most N changes (100). The maximum is 1000."},
    {"before", 0, "WHEN", KIND_TEXT, AT(before_text), "history",
     "Only changes before this revision, RFC 3339 time, or age such as 10m."},
    {"since", 0, "WHEN", ITEM, "history", "Only changes after this revision, time or age."},
    {"until", 0, "WHEN", ITEM, "history", "Only changes up to this revision, time or age."},
    {"count", 0, NULL, ITEM, "history",
     "With --prefix: count the keys and changes of each author."},
    {"since", 0, "WHEN", ITEM, "revert",
     "Undo the changes after this revision, RFC 3339 time, or age such as 10m."},
    {"until", 0, "WHEN", ITEM, "revert", "With --since: the last revision to undo."},
    {"author", 0, "NAME", KIND_TEXT, AT(author), "history revert",
     "Only changes made by the user NAME, or with --by NAME."},
    {"keys", 0, NULL, KIND_FLAG, AT(keys), "list", "Only the keys, without values."},
    {"long", 0, NULL, KIND_FLAG, OWN(list, details), "list",
     "Print each key's tier, heat, size and revision. Heat is a score for recent use, from 0 to "
     "15. Moves no value between tiers."},
    {"keys", 0, NULL, KIND_FLAG, AT(keys), "top", "Print keys instead of prefixes."},
    {"node", 0, "NAME", KIND_TEXT, OWN(node, node), "tiers top defragment",
     "Ask this member. Default: the first node that answers."},
    {"start", 0, "KEY", KIND_TEXT, OWN(list, start), "list",
     "Skip keys that sort before KEY. Give the whole key, including PREFIX."},
    {"count", 0, NULL, KIND_FLAG, OWN(list, counts), "list", "Only the number of keys."},
    {"delimiter", 0, "TEXT", KIND_TEXT, OWN(list, delimiter), "list",
     "Cut each key after the first TEXT that follows PREFIX, and omit duplicates. / lists one "
     "level of folders."},
    {"revision", 0, "WHEN", KIND_TEXT, AT(revision_text), "get list export diff backup",
     "Read the data as of this revision, RFC 3339 time, or age such as 10m."},
    {"prefix", 0, NULL, KIND_FLAG, AT(prefix), "watch rollback del erase",
     "All keys that begin with KEY."},
    {"prefix", 0, NULL, KIND_FLAG, AT(prefix), "history",
     "Print the changes of all keys that begin with KEY."},
    {"prefix", 0, "PREFIX", ITEM, "revert", "Only keys that begin with PREFIX."},
    {"from-etcd", 0, "URL", KIND_TEXT, OWN(copy, from_etcd), "import",
     "Copy the keys of a running etcd: one or more comma-separated http://HOST:PORT."},
    {"from-consul", 0, "URL", KIND_TEXT, OWN(copy, from_consul), "import", "The same for Consul."},
    {"to-etcd", 0, "URL", KIND_TEXT, OWN(copy, to_etcd), "export",
     "Copy the keys into a running etcd: one or more comma-separated http://HOST:PORT."},
    {"follow", 0, NULL, KIND_FLAG, AT(follow), "import export",
     "Keep copying changes, including deletes, until you stop the command."},
    {"prefix", 0, "PREFIX", KIND_TEXT, OWN(copy, only), "import export",
     "Only keys that begin with PREFIX."},
    {"delete", 0, NULL, KIND_FLAG, AT(delete), "import",
     "Delete keys that the source lacks, except those with a lease, a lock or a TTL. An import of "
     "files deletes only below --into, or below the prefix that was exported."},
    {"delete", 0, NULL, KIND_FLAG, AT(delete), "export",
     "Delete etcd's keys that this cluster lacks, except those with a lease, a lock or a TTL."},
    {"overwrite", 0, NULL, KIND_FLAG, OWN(copy, overwrite), "import export",
     "Overwrite keys even if clients have changed them in the target since the last copy."},
    {"skip", 0, NULL, KIND_FLAG, OWN(copy, skip), "import export diff",
     "Skip and list what cannot be copied, instead of failing: dot files, links, and refused keys, "
     "users or services."},
    {"revisions", 0, "keep|raise", KIND_TEXT, OWN(copy, revisions), "import",
     "keep: keys keep their etcd revisions. The cluster must be empty, and refuses writes and "
     "watches until the import ends. raise: keys get new revisions, and the cluster's revision "
     "rises above the source's. Default: raise with --follow or if the cluster has been used, else "
     "keep."},
    {"abort", 0, NULL, KIND_FLAG, OWN(copy, abort), "import",
     "Abandon an unfinished import with --revisions keep, so that the cluster accepts writes "
     "again. The copied keys stay."},
    {"source-gone", 0, NULL, KIND_FLAG, OWN(copy, source_gone), "import export",
     "Finish the migration even if the source does not answer, or clients still write to it. "
     "Prints the revision after which changes may be missing."},
    {"no-raise", 0, NULL, KIND_FLAG, OWN(copy, no_raise), "import export",
     "Do not raise the target's revision above the source's. Clients must then be restarted when "
     "they switch."},
    {"allow-open", 0, NULL, KIND_FLAG, OWN(copy, allow_open), "import export",
     "Copy even if the source requires credentials and the target does not."},
    {"keys-only", 0, NULL, KIND_FLAG, OWN(copy, keys_only), "import",
     "Copy neither etcd's users and roles nor Consul's catalog."},
    {"replace-transient", 0, NULL, KIND_FLAG, OWN(copy, replace_transient), "import",
     "Let a copy from etcd or Consul replace and delete keys that have a lease, a lock or a TTL."},
    {"etcd-user", 0, "NAME", KIND_TEXT, OWN(copy, etcd_user), "import export",
     "The etcd user. Its password comes from ETCDCTL_PASSWORD."},
    {"etcd-password-file", 0, "FILE", KIND_TEXT, OWN(copy, etcd_password_file), "import export",
     "Read the password from the first line of FILE instead."},
    {"after", 0, "WHEN", KIND_TEXT, OWN(watch, after), "watch",
     "First print the changes after this revision, RFC 3339 time, or age such as 10m."},
    {"initial", 0, NULL, KIND_FLAG, OWN(watch, initial), "watch",
     "First print the current values."},
    {"exec", 0, "COMMAND", KIND_TEXT, OWN(watch, exec), "watch",
     "Run COMMAND with the shell for each change, one after the other."},
    {"ttl", 0, "TIME", KIND_TTL, AT(ttl_ms), "put",
     "Delete the key after this time, such as 30s, 1h30m or 7d."},
    {"ttl", 0, "TIME", KIND_TTL, AT(ttl_ms), "lock",
     "The lock expires if tierkv cannot renew it for this long (15s)."},
    {"wait", 0, "TIME", KIND_WAIT, OWN(lock, wait_ms), "lock",
     "Wait at most this long for the lock; 0 means not at all. Default: no limit."},
    {"wait", 0, NULL, KIND_FLAG, AT(wait), "erase",
     "Wait until all members have removed the bytes from their files."},
    {"lease", 0, "ID", KIND_NUMBER, OWN(key, lease), "put", "Delete the key when this lease ends."},
    {"check", 0, NULL, KIND_FLAG, OWN(backup, check), "backup",
     "Read FILE and verify each value in it, without a server."},
    {"history", 0, NULL, KIND_FLAG, OWN(backup, history), "backup",
     "Include earlier versions. This is the default if the cluster keeps them."},
    {"no-history", 0, NULL, KIND_FLAG, OWN(backup, no_history), "backup",
     "Omit earlier versions. A restored cluster then cannot roll back."},
    {"keep", 0, "N", KIND_NUMBER, OWN(backup, keep), "backup",
     "Verify the new backup, then keep only the newest N in FOLDER/."},
    {"skip-damaged", 0, NULL, KIND_FLAG, OWN(backup, skip_damaged), "backup",
     "Leave out damaged values, current or earlier, instead of failing. Print the keys whose value "
     "is missing."},
    {"spare", 0, "N", ITEM, "health", "Check only whether the quorum survives if N voters stop."},
    {"cluster", 0, NULL, KIND_FLAG, OWN(node, cluster), "defragment",
     "All members, one after the other, and the leader last."},
    {"force", 'f', NULL, KIND_FLAG, AT(force), "members",
     "Proceed even if the change costs the quorum, replaces a running member, or loses history "
     "that no other member has."},
    {"force", 'f', NULL, KIND_FLAG, AT(force), "import",
     "Skip the safety checks that are listed below."},
    {"force", 'f', NULL, KIND_FLAG, AT(force), "export",
     "Allow deletes in etcd even if this cluster returns no keys."},
    {"force", 'f', NULL, KIND_FLAG, AT(force), "revert rollback",
     "Accept an empty prefix, or one that ends with a letter or a digit. Restore values even if "
     "they violate a rule. Let rollback restore a single expired key, without expiry."},
    {"force", 'f', NULL, KIND_FLAG, AT(force), "del erase role",
     "Accept a prefix that ends with a letter or a digit."},
    {"force", 'f', NULL, KIND_FLAG, AT(force), "rollout",
     "Promote even if a host that tries the change is unhealthy."},
    {"folder", 0, "FOLDER", KIND_TEXT, OWN(certificates, folder), "certificates",
     "Folder of the CA and all certificates (./certificates)."},
    {"days", 0, "N", KIND_NUMBER, OWN(certificates, days), "certificates",
     "Lifetime (3650 for the CA, 730 for nodes and clients)."},
    {"renew", 0, NULL, KIND_FLAG, OWN(certificates, renew), "certificates",
     "Replace the key and certificate of a node or client. Without HOST, the old host names are "
     "kept."},
    {"role", 0, "ROLE", ITEM, "user",
     "The user's roles, comma-separated or repeated; '' means none."},
    {"no-password", 0, NULL, ITEM, "user",
     "The user has no password, only tokens or a certificate."},
    {"password-stdin", 0, NULL, ITEM, "user",
     "Read the new password from the first line of standard input."},
    {"label", 0, "TEXT", ITEM, "user", "A note on the new token, such as its owner."},
    {"ttl", 0, "TIME", KIND_TTL, AT(ttl_ms), "user",
     "The new token expires after this time, such as 12h or 90d. Default: never."},
    {"secret-stdin", 0, NULL, ITEM, "user",
     "Read an existing token from standard input, instead of generating one."},
    {"prefix", 0, "PREFIX", ITEM, "role", "All keys with this prefix; '' means all keys."},
    {"exact", 0, "KEY", ITEM, "role", "Only this key."},
    {"from", 0, "KEY", ITEM, "role", "All keys from this one on."},
    {"to", 0, "KEY", ITEM, "role", "With --from: the range ends before this key."},
    {"service", 0, "NAME", ITEM, "role", "Only this service."},
    {"service-prefix", 0, "PREFIX", ITEM, "role", "All services with this name prefix."},
    {"issuer", 0, "ISSUER", ITEM, "role", "The issuer whose tokens get the role."},
    {"claim", 0, "NAME=VALUE", ITEM, "role",
     "The token's claim NAME must be VALUE, or an array that contains VALUE. May be repeated. "
     "Write a nested claim as /realm_access/roles."},
    {"url", 0, "URL", ITEM, "issuer", "The provider's address, exactly as in the claim iss."},
    {"audience", 0, "TEXT", ITEM, "issuer", "Accept tokens that have this in the claim aud."},
    {"client-id", 0, "ID", ITEM, "issuer",
     "The OAuth client id of the web console. It is also accepted in the claim aud."},
    {"client-secret-stdin", 0, NULL, ITEM, "issuer",
     "Read the client secret from the first line of standard input."},
    {"name-claim", 0, "CLAIM", ITEM, "issuer", "The claim that holds the user name (sub)."},
    {"scope", 0, "SCOPE", ITEM, "issuer",
     "Extra OAuth scopes that the console requests, comma-separated or repeated."},
    {"authority", 0, "FILE", ITEM, "issuer",
     "The provider's private CA. To give the cluster's CA, put --authority before the word "
     "issuer."},
    {"keys", 0, "FILE", ITEM, "issuer",
     "Use these public keys (JWKS) instead of downloading them from the provider."},
    {"longest-session", 0, "TIME", ITEM, "issuer",
     "Users must sign in again after this time (12h)."},
    {"audit-claim", 0, "CLAIM", ITEM, "issuer",
     "Record this claim of each sign-in in the audit log. May be repeated."},
    {"accept-unverified-email", 0, NULL, ITEM, "issuer",
     "Accept unverified e-mail addresses as user names and for role trust."},
    {"unset", 0, "SETTING", ITEM, "issuer",
     "Remove one of the settings that issuer list prints, such as keys. May be repeated."},
    {"into", 0, "PREFIX", KIND_TEXT, OWN(import, into), "import diff",
     "Store the imported keys under PREFIX."},
    {"format", 0, "FORMAT", KIND_FORMAT, AT(format), "import diff export render",
     OVERLAY_FORMAT_NAMES ". Default: by the file's name."},
    {"dry-run", 0, NULL, KIND_FLAG, AT(dry_run), "import export revert rollback",
     "Print what would change, and write nothing. The server checks rights, limits and rules."},
    {"context", 0, "LINES", KIND_COUNT, AT(items), "diff import revert rollback",
     "For diff and --dry-run: unchanged lines to print around each change (3)."},
    {"need-write", 0, NULL, KIND_FLAG, AT(need_write), "import revert rollback",
     "With --dry-run: fail if you have no right to write. By default, the checks that need this "
     "right are skipped."},
    {"keep-ttl", 0, NULL, KIND_FLAG, AT(keep_ttl), "import",
     "Allow changes to keys with a TTL, and keep their TTL."},
    {"include-transient", 0, NULL, KIND_FLAG, AT(include_transient), "import revert rollback",
     "Also change, delete and restore keys with a lease, a lock or a TTL. They lose their leases."},
    {"include-transient", 0, NULL, KIND_FLAG, AT(include_transient), "backup",
     "With --revision: include keys whose lease has ended since. A restore makes them permanent."},
    {"include-hidden", 0, NULL, ITEM, "import diff",
     "In a directory: also read dot files, except metadata of Git and macOS."},
    {"include-links", 0, NULL, ITEM, "import diff",
     "In a directory: also follow links, wherever they lead."},
    {"show-secrets", 0, NULL, KIND_FLAG, AT(show_secrets), "import diff revert rollback history",
     "Print secret values in diff, --dry-run and the history of one key."},
    {"in-steps", 0, NULL, KIND_FLAG, OWN(import, in_steps), "import revert rollback",
     "Split a large change into several transactions. Readers may see it half done."},
    {"to", 0, "DIR", KIND_TEXT, AT(to), "export",
     "Write one file for each key into this new or empty directory."},
    {"to", 0, "FILE", KIND_TEXT, AT(to), "render", "The file to write."},
    {"template", 0, "FILE", KIND_TEXT, OWN(delivery, template), "render",
     "Fill in {{key}} and {{key:-default}}."},
    {"follow", 0, NULL, KIND_FLAG, AT(follow), "sync render exec",
     "Keep delivering changes until you end the command."},
    {"settle", 0, "TIME", KIND_WAIT, OWN(delivery, settle_ms), "sync render exec",
     "With --follow: collect changes for this long before delivering them (200ms)."},
    {"check", 0, "COMMAND", KIND_TEXT, OWN(delivery, check_command), "sync render exec",
     "Validate the new file or directory, $TIERKV_CANDIDATE, before it is delivered. If COMMAND "
     "fails, the old one stays."},
    {"reload", 0, "COMMAND", KIND_TEXT, OWN(delivery, reload), "sync render exec",
     "Run COMMAND after each delivery, to reload the application. If the new files make it fail, "
     "the old ones are restored."},
    {"reload-url", 0, "URL", ITEM, "sync render exec",
     "Instead of --reload: send a POST to this URL, and expect a status of 2xx."},
    {"command-timeout", 0, "TIME", ITEM, "sync render exec",
     "Time limit for --check and --reload, and for the command of exec to obey SIGTERM (30s)."},
    {"instance", 0, "NAME", ITEM, "sync render exec",
     "With --follow: this host's name in GET /watchers and in rollouts. Default: the host name."},
    {"cache", 0, "FILE", KIND_TEXT, OWN(delivery, cache), "sync render exec",
     "Save the delivered keys in FILE, and use them if the cluster is unavailable."},
    {"min-uptime", 0, "TIME", ITEM, "exec",
     "With --follow: save new values to --cache only after the command has run this long with them "
     "(5s)."},
    {"mode", 0, "OCTAL", KIND_TEXT, OWN(delivery, mode), "sync render",
     "File permissions. By default, existing files keep theirs, and new ones get 0600."},
    {"allow-empty", 0, NULL, KIND_FLAG, AT(allow_empty), "import export",
     "Accept a source without keys."},
    {"optional", 0, "PREFIX", ITEM, "sync render exec",
     "Allow this prefix to be empty. May be repeated."},
    {"allow-stale", 0, NULL, ITEM, "sync render exec",
     "If the cluster has no quorum, deliver one node's possibly outdated keys, unless --cache has "
     "newer ones."},
    {"no-spread", 0, NULL, ITEM, "sync render exec",
     "With --follow: try the endpoints in the given order, not in a random one."},
    {"candidate-beside", 0, NULL, ITEM, "render",
     "Create $TIERKV_CANDIDATE in the directory of --to, if --check cannot read $TMPDIR."},
    {"signal", 0, "NAME", KIND_TEXT, OWN(delivery, signal), "exec",
     "With --follow: send this signal instead of restarting the command."},
    {"allow", 0, "NAME", ITEM, "render exec",
     "Let a key set a variable that is refused by default, such as PATH or LD_PRELOAD. May be "
     "repeated."},
    {"keep-case", 0, NULL, ITEM, "render exec",
     "If an imported .env file has db_host, do not also set DB_HOST."},
    {"note", 0, "TEXT", ITEM, "put patch del edit txn import revert rollback rollout",
     "Record this reason in the history; at most 200 bytes."},
    {"by", 0, "NAME", ITEM, "put patch del edit txn import revert rollback rollout",
     "Record this author in the history, besides the user; at most 64 bytes."},
    {"rollout", 0, "STEPS", ITEM, "import put",
     "Try the change on application hosts in steps: 1,10%,100% is one host, a tenth, then all. "
     "Write it only if they stay healthy. See tierkv rollout."},
    {"bake", 0, "TIME", ITEM, "import put",
     "With --rollout: how long the hosts of each step must stay healthy (1m)."},
    {"step-timeout", 0, "TIME", ITEM, "import put",
     "With --rollout or --wait: how long a host may take to apply the change (2m)."},
    {"gate", 0, "COMMAND", ITEM, "import put",
     "With --rollout: run COMMAND every 10s. If it fails or hangs, abort the rollout."},
    {"tolerate", 0, "N|N%", ITEM, "import put", "With --rollout: how many hosts may fail (0)."},
    {"hosts", 0, "NAMES", ITEM, "import put",
     "Try the change only on these comma-separated hosts. Then run tierkv rollout promote or "
     "abort."},
    {"hold", 0, "TIME", ITEM, "import put",
     "With --hosts: abort the rollout automatically after this time (1h)."},
    {"wait", 0, NULL, KIND_FLAG, AT(wait), "import put",
     "Wait until each sync, render or exec that follows the keys has applied the change."},
    {"rollout", 0, NULL, ITEM, "sync render exec", "With --follow: take part in staged rollouts."},
    {"health", 0, "COMMAND", ITEM, "sync render exec",
     "With --rollout: run this regularly. After three failures in a row, the host rejects the "
     "staged change."},
    {"health-url", 0, "URL", ITEM, "sync render exec",
     "Instead of --health: send a GET to this URL, and expect a status of 2xx."},
    {"health-interval", 0, "TIME", ITEM, "sync render exec",
     "The pause between two runs of --health (5s)."},
    {"health-start", 0, "TIME", ITEM, "sync render exec",
     "Grace period after a delivery: failures of --health do not count until it first succeeds, or "
     "this time is over (30s)."},
    {"pointer", 0, "POINTER", KIND_TEXT, OWN(key, pointer), "get",
     "Only this part of a JSON value, such as /db/port."},
    {"if-revision", 0, "N", KIND_TEXT, OWN(key, if_revision), "put patch",
     "Write only if revision N last changed the key. For put, 0 means that the key must not "
     "exist."},
    {"suffix", 0, "SUFFIX", ITEM, "rule", "Only keys with this suffix, such as .json."},
    {"format", 0, "FORMAT", ITEM, "rule", "Values must be " DOCUMENT_NAMES "."},
    {"schema", 0, "FILE", ITEM, "rule", "Values must also fit this JSON Schema (draft-07)."},
    {"bytes", 0, "SIZE", ITEM, "rule", "Limit on the total size of keys and values, such as 1GiB."},
    {"keys", 0, "N", ITEM, "rule", "At most N keys."},
    {"write-bytes-per-second", 0, "SIZE", ITEM, "rule", "Rate limit of writes, such as 1MiB."},
    {"secret", 0, NULL, ITEM, "rule",
     "Mask the values in diff, history and the console. Reading earlier versions needs the admin "
     "right."},
    {"no-secret", 0, NULL, ITEM, "rule", "Undo --secret."},
    {"name", 0, "NAME", ITEM, "rule", "Name of the rule. Default: PREFIX, or PREFIX*SUFFIX."},
    {"force", 'f', NULL, KIND_FLAG, AT(force), "rule",
     "Set the rule even if stored keys violate it."},
    {"dry-run", 0, NULL, KIND_FLAG, AT(dry_run), "rule",
     "Check the rule and the stored keys, and set nothing."},
};

#define OPTIONS_N (sizeof(options) / sizeof(options[0]))

/* For each row of `options`: whether the option was given. This is global, like the state of
 * getopt_long(), because a process has only one command line. */
static bool givens[OPTIONS_N];

int cli_usage_error(const char *what, const char *subject)
{
    return cli_fail(CLI_USAGE, "%s%s; see tierkv --help", what, subject);
}

const char *cli_item(const struct cli *cli, const char *option)
{
    for (size_t i = cli->n_items; i > 0; i--) {
        if (strcmp(cli->items[i - 1].option, option) == 0) {
            return cli->items[i - 1].text;
        }
    }
    return NULL;
}

/* ---- Parsing the values of options ---- */

bool cli_time_read(const char *text, uint64_t most_ms, uint64_t *ret_ms)
{
    uint64_t ms = 0;

    if (!duration_parse(DURATION_COMMAND_LINE, text, &ms) || ms == 0 || ms > most_ms) {
        return false;
    }
    *ret_ms = ms;
    return true;
}

static bool level_read(const char *text, enum tierkv_level *ret_level)
{
    for (size_t i = 0; i <= TIERKV_LEVEL_STALE; i++) {
        if (strcmp(text, call_levels[i]) == 0) {
            *ret_level = (enum tierkv_level)i;
            return true;
        }
    }
    return false;
}

bool cli_number_read(const char *text, uint64_t *ret_number)
{
    errno = 0;
    uint64_t number = strtoull(text, NULL, 10);
    if (text[strspn(text, "0123456789")] != '\0' || errno != 0 || number == 0) {
        return false;
    }
    *ret_number = number;
    return true;
}

static int value_error(const struct cli_option *option, const char *wanted, const char *text)
{
    return cli_fail(CLI_USAGE, "--%s must be %s, not %s; see tierkv --help", option->name, wanted,
                    text);
}

/* Parses the argument `text` of an option, and stores the value. Returns an exit code; failures are
 * reported. */
static int option_take(struct cli *cli, const struct cli_option *option, const char *text)
{
    void *to = option->own != NULL ? option->own : (char *)cli + option->at;

    switch (option->kind) {
    case KIND_TEXT:
        *(const char **)to = text;
        return 0;
    case KIND_FLAG:
        *(bool *)to = true;
        return 0;
    case KIND_NUMBER:
        if (!cli_number_read(text, to)) {
            return value_error(option, "a number from 1 on", text);
        }
        return 0;
    case KIND_TTL:
        if (!cli_time_read(text, CLI_YEAR_MS, to)) {
            return value_error(option, "a time such as 30s, 5m or 48h, at most a year", text);
        }
        return 0;
    case KIND_WAIT:
    case KIND_TIME:
        if (option->kind == KIND_WAIT && (strcmp(text, "0") == 0 || strcmp(text, "0s") == 0)) {
            text = "1ms";
        }
        if (!cli_time_read(text, CLI_DAY_MS, to)) {
            return value_error(option, "a time such as 500ms, 5s or 1m, at most a day", text);
        }
        return 0;
    case KIND_COUNT:
    case KIND_ITEM:
        if (option->kind == KIND_COUNT && strcmp(text, "0") != 0 &&
            !cli_number_read(text, &(uint64_t){0})) {
            return value_error(option, "a number from 0 on", text);
        }
        if (cli->n_items == CLI_ITEMS_MAX) {
            return cli_usage_error("too many options such as --", option->name);
        }
        cli->items[cli->n_items++] = (struct cli_item){option->name, text != NULL ? text : ""};
        return 0;
    case KIND_FORMAT:
        *(const char **)to = text;
        if (overlay_format_named(text) == NULL) {
            return value_error(option, OVERLAY_FORMAT_NAMES, text);
        }
        return 0;
    case KIND_LEVEL:
        if (!level_read(text, to)) {
            return value_error(option, "default, consistent or stale", text);
        }
        return 0;
    case KIND_STALE:
        cli->level = TIERKV_LEVEL_STALE;
        return 0;
    case KIND_OUTPUT:
        cli->json = strcmp(text, "json") == 0;
        if (!cli->json && strcmp(text, "text") != 0) {
            return value_error(option, "text or json", text);
        }
        return 0;
    }
    return CLI_FAILED;
}

/* ---- Parsing the command line, and checking which options the verb accepts ---- */

bool cli_words_have(const char *words, const char *word)
{
    const size_t n = strlen(word);
    for (const char *at = words; n > 0 && (at = strstr(at, word)) != NULL; at += n) {
        if ((at == words || at[-1] == ' ') && (at[n] == ' ' || at[n] == '\0')) {
            return true;
        }
    }
    return false;
}

static bool is_general(const struct cli_option *option)
{
    return *option->verbs == '\0';
}

static bool is_taken(const struct cli_option *option, const struct cli_verb *verb)
{
    return verb == NULL || is_general(option) || cli_words_have(option->verbs, verb->name);
}

/* Ranks the rows that have one name. An option that all verbs accept wins before the verb. After
 * the verb, the verb's own option wins over it. */
static int precedence_of(const struct cli_option *option, const struct cli_verb *verb)
{
    if (!is_taken(option, verb)) {
        return 0;
    }
    return is_general(option) == (verb == NULL) ? 2 : 1;
}

/* Returns the row that has the name of `option`, and fits the verb best. An option whose meaning
 * depends on the verb has several rows. */
static const struct cli_option *row_for(const struct cli_option *option,
                                        const struct cli_verb *verb)
{
    const struct cli_option *best = NULL;
    for (const struct cli_option *row = options; row < options + OPTIONS_N; row++) {
        if (strcmp(row->name, option->name) == 0 &&
            (best == NULL || precedence_of(row, verb) > precedence_of(best, verb))) {
            best = row;
        }
    }
    return best;
}

int cli_option_refuse(const char *verb, const char *mode, const char *option)
{
    /* Users of etcdctl type this first. */
    if (strcmp(verb, "get") == 0 && strcmp(option, "prefix") == 0) {
        return cli_fail(CLI_USAGE, "get takes no --prefix; to list keys, use tierkv list PREFIX");
    }
    return cli_fail(CLI_USAGE, "%s%s%s takes no --%s; see tierkv %s --help", verb,
                    *mode != '\0' ? " " : "", mode, option, verb);
}

const char *cli_option_given(size_t index)
{
    for (size_t i = 0; i < OPTIONS_N; i++) {
        if (givens[i] && !is_general(&options[i]) && index-- == 0) {
            return options[i].name;
        }
    }
    return NULL;
}

/* An option before the verb was parsed by the first row with its name, so the verb's own row must
 * have the same type and destination. */
int cli_options_check_early(const struct cli_verb *verb)
{
    for (size_t i = 0; i < OPTIONS_N; i++) {
        const struct cli_option *option = &options[i];
        if (!givens[i] || is_taken(option, verb)) {
            continue;
        }
        const struct cli_option *own = row_for(option, verb);
        if (!is_taken(own, verb)) {
            return cli_option_refuse(verb->name, "", option->name);
        }
        if (own->kind != option->kind || own->own != option->own || own->at != option->at ||
            (own->argument == NULL) != (option->argument == NULL)) {
            return cli_fail(CLI_USAGE, "--%s must stand after %s", option->name, verb->name);
        }
    }
    return CLI_OK;
}

/* Returns the row for a result of getopt_long(), or NULL if that has reported an error. */
static const struct cli_option *row_found(int found, const struct cli_verb *verb)
{
    if (found >= LONG_BASE) {
        return &options[found - LONG_BASE];
    }
    for (size_t i = 0; i < OPTIONS_N; i++) {
        if (options[i].letter == found) {
            return row_for(&options[i], verb);
        }
    }
    return NULL;
}

int cli_options_read(struct cli *cli, int argc, char **argv, const struct cli_verb *verb,
                     bool first_only)
{
    struct option list[OPTIONS_N + 1] = {0};
    char letters[2 * OPTIONS_N + 2] = "+";
    size_t n_listed = 0, n_letters = first_only ? 1 : 0;

    for (size_t i = 0; i < OPTIONS_N; i++) {
        const struct cli_option *option = &options[i];
        if (row_for(option, verb) != option) {
            continue;
        }
        const int has_argument = option->argument != NULL ? required_argument : no_argument;
        list[n_listed++] = (struct option){option->name, has_argument, NULL, LONG_BASE + (int)i};
        if (option->letter != 0) {
            letters[n_letters++] = (char)option->letter;
        }
        if (option->letter != 0 && option->argument != NULL) {
            letters[n_letters++] = ':';
        }
    }
    letters[n_letters] = '\0';
    optind = 0;
    for (int found; (found = getopt_long(argc, argv, letters, list, NULL)) != -1;) {
        const struct cli_option *option = row_found(found, verb);
        if (option == NULL) {
            return -1;
        }
        if (!is_taken(option, verb)) {
            (void)cli_option_refuse(verb->name, "", option->name);
            return -1;
        }
        if (option_take(cli, option, optarg) != 0) {
            return -1;
        }
        givens[option - options] = true;
    }
    return optind;
}

/* ---- Printing help and completions ---- */

/* Prints a help text, wrapped at HELP_WIDTH. All lines but the first are indented to HELP_COLUMN.
 */
static void help_wrap(FILE *out, const char *text)
{
    while (*text != '\0') {
        size_t n = strlen(text);
        if (n > HELP_WIDTH) {
            n = HELP_WIDTH;
            while (n > 0 && text[n] != ' ') {
                n--;
            }
            if (n == 0) {
                n = strcspn(text, " ");
            }
        }
        fprintf(out, "%.*s\n", (int)n, text);
        text += n + strspn(text + n, " ");
        if (*text != '\0') {
            fprintf(out, "%*s", HELP_COLUMN, "");
        }
    }
}

void cli_options_print(FILE *out, const struct cli_verb *verb)
{
    for (size_t i = 0; i < OPTIONS_N; i++) {
        const struct cli_option *option = &options[i];
        if (verb == NULL ? !is_general(option) : !cli_words_have(option->verbs, verb->name)) {
            continue;
        }
        char name[64];
        int n;
        if (option->letter != 0) {
            n = snprintf(name, sizeof(name), "-%c, ", option->letter);
        } else {
            n = snprintf(name, sizeof(name), "    ");
        }
        snprintf(name + n, sizeof(name) - (size_t)n, "--%s%s%s", option->name,
                 option->argument != NULL ? " " : "",
                 option->argument != NULL ? option->argument : "");
        if (strlen(name) > HELP_COLUMN - 3) {
            fprintf(out, "  %s\n%*s", name, HELP_COLUMN, "");
        } else {
            fprintf(out, "  %-*s ", HELP_COLUMN - 3, name);
        }
        help_wrap(out, option->help);
    }
}

void cli_options_list(FILE *out, const struct cli_verb *verb, const char *beginning)
{
    for (size_t i = 0; i < OPTIONS_N; i++) {
        const struct cli_option *option = &options[i];
        char name[64];
        snprintf(name, sizeof(name), "--%s", option->name);
        if (strncmp(name, beginning, strlen(beginning)) == 0 &&
            (is_general(option) || (verb != NULL && is_taken(option, verb)))) {
            fprintf(out, "%s\n", name);
        }
    }
}
