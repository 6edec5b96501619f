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
    "  members replace NAME   A node that lost its data takes its place again. Start it first,\n"
    "                         with --join, its old addresses, and empty data-dir and cold-dir.\n"
    "  members replace OLD NAME HTTP RAFT [INCARNATION]\n"
    "                         Add the new node, then remove the old one. The names may be\n"
    "                         equal. Without INCARNATION the new node is asked for it.\n"
    "  members transfer [NAME]\n"
    "                         Make another member the leader.\n"
    "  members promote NAME   Give an observer a vote.\n"
    "  members demote NAME    Make a member an observer, which has no vote.\n"
    "\n"
    "HTTP and RAFT are the node's HOST:PORT for clients and for other nodes.\n"
    "replace returns when the node has the data. --timeout limits only a standstill. An\n"
    "observer or spare joins again by itself, so replace NAME only waits for it, unless --force.\n";

static const char health_details[] =
    "Asks all members at once, each within half of --timeout. Needs the right monitor, and no\n"
    "leader. A voter counts as working only if it answers here, with the data of this cluster.\n"
    "\n"
    "Each finding comes with advice:\n"
    "  members                dead, empty, foreign, cut off, or over 1000 log entries behind\n"
    "  disks                  under 10 % free, full, hanging or failing\n"
    "  damage                 under repair, or lost: it names the keys that you may read\n"
    "  memory                 short, so that the hot tier has shrunk or over 90 % is used\n"
    "  tiers                  an index over three quarters of warm-bytes\n"
    "  certificates           under 14 days left, also for CAs\n"
    "  versions               not the same on all members\n"
    "  clocks                 over 1 s away from those of most members\n"
    "  state hashes           different on members at the same log index\n"
    "  two clusters           split from one, as after a recovery while old members run\n"
    "\n"
    "Exit codes, and \"status\" of -o json:\n"
    "  0  healthy: there is no finding\n"
    "  1  warning: there are findings, but writes are safe\n"
    "  3  critical: no leader, no working quorum, differing state hashes, or two clusters\n"
    "\n"
    "If no endpoint names the members, the status is unknown. The exit code is then 3, or 4 if\n"
    "you lack the right, or 6 if TLS fails.\n"
    "\n"
    "Use --spare 1 before a rolling restart. It waits up to --timeout for the voters, and exits\n"
    "with 1 if stopping N of them would cost the quorum. Other findings do not count. It exits\n"
    "with 0 if there is no quorum to lose, or if no repair is possible because all voters work.\n";

static const char tiers_details[] =
    "Each node places its data by itself: hot is memory, warm the SSD, cold the hard disk. Reads\n"
    "are those of the last minute, with their measured mean time. Needs the right monitor.\n"
    "Below the table are the node's cost, and the cheapest settings that keep its read time.\n"
    "The last line says whether more memory or a larger SSD would shorten the reads more.\n"
    "\n"
    "With PREFIX it counts the keys that begin with it, each in its fastest tier, and their bytes\n"
    "before compression. That needs the right read on PREFIX, and moves no data.\n";

static const char top_details[] =
    "Prints reads, reads of absent keys, and writes a second. They are those of the last minute\n"
    "on all nodes, estimated from a sample. Each table has the ten busiest names of each depth,\n"
    "and --json has more. A member that does not answer is named, and its reads are missing.\n"
    "Needs the right monitor, and shows only names that you may read.\n";

static const char defragment_details[] =
    "The node rewrites the files of its SSD and its hard disk, and serves meanwhile. It also does\n"
    "that by itself after large deletes. Needs the right admin, and no leader.\n"
    "\n"
    "Without --cluster or --node it takes the first endpoint that answers. The command waits for\n"
    "as long as the node responds. If you end it, that node still finishes its work.\n"
    "\n"
    "If a member fails, the others still get their turn. The exit code is that of the first "
    "failure.\n";

static const char patch_details[] =
    "JSON is a merge patch (RFC 7396): {\"db\":{\"port\":5433,\"old\":null}} sets one member and\n"
    "removes another. All other bytes stay. Without JSON, or with -, it reads stdin.\n";

