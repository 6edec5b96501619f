/* The table of all commands, with their help. */
#include "client/cli/cli.h"

#include <limits.h>
#include <string.h>

static const char members_details[] =
    "Changes:\n"
    "  members add NAME HTTP RAFT [INCARNATION]\n"
    "                         Add the node at these addresses, or store the new addresses\n"
    "                         of a member.\n"
    "  members remove NAME    Remove a member.\n"
    "  members replace NAME   Readmit a node that has lost its data. First start it with\n"
    "                         --join, its old addresses, and empty data-dir and cold-dir.\n"
    "  members replace OLD NAME HTTP RAFT [INCARNATION]\n"
    "                         Add the node NAME, then remove OLD. The names may be equal.\n"
    "  members transfer [NAME]\n"
    "                         Make another member the leader.\n"
    "  members promote NAME   Give an observer a vote.\n"
    "  members demote NAME    Make a member an observer, which has no vote.\n"
    "\n"
    "HTTP and RAFT are the node's HOST:PORT for clients and for other nodes. INCARNATION is\n"
    "the id of its data directory; by default tierkv asks the node for it. replace waits until\n"
    "the node has copied the data, and times out only if the copy stalls. An observer that has\n"
    "lost its data rejoins by itself; without --force, replace NAME only waits for that.\n";

static const char health_details[] =
    "A voter counts as working if it answers within half of --timeout, and has this cluster's\n"
    "data. The command needs the monitor right, and works without a leader.\n"
    "\n"
    "It reports these problems, with advice:\n"
    "  members                dead, without data, cut off, in another cluster, or over 1000 log "
    "entries behind\n"
    "  disks                  under 10 % free, full, hanging or failing\n"
    "  damage                 values that are lost or under repair\n"
    "  memory                 over 90 % used, or the hot tier had to shrink\n"
    "  tiers                  the index of keys takes over 75 % of warm-bytes\n"
    "  certificates           a certificate or CA expires within 14 days\n"
    "  versions               members run different versions\n"
    "  clocks                 a member's clock is over 1 s off the majority's\n"
    "  state hashes           members have different data at the same log index\n"
    "  two clusters           old members still run beside a recovered cluster\n"
    "\n"
    "Exit codes, and \"status\" of -o json:\n"
    "  0  healthy: no problem\n"
    "  1  warning: there are problems, but writes are safe\n"
    "  3  critical: no leader, no working quorum, differing state hashes, or two clusters\n"
    "\n"
    "If no endpoint returns the list of members, the status is unknown. The exit code is then 3,\n"
    "or 4 if you lack the right, or 6 if TLS fails.\n"
    "\n"
    "Use --spare 1 before each step of a rolling restart. It waits up to --timeout, and exits\n"
    "with 1 if stopping a voter would still cost the quorum. It exits with 0 where waiting\n"
    "cannot help: if the quorum is already lost, or if all voters work. The exception is a\n"
    "cluster of two voters, which must first get a third.\n";

static const char tiers_details[] =
    "Prints one node's tiers: hot is memory, warm the SSD, cold the hard disk. Reads and their\n"
    "mean times cover the last minute. It also estimates the node's monthly cost, the cheapest\n"
    "settings that keep reads as fast, and whether more memory or a larger SSD would help\n"
    "more. Needs the monitor right.\n"
    "\n"
    "With PREFIX it counts the keys and uncompressed bytes of that prefix in each tier. A key\n"
    "counts only in the fastest tier that holds it. Counting needs the read right on PREFIX,\n"
    "and moves no value between tiers.\n";

static const char top_details[] =
    "Prints reads, reads of absent keys and writes per second, estimated from a sample of the\n"
    "last minute on all nodes. It shows the ten busiest at each folder depth, or more with\n"
    "--json. Needs the monitor right, and shows only names that you may read.\n";

static const char defragment_details[] =
    "The node rewrites its files on both disks, and keeps serving. It also does this\n"
    "automatically after large deletes. The command needs the admin right, and works without a\n"
    "leader.\n"
    "\n"
    "The command waits until the node is done. If you interrupt it, the node still finishes.\n"
    "With --cluster, it continues after a member fails, and exits with the code of the first\n"
    "failure.\n";

