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
    "  members replace NAME   Readmit a node that has lost its data. Start it first,\n"
    "                         with --join, its old addresses, and empty data-dir and cold-dir.\n"
    "  members replace OLD NAME HTTP RAFT [INCARNATION]\n"
    "                         Add the new node, then remove the old one. The names may be\n"
    "                         equal. INCARNATION identifies the node's data directory.\n"
    "                         Without it, the node is asked.\n"
    "  members transfer [NAME]\n"
    "                         Make another member the leader.\n"
    "  members promote NAME   Give an observer a vote.\n"
    "  members demote NAME    Make a member an observer, which has no vote.\n"
    "\n"
    "HTTP and RAFT are the node's HOST:PORT for clients and for other nodes.\n"
    "replace returns when the node has the data. It times out only if the copy makes no progress.\n"
    "A member without a vote rejoins by itself. Without --force, replace NAME only waits for it.\n";

static const char health_details[] =
    "Asks all members at once, and gives each half of --timeout. A voter counts as working only\n"
    "if it answers and has this cluster's data. Needs the right monitor; works without a leader.\n"
    "\n"
    "Each finding comes with advice:\n"
    "  members                dead, empty, cut off, of another cluster, or over 1000 entries "
    "behind\n"
    "  disks                  under 10 % free, full, hanging or failing\n"
    "  damage                 values under repair or lost, with the keys that you may read\n"
    "  memory                 over 90 % used, or the hot tier had to shrink\n"
    "  tiers                  an index over three quarters of warm-bytes\n"
    "  certificates           under 14 days left, also for CAs\n"
    "  versions               not the same on all members\n"
    "  clocks                 over 1 s away from those of most members\n"
    "  state hashes           different on members at the same log index\n"
    "  two clusters           a split, as after a recovery while old members still run\n"
    "\n"
    "Exit codes, and \"status\" of -o json:\n"
    "  0  healthy: there is no finding\n"
    "  1  warning: there are findings, but writes are safe\n"
    "  3  critical: no leader, no working quorum, differing state hashes, or two clusters\n"
    "\n"
    "If no endpoint returns the list of members, the status is unknown. The exit code is then 3,\n"
    "or 4 if you lack the right, or 6 if TLS fails.\n"
    "\n"
    "Use --spare 1 before each step of a rolling restart. It waits up to --timeout, and exits\n"
    "with 1 if stopping N voters would cost the quorum. Other findings do not count.\n"
    "It blocks a restart only if waiting can help. So it exits with 0 if the quorum is already\n"
    "lost, or if all voters work and the cluster is too small to spare N.\n";

static const char tiers_details[] =
    "Prints one node's tiers: hot is memory, warm the SSD, cold the hard disk. Reads and their\n"
    "mean times cover the last minute. Below the table are the node's cost, and the cheapest\n"
    "settings with the same read time. The last line says which would speed up reads more: more\n"
    "memory or a larger SSD. Needs the right monitor.\n"
    "\n"
    "With PREFIX it counts the matching keys and their uncompressed bytes, each key in its\n"
    "fastest tier. That needs the right read on PREFIX, and moves no data.\n";

static const char top_details[] =
    "Prints reads, reads of absent keys and writes per second, estimated from a sample of the\n"
    "last minute on all nodes. Each table has the ten busiest names at each folder depth;\n"
    "--json has more. It reports members that do not answer, since their reads are missing.\n"
    "Needs the right monitor, and shows only names that you may read.\n";

static const char defragment_details[] =
    "The node rewrites its files on both disks, and keeps serving. It also does this\n"
    "automatically after large deletes. Needs the right admin; works without a leader.\n"
    "\n"
    "The command waits for as long as the node responds. If you interrupt it, that node still\n"
    "finishes. With --cluster, it continues after a member fails, and exits with the code of\n"
    "the first failure.\n";

static const char patch_details[] =
    "JSON is a merge patch (RFC 7396): {\"db\":{\"port\":5433,\"old\":null}} sets one field and\n"
    "removes another. The rest of the value keeps its formatting.\n"
    "Without JSON, or with -, it reads stdin.\n";

