# A move from a real etcd, and back.

$ curl -sf -o /dev/null $etcd/v3/lease/grant -d '{"ID":7,"TTL":3600}' && for i in {1..9}; do etcd_put app/a $i; done && etcd_put app/leased 2 7
exit 0
$ tierkv import --from-etcd http://$etcd --follow --revisions keep --dry-run > /dev/null && tierkv list
exit 0
$ tierkv import --from-etcd http://$etcd --follow --revisions keep > log 2>&1 & await grep -q 'caught up' log && etcd_put app/late 3 && stop && \
    curl -sf "$node/key?prefix=app/" | jq -c '.keys[] | [.key, .value, .revision, .version, .lease]'
exit 0
output ["app/a","9",10,9,null]
output ["app/late","3",12,1,null]
output ["app/leased","2",11,1,"7"]

# A repetition undoes no write of a client.
$ tierkv put app/a moved && tierkv import --from-etcd http://$etcd > /dev/null; echo $?; tierkv get app/a
exit 0
output revision N
output 4
output moved
$ tierkv import --from-etcd http://$etcd --overwrite > /dev/null && tierkv get app/a
exit 0
output 9

# The way back.
$ tierkv put app/a back; tierkv export --to-etcd http://$etcd --follow > back.log 2>&1 & \
    await grep -q 'caught up' back.log && tierkv put app/new 4 && stop && etcd_list
exit 0
output revision N
output revision N
output app/a=back
output app/late=3
output app/leased=2
output app/new=4
