# The parts of etcd's API that its real clients in tests/system/clients do not ask for.

$ curl -sf $node/version | jq -c .
exit 0
output {"etcdserver":"3.7.1","etcdcluster":"3.7.0"}
$ curl -sf $node/v3/maintenance/status -d {} | jq -c keys
exit 0
output ["dbSize","dbSizeInUse","downgradeInfo","header","leader","raftAppliedIndex","raftIndex","raftTerm","version"]
$ curl -sf $node/v3/cluster/member/list -d {} | jq -c '.members[] | keys'
exit 0
output ["ID","clientURLs","name","peerURLs"]
$ for path in maintenance/{alarm,hash,hashkv,defragment,transfer-leadership} cluster/member/{remove,promote} kv/lease/revoke auth/role/list; do \
    curl -so /dev/null -w "$path %{http_code}\n" $node/v3/$path -d {}; done
exit 0
output maintenance/alarm 200
output maintenance/hash 200
output maintenance/hashkv 200
output maintenance/defragment 200
output maintenance/transfer-leadership 400
output cluster/member/remove 404
output cluster/member/promote 404
output kv/lease/revoke 404
output auth/role/list 200

# An election through the JSON gateway.
$ curl -sfo /dev/null $node/v3/lease/grant -d '{"ID":7,"TTL":600}' && \
    curl -sf $node/v3/election/campaign -d '{"name":"dg==","lease":7,"value":"MQ=="}' | jq -c '{leader}' > won && \
    jq '.value = "Mg=="' won | curl -sfo /dev/null $node/v3/election/proclaim -d @- && \
    curl -sf $node/v3/election/leader -d '{"name":"dg=="}' | jq -r .kv.value && curl -sfo /dev/null $node/v3/election/resign -d @won && \
    curl -s $node/v3/election/leader -d '{"name":"dg=="}' | jq -r .message
exit 0
output Mg==
output election: no leader

# Each method of gRPC, by its status for an empty message.
$ serve grpc --etcd-listen $nobody && for method in etcdserverpb.{KV/{Range,Put,Txn,DeleteRange},Lease/Lease{Grant,Revoke,TimeToLive,Leases,KeepAlive}} \
    etcdserverpb.{Cluster/Member{List,Remove,Promote},Maintenance/{Status,Alarm,Hash,HashKV,Defragment,MoveLeader}} \
    etcdserverpb.Auth/{Auth{enticate,Status,Enable,Disable},User{List,Get,Add,Delete,ChangePassword,GrantRole,RevokeRole}} \
    etcdserverpb.Auth/Role{List,Get,Add,Delete,GrantPermission,RevokePermission} \
    v3lockpb.Lock/Unlock v3electionpb.Election/{Proclaim,Resign,Leader} grpc.health.v1.Health/Check; do echo $method \
    $(head -c 5 /dev/zero | curl -s -m 60 --http2-prior-knowledge -D - -o /dev/null -H 'content-type: application/grpc' \
    --data-binary @- $nobody/$method | grep -oP 'grpc-status: \K\d+'); done
exit 0
output etcdserverpb.KV/Range 3
output etcdserverpb.KV/Put 3
output etcdserverpb.KV/Txn 0
output etcdserverpb.KV/DeleteRange 3
output etcdserverpb.Lease/LeaseGrant 0
output etcdserverpb.Lease/LeaseRevoke 5
output etcdserverpb.Lease/LeaseTimeToLive 0
output etcdserverpb.Lease/LeaseLeases 0
output etcdserverpb.Lease/LeaseKeepAlive 0
output etcdserverpb.Cluster/MemberList 0
output etcdserverpb.Cluster/MemberRemove 5
output etcdserverpb.Cluster/MemberPromote 5
output etcdserverpb.Maintenance/Status 0
output etcdserverpb.Maintenance/Alarm 0
output etcdserverpb.Maintenance/Hash 0
output etcdserverpb.Maintenance/HashKV 0
output etcdserverpb.Maintenance/Defragment 0
output etcdserverpb.Maintenance/MoveLeader 9
output etcdserverpb.Auth/Authenticate 9
output etcdserverpb.Auth/AuthStatus 0
output etcdserverpb.Auth/AuthEnable 9
output etcdserverpb.Auth/AuthDisable 0
output etcdserverpb.Auth/UserList 0
output etcdserverpb.Auth/UserGet 9
output etcdserverpb.Auth/UserAdd 3
output etcdserverpb.Auth/UserDelete 9
output etcdserverpb.Auth/UserChangePassword 9
output etcdserverpb.Auth/UserGrantRole 9
output etcdserverpb.Auth/UserRevokeRole 9
output etcdserverpb.Auth/RoleList 0
output etcdserverpb.Auth/RoleGet 9
output etcdserverpb.Auth/RoleAdd 3
output etcdserverpb.Auth/RoleDelete 9
output etcdserverpb.Auth/RoleGrantPermission 3
output etcdserverpb.Auth/RoleRevokePermission 9
output v3lockpb.Lock/Unlock 3
output v3electionpb.Election/Proclaim 2
output v3electionpb.Election/Resign 2
output v3electionpb.Election/Leader 2
output grpc.health.v1.Health/Check 0