static const char edit_details[] =
    "Runs $VISUAL, $EDITOR or vi, prints the diff, and writes unless the key has changed\n"
    "meanwhile. The editor must wait, as code --wait does. An absent key is created. JSON must\n"
    "stay JSON, and a value of one line gets no newline. Flags, lease and expiry stay.\n"
    "After a failure your text stays in a file, whose name is printed.\n";

#define PREFIX_DETAILS                                                                             \
    "\n"                                                                                           \
    "A prefix that ends with a letter or a digit needs --force, because shop also matches\n"       \
    "shopping/. End it with the separator of your keys, as in 'shop/' or 'shop.'.\n"

static const char del_details[] =
    "--prefix deletes any number of keys. Up to 65,536 keys, or 16 MiB of key names, go in one\n"
    "atomic request. More go in steps, and tierkv says so on standard error. Other clients then\n"
    "see a part of the keys for a while, and keys that they write meanwhile may stay. If the\n"
    "command fails, repeat it. With -o json the output has \"deleted\" and "
    "\"atomic\".\n" PREFIX_DETAILS;

static const char erase_details[] =
    "Erases all versions that were replaced or deleted, on all members and for good. The current\n"
    "value stays: to remove a leaked secret, first delete or overwrite the key. No API returns "
    "the\n"
    "versions afterwards, and their bytes leave the files in the background. Earlier backups keep\n"
    "them. Needs the right admin, and for --wait also monitor. Exits with 1 if neither the\n"
    "store nor its history has such a key.\n" PREFIX_DETAILS;

static const char list_details[] =
    "PREFIX is the beginning of the keys; without it all are listed. With -o json the output is\n"
    "that of export.\n";

static const char watch_details[] =
    "Each change is a line: revision, put or delete, key and value, separated by tabs. With\n"
    "-o json it is a JSON object. Lines come until you end the command. If a node fails, another\n"
    "one goes on, and no change is lost.\n"
    "\n"
    "A command of --exec finds the key in $TIERKV_KEY, put or delete in $TIERKV_EVENT and the\n"
    "revision in $TIERKV_REVISION. The value is its standard input:\n"
    "\n"
    "  tierkv watch app/config --initial --exec '[ $TIERKV_EVENT = put ] || exit 0; "
    "f=/etc/app.conf; cp -p $f $f.new; cat >$f.new && mv $f.new $f && systemctl reload app'\n"
    "\n"
    "This keeps the file if the key is deleted, and replaces it in one step with the same mode.\n"
    "Write \"$TIERKV_KEY\" with its quotes. A key with a zero byte stands in\n"
    "$TIERKV_KEY_BASE64 instead.\n";

#define DELIVERY_DETAILS                                                                           \
    "\n"                                                                                           \
    "An empty prefix, an invalid key or a failed check keeps the old state; exit code 1.\n"        \
    "--follow outlasts these and outages, unless there is no old state yet.\n"

static const char sync_details[] =
    "DIR becomes a symbolic link, which is switched to a new directory for each revision.\n"
    "A reader that enters DIR once sees one revision. With --follow, SIGHUP restores the "
    "files.\n"
    "In a container, mount the directory above DIR. A mount of DIR itself misses each switch,\n"
    "and loses its files.\n"
    "Let the application read DIR, not the directory above, which also holds other revisions.\n"
    "A watch of DIR misses switches, so tell the application by --reload: Traefik takes "
    "SIGHUP.\n" DELIVERY_DETAILS;

static const char render_details[] =
    "Replaces the file of --to atomically if the result differs. In a template, {{key}} is a name\n"
    "below PREFIX. Later prefixes win. The format env names variables as exec does. With "
    "--follow,\n"
    "SIGHUP reads the template again, and restores the file.\n"
    "In a container, mount the directory: a mount of the file itself misses each "
    "change.\n" DELIVERY_DETAILS;

static const char exec_details[] =
    "The key db/host below PREFIX becomes DB_HOST. Later prefixes win. The command gets tierkv's\n"
    "signals, and tierkv exits with its code. --check gets the new variables, too.\n"
    "Under systemd, set KillMode=mixed, or a stop sends the command two "
    "signals.\n" DELIVERY_DETAILS;