static const char patch_details[] =
    "JSON is a merge patch (RFC 7396): {\"db\":{\"port\":5433,\"old\":null}} sets one field and\n"
    "removes another. The rest of the value keeps its formatting.\n"
    "Without JSON, or with -, it reads stdin.\n";

static const char edit_details[] =
    "Runs $VISUAL, $EDITOR or vi, and stores your text unless another client has changed the\n"
    "key meanwhile. The editor must block until you finish, as code --wait does. An absent key\n"
    "is created. A JSON value must remain valid JSON. A one-line value gets no trailing\n"
    "newline. The key keeps its flags, lease and expiry. If the write fails, tierkv names a\n"
    "file that holds your text.\n";

#define PREFIX_DETAILS                                                                             \
    "\n"                                                                                           \
    "The prefix shop needs --force, because it also matches shopping/. A prefix that ends with\n"  \
    "a separator, such as 'shop/' or 'shop.', does not.\n"

static const char del_details[] =
    "--prefix deletes up to 65,536 keys, or 16 MiB of key names, atomically. A larger delete\n"
    "takes several steps: other clients may see it half done, and keys that they write\n"
    "meanwhile may stay. If the command fails, repeat it. With -o json the output has\n"
    "\"deleted\" and \"atomic\".\n" PREFIX_DETAILS;

static const char erase_details[] =
    "The current value stays: to remove a leaked secret, first delete or overwrite the key.\n"
    "Erased versions become unreadable at once, and all members remove them from disk in the\n"
    "background. Existing backups keep them. Needs the admin right, and for --wait also the\n"
    "monitor right. Exits with 1 if the key neither exists nor is in the history.\n" PREFIX_DETAILS;

static const char list_details[] = "With -o json, the output is that of tierkv export.\n";

static const char watch_details[] =
    "Each change is a line: revision, put or delete, key and value, separated by tabs. With\n"
    "-o json it is a JSON object. If a node fails, the watch continues on another node, and\n"
    "misses no change.\n"
    "\n"
    "The command of --exec finds the key in $TIERKV_KEY, put or delete in $TIERKV_EVENT and the\n"
    "revision in $TIERKV_REVISION. The value is its standard input:\n"
    "\n"
    "  tierkv watch app/config --initial --exec '[ $TIERKV_EVENT = put ] || exit 0; "
    "f=/etc/app.conf; cp -p $f $f.new; cat >$f.new && mv $f.new $f && systemctl reload app'\n"
    "\n"
    "This example replaces the file atomically, and ignores deletes. Always quote\n"
    "\"$TIERKV_KEY\". A key that contains a zero byte is in $TIERKV_KEY_BASE64 instead.\n";

#define DELIVERY_DETAILS                                                                           \
    "\n"                                                                                           \
    "If a prefix is empty, a key is invalid or --check fails, tierkv delivers nothing and\n"       \
    "exits with 1. With --follow, once it has delivered, it keeps running through such errors\n"   \
    "and through outages.\n"

static const char sync_details[] =
    "DIR becomes a symbolic link, which tierkv switches to a new directory for each revision.\n"
    "A program that resolves DIR once reads all files from the same revision. With --follow,\n"
    "SIGHUP undoes local edits of the files.\n"
    "\n"
    "In a container, mount the directory above DIR: a mount of DIR itself stays on the old\n"
    "revision, whose files are deleted. The application must still read only DIR. A file\n"
    "watcher on DIR misses new revisions, so use --reload.\n" DELIVERY_DETAILS;

static const char render_details[] =
    "Replaces the --to file atomically if its content changes. In a template, write keys\n"
    "without PREFIX. Later prefixes override earlier ones. In the format env, db/host becomes\n"
    "DB_HOST. With --follow, SIGHUP rereads the template and rewrites the file. In a\n"
    "container, mount the file's directory: a mount of the file itself never "
    "changes.\n" DELIVERY_DETAILS;

static const char exec_details[] =
    "The key db/host below PREFIX becomes DB_HOST. Later prefixes override earlier ones.\n"
    "tierkv forwards signals to the command, and exits with its code. The command of --check\n"
    "runs with the new variables. Under systemd, set KillMode=mixed, or the command gets each\n"
    "stop signal twice.\n" DELIVERY_DETAILS;

