/* etcd's API: see generators.h. */
#include "generators.h"

#define V3 "POST /^(v3|v3beta|v3alpha)/"

/* By JSON and by gRPC */
#define CALL(weight, path, method, ...)                                                            \
    {                                                                                              \
        weight, V3 path, __VA_ARGS__, .rpc = "/etcdserverpb." method                               \
    }
#define ELECT(weight, path, method, ...)                                                           \
    {                                                                                              \
        weight, V3 path, __VA_ARGS__, .rpc = "/v3" method                                          \
    }

/* clang-format off */
const struct word etcd_words[] = {
    {"keys", "'1:key':<$key>,|$span"},
    {"span", "^('1:key':<a/>,'2:range_end':<(a0|b0|d)>,|'1:key':<%00>,'2:range_end':<%00>,|"
             "'1:key':<$key>,'2:range_end':<($key|%00)>,)"},
    {"range", "{$keys~('3:limit':(1|2|1000),)~('4:revision':@,)~('5:sort_order':(0|1|2),'6:sort_target':(0|1|2|3|4),)"
              "~('7:serializable':true,)~('8:keys_only':true,|'9:count_only':true,)"
              "~(~('10:min_mod_revision':@,)~('11:max_mod_revision':@,)~('12:min_create_revision':@,)"
              "~('13:max_create_revision':@,))}"},
    {"put", "{'1:key':<$key>,^('2:value':<$value>,|'5:ignore_value':true,)~('3:lease':$lease,|'6:ignore_lease':true,)"
            "~('4:prev_kv':true)}"},
    {"delete", "{^('1:key':<$key>,|$span)~('3:prev_kv':true)}"},
    {"compare", "{'1:result':(0|1|2|3),'3:key':<$key>,~('64:range_end':<(b0|%00)>,)('2:target':0,'4:version':(0|1|2)|"
                "'2:target':1,'5:create_revision':(0|@)|'2:target':2,'6:mod_revision':@|"
                "'2:target':3,'7:value':<$small>|'2:target':4,'8:lease':(0|$lease))},"},
    {"op", "{^(('1:request_range':$range|'2:request_put':$put)|'3:request_delete_range':$delete|'4:request_txn':$txn)},"},
    {"txn", "{'1:compare':[*($compare)],'2:success':[*($op)],'3:failure':[~(*($op))]}"},
    {"watch_id", "0|1|2|3"},
    {"create", "{'1:create_request':{$keys('3:start_revision':^(@|1|-1),|)('4:progress_notify':true,'6:prev_kv':true,|"
               "~('4:progress_notify':true,|'6:prev_kv':true,))~('5:filters':[(0|1|0,1)],)~('7:watch_id':$watch_id,)"
               "~('8:fragment':true)}}"},
    {"brief", "{'1:create_request':{$keys'3:start_revision':^(1|-1),~('6:prev_kv':true)}}|" /* It ends soon */
              "{'1:create_request':{$keys'7:watch_id':9}}{'2:cancel_request':{'1:watch_id':9}}"},
    {"request", "$create|$create|{'2:cancel_request':{'1:watch_id':$watch_id}}|{'3:progress_request':{}}"},
    {"election", "vote(0|1)"},
    {"leader", "{'1:name':<vote0>,('2:key':<vote0/1>,'4:lease':1|'2:key':<vote0/2>,'4:lease':2),'3:rev':$term}"},
    {"term", "@", "\"rev\":\""},
    {"permission", "'2:key':<$folder/>,~('3:range_end':<(d|%00)>)"},
    {0},
};

