"""--tracing-config-file, with a collector made of grpcio."""
import json
import time
from concurrent import futures

import grpc

from cases_api import CONFIGMAPS, expect
from harness.kube import STEP_S
from harness.messages import build_messages
from harness.processes import wait_until

EXPORT = build_messages("otlptest", {
    "Value": "text 1 string; number 3 int64",
    "Pair": "key 1 string; value 2 .otlptest.Value",
    "Span": """trace 1 bytes; id 2 bytes; parent 4 bytes; name 5 string; kind 6 int32; start 7 fixed64; end 8 fixed64;
        attributes 9 .otlptest.Pair *""",
    "Scope": "spans 2 .otlptest.Span *",
    "Resource": "attributes 1 .otlptest.Pair *",
    "Spans": "resource 1 .otlptest.Resource; scopes 2 .otlptest.Scope *",
    "Export": "items 1 .otlptest.Spans *",
})["Export"]
TRACE, PARENT = "0123456789abcdef" * 2, "fedcba9876543210"


def attributes(holder):
    return {pair.key: pair.value.text or pair.value.number for pair in holder.attributes}


def case_upstream134_tracing(server):
    spans = {}

    def export(request, _context):
        spans.update({attributes(span).get("http.target"): span for item in request.items for scope in item.scopes
                      for span in scope.spans if span.kind == 2 and attributes(item.resource)["service.name"] == "apiserver"})
        return b""

    def sample(rate):
        with open(f"{server.folder}/tracing.json", "w", encoding="ascii") as f:
            json.dump({"apiVersion": "apiserver.config.k8s.io/v1", "kind": "TracingConfiguration",
                       "endpoint": f"127.0.0.1:{port}", "samplingRatePerMillion": rate}, f)
        server.restart(f"--tracing-config-file={f.name}")

    def get(name, flags, identity="admin"):
        server.call("GET", f"{CONFIGMAPS}/{name}", identity=identity, headers={"traceparent": f"00-{TRACE}-{PARENT}-{flags}"})

    def span_of(name):
        return wait_until(lambda: spans.get(f"{CONFIGMAPS}/{name}"), 2 * STEP_S, f"the span of {name}")

    collector = grpc.server(futures.ThreadPoolExecutor(1), [grpc.method_handlers_generic_handler(
        "opentelemetry.proto.collector.trace.v1.TraceService",
        {"Export": grpc.unary_unary_rpc_method_handler(export, EXPORT.FromString)})])
    port = collector.add_insecure_port("127.0.0.1:0")
    collector.start()
    try:
        sample(0)
        get("anonymous", "01", None)
        get("malformed", "x1")
        get("asked?a=b", "01")
        span = span_of("asked?a=b")
        expect((span.trace.hex(), span.parent.hex(), len(span.id)) == (TRACE, PARENT, 8) and len(spans) == 1, spans)
        expect(span.name == "GET /api/v1/namespaces/{:namespace}/configmaps/{:name}" and attributes(span)["http.status_code"] == 404
               and time.time_ns() - 3600e9 < span.start <= span.end <= time.time_ns(), span)
        sample(1000000)
        get("declined", "00")
        get("anonymous", "00", None)
        span = span_of("anonymous")
        expect(span.trace.hex() != TRACE and not span.parent and f"{CONFIGMAPS}/declined" not in spans, span)
    finally:
        collector.stop(None).wait()
    expect(server.call("GET", CONFIGMAPS)[0] == 200, "requests do not need the collector")