static const char rollout_details[] =
    "import and put start a rollout with --rollout or --hosts. A host takes part by running\n"
    "sync, render or exec with --follow --rollout. Other clients see the old values until the\n"
    "change is promoted.\n"
    "\n"
    "  status    Print how far the rollout is, and which hosts have the change or failed.\n"
    "  promote   Write the change for all clients, in one revision.\n"
    "  abort     Withdraw the change from all hosts.\n"
    "\n"
    "The exit code is 1 if PREFIX has no rollout.\n";

static const char txn_details[] =
    "Reads a transaction as JSON from FILE or standard input, and prints the server's answer:\n"
    "\n"
    "  {\"if\":   [{\"key\": \"mode\", \"value\": \"blue\"}],\n"
    "   \"then\": [{\"put\": \"mode\", \"value\": \"green\"}, {\"delete\": \"old\"}],\n"
    "   \"else\": [{\"get\": \"mode\"}]}\n"
    "\n"
    "{\"get\": \"app/\", \"prefix\": true} reads a whole prefix. --level applies to read-only\n"
    "transactions.\n"
    "\n"
    "The exit code is 1 if a condition does not hold. See docs/reference/transactions.md.\n";

static const char lock_details[] =
    "Waits for the lock KEY, runs COMMAND, releases the lock, and exits with COMMAND's code.\n"
    "Without COMMAND, tierkv holds the lock until you stop it. Waiters get the lock in their\n"
    "order of arrival, also across failovers and outages.\n"
    "\n"
    "COMMAND and its child processes get SIGTERM if tierkv is killed or cannot renew the lock.\n"
    "So do the children if a signal ends COMMAND. Processes that still run get SIGKILL before\n"
    "another client gets the lock. $TIERKV_LOCK_TOKEN is a fencing token: it grows with each\n"
    "holder, so that other systems can refuse older holders. Under systemd, set\n"
    "KillMode=mixed, or the command gets each stop signal twice.\n"
    "\n"
    "Options go before KEY:\n"
    "\n"
    "  tierkv lock --wait 10s jobs/nightly /usr/local/bin/nightly --all\n";

static const char lease_details[] =
    "A lease expires unless it is renewed. Keys that were put with --lease ID are then deleted.\n"
    "\n"
    "  lease grant TIME       Create a lease with this TTL, and print its id.\n"
    "  lease renew ID         Restart its TTL.\n"
    "  lease get ID           Print how much time is left, and its keys.\n"
    "  lease end ID           End it, and delete its keys.\n";

static const char history_details[] =
    "Each line has the revision, the time, who made the change and why, and the value.\n"
    "\n"
    "With --prefix, it prints the keys that each revision changed, without values. Keys that\n"
    "you may not read are omitted. The exit code is 1 if no change is found.\n"
    "\n"
    "In the output of --count, a + after a number means \"at least\".\n"
    "\n"
    "  tierkv history --prefix shop/ --since 2h --count\n";

static const char revert_details[] =
    "Undoes one REVISION, or all changes under --prefix after --since. If a key has since been\n"
    "overwritten by another change, revert leaves it, lists it, and exits with 1.\n"
    "\n"
    "  tierkv revert 41\n"
    "  tierkv revert --prefix tenants/ --since 2h --author nightly-job --dry-run\n" PREFIX_DETAILS;

static const char rollback_details[] =
    "REVISION may also be an RFC 3339 time, or an age such as 10m. With --prefix, all keys\n"
    "that begin with KEY return to their state at REVISION. To undo only some changes, use\n"
    "tierkv revert. If some keys cannot be restored, it lists them and exits with "
    "1.\n" PREFIX_DETAILS;

