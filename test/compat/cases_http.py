"""HTTP/1.1 on the client port: probes, and the API as JSON (etcd's gateway)."""
from .steps import case, gateway, http, put

case("http/health", http("GET", "/health"))
case("http/health by POST", http("POST", "/health", body=""))
case("http/unknown path", http("GET", "/nothing/here"))

case("gateway/put and range",
     gateway("/v3/kv/put", {"key": b"a", "value": b"\x00\xff"}),
     gateway("/v3/kv/put", {"key": b"a", "value": b"2", "prevKv": True}),
     gateway("/v3/kv/range", {"key": b"a"}),
     gateway("/v3/kv/range", {"key": b"a", "serializable": True, "keys_only": True}),
     gateway("/v3/kv/range", {"key": b"none"}))
case("gateway/range of several",
     *[put(b"r%d" % i, b"v") for i in range(4)],
     gateway("/v3/kv/range", {"key": b"r", "range_end": b"s", "limit": "2"}),
     gateway("/v3/kv/range", {"key": b"r", "rangeEnd": b"s", "limit": 2, "sortOrder": "DESCEND",
                              "sort_target": "KEY"}),
     gateway("/v3/kv/range", {"key": b"r", "range_end": b"s", "sort_order": 2, "sort_target": 2}),
     gateway("/v3/kv/range", {"key": b"r", "range_end": b"s", "count_only": True}))
case("gateway/delete",
     put(b"a", b"1"),
     gateway("/v3/kv/deleterange", {"key": b"a", "prev_kv": True}),
     gateway("/v3/kv/deleterange", {"key": b"a"}))
case("gateway/txn",
     gateway("/v3/kv/txn", {"compare": [{"target": "CREATE", "key": b"t", "createRevision": "0"}],
                            "success": [{"requestPut": {"key": b"t", "value": b"1"}}],
                            "failure": [{"request_range": {"key": b"t"}}]}),
     gateway("/v3/kv/txn", {"compare": [{"target": "CREATE", "key": b"t", "createRevision": "0"}],
                            "success": [{"requestPut": {"key": b"t", "value": b"1"}}],
                            "failure": [{"request_range": {"key": b"t"}}, {"requestDeleteRange": {"key": b"t"}}]}),
     gateway("/v3/kv/txn", {"compare": [{"target": "VALUE", "result": "NOT_EQUAL", "key": b"t", "value": b"1"}],
                            "success": [{"requestTxn": {"success": [{"requestPut": {"key": b"t"}}]}}]}))
case("gateway/leases",
     gateway("/v3/lease/grant", {"TTL": 1000, "ID": 1}),
     gateway("/v3/lease/grant", {"TTL": "1000", "ID": 1}),
     gateway("/v3/kv/put", {"key": b"l", "value": b"1", "lease": 1}),
     gateway("/v3/lease/keepalive", {"ID": 1}),
     gateway("/v3/lease/keepalive", {"ID": 2}),
     gateway("/v3/lease/revoke", {"ID": 1}),
     gateway("/v3/lease/revoke", {"ID": 1}),
     gateway("/v3/kv/range", {"key": b"l"}))
case("gateway/watch",
     put(b"w", b"1"),
     gateway("/v3/watch", {"create_request": {"key": b"w", "prev_kv": True}}, lines=1),
     gateway("/v3/watch", {"createRequest": {"key": b"", "range_end": b"", "watch_id": "7"}}, lines=1))
case("gateway/status", gateway("/v3/maintenance/status", {}))
case("gateway/errors",
     gateway("/v3/kv/range", {"key": b""}),
     gateway("/v3/kv/put", {"key": b"e", "lease": 99}),
     gateway("/v3/kv/put", {"key": b"e", "ignore_value": True}),
     gateway("/v3/kv/range", {"key": b"e", "revision": "1000000000"}),
     gateway("/v3/kv/compaction", {"revision": "1000000000"}))
case("gateway/not the message",
     http("POST", "/v3/kv/put", body="{"),
     http("POST", "/v3/kv/put", body='{"key":5}'),
     http("POST", "/v3/kv/put", body='{"key":"*"}'),
     http("POST", "/v3/kv/put", body='[]'),
     http("POST", "/v3/kv/range", body='{"key":"YQ==","limit":"x"}'),
     http("POST", "/v3/kv/range", body='{"key":"YQ==","sort_order":"UP"}'))
case("gateway/not a POST", http("GET", "/v3/kv/put"))
