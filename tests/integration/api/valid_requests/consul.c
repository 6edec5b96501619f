/* Consul's API: see generators.h. */
#include "generators.h"

/* clang-format off */
const struct word consul_words[] = {
    {"session", "00000000-0000-0000-0000-000000000001", "{\"ID\":\""},
    {"read", "~(stale&|consistent&)~(pretty&)~(dc=dc1&)"},
    {"block", "index=@&^(wait=$wait|)"},
    {"kv", "/v1/kv^(/$key?~(raw&)|?keys&)|/v1/kv/$prefix?(recurse&|keys&~(separator=/&))"},
    {"verb", "{'KV':{'Key':'$key',^(('Verb':'set'|'Verb':'cas','Index':(0|@)|'Verb':'lock','Session':'$session'),"
             "'Value':<$value>,~('Flags':7)|'Verb':'(unlock|check-session)','Session':'$session'|"
             "'Verb':'(check-index|delete-cas)','Index':@|'Verb':'(delete|check-not-exists)')}},|"
             "{'KV':{('Key':'$key','Verb':'^(get-or-empty|get)'|'Key':'$folder/','Verb':'^(get-tree|delete-tree)')}},"},
    {"sessions", "/v1/session/(info/$session|list|node/$node)?$read"},
    {"service", "web|db"},
    {"instance", "$service~(1)"},
    {"hash", "0", "\"ContentHash\":\""},
    {"check", "service:$instance|disk|load"},
    {"node", "127.0.0.1|n0|h0|h1"},
    {"health", "passing|warning|critical"},
    {"about", "~('Tags':['x',~('y')],)~('Address':'127.0.0.1',)~('Port':80,)~('Meta':{'k':'$small'},)"
              "~('Weights':{'Passing':2,'Warning':1},)~('EnableTagOverride':true,)"
              "~('TaggedAddresses':{'lan':{'Address':'127.0.0.1','Port':80}},)"},
    {"timer", "'TTL':'(50ms|$ttl)',~('DeregisterCriticalServiceAfter':'(50ms|1s)',)~('Status':'$health',)~('Notes':'n',)"},
    {"catalog", "/v1/(catalog/(nodes|services|node/$node|node-services/$node|service/$service)|"
                "health/(service/$service|checks/$service|node/$node|state/(any|$health)))?"
                "$read~(tag=x&)~(passing&)~(node-meta=k:v0&)~(near=_agent&|cached&)"},
    {0},
};

const struct generator consul_generators[] = {
    {12, "GET $kv$read"},
    {10, "GET $kv$read$block", NULL, WAITS},
    {20, "PUT /v1/kv/$key?~(cas=(0|@)&)~(flags=7)", "$value"},
    {8, "PUT /v1/kv/^($lock|$key)?(acquire|release)=$session&~(flags=7)", "$small"},
    {4, "DELETE /v1/kv/^($key?~(cas=@)|$prefix?recurse)"},
    {12, "PUT /v1/txn?$read", "[$verb*($verb)]"},

    {4, "PUT /v1/session/create", "^({~('Name':'s',)~('Node':'$node',)^('TTL':'$ttl',|)('LockDelay':'(0s|50ms)',|)"
                                  "~('Behavior':'(delete|release)',)~('Checks':[~('$check')]|'NodeChecks':['$check']|"
                                  "'ServiceChecks':[{'ID':'$check'}])}|)"},
    {3, "PUT /v1/session/(renew|destroy)/$session"},
    {2, "GET $sessions"},
    {2, "GET $sessions$block", NULL, WAITS},

    {5, "PUT /v1/agent/service/register?~(replace-existing-checks=true)",
     "{'Name':'$service',~('ID':'$instance',)$about^('Check':{$timer}|'Checks':[*({$timer},)]|)}"},
    {2, "PUT /v1/agent/check/register", "{'Name':'(disk|load)',$timer~('ServiceID':'$instance')}"},
    {4, "^(PUT|GET) /v1/agent/check/(pass|warn|fail)/$check?~(note=n)"},
    {1, "PUT /v1/agent/check/update/$check", "{'Status':'$health','Output':'^($small|#5000)'}"},
    {2, "^(PUT|GET) /v1/agent/(service/deregister/$instance|check/deregister/$check)"},
    {2, "PUT /v1/agent/(service/maintenance/$instance|maintenance)?enable=(true|false)&~(reason=r)"},
    {4, "PUT /v1/catalog/register",
     "{'Node':'$node','Address':'127.0.0.1',~('NodeMeta':{'k':'v(0|1)'},)~('SkipNodeUpdate':true,)"
     "~('TaggedAddresses':{'lan':'127.0.0.1'},)^('Service':{'Service':'$service',~('ID':'$instance',)$about},|)"
     "~('Check':{'Name':'$check','Status':'$health',~('ServiceID':'$instance')}|'Checks':[*({'Name':'$check'},)])}"},
    {2, "PUT /v1/catalog/deregister", "{'Node':'$node',('ServiceID':'$instance'|'CheckID':'$check'|)}"},
    {5, "GET $catalog"},
    {5, "GET $catalog$block", NULL, WAITS},
    {2, "GET /v1/agent/(service/$instance|services|checks|health/service/(id/$instance|name/$service))?~(format=text)"},
    {1, "GET /v1/agent/service/$instance?hash=$hash&wait=$wait", NULL, WAITS},
    {1, "GET /v1/(agent/self|agent/host|agent/members|acl/token/self|status/leader|status/peers|catalog/datacenters)?~(pretty)"},
    {0},
};
/* clang-format on */