static const char import_details[] =
    "FILE is .env, .properties, JSON or YAML; - reads standard input. Each field becomes a\n"
    "key, such as db/port. In a directory, such as a mounted ConfigMap, each file becomes a\n"
    "key. The import writes all differences in one transaction.\n"
    "\n"
    "  tierkv import config/ --into shop/ --delete --dry-run\n"
    "\n"
    "Without --force, the import stops if:\n"
    "- --delete covers all keys (--into ''), or a prefix without a final separator, like shop.\n"
    "- --delete is used with a saved response of GET /key that may lack earlier pages.\n"
    "- etcd or Consul returns no keys, and the import would delete keys of the cluster.\n"
    "- The file cannot be checked as a whole against a rule's schema.\n"
    "\n"
    "FILE may also be a dump from tierkv export, consul kv export or etcdctl get -w json. Its\n"
    "keys get new revisions, and those with a lease or lock are skipped. A dump from tierkv\n"
    "export needs no --in-steps, and --into replaces the prefix that was exported.\n"
    "\n"
    "The import stops if it would replace a key with a lease, a lock or a TTL. Add --skip to\n"
    "leave such keys unchanged.\n"
    "\n"
    "From a running etcd or Consul, the import copies a consistent snapshot. You can interrupt\n"
    "and repeat it. See docs/guides/migrate.md.\n"
    "\n"
    "  tierkv import --from-etcd http://10.0.0.1:2379,http://10.0.0.2:2379 --follow\n"
    "  tierkv import --from-consul http://127.0.0.1:8500 --prefix app/\n"
    "\n"
    "Stop --follow with Ctrl-C before clients write to this cluster, or the import may\n"
    "overwrite their values. Once stopped, the import copies the remaining changes, and fails\n"
    "if copied keys still change in etcd. Exit code 0 means that everything is copied, except\n"
    "the keys listed as skipped.\n"
    "\n"
    "If etcd's clients switch over without a restart, use --follow --revisions keep. Without\n"
    "--no-raise, the import needs the admin right. Leases keep their id and TTL. The import\n"
    "renews them until it ends. After that, their owners must renew them.\n"
    "\n"
    "Certificates and tokens come from ETCDCTL_CACERT, ETCDCTL_CERT, ETCDCTL_KEY,\n"
    "CONSUL_CACERT, CONSUL_CLIENT_CERT, CONSUL_CLIENT_KEY, CONSUL_HTTP_TOKEN and\n"
    "CONSUL_HTTP_TOKEN_FILE.\n";

static const char export_details[] =
    "The output can be given to import and diff. --to-etcd migrates back to etcd, with the\n"
    "same credentials as import --from-etcd. You can interrupt and repeat it.\n"
    "\n"
    "  tierkv export --to-etcd http://10.0.0.1:2379 --follow\n"
    "\n"
    "Leases keep their ids, and lock waiters keep their order. Without --delete, the export\n"
    "deletes a key in etcd only if this cluster once held it with the same value. At the end,\n"
    "the export raises etcd's revision above this cluster's, and compacts etcd. Watchers then\n"
    "get an error instead of silently missing changes.\n";

static const char diff_details[] =
    "Compares the cluster's keys with a file or directory, read as by import. Lines with - are\n"
    "in the file, and lines with + in the cluster. Without --into, keys that a config file\n"
    "lacks are not reported. With --revision, it compares a prefix with its earlier state. The\n"
    "exit code is 1 if something differs.\n"
    "\n"
    "With two prefixes, it compares the names and values below them, now or at --revision.\n"
    "Lines with - belong to the first, and lines with + to the second. You must be allowed to\n"
    "read all their keys. The exit code is 2 if a prefix has no keys.\n"
    "\n"
    "  tierkv diff staging/shop/ prod/shop/\n";

static const char backup_details[] =
    "The file has all keys at one revision, with every write that was acknowledged before the\n"
    "command, and none that began after it. A backup with --revision has no earlier versions.\n"
    "Restore a backup with tierkvd --restore FILE.\n"
    "\n"
    "The command writes FILE.partial, and renames it when it is complete. If FILE is -, it\n"
    "writes to standard output. It overwrites an existing file only if that is a backup of the\n"
    "same cluster. It refuses if the existing backup has a later revision, or has values or\n"
    "history that the new one lacks.\n"
    "\n"
    "For scheduled backups, name a folder with a trailing slash. Each run creates a file named\n"
    "by the time in UTC: tierkv-20260102T030405.678Z.backup. --keep removes only this\n"
    "cluster's backups with such names. It never removes a backup that has a later revision,\n"
    "more intact values or more history than each kept one.\n"
    "\n"
    "  tierkv backup /var/backups/tierkv/ --keep 7\n";

