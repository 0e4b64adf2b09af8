"""Metrics in Prometheus' protobuf format, decoded by Google's library."""
import itertools
import math

from cases_openapi import get
from google.protobuf.internal.decoder import _DecodeVarint
from harness.checks import equal
from harness.messages import build_messages
from harness.metrics import Page

GATE = "--feature-gates=NativeHistograms=true"
PROTOBUF = "application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited"
FAMILY = build_messages("prom", {
    "Label": "name 1 string; value 2 string", "Value": "value 1 double", "Bucket": "count 1 uint64; bound 2 double",
    "Span": "offset 1 sint64; length 2 uint32",
    "Histogram": """count 1 uint64; sum 2 double; buckets 3 .prom.Bucket *; schema 5 sint64; threshold 6 double; zeros 7 uint64;
                    spans 12 .prom.Span *; deltas 13 sint64 *""",
    "Metric": "labels 1 .prom.Label *; gauge 2 .prom.Value; counter 3 .prom.Value; histogram 7 .prom.Histogram",
    "Family": "name 1 string; help 2 string; type 3 int32; metrics 4 .prom.Metric *"})["Family"]


def native(h):
    """Counts by index."""
    indices, at = [], 0
    for span in h.spans:
        at += span.offset + span.length
        indices += range(at - span.length, at)
    return {index: count for index, count in zip(indices, itertools.accumulate(h.deltas), strict=True) if count}


def check(h):
    """The native buckets agree with the count, the sum and the classic buckets."""
    factor = 2 ** 2 ** -h.schema
    counts = {0: h.zeros, **{2 ** (index / 2 ** h.schema): count for index, count in native(h).items()}}
    equal((h.threshold, sum(counts.values())), (2 ** -128, h.count))
    assert h.sum * 0.999999 <= sum(bound * count for bound, count in counts.items()) <= h.sum * factor * 1.000001, h
    for bucket in h.buckets:
        least, most = (sum(count for bound, count in counts.items() if bound <= bucket.bound * f) for f in (1, factor))
        assert least <= bucket.count <= most, h


def decode(body):
    """Families by name. Checks every native histogram."""
    families, at = {}, 0
    while at < len(body):
        size, at = _DecodeVarint(body, at)
        family, at = FAMILY.FromString(body[at:at + size]), at + size
        assert family.metrics and family.help and family.name not in families, family
        families[family.name] = family
        for metric in family.metrics:
            if metric.histogram.threshold:
                check(metric.histogram)
    return families


def case_upstream136_native_histograms(server):
    def series(name, kind, /, **labels):
        equal(families[name].type, kind)
        return next(m for m in families[name].metrics if labels.items() <= {(x.name, x.value) for x in m.labels})

    duration, asked = "apiserver_request_duration_seconds", {"resource": "podtemplates", "verb": "GET"}
    server.restart(GATE, "--disabled-metrics=apiserver_request_sli_duration_seconds")
    server.call("GET", "/api/v1/namespaces/default/podtemplates/none")
    for accept, kind in ((f"text/plain;version=0.0.4;q=0.3,{PROTOBUF};q=0.6,*/*;q=0.2", PROTOBUF),
                         (f"text/plain;version=1.0.0,*/*,{PROTOBUF};q=0.1", PROTOBUF),
                         (f"{PROTOBUF};q=0.5,text/plain", "text/"), (PROTOBUF.split(";")[0], "text/"), ("*/*", "text/")):
        _, headers, text = get(server, "/metrics", Accept=accept)
        assert headers["Content-Type"].startswith(kind), accept
    equal({line[:6] for line in text.splitlines() if line.startswith(b"#")}, {b"# HELP", b"# TYPE"})
    page, families = Page(text.decode()), decode(get(server, "/metrics", Accept=PROTOBUF)[2])
    equal([name for name in page.samples if name not in families and name.rsplit("_", 1)[0] not in families], [])
    assert "apiserver_request_sli_duration_seconds" not in families
    equal(series("apiserver_request_total", 0, code="404", **asked).counter.value, 1)
    equal(series("kubernetes_feature_enabled", 1, name="NativeHistograms").gauge.value, 1)
    h = series(duration, 4, **asked).histogram
    equal((h.schema, native(h)), (3, {math.ceil(math.log2(h.sum) * 8): 1}))
    equal([(b.bound, b.count) for b in h.buckets] + [(math.inf, 1)],
          [(float(has["le"]), count) for has, count in page.samples[f"{duration}_bucket"] if asked.items() <= has.items()])
    assert series("etcd_request_duration_seconds", 4).histogram.spans
    assert series("apiserver_flowcontrol_request_execution_seconds", 4).histogram.threshold
    assert not series("apiserver_flowcontrol_demand_seats", 4).histogram.threshold


def case_native_histograms_are_off(server):
    _, headers, text = get(server, "/metrics", Accept=PROTOBUF)
    assert headers["Content-Type"].startswith("text/plain") and b"# BINS" not in text
