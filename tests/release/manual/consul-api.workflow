# The parts of Consul's API that its real clients in tests/system/clients do not ask for.

$ curl -sf -X PUT $node/v1/agent/service/register -d '{"ID":"db1","Name":"db","Port":5432,"Tags":["a"],"Check":{"TTL":"600s"}}'
exit 0
$ health() { curl -s -w ' %{http_code}\n' "$node/v1/agent/health/service/$1?format=text"; }; for status in warning passing; do \
    curl -sf -X PUT $node/v1/agent/check/update/service:db1 -d "{\"Status\":\"$status\",\"Output\":\"fine\"}" && health id/db1 || exit; done; \
    curl -sf -X PUT "$node/v1/agent/service/maintenance/db1?enable=true&reason=why" && health name/db
exit 0
output warning 429
output passing 200
output maintenance 503
$ curl -sf $node/v1/agent/service/db1 | jq -c keys
exit 0
output ["Address","ContentHash","CreateIndex","EnableTagOverride","ID","Meta","ModifyIndex","Port","Service","TaggedAddresses","Tags","Weights"]
$ curl -sf $node/v1/catalog/service/db | jq -c '.[] | keys'
exit 0
output ["Address","CreateIndex","Datacenter","ID","ModifyIndex","Node","NodeMeta","ServiceAddress","ServiceEnableTagOverride","ServiceID","ServiceKind","ServiceMeta","ServiceName","ServicePort","ServiceTaggedAddresses","ServiceTags","ServiceWeights","TaggedAddresses"]
$ curl -sf $node/v1/agent/self | jq -c '{DebugConfig, Member, tags: .Member.Tags} | map_values(keys)'
exit 0
output {"DebugConfig":["ConnectEnabled","DNSAddrs","DNSPort","GRPCPort","GRPCTLSPort"],"Member":["Addr","Name","Port","Status","Tags"],"tags":["build","dc","id","role","segment","vsn"]}
$ curl -sfo /dev/null $node/v1/agent/host
exit 0
$ auth_enable && curl -sf $node/v1/acl/token/self -H "X-Consul-Token: $(<root.token)" | jq -c keys
exit 0
output ["AccessorID","Description","Local","Policies","Roles"]
