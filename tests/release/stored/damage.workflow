# Damaged directories and backups are read, mended and salvaged. `gather` has damaged them.

# A lost value.
$ unpack 0.5.0/lost && serve lost --node-id n0 && export TIERKV_ENDPOINTS=$other && curl -s $other/key/large/1 | jq -r .error.code && \
    await sh -c "curl -s $other/status | grep large/1" && curl -s $other/status > status.json || exit; \
    tierkv get large/1; echo "get $?"; tierkv --json health > health.json; echo "health $?"; tierkv backup whole.tierkv; echo "backup $?"; \
    tierkv backup --skip-damaged rest.tierkv && tierkv put large/1 again && tierkv get large/1 && echo && tierkv backup whole.tierkv
exit 0
output corrupt
output get 3
output health 1
output backup 3
output revision N
output revision N
output again
output revision N
$ jq -c '.damage | {values, lost_values, lost_keys: [.lost_keys[] | {key, revision}], waiting_values, index}' status.json
exit 0
output {"values":1,"lost_values":1,"lost_keys":[{"key":"large/1","revision":6}],"waiting_values":0,"index":false}
$ jq -c '[.status, .members[0].damage.lost_values, (.findings[] | select(.code == "disk_corrupt") | .member, (.message | contains("large/1")))]' health.json
exit 0
output ["warning",1,"n0",true]
$ tierkv backup --check rest.tierkv | grep -o 'intact.*' && tierkv --json backup --check rest.tierkv | jq .lost_values
exit 0
output intact, but lacks lost values: 1, with the history
output 1
$ serve restored --restore rest.tierkv && tierkv -e $other get small && tierkv -e $other get large/1
exit 3
output in the index in the 

# An import replaces a lost value.
$ rm -r lost lost.log && unpack 0.6.0/lost && serve lost --node-id n0 && export TIERKV_ENDPOINTS=$other && curl -s $other/key/large/1 | jq -c '.error | {code, reason}' && \
    mkdir large && echo again > large/1 && tierkv import large --into large/ && tierkv get large/1
exit 0
output {"code":"corrupt","reason":"value"}
output 1 key, revision N
output again

# A damaged index.
$ unpack 0.5.0/hidden && serve hidden --node-id n0 && await sh -c "curl -s $other/status | grep document/1" && \
    curl -s $other/status | jq -c '.damage | {index, hidden: [.hidden[].key]}' && tierkv -e $other get small && echo && \
    tierkv -e $other health | grep -o document/1 | uniq; stop
exit 0
output {"index":true,"hidden":["document/1"]}
output in the index in the 
output document/1
$ $server --data-dir hidden --node-id n0 --http-listen 127.0.0.1:0 --raft-listen 127.0.0.1:0 --salvage=preview 2>&1 | \
    grep -oE 'the value of a key is lost|document/1|node not started'
exit 1
output the value of a key is lost
output document/1
output node not started
$ rm hidden.log && serve hidden --node-id n0 --salvage=on && curl -s $other/status | jq .damage.index && tierkv -e $other get small && echo && \
    tierkv -e $other put document/1 again && tierkv -e $other backup salvaged.tierkv
exit 0
output false
output in the index in the 
output revision N
output revision N

# An index of column blocks is salvaged too.
$ rm -r hidden hidden.log && unpack 0.9.0/hidden && serve hidden --node-id n0 && await sh -c "curl -s $other/status | grep document/1" && \
    curl -s $other/status | jq .damage.index && stop && rm hidden.log && \
    serve hidden --node-id n0 --salvage=on && curl -s $other/status | jq .damage.index && tierkv -e $other get small
exit 0
output true
output false
output in the index in the 
