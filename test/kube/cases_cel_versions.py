"""What Kubernetes has added to CEL since 1.32, and from which version new expressions may use it."""
import itertools

from access import Client, expect_none
from cases_custom import DEFINITIONS, definition

SINCE_33 = [
    "self.numbers.all(i, v, self.numbers[i] == v)",
    "self.words.exists(k, v, k == 'a' && v == 'x') && !self.words.exists(k, v, k == v)",
    "self.numbers.existsOne(i, v, i == v + 1) == false && self.numbers.exists_one(i, v, v == 3)",
    "self.numbers.transformList(i, v, i + v) == [3, 2, 4] && self.numbers.transformList(i, v, i > 1, v) == [2]",
    "self.words.transformMap(k, v, v == 'x', 1) == {'a': 1}",
    "[0, 0, 0, 0, 0, 7].transformMap(i, v, v + i)[5] == 12",
    "self.words.transformMapEntry(k, v, {v: k}) == {'x': 'a', 'y': 'b'}",
    "self.numbers.first().value() == 3 && self.numbers.last().value() == 2 && ![].first().hasValue()",
    "[optional.of(1), optional.none()].unwrapOpt() == [1] && optional.unwrap([optional.of(2)]) == [2]",
]
SINCE_34 = ["semver('1.10.0').isGreaterThan(semver('v1.9', true)) && !isSemver('1')"]
SINCE_35 = [
    "self.numbers.sort() == [1, 2, 3] && ['b', 'a'].sort() == ['a', 'b']",
    "self.numbers.sortBy(n, -n) == [3, 2, 1]",
    "self.numbers.slice(1, 3) == [1, 2] && self.numbers.slice(3, 3) == []",
    "self.numbers.reverse() == [2, 1, 3]",
    "[1, 2, 1, 3, 2].distinct() == [1, 2, 3]",
    "[[1], [], [2, 3]].flatten() == [1, 2, 3] && [[[1]], [[2]]].flatten(2) == [1, 2]",
    "lists.range(3) == [0, 1, 2]",
]


def check(server, true, unknown, failing=()):
    """Each rule runs on the default value of a definition that is created as a dry run."""
    def row(rule, code, text):
        spec = {"type": "object", "default": {"numbers": [3, 1, 2], "words": {"a": "x", "b": "y"}},
                "x-kubernetes-validations": [{"rule": rule}], "properties": {
                    "numbers": {"type": "array", "maxItems": 9, "items": {"type": "integer"}},
                    "words": {"type": "object", "maxProperties": 9, "additionalProperties": {"type": "string", "maxLength": 9}}}}
        version = {"name": "v1", "served": True, "storage": True,
                   "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}}
        return "POST", f"{DEFINITIONS}?dryRun=All", definition(versions=[version]), code, text

    expect_none(Client(server).wrong_answers(None, itertools.chain(
        (row(rule, 201, "") for rule in true), (row(f"!({rule})", 422, "failed rule") for rule in true),
        (row(rule, 422, "undeclared reference") for rule in unknown),
        (row(rule, 422, text) for rule, text in failing))))


def case_upstream_cel_versions(server):
    check(server, ["self.numbers.map(n, n + 1).all(n, n > 1)"], SINCE_33 + SINCE_34 + SINCE_35)


def case_upstream134_cel_versions(server):
    check(server, SINCE_33 + SINCE_34, SINCE_35, [
        ("self.words.transformMapEntry(k, v, {'z': 1}).size() > 0", "insert failed: key z already exists"),
        ("self.words.all(k, k, true)", "duplicate variable name"),
        ("self.words.all(k, 1, true)", "argument must be a simple name"),
        ("self.numbers.all(i, v, i == 'a')", "found no matching overload"),
    ])


def case_cel_versions(server):
    check(server, SINCE_35, [], [
        ("self.numbers.slice(1, 4) == []", "cannot slice(1, 4), list is length 3"),
        ("[dyn(1), dyn('a')].sort() == []", "list elements must have the same type"),
        ("[[1]].flatten(-1) == []", "level must be non-negative"),
        ("lists.range(9223372036854775807) == []", "cost exceeds limit"),
    ])