static const char rollout_details[] =
    "import and put start a rollout with --rollout or --hosts. Hosts take part if their sync, "
    "render\n"
    "or exec has --follow --rollout. The real keys change only at the promotion.\n"
    "\n"
    "  status    Print the step, and the hosts that have the change or have failed with it.\n"
    "  promote   Write the real keys now, in one revision.\n"
    "  abort     Take the change back from all hosts.\n"
    "\n"
    "The exit code is 1 if PREFIX has no rollout.\n";

static const char txn_details[] =
    "Reads a transaction as JSON from FILE or standard input, and prints the server's answer:\n"
    "\n"
    "  {\"if\":   [{\"key\": \"mode\", \"value\": \"blue\"}],\n"
    "   \"then\": [{\"put\": \"mode\", \"value\": \"green\"}, {\"delete\": \"old\"}],\n"
    "   \"else\": [{\"get\": \"mode\"}]}\n"
    "\n"
    "{\"get\": \"app/\", \"prefix\": true} reads a whole prefix. A transaction that only\n"
    "reads takes --level.\n"
    "\n"
    "The exit code is 1 if a condition does not hold. See docs/reference/transactions.md.\n";

static const char lock_details[] =
    "Waits until nobody else holds the lock KEY, then runs COMMAND, and releases the lock when\n"
    "it ends. The exit status is that of COMMAND. Without COMMAND the lock is held until you end\n"
    "tierkv. The wait goes on through failovers and outages, in the order of arrival.\n"
    "\n"
    "If tierkv is killed or cannot renew the lock, or a signal ends COMMAND, all processes of\n"
    "COMMAND get SIGTERM, and SIGKILL before the lock passes on. $TIERKV_LOCK_TOKEN grows with\n"
    "each holder: other systems can refuse writes with an older one.\n"
    "Under systemd, set KillMode=mixed, or a stop sends the command two signals.\n"
    "\n"
    "Options stand before KEY:\n"
    "\n"
    "  tierkv lock --wait 10s jobs/nightly /usr/local/bin/nightly --all\n";

static const char lease_details[] =
    "Keys that are put with --lease ID end with the lease, and it ends unless it is renewed.\n"
    "\n"
    "  lease grant TIME       Make a lease that lasts so long, and print its id.\n"
    "  lease renew ID         Give it its whole time again.\n"
    "  lease get ID           Print how much time is left, and its keys.\n"
    "  lease end ID           End it, and its keys.\n";

static const char history_details[] =
    "Each line has the revision, the time, who made the change and why, and the value.\n"
    "\n"
    "With --prefix, the keys that a revision has put or deleted follow its line, without values.\n"
    "Keys that you may not read are left out. Standard error says how to get older revisions, or\n"
    "where the history ends. The exit code is 1 if the history has no change of the prefix.\n"
    "\n"
    "--count adds up all these revisions, and puts the author with the most different keys first.\n"
    "A + marks a lower bound.\n"
    "\n"
    "  tierkv history --prefix shop/ --since 2h --count\n";

static const char revert_details[] =
    "Takes back one REVISION, or the changes of --prefix after --since. A key goes back if it\n"
    "still has a value that these changes gave it. Other keys stay, and are named. The exit code\n"
    "is then 1.\n"
    "\n"
    "  tierkv revert 41\n"
    "  tierkv revert --prefix tenants/ --since 2h --author nightly-job --dry-run\n" PREFIX_DETAILS;

static const char rollback_details[] =
    "The key gets the value that it had at REVISION, which may be a time (RFC 3339) or an age\n"
    "(10m). With --prefix all keys that begin with KEY become what they were. To keep the changes\n"
    "of others, use tierkv revert. If keys stay, they are named, and the exit code is "
    "1.\n" PREFIX_DETAILS;

