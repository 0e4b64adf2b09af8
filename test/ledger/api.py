"""Every field of every served spec, from the API server's OpenAPI document."""
import collections
import re

from entry import WARNING, Entry, read

WARNINGS = "lib/kube/object/kinds/unsupported.c"


def next_release_fields(root):
    """(type, field) for each field whose gate only the next release turns on."""
    gates = re.findall(r'KUBE_GATE\((\w+), ".*- .\+"\)', read(root, "proto/kube/gate_list.inc"))
    for name, rows in re.findall(r"^    /\* (io\.\S+) \*/\n((?:    \{.*\n)+)", read(root, "proto/kube/schema_table.c"), re.M):
        yield from ((name, field) for gate, field in re.findall(r"KUBE_GATE_(\w+)\}, /\* (\w+)", rows) if gate in gates)


class Api:
    """Types go by their short names, or as "autoscaling.v1.Name" where that is ambiguous."""

    def __init__(self, document):
        self.definitions = document["definitions"]
        written = {tuple(sorted(operation["x-kubernetes-group-version-kind"].items()))
                   for path in document["paths"].values() for method, operation in path.items() if method in ("post", "put")
                   and "x-kubernetes-group-version-kind" in operation}
        kinds = [name for name, definition in self.definitions.items() if "spec" in definition.get("properties", {})
                 and any(tuple(sorted(kind.items())) in written for kind in definition.get("x-kubernetes-group-version-kind", []))]
        self.specs = [self.inner(kind, "spec") for kind in kinds]
        self.kinds = {(kind["group"], kind["kind"]): name for name in kinds
                      for kind in self.definitions[name]["x-kubernetes-group-version-kind"]}
        types = self.reachable(lambda *_: True)
        counts = collections.Counter(name.split(".")[-1] for name in types)
        self.short = {name: ".".join(name.split(".")[-1 if counts[name.split(".")[-1]] == 1 else -3:]) for name in types}
        self.long = {short: name for name, short in self.short.items()}

    def fields(self, name):
        """An object that is a part of a spec is a template: its kind and status are not of the spec."""
        properties = self.definitions[name].get("properties", {})
        whole = "x-kubernetes-group-version-kind" in self.definitions[name]
        return {field: value for field, value in properties.items() if not whole or field in ("metadata", "spec")}

    def inner(self, name, field):
        """The type of a field's value, or of its elements, if that has fields of its own; or ""."""
        value = self.definitions[name]["properties"][field]
        inner = (value.get("items") or value.get("additionalProperties") or value).get("$ref", "").split("/")[-1]
        return inner if inner and self.fields(inner) and not inner.endswith(".ObjectMeta") else ""

    def reachable(self, follows):
        found = list(dict.fromkeys(self.specs))
        for name in found:
            for field in self.fields(name):
                inner = self.inner(name, field)
                if inner and inner not in found and follows(name, field):
                    found.append(inner)
        return found

    def entries(self, root, unsupported):
        """Nothing is needed below a field that is unsupported. `unsupported`: {(type, field): REFUSED or DROPPED}."""
        source = read(root, WARNINGS)
        texts = dict(re.findall(r'#define (\w+) +"(.*)"', source))
        warned = {(message, field): (texts[text], usual.replace('\\"', '"')) for message, field, text, usual in
                  re.findall(r'\{KUBE_MESSAGE_(\w+),\s*"(\w+)",\s*(\w+),\s*(?:NULL|"(.*)")\}', source)}

        def warning(name, field):
            return warned.get(("_".join(name.split(".")[-3:]).upper(), field))

        for name in self.reachable(lambda name, field: not warning(name, field) and (self.short[name], field) not in unsupported):
            for field in self.fields(name):
                entry = Entry(self.short[name], field)
                if warning(name, field) and (entry.owner, field) not in unsupported:
                    entry.group, (entry.note, entry.accepted) = WARNING, warning(name, field)
                else:
                    entry.group = unsupported.get((entry.owner, field), "")
                yield entry
