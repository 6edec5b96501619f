# A node goes on from what a release has noted on its disk. `gather` describes how each directory came about.

# The saved heat tells read keys from unread ones.
$ unpack 0.6.0/events/heat && serve heat --node-id n0 --hot-bytes 4MiB --warm-bytes 1MiB && \
    curl -sf "$other/key?prefix=&details" | jq -r '.keys | sort_by(.heat) | map(.key) | join(" < ")'
exit 0
output unread < read

# The keys in use return to memory, although nobody reads them.
$ has_cold() { curl -sf "$other/key?prefix=&details&values=false" | jq -e "any(.keys[]; .tier == \"cold\") == $1"; }; \
    unpack 0.8.0/events/in_use && cp -a in_use unlisted && rm unlisted/state/*/warm/in_use && \
    serve unlisted --node-id n0 --hot-bytes 16MiB --warm-bytes 1MiB && has_cold true && \
    serve in_use --node-id n0 --hot-bytes 16MiB --warm-bytes 1MiB && await has_cold false
exit 0
output true

# A receipt proves that the damaged last entry was acknowledged. Without the receipt it looks like a torn write.
$ unpack 0.6.0/events/receipt && LC_ALL=C sed -i s/the-last-entry/THE-LAST-ENTRY/ $(grep -rl the-last-entry receipt/log) && cp -a receipt torn && \
    timeout 60 $server --data-dir receipt --node-id n0 --http-listen 127.0.0.1:0 --raft-listen 127.0.0.1:0 2>&1 | grep -o 'No other voter has it' | uniq
exit 1
output No other voter has it
$ truncate -s 8192 torn/log/vote && serve torn --node-id n0 && tierkv -e $other list ''
exit 0
output first	first

# A volume of the history returns. Its away mark makes the node repeat the erasure that it has missed.
$ versions() { curl -sf $other/history/$1 | jq -r '[.versions[].value | strings] | join(" ")'; }; is_erased() { ! grep -rq erased-1 away/cold; }; \
    unpack 0.6.0/events/away && cp -r away/missing/cold away && rm -r away/missing && ! is_erased && serve away --node-id n0 --history-age 800000h && \
    await is_erased && await versions stays && versions stays && versions erased
exit 0
output stays-3 stays-2 stays-1
output erased-3

# A member whose state differs keeps its data, even with `rejoin`. Its operator can then read the keys.
$ unpack 0.6.0/events/differs || exit; \
    $server --data-dir differs --node-id n0 --http-listen $nobody --raft-listen 127.0.0.1:0 --rejoin --join $node > refused.log 2>&1 & \
    readiness() { curl -s $nobody/readyz | grep -oE 'wrong_data|Copy its directories' | sort -u; }; \
    await sh -c "curl -s $nobody/readyz | grep wrong_data" && readiness; stop; ls differs/node.*
exit 0
output Copy its directories
output wrong_data
output differs/node.differs
output differs/node.wrong
$ rm differs/node.wrong && serve differs --node-id n0 --force-new-cluster && tierkv -e $other list ''
exit 0
output only	here

# A removed member serves nobody, although no leader tells it so again. It knows when it has sent its last backup.
$ unpack 0.9.0/events/removed || exit; $server --data-dir removed --node-id n0 --http-listen $nobody --raft-listen 127.0.0.1:0 > removed.log 2>&1 & \
    await curl -sf $nobody/status && curl -s "$nobody/key/key?level=stale" | grep -o "it was removed" && \
    curl -s $nobody/metrics | grep ^tierkv_backup_timestamp_seconds
exit 0
output it was removed
output tierkv_backup_timestamp_seconds 1799543858