static const char edit_details[] =
    "Runs $VISUAL, $EDITOR or vi, prints the diff, and writes unless the key has changed\n"
    "meanwhile. The editor must block until you finish, as code --wait does. An absent key is\n"
    "created. JSON must stay valid, and a one-line value gets no trailing newline. The key\n"
    "keeps its flags, lease and expiry. After a failure, tierkv prints the name of a file with\n"
    "your text.\n";

#define PREFIX_DETAILS                                                                             \
    "\n"                                                                                           \
    "A prefix that ends with a letter or a digit needs --force, because shop also matches\n"       \
    "shopping/. End it with the separator of your keys, as in 'shop/' or 'shop.'.\n"

static const char del_details[] =
    "--prefix deletes up to 65,536 keys, or 16 MiB of key names, atomically. It deletes\n"
    "more in steps, and says so on standard error. Other clients may then see a partial\n"
    "delete, and keys that they write meanwhile may stay. If the command fails, repeat it.\n"
    "With -o json the output has \"deleted\" and \"atomic\".\n" PREFIX_DETAILS;

static const char erase_details[] =
    "Erases all replaced and deleted versions on all members. The current value stays: to\n"
    "remove a leaked secret, first delete or overwrite the key. From then on no API returns the\n"
    "versions, and the members remove their bytes in the background. Earlier backups keep them.\n"
    "Needs the right admin, and for --wait also monitor. Exits with 1 if neither the store nor\n"
    "its history has the key.\n" PREFIX_DETAILS;

static const char list_details[] =
    "Without PREFIX it lists all keys. With -o json it prints the same as export.\n";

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
    "This keeps the file if the key is deleted, and replaces it in one step with the same mode.\n"
    "Always quote \"$TIERKV_KEY\". A key with a zero byte is in $TIERKV_KEY_BASE64 instead.\n";

#define DELIVERY_DETAILS                                                                           \
    "\n"                                                                                           \
    "After an empty prefix, an invalid key or a failed check, the old state stays and the exit\n"  \
    "code is 1. With --follow, no such error or outage ends it after its first delivery.\n"

static const char sync_details[] =
    "DIR becomes a symbolic link, which tierkv switches to a new directory for each revision. A\n"
    "reader that enters DIR once sees one revision. With --follow, SIGHUP restores the files.\n"
    "\n"
    "In a container, mount the directory above DIR: a mount of DIR itself misses each switch,\n"
    "and loses its files. The application must read only DIR, because the directory above also\n"
    "holds other revisions. File watchers miss a switch, so notify the application with\n"
    "--reload.\n" DELIVERY_DETAILS;

static const char render_details[] =
    "Replaces the file of --to atomically if the result differs. In a template, {{key}} is a\n"
    "name below PREFIX. Later prefixes override earlier ones. The format env names variables as\n"
    "exec does. With --follow, SIGHUP reads the template again, and restores the file.\n"
    "In a container, mount the directory: a mount of the file itself misses each "
    "change.\n" DELIVERY_DETAILS;

static const char exec_details[] =
    "The key db/host below PREFIX becomes DB_HOST. Later prefixes override earlier ones. tierkv\n"
    "forwards signals to the command, and exits with its code. --check also gets the new\n"
    "variables. Under systemd, set KillMode=mixed, or the command gets each stop signal "
    "twice.\n" DELIVERY_DETAILS;