static const char certificates_details[] =
    "  certificates init      Make a CA: ca.pem, and the secret ca.key.\n"
    "  certificates node NAME [HOST]...\n"
    "                         Make NAME.pem and NAME.key for the node with this --node-id.\n"
    "                         HOST is each DNS name or IP address by which clients and\n"
    "                         other nodes reach it. NAME and loopback are always included.\n"
    "  certificates client NAME\n"
    "                         Make NAME.pem and NAME.key for the user NAME. A certificate\n"
    "                         for root has all rights until you add an administrator.\n"
    "  certificates revoke NAME|FILE.pem\n"
    "                         Add all certificates of NAME, or only the one in the file, to\n"
    "                         the revocation list (CRL) in ca.pem. Copy ca.pem to each\n"
    "                         node, which then refuses these certificates, even on open "
    "connections.\n"
    "\n"
    "This command needs no server. --renew moves the old certificate to replaced/NAME/, but\n"
    "does not revoke it. If a key has leaked, first revoke NAME, and then use --renew.\n";

static const char user_details[] =
    "  user add NAME          Add a user. By default, prompts for the password.\n"
    "  user set NAME          Add a user, or change the given options.\n"
    "  user list              Print all users.\n"
    "  user show NAME         Print one user, with the ids of its tokens.\n"
    "  user remove NAME       Remove a user.\n"
    "  user password [NAME]   Set a new password; without NAME your own.\n"
    "  user grant NAME ROLE   Give the user one more role.\n"
    "  user revoke NAME ROLE  Remove that role.\n"
    "  user token NAME        Make a token, and print it. It is never shown again.\n"
    "  user remove-token NAME ID\n"
    "                         Revoke a token.\n"
    "\n"
    "Adding the first administrator turns RBAC on:\n"
    "\n"
    "  tierkv user add ann --role root\n"
    "\n"
    "Roles that you give to the user anonymous apply to every client.\n";

static const char role_details[] =
    "  role add NAME [RIGHTS] Add a role.\n"
    "  role list              Print all roles with their rights.\n"
    "  role show NAME         Print one role.\n"
    "  role remove NAME       Remove a role. Its users lose it.\n"
    "  role grant NAME RIGHTS Add cluster rights, or replace the rights on a range of keys.\n"
    "  role revoke NAME [RIGHTS]\n"
    "                         Remove cluster rights, or all rights on a range of keys.\n"
    "  role trust NAME --issuer ISSUER --claim NAME=VALUE...\n"
    "                         Give the role to each ID token that has all these claims. One claim\n"
    "                         must be unique to your organization, such as sub. If such a\n"
    "                         claim is refused as unknown, add --force.\n"
    "  role distrust NAME --issuer ISSUER [--claim NAME=VALUE]...\n"
    "                         Undo role trust; without --claim, for all claims. This signs out\n"
    "                         the issuer's users who have the role.\n"
    "\n"
    "RIGHTS are comma-separated. read, write, watch and lock apply to the keys or services\n"
    "that the options select. monitor, join and admin are cluster rights. The role root has\n"
    "all rights. The rights schema and read together allow setting formats and schemas under a\n"
    "prefix.\n"
    "\n"
    "  tierkv role grant app read,write,watch --prefix app/\n"
    "  tierkv role revoke app --prefix app/\n"
    "  tierkv role add prometheus monitor\n" PREFIX_DETAILS;

static const char issuer_details[] =
    "  issuer set NAME        Add an issuer, or change the given options.\n"
    "  issuer list            Print all issuers, with the roles that trust them.\n"
    "  issuer remove NAME     Remove an issuer. No role trusts it any more.\n"
    "\n"
    "An issuer needs --url, and --audience or --client-id. Changing or removing an issuer\n"
    "signs out its users. An ID token gets its roles from tierkv role trust:\n"
    "\n"
    "  tierkv issuer set ci --url https://ci.example --audience tierkv\n"
    "  tierkv role trust shop-ci --issuer ci --claim sub=repo:acme/shop:ref:refs/heads/main\n"
    "  tierkv --id-token-file job.jwt import web.yaml --into shop/\n";

