# migrate.md.

$ for i in {1..9}; do etcd_put app/a $i; done && tierkv import --from-etcd http://$etcd --no-raise --keys-only --note moved > /dev/null && \
    tierkv --json history app/a | jq -c '.versions[] | [.value, .note, .revision < 9]'
exit 0
output ["9","moved",true]
$ tierkv put app/own 1 --ttl 1h && for option in '' --replace-transient; do \
    tierkv import --from-etcd http://$etcd --overwrite --delete $option > /dev/null; echo $?; lifetimes app/; done
exit 0
output revision N
output 0
output app/a=9 permanent
output app/own=1 ttl
output 0
output app/a=9 permanent