static const char rollout_details[] =
    "import and put start a rollout with --rollout or --hosts. Hosts take part if their sync, "
    "render\n"
    "or exec has --follow --rollout. The real keys change only at the promotion.\n"
    "\n"
    "  status    Print the step, and the hosts that have the change or have failed with it.\n"
    "  promote   Write the real keys now, in one revision.\n"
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
    "Without COMMAND it holds the lock until you end tierkv. Waiters get the lock in their\n"
    "order of arrival, also across failovers and outages.\n"
    "\n"
    "If tierkv is killed or cannot renew the lock, or a signal ends COMMAND, all processes of\n"
    "COMMAND get SIGTERM. They get SIGKILL before another client gets the lock.\n"
    "$TIERKV_LOCK_TOKEN is a fencing token: it grows with each holder, so that other systems\n"
    "can refuse older holders. Under systemd, set KillMode=mixed, or the command gets each stop\n"
    "signal twice.\n"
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
    "With --prefix, each revision lists its changed keys that you may read, without values.\n"
    "Standard error says how to get older revisions, or where the history ends. The exit code\n"
    "is 1 if the history has no change of the prefix.\n"
    "\n"
    "--count sorts the authors by their number of changed keys. A + marks a count as a lower\n"
    "bound.\n"
    "\n"
    "  tierkv history --prefix shop/ --since 2h --count\n";

static const char revert_details[] =
    "Takes back one REVISION, or the changes of --prefix after --since. It restores only keys\n"
    "that still have a value from these changes. It lists the other keys, and then exits with\n"
    "1.\n"
    "\n"
    "  tierkv revert 41\n"
    "  tierkv revert --prefix tenants/ --since 2h --author nightly-job --dry-run\n" PREFIX_DETAILS;

static const char rollback_details[] =
    "REVISION may also be a time (RFC 3339) or an age (10m). With --prefix, all keys that begin\n"
    "with KEY return to that state. To keep the changes of others, use tierkv revert. If some\n"
    "keys cannot be restored, it lists them and exits with 1.\n" PREFIX_DETAILS;

static const char import_details[] =
    "FILE is .env, .properties, JSON or YAML; - reads standard input. Nested names are joined\n"
    "by /. In a directory, each file is one value; a mounted ConfigMap or Secret needs no\n"
    "option. The import writes all differences in one transaction. Other keys stay, unless you\n"
    "add --delete.\n"
    "\n"
    "  tierkv import config/ --into shop/ --delete --dry-run\n"
    "\n"
    "Without --force, the import stops if:\n"
    "- --delete covers all keys (--into ''), or its prefix ends within a name, such as shop.\n"
    "- --delete is given a list from the HTTP API that may be only the last page.\n"
    "- etcd or Consul shows no key at all, and keys of the cluster would be deleted.\n"
    "- A rule's schema cannot be checked for the whole file. Each field is still checked.\n"
    "\n"
    "FILE may also be a dump from tierkv export, consul kv export or etcdctl get -w json. Its\n"
    "revisions are not restored, and its keys with a lease or lock are skipped and listed. For\n"
    "a dump from tierkv export, --into replaces the prefix. Without options, all keys of that\n"
    "dump are written, in steps.\n"
    "\n"
    "The import deletes no key with a lease, a lock or a TTL, and stops if it would replace\n"
    "one. Add --skip to leave such keys, or --include-transient to change them.\n"
    "\n"
    "From a running etcd or Consul it copies a consistent snapshot, and with --follow each\n"
    "later change. You can interrupt and repeat it at any time. docs/guides/migrate.md has the\n"
    "steps.\n"
    "\n"
    "  tierkv import --from-etcd http://10.0.0.1:2379,http://10.0.0.2:2379 --follow\n"
    "  tierkv import --from-consul http://127.0.0.1:8500 --prefix app/\n"
    "\n"
    "End --follow before clients write to the cluster. The import then copies the remaining\n"
    "changes, and fails if copied keys still change in etcd. Exit code 0 means that it has\n"
    "copied everything except the keys that it lists as skipped.\n"
    "\n"
    "If a client has overwritten a copied key, the import skips it. It replaces the client's\n"
    "value if the source changes that key later, if the source is Consul, or with --overwrite.\n"
    "\n"
    "If etcd's clients keep running, use --follow --revisions keep. With --revisions raise,\n"
    "their watches end with a compaction error. Both need the right admin. Leases keep their id\n"
    "and TTL, and the import renews them while it follows. Afterwards their owners must renew\n"
    "them in this cluster.\n"
    "\n"
    "Certificates and tokens come from ETCDCTL_CACERT, ETCDCTL_CERT, ETCDCTL_KEY,\n"
    "CONSUL_CACERT, CONSUL_CLIENT_CERT, CONSUL_CLIENT_KEY, CONSUL_HTTP_TOKEN and\n"
    "CONSUL_HTTP_TOKEN_FILE.\n";