static const char rule_details[] =
    "  rule set PREFIX        Add a rule, or change the given options.\n"
    "  rule list              Print all rules, with the use of their quotas.\n"
    "  rule get NAME          Print one rule, with its schema.\n"
    "  rule remove NAME       Remove a rule.\n"
    "\n"
    "A write must pass every rule that matches its key. Changing a rule needs the admin right.\n"
    "The schema right on a prefix is enough to set formats and schemas there, if the rule's\n"
    "name begins with that prefix.\n"
    "\n"
    "'shop/*.json' is short for shop/ --suffix .json. There are no other wildcards. get and\n"
    "remove also find a rule by its PREFIX and --suffix. To clear --format, --schema or a\n"
    "limit, give the value none. To clear --suffix, give ''.\n"
    "\n"
    "If stored keys violate the new rule, set reports them, changes nothing, and exits with 1.\n"
    "\n"
    "  tierkv rule set shop/ --bytes 1GiB --keys 100000 --write-bytes-per-second 1MiB\n"
    "  tierkv rule set shop/ --suffix .json --format json --schema shop.schema.json\n"
    "  tierkv rule set shop/secrets/ --secret\n"
    "  tierkv rule set shop/ --keys none\n";

static const char check_details[] =
    "The server checks rights, limits and rules, and writes nothing. If FILE is -, the value\n"
    "is standard input. The exit code is 4 if the value is refused.\n";

static const char auth_details[] =
    "Adding the first administrator enables RBAC. Disabling it keeps all users and roles.\n";

static const char login_details[] =
    "The token replaces the password until it expires (server setting login-ttl):\n"
    "\n"
    "  TIERKV_TOKEN=$(tierkv login ann) && export TIERKV_TOKEN\n"
    "\n"
    "To sign in with an ID token, give --id-token-file instead of NAME.\n";

static const char logout_details[] =
    "Revokes the token in --token-file or TIERKV_TOKEN, and all other tokens of the same\n"
    "sign-in. The user's other sign-ins stay valid.\n";

#define VERB(verb, usage, least, most, function, ...)                                              \
    {                                                                                              \
        .name = verb, .arguments = usage, .n_least = least, .n_most = most, .run = function,       \
        .help = __VA_ARGS__                                                                        \
    }