static const char import_details[] =
    "FILE is .env, .properties, JSON or YAML; - reads standard input. Nested names are joined by "
    "/.\n"
    "In a directory each file is one value; a mounted ConfigMap or Secret needs no option.\n"
    "What differs is written in one transaction. Other keys stay, unless you add --delete.\n"
    "\n"
    "  tierkv import config/ --into shop/ --delete --dry-run\n"
    "\n"
    "--force lets the import go on where it would refuse:\n"
    "- --delete covers all keys (--into ''), or its prefix ends within a name, such as shop.\n"
    "- --delete is given a list of the HTTP API that may be only the last page.\n"
    "- etcd or Consul shows no key at all, and keys of the cluster would be deleted.\n"
    "- A rule's schema cannot be checked for the whole file. Each field is still checked.\n"
    "\n"
    "The output of tierkv export, consul kv export and etcdctl get -w json is recognized.\n"
    "Revisions are not restored: for that see tierkv backup. For a file of tierkv export, --into\n"
    "replaces its prefix. Without options all its keys are written, in steps.\n"
    "\n"
    "A dump's keys with a lease or a lock are left out and named. Replacing a key with a lease, a\n"
    "lock or a TTL needs --include-transient, or --skip to leave it. None of them is deleted.\n"
    "\n"
    "Keys of a running etcd or Consul are copied as they are at one moment. With --follow each\n"
    "later change is copied, too. You can interrupt the import and repeat it at any time: it\n"
    "compares all keys, and writes only what differs.\n"
    "\n"
    "  tierkv import --from-etcd http://10.0.0.1:2379,http://10.0.0.2:2379 --follow\n"
    "  tierkv import --from-consul http://127.0.0.1:8500 --prefix app/\n"
    "\n"
    "End --follow before clients write to the cluster. It then copies what is still missing: exit\n"
    "code 0 says that the cluster has all that the source had when you ended the import, except\n"
    "the keys that it names as skipped. A key that a client has overwritten is skipped, unless\n"
    "the source changes it later or is Consul. --overwrite writes the source's value. Other keys\n"
    "stay and are named, unless you add --delete. The import fails if copied keys still change in\n"
    "etcd. If you accept that loss, or the source is gone, finish with --source-gone.\n"
    "\n"
    "If clients keep running, migrate with --follow --revisions keep into an empty cluster.\n"
    "Otherwise keys may get new revisions, and the cluster's revision rises above the source's.\n"
    "Older watches end as compacted. Both need the right admin.\n"
    "\n"
    "Each lease of etcd gets one with the same id and time, which lasts while the import follows.\n"
    "Then its keys end unless its owner renews the lease in this cluster.\n"
    "\n"
    "Certificates and tokens come from the variables of the stores' own tools: ETCDCTL_CACERT,\n"
    "ETCDCTL_CERT, ETCDCTL_KEY, CONSUL_CACERT, CONSUL_CLIENT_CERT, CONSUL_CLIENT_KEY,\n"
    "CONSUL_HTTP_TOKEN and CONSUL_HTTP_TOKEN_FILE.\n";

static const char export_details[] =
    "The output is for import and diff. --to-etcd is the way back from import --from-etcd, and\n"
    "takes the same credentials and certificates. You can interrupt and repeat it at any time.\n"
    "\n"
    "  tierkv export --to-etcd http://10.0.0.1:2379 --follow\n"
    "\n"
    "Leases keep their ids, and etcd's locks their order. Without --delete it deletes only keys\n"
    "whose value is in the cluster's history. At its end it raises etcd's revision above the\n"
    "cluster's and compacts etcd, so that no watcher is silent. The last line names what was not\n"
    "copied, and what you must still do.\n";

static const char diff_details[] =
    "Compares the keys with a file or directory that import takes. Lines with - stand in the "
    "file,\n"
    "lines with + are in the cluster. With --revision it compares with an earlier revision "
    "instead,\n"
    "and the argument is a prefix. The exit code is 1 if something differs. A config file without\n"
    "--into names no prefix, so keys that it lacks do not count.\n"
    "\n"
    "Two prefixes are compared by the names below them, both at the present revision or at\n"
    "--revision. Lines with - belong to the first, lines with + to the second. You need the right\n"
    "read on the whole of both. The exit code is 2 if one of them has no keys.\n"
    "\n"
    "  tierkv diff staging/shop/ prod/shop/\n";

