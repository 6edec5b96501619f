/* The native API: see generators.h. No request makes an administrator, or names a member that runs,
 * but to hand over the leadership. */
#include "generators.h"

/* clang-format off */
const struct word native_words[] = {
    {"key", "^($folder/(0|1|2|3|4|5|6|7)|a|b|a/x/(0|1)|$lock|#511|#2048|%FF%00|a%20b)"},
    {"folder", "a|a|b|c"},
    {"prefix", "^($folder/|$folder||a/x|lock|#511|#2048|%FF)"},
    {"lock", "lock/(0|1)"},
    {"value", "^(v(0|1|2)||#100|#3000|#3000|#20000|#70000|#300000)"},
    {"small", "^(v(0|1|2)||#100|#3000)"},
    {"flag", "^(true|false)"},
    {"lease", "1|2|3|4|5|6"},
    {"own_lease", "$lease", "\"lease\":\""},
    {"fence", "@", "{\"token\":"},
    {"next", "unknown", "\"next\":\""},
    {"token_id", "0123456789abcdef", "\"id\":\""},
    {"ttl", "1s|1s|2s|1h"},
    {"wait", "0ms|1ms|30ms|300ms|2s|10m"},
    {"level", "~(level=(default|consistent|stale)&|level=stale&max_stale=(1ms|10s)&)"},
    {"change", "~(~(dry_run&)~(locked=$lock&token=$fence&))"},
    {"author", "~(tierkv-by: ann\n)~(tierkv-note: why\n)~(idempotency-key: (0|1|2|3)(0|1|2|3)\n)"},
    {"conditions", "$author~(if-match: '@'\n|if-none-match: '@'\n|if-(none-|)match: \\*\n)"},
    {"watch", "/watch?(key=$key|prefix=$prefix)&(after=@&|after=@&|initial=true&|)~(values=false&)~(wait=$wait)"},
    {"if", "{('key':'$key'|'key_base64':<$key>),~('not':$flag,)('revision':@|'created':@|'version':(0|1|2)|"
           "'value':'$small'|'value_base64':<$small>|'exists':(true|false)|'lease':'$own_lease'|'token':$fence)},"},
    {"then", "{^(('put':'$key'|'put_base64':<$key>),('value':'$value'|'value_base64':<$small>),~('flags':7,)~('keep':$flag,)"
             "~('ttl':'$ttl'|'lease':'$own_lease')|'delete':'$key'|'delete_base64':<$key>|"
             "'delete':'$folder/','prefix':true)},|{('get':'$key'|'get_base64':<$key>)},"},
    {"member", "{'id':'spare','httpAddr':'$spare','raftAddr':'$spare'}"},
    {"user", "ann|bob|anonymous"},
    {"role", "app|ops"},
    {"rights", "^(['read','write','watch','lock']|['read']|['watch']|['write','lock']|['read','watch'])"},
    {"grants", "{~('allow':['monitor'],)'grants':[{^('prefix':''|'prefix':'$folder/'|'key':'a/0'|'from':'a','to':'c'|"
               "'from_base64':<b>),'allow':$rights},~({('service':'web'|'service_prefix':''),'allow':['read','write']})]}"},
    {0},
};