const struct cli_verb cli_verbs[] = {
    VERB("get", "KEY", 1, 1, cli_run_get, "Print the value of a key.", .heading = "Keys"),
    VERB("put", "KEY [VALUE]", 1, 2, cli_run_put,
         "Set a key. Without VALUE, or with -, read stdin."),
    VERB("del", "KEY", 1, 1, cli_run_delete, "Delete a key. An absent key is no error.",
         .details = del_details),
    VERB("list", "[PREFIX]", 0, 1, cli_run_list, "Print all keys that begin with PREFIX.",
         .details = list_details),
    VERB("watch", "KEY", 0, 1, cli_run_watch, "Print changes of a key as they happen.",
         .details = watch_details),
    VERB("edit", "KEY", 1, 1, cli_run_edit, "Change a value in your editor.",
         .details = edit_details),
    VERB("patch", "KEY [JSON]", 1, 2, cli_run_patch, "Change a part of a JSON value.",
         .details = patch_details),
    VERB("check", "KEY FILE", 2, 2, cli_run_check,
         "Check whether put would accept a file as a value.", .details = check_details),
    VERB("txn", "[FILE]", 0, 1, cli_run_txn, "Read or change several keys if conditions hold.",
         .details = txn_details),
    VERB("lock", "KEY [COMMAND]...", 1, INT_MAX, cli_run_lock,
         "Run a command while nobody else holds the lock.", .details = lock_details,
         .has_command = true),
    VERB("lease", "ACTION ID|TIME", 2, 2, cli_run_lease,
         "Manage leases, whose keys expire together.", .details = lease_details,
         .actions = "grant renew get end"),

    VERB("status", "", 0, 0, cli_run_status, "Print the status of the first node that answers.",
         .heading = "Cluster"),
    VERB("health", "", 0, 0, cli_run_health, "Say whether writes are safe, and what to repair.",
         .details = health_details),
    VERB("members", "[CHANGE]", 0, 6, cli_run_members,
         "List the members of the cluster, or change them.", .details = members_details,
         .actions = "add remove replace transfer promote demote"),
    VERB("backup", "FILE|FOLDER/", 1, 1, cli_run_backup,
         "Store the whole state of the cluster in a file.", .details = backup_details),
    VERB("tiers", "[PREFIX]", 0, 1, cli_run_tiers, "Print the size and the read rate of each tier.",
         .details = tiers_details),
    VERB("top", "", 0, 0, cli_run_top, "Print the busiest prefixes or keys.",
         .details = top_details),
    VERB("defragment", "", 0, 0, cli_run_defragment, "Release unused disk space.",
         .details = defragment_details),

    VERB("import", "[FILE|DIR]", 0, 1, cli_run_import, "Copy keys from files, etcd or Consul.",
         .details = import_details, .heading = "Configuration files"),
    VERB("export", "[PREFIX]", 0, 1, cli_run_export,
         "Print keys, write them to files, or copy them into etcd.", .details = export_details),
    VERB("diff", "[FILE|PREFIX...]", 0, 2, cli_run_diff,
         "Compare keys with a file, a revision or a prefix.", .details = diff_details),
    VERB("sync", "PREFIX DIR", 2, 2, cli_run_sync,
         "Write keys to a directory, one file for each key.", .details = sync_details),
    VERB("render", "PREFIX...", 1, INT_MAX, cli_run_render,
         "Write keys to a config file, or fill a template.", .details = render_details),
    VERB("exec", "PREFIX... -- CMD", 1, INT_MAX, cli_run_exec,
         "Run a command with keys as environment variables.", .details = exec_details),
    VERB("rollout", "ACTION PREFIX", 2, 2, cli_run_rollout,
         "Show, promote or abort a staged change.", .details = rollout_details,
         .actions = "status promote abort"),

    VERB("history", "KEY", 1, 1, cli_run_history,
         "Print the changes of a key or prefix, newest first.", .details = history_details,
         .heading = "History and undo"),
    VERB("revert", "[REVISION]", 0, 1, cli_run_revert,
         "Undo selected changes, and keep all others.", .details = revert_details),
    VERB("rollback", "KEY REVISION", 2, 2, cli_run_rollback, "Restore an earlier value of a key.",
         .details = rollback_details),
    VERB("erase", "KEY", 1, 1, cli_run_erase, "Permanently erase the earlier versions of a key.",
         .details = erase_details),

    VERB("login", "[NAME]", 0, 1, cli_run_login,
         "Print a session token for a password or ID token.", .details = login_details,
         .is_local = true, .heading = "Security and rules"),
    VERB("logout", "", 0, 0, cli_run_logout, "Revoke a session token on all nodes.",
         .details = logout_details),
    VERB("whoami", "", 0, 0, cli_run_whoami, "Print your user name and roles."),
    VERB("user", "ACTION", 1, 3, cli_run_user, "Manage users, their passwords and tokens.",
         .details = user_details,
         .actions = "add set list show remove password grant revoke token remove-token"),
    VERB("role", "ACTION", 1, 3, cli_run_role, "Manage roles and their rights.",
         .details = role_details, .actions = "add list show remove grant revoke trust distrust"),
    VERB("auth", "[enable|disable]", 0, 1, cli_run_auth, "Show, enable or disable RBAC.",
         .details = auth_details, .actions = "enable disable"),
    VERB("issuer", "ACTION", 1, 2, cli_run_issuer, "Manage the providers of ID tokens (OIDC).",
         .details = issuer_details, .actions = "set list remove"),
    VERB("certificates", "ACTION", 1, INT_MAX, cli_run_certificates,
         "Make a CA, and certificates for TLS.", .details = certificates_details, .is_local = true,
         .actions = "init node client revoke"),
    VERB("rule", "ACTION", 1, 2, cli_run_rule, "Manage formats, quotas and secrets by prefix.",
         .details = rule_details, .actions = "set list get remove"),

    {.name = "complete",
     .arguments = "",
     .n_least = 3,
     .n_most = INT_MAX,
     .run = cli_run_complete,
     .is_local = true,
     .has_command = true},
    {.name = NULL},
};

const struct cli_verb *cli_verb_find(const char *name)
{
    for (const struct cli_verb *verb = cli_verbs; verb->name != NULL; verb++) {
        if (strcmp(verb->name, name) == 0) {
            return verb;
        }
    }
    return NULL;
}