static const char export_details[] =
    "import and diff read the output. --to-etcd reverses import --from-etcd, and takes the same\n"
    "credentials. You can interrupt and repeat it at any time.\n"
    "\n"
    "  tierkv export --to-etcd http://10.0.0.1:2379 --follow\n"
    "\n"
    "Leases keep their ids, and lock waiters their order. Without --delete, it deletes a key in\n"
    "etcd only if the cluster's history has that value. Finally it raises etcd's revision above\n"
    "the cluster's, and compacts etcd, so that watchers get an error instead of missing\n"
    "changes. The last line says what was not copied, and what you must still do.\n";

static const char diff_details[] =
    "Compares the keys with any file or directory that import takes. Lines with - are in the\n"
    "file, and lines with + in the cluster. For a config file without --into, it ignores keys\n"
    "that the file lacks. With --revision, it compares a prefix with its earlier state. The\n"
    "exit code is 1 if something differs.\n"
    "\n"
    "With two prefixes, it compares the names and values below them, now or at --revision.\n"
    "Lines with - belong to the first, and lines with + to the second. You need the right read\n"
    "on all of both. The exit code is 2 if either is empty.\n"
    "\n"
    "  tierkv diff staging/shop/ prod/shop/\n";

static const char backup_details[] =
    "The file has all keys at one revision, with every write that was acknowledged before the\n"
    "command, and none that began after it. It has their earlier versions too, except with\n"
    "--revision. A later erase does not remove them from it. Restore it with tierkvd --restore\n"
    "FILE.\n"
    "\n"
    "The command writes FILE.partial, and renames it when it is complete; - writes to standard\n"
    "output. It overwrites only a backup of the same cluster, and never a better one. A backup\n"
    "is better if it has a later state, or values or a history that the other lacks.\n"
    "\n"
    "For scheduled backups, name a folder with a trailing slash. Each run creates a file named\n"
    "by the time in UTC: tierkv-20260102T030405.678Z.backup. --keep removes only this cluster's\n"
    "backups with such names. It spares a backup that is better than all the kept ones.\n"
    "\n"
    "  tierkv backup /var/backups/tierkv/ --keep 7\n";

static const char certificates_details[] =
    "  certificates init      Make a CA: ca.pem, and the secret ca.key.\n"
    "  certificates node NAME [HOST]...\n"
    "                         Make NAME.pem and NAME.key for the node with this --node-id.\n"
    "                         HOST is each DNS name or IP address by which clients and\n"
    "                         other nodes reach it. NAME and loopback are always included.\n"
    "  certificates client NAME\n"
    "                         Make NAME.pem and NAME.key for the user NAME. The client\n"
    "                         root has all rights until the cluster has an administrator.\n"
    "  certificates revoke NAME|FILE.pem\n"
    "                         Add all certificates of NAME, or only the one in the file, to\n"
    "                         the revocation list (CRL) in ca.pem. Once a node has that file,\n"
    "                         it refuses them and closes their connections.\n"
    "\n"
    "This command needs no server. --renew moves the old certificate to replaced/NAME/, and it\n"
    "stays valid until it expires. If a key is lost, first revoke NAME, and then use --renew.\n";

static const char user_details[] =
    "  user add NAME          Add a user. Asks for its password, unless an option says otherwise.\n"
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
    "Every client has the roles of the user anonymous.\n";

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
    "                         must identify you, as sub does. If tierkv does not know that\n"
    "                         claim, confirm it with --force.\n"
    "  role distrust NAME --issuer ISSUER [--claim NAME=VALUE]...\n"
    "                         Remove that trust, or all trusts in the issuer. This signs out\n"
    "                         the issuer's users who have the role.\n"
    "\n"
    "RIGHTS are comma-separated. read, write, watch and lock apply to the ranges that the options\n"
    "name. monitor, join and admin are cluster rights. The role root has all rights.\n"
    "schema, together with read, lets a role set the formats and schemas of a --prefix.\n"
    "\n"
    "  tierkv role grant app read,write,watch --prefix app/\n"
    "  tierkv role revoke app --prefix app/\n"
    "  tierkv role add prometheus monitor\n" PREFIX_DETAILS;

