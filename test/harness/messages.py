"""Messages of protobuf, from a line of text for each."""
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

_F = descriptor_pb2.FieldDescriptorProto
_SCALARS = {
    "fixed64": _F.TYPE_FIXED64,
    "double": _F.TYPE_DOUBLE,
    "sint64": _F.TYPE_SINT64,
    "bytes": _F.TYPE_BYTES,
    "string": _F.TYPE_STRING,
    "int32": _F.TYPE_INT32,
    "int64": _F.TYPE_INT64,
    "uint64": _F.TYPE_UINT64,
    "uint32": _F.TYPE_UINT32,
    "bool": _F.TYPE_BOOL,
}


def build_messages(package, texts, dependencies=()):
    """Classes by name. `texts` has for each message "name number type [*]; ..."; * = repeated; a type with a dot is
    another message, of this package or of the files in `dependencies`."""
    file = descriptor_pb2.FileDescriptorProto(name=f"{package}.proto", package=package, syntax="proto3")
    file.dependency.extend(dependencies)
    for name, text in texts.items():
        message = file.message_type.add(name=name)
        for line in filter(str.strip, text.split(";")):
            parts = line.split()
            field = message.field.add(name=parts[0], number=int(parts[1]))
            field.label = _F.LABEL_REPEATED if parts[3:] else _F.LABEL_OPTIONAL
            if parts[2] in _SCALARS:
                field.type = _SCALARS[parts[2]]
            else:
                field.type = _F.TYPE_MESSAGE
                field.type_name = parts[2]
    pool = descriptor_pool.Default()
    pool.Add(file)
    factory = message_factory.MessageFactory(pool)
    return {name: factory.GetPrototype(pool.FindMessageTypeByName(f"{package}.{name}")) for name in texts}
