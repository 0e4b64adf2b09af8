"""Finds the named cases of the project's tests, as far as a make target runs them."""
import ast
import functools
import glob
import os
import re

from entry import read


class NoCase(Exception):
    """Says why."""


def words(text):
    """Names of fields, and flags with their dashes."""
    return frozenset(re.findall(r"[\w$]+", text) + re.findall(r"[\w$-]+", text) + re.findall(r"--[\w.-]+", text))


def closure(name, bodies, uses):
    """The words of a definition, and of those in its file that it uses."""
    found = [name]
    for known in found:
        found += [other for other in uses(known) if other in bodies and other not in found]
    return words(" ".join(bodies[known] for known in found))


def is_registered(root, script):
    folder, name = os.path.split(script)
    lists = f"{folder}/CMakeLists.txt"
    if os.path.exists(f"{root}/{lists}") and re.search(rf"COMMAND {name}\b", read(root, lists)):
        return os.path.basename(folder) in words(read(root, "test/CMakeLists.txt"))
    if folder == "test/node" and f'["node/{name}"' in read(root, "test/node/vm"):  # one of its suites
        return is_registered(root, "test/node/vm")
    return re.search(rf"^\t.*\b{script}\s", read(root, "Makefile"), re.M) is not None


def runners(root, path):
    """The texts of the scripts that a make target runs, and that are this Python file or load it."""
    if not path.endswith(".py"):
        return [""] if is_registered(root, path) else []
    stem = os.path.basename(path)[:-3]
    scripts = [script for script in glob.glob(f"{os.path.dirname(path)}/*", root_dir=root)
               if "." not in os.path.basename(script) and os.path.isfile(f"{root}/{script}") and is_registered(root, script)]
    loads = re.compile(rf"""\b{stem}\b|["/]{stem.split("_")[0]}_[*"]""")
    return [text for text in (read(root, script) for script in scripts) if loads.search(text)]


def python_cases(root, path):
    loaders = runners(root, path)
    tree = ast.parse(read(root, path))
    nodes = {}
    for node in tree.body:
        if isinstance(node, (ast.FunctionDef, ast.ClassDef)):
            nodes[node.name] = node
        elif isinstance(node, ast.Assign) and isinstance(node.targets[0], ast.Name):
            nodes[node.targets[0].id] = node
        elif isinstance(node, ast.AugAssign) and getattr(node.target, "id", "") in nodes:
            nodes[node.target.id] = ast.Module([nodes[node.target.id], node], [])
    for node in ast.walk(tree):
        if isinstance(node, (ast.FunctionDef, ast.ClassDef)) and ast.get_docstring(node):
            node.body[0] = ast.Pass()
    uses = {name: {n.id for n in ast.walk(node) if isinstance(n, ast.Name)} - {name} for name, node in nodes.items()}
    bodies = {name: ast.unparse(node).replace(f"def {name}(", "(", 1) for name, node in nodes.items()}
    found = [name for name, node in nodes.items() if name.startswith(("case_", "test_")) or name == "main"
             or getattr(node, "decorator_list", None) or any(re.search(rf"\.{name}\b|import .*\b{name}\b", t) for t in loaders)]
    for name in found:
        found += [other for other in uses[name] if other in nodes and other not in found]
    return {name: closure(name, bodies, uses.get) for name in found if loaders}


def c_cases(root, path):
    """Each test/unit/test_*.c is a program of `make test`."""
    text = re.sub(r'("(?:\\.|[^"\\\n])*")|/\*.*?\*/', lambda m: m[1] or "", read(root, path), flags=re.S)
    bodies = dict(re.findall(r"^static [^;={]*?\b(\w+)(\([^;{]*\)\n\{.*?^\})", text, re.M | re.S))
    bodies.update(re.findall(r"^(?:static [^;={(]*?|\} )\b(\w+)\[\]((?:\[\d+\])? =.*?;)$", text, re.M | re.S))
    bodies.update(re.findall(r"^#define (\w+)((?:.*\\\n)*.*)", text, re.M))
    tests = dict(re.findall(r"^TEST(?:_WITH)?\((\w+)[^{]*(\{.*?^\})", text, re.M | re.S))
    bodies.update(tests)
    return {name: closure(name, bodies, lambda known: words(re.sub(r'"(?:\\.|[^"\\\n])*"', "", bodies[known])))
            for name in [*tests, *re.findall(r"cmocka_unit_test\w*\(\s*(\w+)", text)] if name in bodies}


def listed_cases(root, path):
    """Files of cases that a unit test reads: it names the file or has a test of that name, or takes all of the folder."""
    name = os.path.basename(path)
    programs = "".join(read(root, source) for source in glob.glob("test/unit/test_kube_*.c", root_dir=root))
    if name.endswith(".txt") and not re.search(rf'["/]{name[:-4]}(\.txt)?"|\(test_{name[:-4]}\)', programs):
        return {}
    text = re.sub(r"^ *#.*", "", read(root, path), flags=re.M)
    parts = re.split(r'^(?:case |== |  - \{?case: )("[^"\n]*"|[^\n]*?(?=, \w+: |$))', text, flags=re.M)
    return {title.strip('"'): words(body) for title, body in zip(parts[1::2], parts[2::2])}


@functools.cache
def cases_in(root, path):
    """{name: the words of the case, without comments}"""
    if not os.path.isfile(f"{root}/{path}"):
        raise NoCase(f"{path} does not exist")
    if path.startswith("test/unit/"):
        return c_cases(root, path) if path.endswith(".c") else listed_cases(root, path)
    return python_cases(root, path)


def words_of(root, path, name):
    if name not in cases_in(root, path):
        raise NoCase(f"{path} has no case \"{name}\" that is run")
    return cases_in(root, path)[name]
