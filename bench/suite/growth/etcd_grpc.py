"""Loads of etcd's API over gRPC. The numbers of the fields are those of etcd's rpc.proto and kv.proto."""
from grpc_client import Channel, Fields, decode, field
from harness import expect
from native import displace_recent_changes
from rig import PAGE, Rig, document, documents, key, page_start

KEY, RANGE_END = 1, 2
RANGE_LIMIT, RANGE_REVISION, RANGE_ROWS, ROW_VALUE = 3, 4, 2, 5
TXN_COMPARE, TXN_SUCCESS, TXN_SUCCEEDED = 1, 2, 2
COMPARE_KEY, COMPARE_VERSION, OPERATION_PUT, PUT_VALUE = 3, 4, 2, 2
WATCH_CREATE, WATCH_START_REVISION, WATCH_EVENTS, EVENT_ROW = 1, 3, 11, 2
AFTER_ALL_KEYS = field(RANGE_END, "app0")


def pair(row: bytes) -> tuple[str, str]:
    fields = decode(row)
    return fields[KEY][0].decode(), fields[ROW_VALUE][0].decode()


def pairs(response: Fields) -> list[tuple[str, str]]:
    return [pair(row) for row in response[RANGE_ROWS]]


def page(rig: Rig, size: int) -> None:
    def read(turn: int) -> None:
        first = page_start(turn, size)
        rows = pairs(channel.call("KV/Range", field(KEY, key(first)) + field(RANGE_END, key(first + PAGE))))
        expect("page", rows, [(key(i), document(i)) for i in range(first, first + PAGE)])

    rig.put(documents(size))
    channel = Channel(rig)
    rig.repeat(read)


def all_pages(rig: Rig, size: int) -> None:
    options = AFTER_ALL_KEYS + field(RANGE_LIMIT, 100) + field(RANGE_REVISION, rig.put(documents(size)))
    channel, start = Channel(rig), "app/"
    found: list[tuple[str, str]] = []
    with rig.timed():
        while len(found) < size:
            rows = pairs(channel.call("KV/Range", field(KEY, start) + options))
            found += rows
            start = rows[-1][0] + "\0"
    expect("keys", found, list(documents(size).items()))


def transaction(rig: Rig, size: int) -> None:
    def change(turn: int) -> None:
        compares = [field(COMPARE_KEY, key(i)) + field(COMPARE_VERSION, turn + 1) for i in range(size)]
        puts = [field(OPERATION_PUT, field(KEY, key(i)) + field(PUT_VALUE, "new")) for i in range(size)]
        request = [field(TXN_COMPARE, part) for part in compares] + [field(TXN_SUCCESS, put) for put in puts]
        expect("succeeded", channel.call("KV/Txn", b"".join(request))[TXN_SUCCEEDED], [1])

    rig.put(documents(size))
    channel = Channel(rig)
    rig.repeat(change, 1)
    expect("values", rig.values(), dict.fromkeys(documents(size), "new"))


def catch_up(rig: Rig, size: int) -> None:
    first = rig.put({"other": "1"}) + 1
    rig.put(documents(size))
    displace_recent_changes(rig)
    request = field(KEY, "app/") + AFTER_ALL_KEYS + field(WATCH_START_REVISION, first)
    channel = Channel(rig)
    events: list[bytes] = []
    with rig.timed():
        responses = channel.subscribe("Watch/Watch", field(WATCH_CREATE, request))
        while len(events) < size:
            events += next(responses)[WATCH_EVENTS]
    expect("events", sorted(pair(decode(event)[EVENT_ROW][0]) for event in events),
           list(documents(size).items()))
