"""Details of what custom resources answer: the JSONPath of columns, warnings and lists."""
import json
from typing import Any

from cases_api import expect
from cases_clients import ask
from cases_custom import WIDGETS, define, definition
from harness.kube import ApiServer

ANYTHING = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
OBJECT = {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w"}}
ROWS = [{"a": 2, "b": 1, "w": "more", "f": 0.5, "on": False, "big": 2**53},
        {"a": 1, "b": 1, "w": "equal", "f": 1.5, "on": True, "big": 2**53 + 1},
        {"a": 1, "b": 2, "w": "less", "q": 'é")]<', "in": {"deep": "found"}}]
DATA = {"r": ROWS, "m": {"a": {"b": "nested"}, "a.b": "dotted", "k" * 300 + ".": "long"}, "one": {"k": "<v>"}, "none": None,
        "real": 12345678.5, "lists": [[], ["x"]], "words": ["x", "y"]}
COLUMNS = {
    ".r[?(@.a<@.b)].w": "less", ".r[?(@.a<=@.b)].w": "equal", ".r[?(@.b>@.a)].w": "less", ".r[?(@.b >= @.a)].w": "equal",
    ".r[?(@.a==@.b)].w": "equal", ".r[?(@.a!=@.b)].w": "more", ".r[?(1<@.b)].w": "less", ".r[?('less' == @.w)].b": "2",
    ".r[?(@.w<'f')].w": "equal", ".r[?(@.f>1.0)].w": "equal", ".r[?(@.f>1)].w": None, ".r[?(@.a!='x')].w": None,
    ".r[?(@.on==true)].w": "equal", ".r[?(@.on>false)].w": None, ".r[?(@.big==9007199254740993)].w": "equal",
    ".r[?(@.q)].w": "less", r'.r[?(@.q=="\u00e9\")]\x3c")].w': "less", ".r[?(.b==2)].w": "less", ".r[?($.b==2)].w": "less",
    ".r[?(@['b']==2)].w": "less", ".r[?(@.a=1)].w": None, ".r[?(@.*==1)].w": None, ".r[?(@.in==@.in)].w": None,
    ".words[?(@!='x')]": "y", ".m[?(@.b)].b": None, ".r[?(@.a>-1)].w": "more",
    ".r[-1].w": "less", ".r[3].w": None, ".r[1:].in.deep": "found", ".r[:2].q": None, ".r[-2:].w": "equal", ".r[1:1].w": None,
    ".r[:-1].w": "more", ".r[::2].in.deep": "found", ".r[1::2].q": None, ".r[0:9].w": None, ".r[::0].w": None, ".r[].w": "more",
    ".r[2, 0].w": "less", ".r[0,7].w": None, ".r[*]['in','w']": '{"deep":"found"}', ".lists[*][*]": None, ".r.*.w": "more",
    "..deep": "found", ".r..w": "more", ".r..['deep']": "found", ".one.*": "<v>", ".one[*]": None, ".r.[0].w": None,
    ".m['a.b']": "nested", r".m['a\.b']": "dotted", r".m.a\.b": "dotted", ".m." + "k" * 300 + r"\.": "long",
    ".m .a.b ": "nested", ".m.a.b}/{.real": "nested", ".": None,
    ".one": r'{"k":"\u003cv\u003e"}', ".none": "<no value>", ".real": "1.23456785e+07", ".words": '["x","y"]'}


def version(name: str = "v1", schema: dict[str, Any] = ANYTHING, **more: Any) -> dict[str, Any]:
    return {"name": name, "served": True, "storage": name == "v1", "schema": {"openAPIV3Schema": schema}, **more}


def check_columns(server: ApiServer, data: dict[str, Any], wanted: dict[str, str | None]) -> None:
    columns = [{"name": f"c{i}", "type": "string", "jsonPath": path} for i, path in enumerate(wanted)]
    define(server, definition(versions=[version(additionalPrinterColumns=columns)]))
    expect(server.call("POST", WIDGETS, {**OBJECT, **data})[0] == 201, "created")
    table = server.call("GET", WIDGETS, headers={"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"})[1]
    wrong = {path: cell for path, cell in zip(wanted, table["rows"][0]["cells"][1:], strict=True) if cell != wanted[path]}
    expect(not wrong, wrong)


def case_upstream134_column_paths(server: ApiServer) -> None:
    check_columns(server, DATA, COLUMNS)


def case_column_paths_are_bounded(server: ApiServer) -> None:
    check_columns(server, {"a": json.loads("[" * 70 + "1" + "]" * 70)},
                  {".a" + "[0,0]" * 70: None, ".a[": None, ".a" + "[0]" * 70: "1"})


def case_upstream134_custom_lists_and_warnings(server: ApiServer) -> None:
    define(server, definition(versions=[version("v1beta1", deprecated=True), version(), version("v2"),
                                        version("v3", deprecated=True), version("v4", served=False)]))
    for name, advice in (("v1beta1", "; use example.com/v2 Widget"), ("v3", "")):
        warning = ask(server, "GET", WIDGETS.replace("v1", name))[1]["Warning"]
        expect(warning == f'299 - "example.com/{name} Widget is deprecated{advice}"', warning)
    for method, query in (("GET", ""), ("GET", "?limit=5"), ("DELETE", "")):
        expect(server.call(method, WIDGETS + query)[1]["metadata"]["continue"] == "", (method, query))
    expect(b'continue: ""' in ask(server, "GET", WIDGETS, ("Accept", "application/yaml"))[2], "as YAML")
    for kind in ("Table", "PartialObjectMetadataList"):
        answer = server.call("GET", WIDGETS, headers={"Accept": f"application/json;as={kind};v=v1;g=meta.k8s.io"})[1]
        expect("continue" not in answer["metadata"], answer)


def case_upstream134_custom_objects_are_no_protobuf(server: ApiServer) -> None:
    protobuf = "application/vnd.kubernetes.protobuf"
    define(server, definition(versions=[version()]))
    expect(server.call("POST", WIDGETS, OBJECT)[0] == 201, "created")
    expect(ask(server, "GET", WIDGETS, ("Accept", protobuf))[0] == 406, "protobuf alone")
    metadata = f"{protobuf};as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"
    expect(ask(server, "GET", WIDGETS, ("Accept", metadata))[1]["Content-Type"] == protobuf, "the metadata")
    watch = server.watch(f"{WIDGETS}?watch=True", f"{protobuf}, application/json")
    expect(watch.next()["object"]["kind"] == "Widget", "a watch falls back to JSON")
    watch.close()
