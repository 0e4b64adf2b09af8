"""Writes the C types with which the compiler checks field names (lib/kube/object/json/fields.h), for tools/kube-schema."""
import re
from typing import NamedTuple

Key = tuple[str, str]  # a Go package and a type in it

SCALARS = {"STRING": "text", "BYTES": "text", "DURATION": "text", "TIME": "time", "MICRO_TIME": "time", "BOOL": "bool",
           "INT32": "int", "INT64": "int", "UINT32": "int", "UINT64": "int"}
RESERVED = {"bool", "continue", "default", "enum", "int"}


class Member(NamedTuple):
    name: str
    shape: str  # ONE, LIST or MAP
    kind: str  # MESSAGE, or a kind of scalar
    target: Key


def type_name(key: Key) -> str:
    """For example, corev1_pod_spec."""
    group, version = key[0].split("/")[-2:]
    words = re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z]{2})", "_", key[1]).lower()
    return f"{group}{version}_{words}"


def member_type(member: Member) -> str:
    if member.shape == "MAP":
        return "field_map"
    one = type_name(member.target) if member.kind == "MESSAGE" else f"field_{SCALARS.get(member.kind, 'any')}"
    return f"{one}_items" if member.shape == "LIST" else one


def write(messages: dict[Key, list[Member]]) -> str:
    """Alpha and beta versions are left out, since they are not served; metrics have no other."""
    served = {key: members for key, members in messages.items() if not re.search("alpha|beta", key[0]) or "metrics" in key[0]}
    lines = [f"FIELD_MESSAGE({type_name(key)});" for key in served]
    for key, members in served.items():
        lines += ["", f"struct {type_name(key)}_schema {{"]
        for member in members:
            declaration = f"struct {member_type(member)} {member.name};"
            lines.append(f"    {declaration}" if member.name.isalnum() and member.name not in RESERVED else
                         f"    /* {declaration} is not C */")
        lines.append("};")
    return "\n".join(lines) + "\n"