static const char issuer_details[] =
    "  issuer set NAME        Add an issuer, or change the given options.\n"
    "  issuer list            Print all issuers, with the roles that trust them.\n"
    "  issuer remove NAME     Remove an issuer and its trusts.\n"
    "\n"
    "An issuer needs --url, and --audience or --client-id. set and remove sign out its users.\n"
    "An ID token gets its roles from tierkv role trust:\n"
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
    "A write must pass every rule that matches its key. Changing a rule needs the right admin.\n"
    "A team with the right schema on a prefix may set formats and schemas there, in rules whose\n"
    "names begin with that prefix.\n"
    "'shop/*.json' is short for shop/ --suffix .json. There are no other wildcards.\n"
    "get and remove also take a PREFIX, --suffix and --name, as set does.\n"
    "The word none clears --format, --schema or a limit, and '' clears --suffix.\n"
    "\n"
    "If stored values break the new format or exceed the quota, set reports them and exits\n"
    "with 1. It sets such a rule only with --force.\n"
    "\n"
    "  tierkv rule set shop/ --bytes 1GiB --keys 100000 --write-bytes-per-second 1MiB\n"
    "  tierkv rule set shop/ --suffix .json --format json --schema shop.schema.json\n"
    "  tierkv rule set shop/secrets/ --secret\n"
    "  tierkv rule set shop/ --keys none\n";

static const char check_details[] =
    "A dry run of put: the server checks rights, limits and rules, and writes nothing. - reads\n"
    "standard input. The exit code is 4 if the value is refused.\n";

static const char auth_details[] =
    "Adding the first administrator enables the checks. disable keeps all users and roles.\n";

static const char login_details[] =
    "The token expires after the servers' login-ttl. Until then commands need no password:\n"
    "\n"
    "  TIERKV_TOKEN=$(tierkv login ann) && export TIERKV_TOKEN\n"
    "\n"
    "With --id-token-file in place of NAME, it prints a session token for other clients.\n";

static const char logout_details[] =
    "Revokes the token of --token-file or TIERKV_TOKEN, and all tokens that were renewed from\n"
    "the same sign-in. The user's other sign-ins stay valid.\n";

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
    VERB("check", "KEY FILE", 2, 2, cli_run_check, "Check a file as the value of a key.",
         .details = check_details),
    VERB("txn", "[FILE]", 0, 1, cli_run_txn, "Read or change several keys if conditions hold.",
         .details = txn_details),
    VERB("lock", "KEY [COMMAND]...", 1, INT_MAX, cli_run_lock,
         "Run a command while nobody else holds the lock.", .details = lock_details,
         .has_command = true),
    VERB("lease", "ACTION ID|TIME", 2, 2, cli_run_lease,
         "Manage leases, whose keys expire together.", .details = lease_details,
         .actions = "grant renew get end"),

    VERB("status", "", 0, 0, cli_run_status, "Print the state of the first node that answers.",
         .heading = "Cluster"),
    VERB("health", "", 0, 0, cli_run_health, "Say whether writes are safe, and what to repair.",
         .details = health_details),
    VERB("members", "[CHANGE]", 0, 6, cli_run_members,
         "List the members of the cluster, or change them.", .details = members_details,
         .actions = "add remove replace transfer promote demote"),
    VERB("backup", "FILE|FOLDER/", 1, 1, cli_run_backup,
         "Store the whole state of the cluster in a file.", .details = backup_details),
    VERB("tiers", "[PREFIX]", 0, 1, cli_run_tiers, "Print the data and the reads of each tier.",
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
         "Take back chosen changes, and leave all others.", .details = revert_details),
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
    VERB("auth", "[enable|disable]", 0, 1, cli_run_auth, "Print or set whether rights are checked.",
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