static const char backup_details[] =
    "The file has all keys at one revision: all writes that were acknowledged before the\n"
    "command, and none that began after it. Restore it with tierkvd --restore FILE.\n"
    "\n"
    "It has their earlier versions too, except with --revision. A later erase does not reach\n"
    "them.\n"
    "\n"
    "Until it is complete, the file is called FILE.partial. It replaces only a backup of the\n"
    "same cluster, and no better one: one with a later state, or with values or a history\n"
    "that the new one lacks. With - the backup goes to standard output.\n"
    "\n"
    "For scheduled backups name a folder, with a slash at its end. Each run starts a new file\n"
    "there, named by the time in UTC: tierkv-20260102T030405.678Z.backup. --keep removes only\n"
    "backups of this cluster with such names, and none that is better than all that stay.\n"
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
    "No server is asked. A certificate that --renew replaces stays valid until its end, and is\n"
    "kept in replaced/NAME/. If a key is lost, first revoke NAME, and then use --renew.\n";

static const char user_details[] =
    "  user add NAME          Add a user. Asks for its password, unless an option says otherwise.\n"
    "  user set NAME          Add or change a user. What no option names stays as it is.\n"
    "  user list              Print all users.\n"
    "  user show NAME         Print one user, with the ids of its tokens.\n"
    "  user remove NAME       Remove a user.\n"
    "  user password [NAME]   Set a new password; without NAME your own.\n"
    "  user grant NAME ROLE   Give the user one more role.\n"
    "  user revoke NAME ROLE  Take it away.\n"
    "  user token NAME        Make a token, and print it. It is never shown again.\n"
    "  user remove-token NAME ID\n"
    "                         End a token.\n"
    "\n"
    "Rights are checked from the first administrator on:\n"
    "\n"
    "  tierkv user add ann --role root\n"
    "\n"
    "The roles of the user anonymous hold for everybody.\n";

static const char role_details[] =
    "  role add NAME [RIGHTS] Add a role.\n"
    "  role list              Print all roles with their rights.\n"
    "  role show NAME         Print one of them.\n"
    "  role remove NAME       Remove a role. Its users lose it.\n"
    "  role grant NAME RIGHTS Add rights on the cluster, or replace those on a range.\n"
    "  role revoke NAME [RIGHTS]\n"
    "                         Take rights on the cluster away, or all those on a range.\n"
    "  role trust NAME --issuer ISSUER --claim NAME=VALUE...\n"
    "                         Give the role to each ID token that has all these claims. One must\n"
    "                         name you, as sub does. --force says that an unknown claim does.\n"
    "  role distrust NAME --issuer ISSUER [--claim NAME=VALUE]...\n"
    "                         Remove that trust, or all trusts in the issuer. This ends the\n"
    "                         sessions of the issuer's users who have the role.\n"
    "\n"
    "RIGHTS have commas between them. read, write, watch and lock hold on the ranges that the\n"
    "options name. monitor, join and admin hold on the cluster. The role root has all rights.\n"
    "schema, together with read, lets a role set the formats and schemas of a --prefix.\n"
    "\n"
    "  tierkv role grant app read,write,watch --prefix app/\n"
    "  tierkv role revoke app --prefix app/\n"
    "  tierkv role add prometheus monitor\n" PREFIX_DETAILS;

static const char issuer_details[] =
    "  issuer set NAME        Add an issuer, or change the named settings. All else stays.\n"
    "  issuer list            Print all issuers, with the roles that trust them.\n"
    "  issuer remove NAME     Remove an issuer and its trusts.\n"
    "\n"
    "An issuer needs --url, and --audience or --client-id. set and remove end the sessions of\n"
    "its users. A token gets its roles by tierkv role trust:\n"
    "\n"
    "  tierkv issuer set ci --url https://ci.example --audience tierkv\n"
    "  tierkv role trust shop-ci --issuer ci --claim sub=repo:acme/shop:ref:refs/heads/main\n"
    "  tierkv --id-token-file job.jwt import web.yaml --into shop/\n";

