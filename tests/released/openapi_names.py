"""The routes, parameters, statuses and JSON members of the gateway's OpenAPI description, for test_lists.py."""


def members(at, schema, components):
    """The members of a schema, with their types and the values of enumerations. A reference gives only a type."""
    kinds = schema.get("type", [])
    for kind in [kinds] if isinstance(kinds, str) else kinds:
        yield f"{at}: {kind}"
    if "$ref" in schema:
        name = schema["$ref"].rpartition("/")[2]
        yield f"{at}: {name}"
        yield f"{at}: {components[name].get('type')}"
    for value in schema.get("enum", []):
        yield f"{at} = {value}"
    for name, member in schema.get("properties", {}).items():
        yield from members(f"{at}.{name}", member, components)
    if "items" in schema:
        yield from members(at + "[]", schema["items"], components)
    for choice in schema.get("allOf", []) + schema.get("anyOf", []) + schema.get("oneOf", []):
        yield from members(at, choice, components)


def bodies(at, message, components):
    for media_type, content in message.get("content", {}).items():
        yield from members(f"{at} {media_type}", content.get("schema", {}), components)


def names(description):
    components = description["components"]["schemas"]
    for path, operations in description["paths"].items():
        for method, operation in operations.items():
            route = f"{method.upper()} {path}"
            words = [
                f"{parameter['name']}=" if parameter.get("required") else f"[{parameter['name']}=]"
                for parameter in operation.get("parameters", [])
            ]
            yield " ".join([f"call {route}:", *words])
            yield f"{route} needs the access level {operation.get('x-tally-access')}"
            yield from bodies(route, operation.get("requestBody", {}), components)
            for status, response in operation["responses"].items():
                yield f"{route} {status}"
                yield from bodies(f"{route} {status}", response, components)
    for name, schema in components.items():
        yield from members(name, schema, components)
