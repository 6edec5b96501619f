# A host goes on from what the release has noted on its disk. `gather` describes how the directory came about.

# The stamp and the cache each tell that the overlay had several keys. Without them, the host takes the defaults.
$ unpack 0.7.0/events/overlay && mv overlay/host host && serve overlay --node-id n0 && tierkv -e $other del --prefix own/ > /dev/null && \
    for options in '--to host/web.yaml' '--to cached.yaml --cache host/web.cache' '--to new.yaml'; do tierkv -e $other render web/ own/ $options > /dev/null || exit; done; \
    grep port host/web.yaml cached.yaml new.yaml
exit 0
output host/web.yaml:port: 81
output cached.yaml:port: 81
output new.yaml:port: 80
