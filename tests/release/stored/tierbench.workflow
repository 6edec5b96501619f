# tierbench reads the recordings and results that a release has saved.

# An access trace with lists.
$ unpack 0.8.0/events/recording && tierbench simulate recording/trace.csv --policies lru --capacities 5,20 --format json > today.json && \
    jq -c '.results[] | select(.policy == "lru") | [.accesses, .misses]' recording/simulate.json today.json
exit 0
output [1140,150]
output [1140,123]
output [1140,150]
output [1140,123]
$ tierbench tiers recording/trace.csv --placement default --hot-bytes 1MiB --warm-bytes 1MiB > /dev/null
exit 0

# The results of each command.
$ for saved in recording/*.json; do tierbench compare $saved $saved > /dev/null && tierbench report $saved --report page.html > /dev/null && \
    echo $saved $(grep -ioc '<html' page.html) || exit; done
exit 0
output recording/replay.json 1
output recording/run.json 1
output recording/simulate.json 1
output recording/tiers.json 1

# Plain traces with unusual keys and layouts, as 0.1.0 has read them.
# `figures` takes a line for awk, which has a skewed key k, a size s, an operation o and the number i.
$ printf '%s\n' '#!/bin/sh' 'program=$1; shift' \
    'awk "BEGIN { for (i = 0; i < 200; i++) { k = i * i % 101 % (1 + i % 23); s = 100 + i * 37 % 900;' \
    '  o = substr(\"rrwrd\", 1 + i % 5, 1); $program } }" > plain || exit' \
    '"$bench" simulate --policies lru,wtinylfu --capacities 5 --threads 1 --format csv "$@" plain > rows 2> warned || exit' \
    'tail -n +2 rows | cut -d , -f 1-10' > figures && chmod +x figures
exit 0

# Keys
$ ./figures 'print "{user" k "}:1", s, o'
exit 0
output lru,objects,5,0.250000,160,95,0.593750,63191,46893,0.742084
output wtinylfu,objects,5,0.250000,160,78,0.487500,63191,42346,0.670127
$ ./figures 'print "{\"id\":" k "}", s'
exit 0
output lru,objects,5,0.217391,200,114,0.570000,93688,64415,0.687548
output wtinylfu,objects,5,0.217391,200,98,0.490000,93688,62459,0.666670
$ ./figures 'print "<b>" k "</b>"'
exit 0
output lru,objects,5,0.217391,200,114,0.570000,200,114,0.570000
output wtinylfu,objects,5,0.217391,200,98,0.490000,200,98,0.490000
$ ./figures 'print "<!" k ">", s'
exit 0
output lru,objects,5,0.217391,200,114,0.570000,93688,64415,0.687548
output wtinylfu,objects,5,0.217391,200,98,0.490000,93688,62459,0.666670
$ ./figures 'print k "|7|" i % 3'
exit 0
output lru,objects,5,0.092593,200,174,0.870000,200,174,0.870000
output wtinylfu,objects,5,0.092593,200,160,0.800000,200,160,0.800000
$ ./figures 'print k ";" i % 3'
exit 0
output lru,objects,5,0.092593,200,174,0.870000,200,174,0.870000
output wtinylfu,objects,5,0.092593,200,160,0.800000,200,160,0.800000
$ ./figures 'print "key|u" k'
exit 0
output lru,objects,5,0.217391,200,114,0.570000,200,114,0.570000
output wtinylfu,objects,5,0.217391,200,98,0.490000,200,98,0.490000
$ ./figures 'print "u" k ";key"'
exit 0
output lru,objects,5,0.217391,200,114,0.570000,200,114,0.570000
output wtinylfu,objects,5,0.217391,200,98,0.490000,200,98,0.490000
$ ./figures 'print "http://host/a;v=" k "?b=1", s'
exit 0
output lru,objects,5,0.217391,200,114,0.570000,93688,64415,0.687548
output wtinylfu,objects,5,0.217391,200,98,0.490000,93688,62459,0.666670
$ ./figures 'printf "a%c%d%c\n", 1, k, 2'
exit 0
output lru,objects,5,0.217391,200,114,0.570000,200,114,0.570000
output wtinylfu,objects,5,0.217391,200,98,0.490000,200,98,0.490000
$ ./figures 'print 1700000000 + i "," s'
exit 0
output lru,objects,5,0.025000,200,200,1.000000,107400,107400,1.000000
output wtinylfu,objects,5,0.025000,200,200,1.000000,107400,107400,1.000000
$ ./figures 'print int(i / 4), s'
exit 0
output lru,objects,5,0.100000,200,50,0.250000,111600,27900,0.250000
output wtinylfu,objects,5,0.100000,200,50,0.250000,111600,27900,0.250000
$ ./figures 'print (k % 2 ? "get" : "set"), s'
exit 0
output lru,objects,5,2.500000,200,2,0.010000,23663,237,0.010016
output wtinylfu,objects,5,2.500000,200,2,0.010000,23663,237,0.010016
$ ./figures 'print (i == 3 || i == 150 ? "*" : i == 99 ? "a" : k)'
exit 0
output lru,objects,5,0.200000,200,119,0.595000,200,119,0.595000
output wtinylfu,objects,5,0.200000,200,103,0.515000,200,103,0.515000

# Lines
$ ./figures 'print k, s, "get", 1700000000 + i'
exit 0
output lru,objects,5,0.217391,200,114,0.570000,93688,64415,0.687548
output wtinylfu,objects,5,0.217391,200,98,0.490000,93688,62459,0.666670
$ ./figures 'printf (i < 199 ? "%d %d\r\n" : "%d"), k, s'
exit 0
output lru,objects,5,0.217391,200,114,0.570000,93688,64415,0.687548
output wtinylfu,objects,5,0.217391,200,98,0.490000,93688,62459,0.666670
$ ./figures 'if (!i) print "# time, object, size"; print k "," s'
exit 0
output lru,objects,5,0.217391,200,114,0.570000,93688,64415,0.687548
output wtinylfu,objects,5,0.217391,200,98,0.490000,93688,62459,0.666670

# Headers
$ ./figures 'if (!i) print "time,key,size,op,ttl"; print i "," k "," s "," o ",2"'
exit 0
output lru,objects,5,0.250000,160,95,0.593750,63191,46893,0.742084
output wtinylfu,objects,5,0.250000,160,78,0.487500,63191,42346,0.670127
$ ./figures 'if (!i) print "key,op,size,op_count"; print k ",GET," s ",3"'
exit 0
output lru,objects,5,0.217391,200,114,0.570000,93688,64415,0.687548
output wtinylfu,objects,5,0.217391,200,98,0.490000,93688,62459,0.666670
$ ./figures 'if (!i) print "time,key,key_size,value_size,client,op,ttl"; print i "," k ",2," s ",1,set,2"'
exit 0
output lru,objects,5,0.217391,200,114,0.570000,200,114,0.570000
output wtinylfu,objects,5,0.217391,200,98,0.490000,200,98,0.490000
$ ./figures 'if (!i) print "key,size"; print (i % 2 ? "\"" k "\"" : k) "," s'
exit 0
output lru,objects,5,0.128205,200,148,0.740000,94052,76069,0.808797
output wtinylfu,objects,5,0.128205,200,146,0.730000,94052,74713,0.794380
$ ./figures 'if (!i) print "key"; print (i % 2 ? k "\"" : "\"" k)'
exit 0
output lru,objects,5,0.128205,200,148,0.740000,200,148,0.740000
output wtinylfu,objects,5,0.128205,200,146,0.730000,200,146,0.730000
$ ./figures 'if (!i) print "key\tsize\top"; print k "\t\t" s'
exit 0
output lru,objects,5,0.217391,200,114,0.570000,93688,64415,0.687548
output wtinylfu,objects,5,0.217391,200,98,0.490000,93688,62459,0.666670
$ ./figures 'if (!i) print "key,size,op"; printf (i < 199 ? "%d,%d,w\n" : "%d"), k, s'
exit 0
output lru,objects,5,0.217391,200,114,0.570000,93688,64415,0.687548
output wtinylfu,objects,5,0.217391,200,98,0.490000,93688,62459,0.666670
$ ./figures 'if (!i) print "key"; print k, s, o'
exit 0
output lru,objects,5,0.217391,200,114,0.570000,200,114,0.570000
output wtinylfu,objects,5,0.217391,200,98,0.490000,200,98,0.490000
$ ./figures 'if (!i) print "key,size"; print "#" i ",1"; print k "," s ",more"'
exit 0
output lru,objects,5,0.217391,200,114,0.570000,93688,64415,0.687548
output wtinylfu,objects,5,0.217391,200,98,0.490000,93688,62459,0.666670

# Capacities in bytes
$ ./figures 'print k, s, o' --capacities 50%,1KiB
exit 0
output lru,objects,5,0.250000,160,95,0.593750,63191,46893,0.742084
output lru,objects,10,0.500000,160,52,0.325000,63191,28658,0.453514
output lru,objects,1024,51.200000,160,20,0.125000,63191,11408,0.180532
output wtinylfu,objects,5,0.250000,160,78,0.487500,63191,42346,0.670127
output wtinylfu,objects,10,0.500000,160,43,0.268750,63191,25152,0.398031
output wtinylfu,objects,1024,51.200000,160,20,0.125000,63191,11408,0.180532
$ ./figures 'print k, s, o' --capacities 50%,2KiB --by bytes
exit 0
output lru,bytes,5,0.000438,160,160,1.000000,63191,63191,1.000000
output lru,bytes,5704,0.500000,160,49,0.306250,63191,27346,0.432751
output lru,bytes,2048,0.179523,160,98,0.612500,63191,49031,0.775917
output wtinylfu,bytes,5,0.000438,160,160,1.000000,63191,63191,1.000000
output wtinylfu,bytes,5704,0.500000,160,50,0.312500,63191,27760,0.439303
output wtinylfu,bytes,2048,0.179523,160,86,0.537500,63191,44547,0.704958

# No read of `run` becomes a delete at the end of a TTL.
$ awk 'BEGIN { print "time,key,op,ttl"; for (i = 0; i < 100; i++) print 9 * i ",a," (i % 2 ? "r" : "w") ",2" }' > plain && \
    tierbench run plain --requests 100 --threads 1 --depth 1 --format json 2> warned | \
    tr -d ' \n' | grep -oE '"hot":\{"calls":[0-9]+' | head -n 1 | tr -dc '0-9\n'
exit 0
output 50