const struct generator etcd_generators[] = {
    CALL(25, "kv/range", "KV/Range", "$range"),
    CALL(5, "kv/range", "KV/RangeStream", "$range"),
    CALL(40, "kv/put", "KV/Put", "$put"),
    CALL(8, "kv/deleterange", "KV/DeleteRange", "$delete"),
    CALL(25, "kv/txn", "KV/Txn", "$txn"),
    CALL(1, "kv/compaction", "KV/Compact", "{'1:revision':(1|@),~('2:physical':true)}"),
    {15, V3 "watch", "$create*($request)", WAITS},
    {8, V3 "watch", "$brief~($brief)*({'3:progress_request':{}})", WAITS},
    {15, "GET /v3/watch", "$request", WAITS | STREAM, .rpc = "/etcdserverpb.Watch/Watch"},

    CALL(8, "lease/grant", "Lease/LeaseGrant", "{'1:TTL':(1|2|3600),^('2:ID':$lease|)}"),
    CALL(2, "(kv/|)lease/revoke", "Lease/LeaseRevoke", "{'1:ID':$lease}"),
    CALL(2, "(kv/|)lease/timetolive", "Lease/LeaseTimeToLive", "{'1:ID':$lease,'2:keys':$flag}"),
    CALL(1, "(kv/|)lease/leases", "Lease/LeaseLeases", "{}"),
    {2, V3 "lease/keepalive", "{'1:ID':$lease}*({'1:ID':$lease})"},
    {3, "GET /v3/lease/keepalive", "{'1:ID':$lease}", WAITS | STREAM, .rpc = "/etcdserverpb.Lease/LeaseKeepAlive"},

    ELECT(3, "lock/lock", "lockpb.Lock/Lock", "{'1:name':<$election>,^('2:lease':$lease|)}", WAITS),
    ELECT(2, "lock/unlock", "lockpb.Lock/Unlock", "{'1:key':<$election/$lease>}"),
    ELECT(4, "election/campaign", "electionpb.Election/Campaign",
          "{'1:name':<$election>,^('2:lease':$lease,|)'3:value':<$small>}", WAITS),
    ELECT(2, "election/proclaim", "electionpb.Election/Proclaim", "{'1:leader':$leader,'2:value':<$small>}"),
    ELECT(1, "election/resign", "electionpb.Election/Resign", "{'1:leader':$leader}"),
    ELECT(1, "election/leader", "electionpb.Election/Leader", "{'1:name':<$election>}"),
    ELECT(2, "election/observe", "electionpb.Election/Observe", "{'1:name':<$election>}", WAITS),

    /* No member has the id 7. */
    CALL(1, "cluster/member/list", "Cluster/MemberList", "{~('1:linearizable':true)}"),
    CALL(1, "cluster/member/(remove|promote)", "Cluster/Member(Remove|Promote)", "{'1:ID':7}", WAITS),
    CALL(1, "cluster/member/(add|update)", "Cluster/Member(Add|Update)", "{}"),
    CALL(1, "maintenance/(status|hash|snapshot|downgrade)",
         "Maintenance/(Status|Hash|Snapshot|Downgrade)", "{}"),
    CALL(1, "maintenance/defragment", "Maintenance/Defragment", "{}", WAITS),
    CALL(1, "maintenance/alarm", "Maintenance/Alarm", "{'1:action':(0|1|2),'3:alarm':(0|1)}"),
    CALL(1, "maintenance/hashkv", "Maintenance/HashKV", "{~('1:revision':@)}"),
    CALL(1, "maintenance/transfer-leadership", "Maintenance/MoveLeader", "{'1:targetID':7}", WAITS),
    {3, "GET /^(version|health|livez/serializable_read|readyz/non_learner)", .rpc = "/grpc.health.v1.Health/Check"},
    {1, "GET /health", .flags = WAITS, .rpc = "/grpc.health.v1.Health/Watch"},

    CALL(1, "auth/(status|enable|disable|user/list|role/list|other)",
         "Auth/(AuthStatus|AuthEnable|AuthDisable|UserList|RoleList)", "{}"),
    CALL(1, "auth/(authenticate|user/changepw)", "Auth/(Authenticate|UserChangePassword)",
         "{'1=name':'$user','2=password':'secret'}"),
    CALL(1, "auth/user/add", "Auth/UserAdd",
         "{'1=name':'$user',^('3:options':{'1:no_password':true}|'2=password':'secret')}"),
    CALL(1, "auth/user/^(get|delete)", "Auth/User^(Get|Delete)", "{'1=name':'$user'}"),
    CALL(1, "auth/user/grant", "Auth/UserGrantRole", "{'1=user':'$user','2=role':'$role'}"),
    CALL(1, "auth/user/revoke", "Auth/UserRevokeRole", "{'1=name':'$user','2=role':'$role'}"),
    CALL(1, "auth/role/add", "Auth/RoleAdd", "{'1=name':'$role'}"),
    CALL(1, "auth/role/^(get|delete)", "Auth/Role^(Get|Delete)", "{'1=role':'$role'}"),
    CALL(1, "auth/role/grant", "Auth/RoleGrantPermission", "{'1=name':'$role','2:perm':{'1:permType':(0|1|2),$permission}}"),
    CALL(1, "auth/role/revoke", "Auth/RoleRevokePermission", "{'1=role':'$role',$permission}"),
    {0},
};
/* clang-format on */
