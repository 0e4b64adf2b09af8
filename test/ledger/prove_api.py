"""Sends each API field that is unsupported, or only stored, to a running API server."""
import copy
import functools
import itertools
import json
import re

from entry import DROPPED, REFUSED, STORED, UNSUPPORTED, WARNING


def made_up(api, schema):
    """A value of this schema that is not zero: of an object, its required fields, or else its first."""
    if "$ref" in schema:
        name = schema["$ref"].split("/")[-1]
        fields = api.fields(name)
        wanted = api.definitions[name].get("required") or list(fields)[:1]
        return {field: made_up(api, fields[field]) for field in wanted} if fields else "2"
    if schema["type"] == "array":
        return [made_up(api, schema["items"])]
    if schema["type"] == "object":
        return {"a": made_up(api, schema.get("additionalProperties", {"type": "string"}))}
    return {"string": "a", "boolean": True}.get(schema["type"], 2)


@functools.cache
def ways(api, start):
    """{type: the shortest way to it} for each type below one. A way is a tuple of fields and indexes."""
    queue, found = [start], {start: ()}
    for name in queue:
        for field, schema in api.fields(name).items():
            inner = api.inner(name, field)
            if inner and inner not in found:
                queue.append(inner)
                found[inner] = (*found[name], field, 0) if "items" in schema else (*found[name], field)
    return found


def places(api, name, value, way=()):
    """(type, way) of each object within a value."""
    if isinstance(value, list):
        for i, item in enumerate(value):
            yield from places(api, name, item, (*way, i))
    elif isinstance(value, dict):
        yield name, way
        for field, schema in api.fields(name).items():
            if field in value and api.inner(name, field) and "additionalProperties" not in schema:
                yield from places(api, api.inner(name, field), value[field], (*way, field))
            elif api.inner(name, field) and "properties" not in api.fields(api.inner(name, field)):  # a map, but not of schemas
                for key, item in value.get(field, {}).items():
                    yield from places(api, api.inner(name, field), item, (*way, field, key))


def follow(value, way):
    """Makes what is missing on the way."""
    for step, after in zip(way, (*way[1:], "")):
        value = value[step] if isinstance(step, int) else value.setdefault(step, [{}] if isinstance(after, int) else {})
    return value


def request_with(api, samples, entry):
    """(path, object, way to the field): a sample object that has the field, or the one that it is nearest to, with the field."""
    wanted = api.long[entry.owner]
    objects = [(path, body, api.kinds[body["apiVersion"].rpartition("/")[0], body["kind"]]) for path, body in samples["objects"]]
    for path, body, kind in objects:
        for name, way in places(api, kind, body):
            if name == wanted and entry.name in follow(body, way):
                return path, copy.deepcopy(body), (*way, entry.name)
    _, way, path, body = min(((len(rest), (*way, *rest), path, body) for path, body, kind in objects
                              for start, way in places(api, kind, body) for rest in [ways(api, start).get(wanted)]
                              if rest is not None), key=lambda found: found[0])
    body = copy.deepcopy(body)
    follow(body, way).update(samples["values"].get(str(entry)) or {entry.name: made_up(api, api.fields(wanted)[entry.name])})
    return path, body, (*way, entry.name)


def problem(connection, api, samples, entry, name):
    def call(method, path, body=None):
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        response = connection.getresponse()
        return response.status, json.load(response), response.headers.get_all("Warning") or []

    path, body, way = request_with(api, samples, entry)
    body = json.loads(json.dumps(body).replace("NAME", name))
    if not path.endswith("reviews"):
        body.setdefault("metadata", {}).setdefault("name", name)
    place = "".join(f"[{step}]" if isinstance(step, int) else f".{step}" for step in way)[1:]
    code, answer, warnings = call("POST", f"{path}?dryRun=All" if entry.group in (WARNING, REFUSED) else path, body)
    if entry.group == REFUSED:
        names_it = re.search(rf"[.']\$?{entry.name.lstrip('$')}[:']", answer.get("message", ""))
        return "" if code == 422 and names_it else f"{code} {answer.get('message')}"
    if code != 201:
        return f"{code} {answer.get('message')}"
    if entry.group == WARNING:
        return "" if f'299 - "{place}: {entry.note}"' in warnings else f"the warnings are {warnings}"
    stored = call("GET", f"{path}/{body['metadata']['name']}")[1]
    call("DELETE", f"{path}/{body['metadata']['name']}")
    sent, kept = (follow(value, way[:-1]).get(entry.name) for value in (body, stored))
    return "" if (kept in (None, "Default") if entry.group == DROPPED else kept == sent) else f"{sent} came back as {kept}"


def problems(server, api, samples, entries):
    server.call("POST", "/api/v1/nodes", {"metadata": {"name": "a"}})  # without one, nothing is said of kubelets
    connection = server.connect()
    names = (f"sample-{n}" for n in itertools.count())
    for entry in entries:
        if entry.group in (*UNSUPPORTED, STORED) and entry.owner in api.long:
            why = problem(connection, api, samples, entry, next(names))
            if why:
                yield f"{entry}: not shown as {entry.group}: {why}"
    connection.close()