static const char rule_details[] =
    "  rule set PREFIX        Add or change a rule. What no option names stays as it is.\n"
    "  rule list              Print all rules, with the room that is used.\n"
    "  rule get NAME          Print one of them, with its schema.\n"
    "  rule remove NAME       Remove a rule.\n"
    "\n"
    "Every rule that matches a key must hold for each write. Changes need the right admin.\n"
    "For a format and a schema, the right schema on the prefix is enough. The rule then belongs\n"
    "to a team, and its name must begin with its prefix.\n"
    "'shop/*.json' is short for shop/ --suffix .json. There are no other wildcards.\n"
    "get and remove also take a PREFIX, --suffix and --name, as set does.\n"
    "The word none clears --format, --schema or a limit, and '' clears --suffix.\n"
    "\n"
    "set first lists the stored values that break a new format, and says if the stored data\n"
    "exceeds the room. It then sets nothing and exits with 1, unless you add --force.\n"
    "\n"
    "  tierkv rule set shop/ --bytes 1GiB --keys 100000 --write-bytes-per-second 1MiB\n"
    "  tierkv rule set shop/ --suffix .json --format json --schema shop.schema.json\n"
    "  tierkv rule set shop/secrets/ --secret\n"
    "  tierkv rule set shop/ --keys none\n";

static const char check_details[] =
    "A dry run of put: the server checks rights, limits and rules, and writes nothing. - reads\n"
    "standard input. The exit code is 4 if the value is refused.\n";

static const char auth_details[] =
    "The first administrator enables the checks by itself. disable keeps all users and roles.\n";

static const char login_details[] =
    "The token ends after the servers' login-ttl. Until then commands need no password:\n"
    "\n"
    "  TIERKV_TOKEN=$(tierkv login ann) && export TIERKV_TOKEN\n"
    "\n"
    "With --id-token-file in place of NAME, it prints a session token for other clients.\n";

static const char logout_details[] =
    "It ends the token of --token-file or TIERKV_TOKEN, with its copies and renewals.\n"
    "The user's other sessions go on.\n";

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
    VERB("check", "KEY FILE", 2, 2, cli_run_check, "Ask whether a key could be set to a file.",
         .details = check_details),
    VERB("txn", "[FILE]", 0, 1, cli_run_txn, "Read or change several keys if conditions hold.",
         .details = txn_details),
    VERB("lock", "KEY [COMMAND]...", 1, INT_MAX, cli_run_lock,
         "Run a command while nobody else holds the lock.", .details = lock_details,
         .has_command = true),
    VERB("lease", "ACTION ID|TIME", 2, 2, cli_run_lease,
         "Make or end a lease, with which keys end.", .details = lease_details,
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
    VERB("tiers", "[PREFIX]", 0, 1, cli_run_tiers, "Print where data lies and reads are answered.",
         .details = tiers_details),
    VERB("top", "", 0, 0, cli_run_top, "Print the busiest prefixes or keys.",
         .details = top_details),
    VERB("defragment", "", 0, 0, cli_run_defragment, "Give unused disk space back.",
         .details = defragment_details),

    VERB("import", "[FILE|DIR]", 0, 1, cli_run_import, "Copy keys from files, etcd or Consul.",
         .details = import_details, .heading = "Configuration files"),
    VERB("export", "[PREFIX]", 0, 1, cli_run_export,
         "Print keys, write them to files, or copy them into etcd.", .details = export_details),
    VERB("diff", "[FILE|PREFIX...]", 0, 2, cli_run_diff,
         "Compare keys with a file, a revision or a prefix.", .details = diff_details),
    VERB("sync", "PREFIX DIR", 2, 2, cli_run_sync, "Keep a directory with one file for each key.",
         .details = sync_details),
    VERB("render", "PREFIX...", 1, INT_MAX, cli_run_render,
         "Keep one file, in a format or by a template.", .details = render_details),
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
    VERB("rollback", "KEY REVISION", 2, 2, cli_run_rollback, "Set a key to the value that it had.",
         .details = rollback_details),
    VERB("erase", "KEY", 1, 1, cli_run_erase, "Erase the earlier versions of a key for good.",
         .details = erase_details),

    VERB("login", "[NAME]", 0, 1, cli_run_login,
         "Print a session token for a password or ID token.", .details = login_details,
         .is_local = true, .heading = "Security and rules"),
    VERB("logout", "", 0, 0, cli_run_logout, "End the session of a session token on all nodes.",
         .details = logout_details),
    VERB("whoami", "", 0, 0, cli_run_whoami, "Print who this client is, and its roles."),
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