const struct generator native_generators[] = {
    {60, "PUT /key/$key?$change~(keep&)~(ttl=(20ms|$ttl)&|lease=$own_lease&)~(flags=(1|18446744073709551615))", "$value",
     .headers = "$conditions"},
    {10, "PUT /key/cold/(0|1|2|3|4|5|6|7)(0|1|2|3)", "#70000"}, /* More than memory and warm tier hold */
    {4, "PUT /key/$key?from=@", .headers = "$conditions"},
    {8, "PATCH /key/^($key|b/(0|1|2|3))?$change", "{'(a|b)':(null|1.10|{'c':'$small'})}", .headers = "$conditions"},
    {5, "^(GET|HEAD) /key/^($key|b/(0|1|2|3))?$level~(revision=@&)pointer=(|/a|/1|/b/c)"},
    {10, "DELETE /key/$key?$change", .headers = "$conditions"},
    {15, "POST /key", "{'a/(0|1|2|3)':'$value','b/(0|1|2|3)':(1.5|true|[1,{}]|'$small'),~('c/(0|1|2|3)':'$value')}",
     .headers = "$author"},
    {2, "POST /key?rows", "{'keys':[{'key':'a/0','value':'$small',~('flags':3)},{'key_base64':<b/%FF>,'value_base64':<$small>}]}"},
    {3, "DELETE /key?^(prefix=$folder/|prefix=$prefix&all=true)"},
    {15, "^(GET|HEAD) /key/^($key|cold/(0|1|2|3)0)?$level~(raw&|meta&)~(revision=@)",
     .headers = "~(accept: application/octet-stream\n)~(if-none-match: '@'\n)"},
    {8, "^(GET|HEAD) /key/$key?$level~(raw&|meta&)after=(0|@)&wait=$wait", NULL, WAITS, "~(if-none-match: '@'\n)"},
    {12, "^(GET|HEAD) /key?prefix=$prefix&$level~(limit=(1|2|10000)&)~(values=false&)~(details&)~(delimiter=/&)~(revision=@)"},
    {6, "GET /key?limit=(1|2)&(prefix=$folder/&values=$flag&~(delimiter=/)|prefix=&values=false|next=$next)"},
    {6, "^(GET|HEAD) /history(/$key?|?prefix=$prefix&)$level~(values=false&)~(limit=(1|1000)&)~(before=@)"},
    {8, "^(GET|HEAD) $watch", NULL, WAITS},
    {10, "^(GET|HEAD) $watch", NULL, WAITS, "accept: text/event-stream\n~(last-event-id: @\n)"},
    {2, "^(GET|HEAD) /revision?$level(at=@|at=1s|at=10m|at=2020-01-01T00:00:00Z)"},
    {3, "POST /watch?~(wait=$wait)", "prefix=$prefix&prefix=$folder/~(&after=@)", WAITS},
    {4, "POST /undo?(revert=@|key=$key&to=@|prefix=$folder/&(to=@|since=@~(&changed_by=ann))~(&in_steps))~(&dry_run~(&values))",
     .headers = "$author"},
    {15, "POST /txn~(?dry_run)", "{'if':[~(*($if))],'then':[$then~(*($then))],~('else':[*($then)])}", .headers = "$author"},

    {3, "^(GET|HEAD) /key?prefix=$prefix&$level~(limit=(1|1000)&)~(details&)~(in=(keys|values)&)contains=(a|0|%FF)"},
    {2, "^(GET|HEAD) /lock?~(prefix=$prefix&)~(level=stale&)~(limit=(1|1000))"},
    {2, "^(GET|HEAD) /lease?~(next=1&)~(level=stale&)~(limit=(1|1000))"},
    {6, "POST /lease", "{'ttl':'$ttl',^('lease':'$lease'|)}"},
    {5, "(POST|GET|GET|HEAD|DELETE) /lease/$own_lease"},
    {6, "POST /lock/^($lock|$key)", "{('ttl':'$ttl',|'lease':'$own_lease',|)('wait':'$wait',|)"
                                     "~('value':'$small'|'value_base64':<%FF>)}", WAITS},
    {3, "DELETE /lock/$lock?lease=$own_lease"},

    {3, "^(GET|HEAD) /(livez|readyz|readyz?exclude=no_space|leader|status|status/health|metrics|members|tiers|tiers/curve)"},
    {1, "GET /(status/events|status/series~(?after=(0|1800000000000))|tiers/top~(?by=(key|prefix)))"},
    {1, "^(GET|HEAD) /watchers?(key=$key|prefix=$prefix)~(&node=n0)"},
    {1, "^(GET|HEAD) /(status|members|tiers|tiers/usage)?node=n0"},
    {2, "^(GET|HEAD) /tiers/usage?prefix=$prefix"},
    {1, "GET /tiers/cost?~(hot_bytes=4194304&)~(warm_bytes=0&)~(policy=arc&)"
        "~(latency_us=(1|50|9000)&)~(quantile=0.99&)~(memory=4&ssd=0.1&hdd=0.02&)"
        "~(memory_us=1&ssd_us=90&hdd_us=7000)"},
    {1, "GET /backup?~(level=(stale|consistent)&)~(id=(1|2)&~(part=(0|1|9)))"},
    {1, "GET /backup/history?revision=(0|1|9)"},
    {1, "POST /(join|observers|leave|members/spare/replace?~(force=true))", "$member", WAITS},
    {1, "(DELETE /members/spare|POST /members/spare/demote)?~(force=true)", NULL, WAITS},
    {1, "POST /members/spare/promote", NULL, WAITS},
    {1, "POST /transfer", "^({'id':'spare'}|{'id':'n(0|1)'}|)", WAITS},
    {1, "POST /defragment", NULL, WAITS},
    {1, "POST /import",
     "^({'step':'raise','revision':(0|50|5000)}|{'step':'abort'}|"
     "{'step':'end','run':1,'number':1,'revision':9})"},
    {1, "DELETE /history(/$key|?prefix=$prefix)", NULL, WAITS},

    {1, "POST /login", "{'user':'$user','password':'secret'}"},
    {1, "POST /logout"},
    {1, "^(GET|HEAD) /(|ui|ui/|ui/none.js|openapi.json)"},
    {1, "PUT /whoami/password", "{'password':'secret'}"},
    {2, "^(GET|HEAD) /(whoami|auth|users|users/$user|roles|roles/$role)"},
    {1, "PUT /auth", "{'enabled':(true|false)}"},
    {3, "PUT /users/^(ann|$user)", "{'roles':['app',~('ops')],~(~('password':('secret'|null)))}"},
    {3, "POST /users/ann/tokens", "{~('label':'ci',)^('secret':'" USER_TOKEN "'|)}"},
    {1, "(DELETE /users/$user~(/tokens/$token_id)|(PUT|DELETE) /users/$user/roles/$role|DELETE /roles/$role)"},
    {3, "^(PUT /roles/$role|POST /roles/$role/(grant|revoke))", "$grants"},
    {1, "^(GET /login|GET /issuers|GET /issuers/ci|DELETE /issuers/ci)"},
    {1, "PUT /issuers/ci", "{'url':'https://ci.test','audience':'a'}"},
    {1, "POST /roles/$role/^(trust|distrust)", "{'issuer':'ci','claims':{'sub':'(a|b)'}}"},
    {2, "^(GET|HEAD) /rules(|/(a/|b))"},
    {2, "PUT /rules/(a/|b)~(?dry_run)", "{^('prefix':'$folder/','secret':true|'prefix':'unused/','format':'json','keys':9)}"},
    {1, "DELETE /rules/(a/|b)"},
    {0},
};
/* clang-format on */
