/* The commands of Redis 7 that use keys, grouped by the layout of their arguments. EVAL and FCALL
 * are left out: the monitor shows the commands that they run. */
#include "tierbench/trace/formats/redis_commands.h"

#include "tierbench/trace/formats/values.h"

const struct redis_shape redis_shapes[] = {
    {"", "-", ""},
    {"r", "-",
     "get strlen getrange substr getbit bitcount bitpos bitfield_ro type ttl pttl expiretime "
     "pexpiretime dump sort sort_ro hget hmget hgetall hkeys hvals hlen hexists hstrlen hscan "
     "hrandfield hgetex lrange lindex llen lpos smembers sismember smismember scard srandmember "
     "sscan zscore zmscore zcard zcount zlexcount zrank zrevrank zrange zrevrange zrangebyscore "
     "zrevrangebyscore zrangebylex zrevrangebylex zrandmember zscan geopos geodist geohash "
     "geosearch georadius georadius_ro georadiusbymember georadiusbymember_ro xrange xrevrange "
     "xlen "
     "xpending json.get "},
    {"", "r", "mget exists touch sinter sunion sdiff pfcount "},
    {"rr", "-", "lcs "},
    {"r", "o", "getex "},
    {"x", "-", "getdel "},
    {"", "d", "del unlink "},
    {"wv", "o", "set setnx getset "},
    {"wsv", "-", "setex "},
    {"wmv", "-", "psetex restore "},
    {"", "wv", "mset msetnx "},
    {"u", "v", "lpush rpush lpushx rpushx sadd "},
    {"u", "-v", "hset hmset hsetnx lset zadd json.set "},
    {"w", "-", "persist "},
    {"u", "-",
     "append setrange setbit bitfield incr decr incrby decrby incrbyfloat hdel hincrby "
     "hincrbyfloat hgetdel hsetex hexpire hpexpire hpersist lpop rpop lrem ltrim linsert srem spop "
     "zincrby zrem zpopmin zpopmax zremrangebyrank zremrangebyscore zremrangebylex pfadd geoadd "
     "xadd xdel xtrim xack xclaim xautoclaim xsetid json.del "},
    {"ws", "-", "expire "},
    {"wm", "-", "pexpire "},
    {"wS", "-", "expireat "},
    {"wM", "-", "pexpireat "},
    {"d", "-", "move "},
    {"dw", "-", "rename renamenx "},
    {"rw", "-", "copy "},
    {"uu", "-", "rpoplpush brpoplpush lmove blmove smove "},
    {"wr", "-", "zrangestore geosearchstore "},
    {"w", "r", "sinterstore sunionstore sdiffstore pfmerge "},
    {"-w", "r", "bitop "},
    {"", "b", "blpop brpop bzpopmin bzpopmax "},
    {"n", "r", "zunion zinter zdiff zintercard sintercard "},
    {"wn", "r", "zunionstore zinterstore zdiffstore "},
    {"n", "u", "lmpop zmpop "},
    {"-n", "u", "blmpop bzmpop "},
    {"", "t", "xread xreadgroup "},
};

char redis_shape_of(struct text name)
{
    for (size_t i = 0; i < sizeof(redis_shapes) / sizeof(redis_shapes[0]); i++) {
        if (text_is_among(name, redis_shapes[i].names)) {
            return (char)i;
        }
    }
    return 0;
}
