"""Holds the field names that the code gives as strings against Kubernetes' schema.

Within a function, it follows which messages each variable can hold. A name must be a field of one of them, and of the type
that it is read as. other-fields.txt lists the names that belong to other formats or are keys of maps.
"""
import fnmatch
import re

SCHEMA = "proto/kube/schema_fields.inc"
OTHERS = "test/tidy/other-fields.txt"
TEXT = {"field_text", "field_time", "field_any"}
OPEN = {"field_map", "field_any"}  # these may have any member
FIND = "kube_json_list_find"  # it names a field of a list's items
READ_AS = {"kube_json_get_str": TEXT, "kube_json_is": TEXT, "edit_text": TEXT, "edit_default_text": TEXT, FIND: TEXT,
           **{f"{verb}_{kind}": {f"field_{kind}", "field_any"} for kind in ("bool", "int", "time")
              for verb in ("kube_json_get", "edit", "edit_default")}}
RETURN_THE_FIELD = ("kube_json_get", "yyjson_obj_get", "yyjson_mut_obj_get", "edit_object", "edit_list")
TOKEN = re.compile(r'''"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[(){},;]''')
# A function that takes an object, not a list, and then the name of one of its fields.
ACCESSOR = re.compile(r"\b(\w+)\(([^()]*?)yyjson_(?:mut_)?val \*(?!list|items|entries)\w+,"
                      r"\s*const char \*(?:name|field|member|list)\b")


def read_schema(text):
    """For each name, its type in each message that has it."""
    fields = {}
    for message, body in re.findall(r"^struct (\w+)_schema {(.*?)^};", text, re.M | re.S):
        for kind, name in re.findall(r"struct (\w+) (\S+);", body):
            fields.setdefault(name, {})[message] = kind
    return fields


def arguments(text, start):
    """Those of the call whose parenthesis ends before `start`, and where the call ends."""
    found, depth = [], 0
    for token in TOKEN.finditer(text, start):
        depth += (token[0] in ("(", "{")) - (token[0] in (")", "}"))
        if depth < 0 or (depth == 0 and token[0] == ","):
            found.append(text[start:token.start()].strip())
            start = token.end()
        if depth < 0:
            break
    return found, start


def accessors_in(text):
    """For each accessor, the position of the object among its arguments."""
    return {name: before.count(",") for name, before in ACCESSOR.findall(text)}


class Function:
    def __init__(self, body, fields, accessors):
        self.body, self.fields, self.accessors = body, fields, accessors

    def access(self, function, given):
        """The parent and the name, if the call names a field by a literal. Labels and annotations have other characters."""
        at = self.accessors[function]
        is_literal = len(given) > at + 1 and re.fullmatch(r'"\w+"', given[at + 1])
        return (given[at] + "[]" * (function == FIND), given[at + 1][1:-1]) if is_literal else None

    def field_types(self, parent, name, seen=()):
        """Empty if the parent has no such field."""
        parents = self.types(parent, seen)
        if parents & OPEN and all(kind.startswith("field_") or kind.endswith("_items") for kind in parents):
            return {"field_any"}
        return {kind for message, kind in self.fields.get(name, {}).items() if not parents or message in parents}

    def types(self, expression, seen=()):
        """What an expression can be; empty if that is not known. LIST[] stands for an item."""
        if expression.endswith("[]"):
            return {kind.removesuffix("_items") for kind in self.types(expression[:-2], seen) if kind.endswith("_items")}
        call = re.match(r"(\w+)\(", expression)
        if call and call[1] in RETURN_THE_FIELD:
            given, end = arguments(expression, call.end())
            access = end == len(expression) and self.access(call[1], given)
            return self.field_types(*access, seen) if access else set()
        if call and call[1] == "JSON_AS":
            return {arguments(expression, call.end())[0][0]}
        if call and call[1] == "FIELD":
            (parent, *path), end = arguments(expression, call.end())
            kinds = self.types(f"{parent}.json", seen) if expression[end:] == ".json" else set()
            for name in path:
                kinds = {kind for message, kind in self.fields.get(name, {}).items() if message in kinds}
            return kinds
        if typed := re.fullmatch(r"(\w+)\.json", expression):
            return set(re.findall(rf"struct ([a-z]+v\d\w+) {typed[1]}\b", self.body))
        if not expression.isidentifier() or expression in seen:
            return set()
        seen = (*seen, expression)
        if re.search(rf"&{expression}\b|\*{expression}[,)]", self.body):  # set elsewhere
            return set()
        sources = [self.types(value, seen) for value in re.findall(rf"(?<![\w.>]){expression} =\s+([^;]*);", self.body)]
        for loop in re.finditer(rf"JSON_EACH\({expression},", self.body):
            sources.append(self.types(arguments(self.body, loop.end())[0][0] + "[]", seen))
        return set().union(*sources) if all(sources) else set()

    def mistakes(self):
        for call in re.finditer(r"\b(\w+)\(", self.body):
            access = call[1] in self.accessors and self.access(call[1], arguments(self.body, call.end())[0])
            if not access:
                continue
            parent, name = access
            kinds = self.field_types(parent, name)
            if not kinds:
                parents = sorted(self.types(parent))
                yield call.start(), name, f"is not a field of {' or '.join(parents) if 0 < len(parents) < 4 else 'its parent'}"
            elif not kinds & READ_AS.get(call[1], kinds):
                yield call.start(), name, f"has another type than {call[1]} needs"


def read_others(tree):
    """Pairs of a path pattern and a name."""
    text = re.sub(r"#.*", "", tree.text(OTHERS)) if OTHERS in tree.paths else ""
    return {(path, name) for path, *names in map(str.split, re.findall(r"^\S.*(?:\n .*)*", text, re.M)) for name in names}


def check_field_names(tree, _):
    fields = read_schema(tree.text(SCHEMA)) if SCHEMA in tree.paths else {}
    others, used = read_others(tree), set()
    paths = [path for path in tree.code(".c", ".h", under=("lib", "server", "client")) if "json" in tree.text(path)]
    shared = {"yyjson_obj_get": 0, "yyjson_mut_obj_get": 0, FIND: 0}
    for path in paths:
        if path.endswith(".h"):
            shared.update(accessors_in(tree.text(path)))
    for path in paths:
        text = tree.text(path)
        accessors = {**shared, **accessors_in(text)}
        for function in re.finditer(r"^\w[^;{}]*\)\n{\n.*?^}", text, re.M | re.S):
            for at, name, what in Function(function[0], fields, accessors).mistakes():
                excuses = {other for other in others if other[1] == name and fnmatch.fnmatch(path, other[0])}
                used |= excuses
                if not excuses:
                    line = text.count("\n", 0, function.start() + at) + 1
                    yield f'{path}:{line}: "{name}" {what}'
    for path, name in others - used:
        yield f"{OTHERS}:1: {path} does not need {name}"
