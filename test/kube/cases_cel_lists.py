"""Equality and addition of sets and keyed lists in validation rules."""
from access import Client, expect_none
from cases_api import expect
from cases_custom import WIDGETS, define, definition, widget


def keyed(*keys):
    item = {"type": "object", "required": list(keys),
            "properties": {"name": {"type": "string", "maxLength": 9}, "port": {"type": "integer"}, "v": {"type": "integer"}}}
    return {"type": "array", "maxItems": 9, "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": list(keys),
            "items": item}


def set_of(kind, most=9, **more):
    return {"type": "array", "maxItems": most, "x-kubernetes-list-type": "set", "items": {"type": kind, **more}}


def by_name(schema):
    """Lists can only be added to and compared with those of the same type."""
    return {"type": "object", "maxProperties": 9, "additionalProperties": schema}


def items(*rows):
    return [dict(zip(("name", "port", "v"), row)) for row in rows]


FIELDS = {"set": set_of("integer"), "words": set_of("string", maxLength=9), "reals": set_of("number"),
          "times": set_of("string", format="duration", maxLength=9),
          "atomic": {"type": "array", "maxItems": 9, "items": {"type": "integer"}},
          "one": by_name(keyed("name")), "two": by_name(keyed("name", "port"))}
LISTS = {"a": items(("x", 1, 1), ("y", 1, 2)), "turned": items(("y", 1, 2), ("x", 1, 1)), "b": items(("z", 1, 3), ("x", 1, 4)),
         "c": items(("x", 2, 5)), "sum": items(("z", 1, 3), ("y", 1, 2), ("x", 1, 4))}
SPEC = {"set": [1, 2], "words": ["a", "b"], "reals": [0.5, 1.5], "times": ["60s", "2m"], "atomic": [2, 1],
        "one": LISTS, "two": LISTS}

ALWAYS = [
    "(self.set + [3, 3]).map(n, n) == [1, 2, 3]",
    "(self.set + [4, 2, 3, 4]).map(n, n) == [1, 2, 4, 3]",
    "(self.set + [3] + [3, 1, 4]).map(n, n) == [1, 2, 3, 4]",
    "self.set + [3] == [3, 2, 1] && self.set + [3] != [4, 2, 1]",
    "(self.set + [3])[2] == 3 && 3 in self.set + [3] && size(self.set + self.set) == 2 && size(self.set + []) == 2",
    "(self.words + ['c', 'a', 'c']).map(w, w) == ['a', 'b', 'c']",
    "size(self.reals + [1.5, 2.5, 2.5]) == 3 && self.reals == [1.5, 0.5]",
    "self.set == [2, 1] && self.set != [1] && self.set != [1, 3] && self.set != [1, 2, 2]",
    "self.set == self.atomic && self.atomic != self.set && [2, 1] != self.set && [1, 2] == self.set",
    "[2] + self.set == [2, 1, 2] && self.atomic + self.set == [2, 1, 1, 2]",
    "self.set in [[2, 1]]",
    "self.one['a'] == self.one['turned'] && self.one['a'] != self.one['b'] && self.one['a'].map(i, i) != self.one['turned']",
    "(self.one['a'] + self.one['b']).map(i, i.v) == [4, 2, 3]",
    "self.one['a'] + self.one['b'] == self.one['sum'] && self.one['sum'] == self.one['a'] + self.one['b']",
    "(self.one['a'] + self.one['b'] + self.one['c']).map(i, i.v) == [5, 2, 3]",
    "(self.two['a'] + self.two['b'] + self.two['c']).map(i, i.v) == [4, 2, 3, 5]",
    "(self.one['a'] + [self.one['b'][1], self.one['c'][0]]).map(i, i.v) == [5, 2]",
    "(self.one['a'] + [self.one['b'][0], self.one['b'][0]]).map(i, i.v) == [1, 2, 3, 3]",
]
BEFORE_37 = ["self.set == [1, 1]", "self.set + [3] == [3, 3, 1]",
             "self.one['a'] == [self.one['a'][0], self.one['a'][0]]"]
SINCE_37 = ["self.times == [duration('120s'), duration('1m')] && size(self.times + [duration('1m')]) == 2"]


def define_with(server, fields, rules):
    spec = {"type": "object", "properties": fields, "x-kubernetes-validations": [{"rule": rule} for rule in rules]}
    schema = {"type": "object", "properties": {"spec": spec}}
    define(server, definition(versions=[{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}]))


def check(server, true, false):
    define_with(server, FIELDS, [*true, *false])
    code, answer = Client(server).call("POST", WIDGETS, widget(**SPEC))
    expect(code == 422, answer)
    failed = {cause["message"].partition("failed rule: ")[2] or cause["message"] for cause in answer["details"]["causes"]}
    expect_none(sorted(failed ^ set(false)))


def case_upstream134_cel_lists(server):
    check(server, ALWAYS + BEFORE_37, ["self.set == [3, 3]"])


def case_cel_lists_of_137(server):
    server.stop()
    server.version = "1.37"
    check(server.start(), ALWAYS + SINCE_37, BEFORE_37)


def case_cel_lists_that_are_long(server):
    """A search for each item would exceed the limit on steps. An item may be of any type."""
    n = 10000
    define_with(server, {"a": set_of("integer", n), "b": set_of("integer", n), "one": keyed("name")}, [
        f"size(self.a + self.b) == {n + n // 2}", "self.a + self.b == self.b + self.a",
        "size(dyn(self.one) + [dyn(quantity('1')), dyn(1), dyn({'name': 'x'})]) == 4"])
    Client(server).must("POST", WIDGETS, widget(a=list(range(n)), b=list(range(n // 2, n + n // 2)), one=LISTS["a"]))
