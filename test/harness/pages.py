"""Pages of documentation whose commands are run: what they print is compared with what the page says.

A block marked `console` has lines "$ command", each followed by its output. Ages, times and what is made at random may
differ, and so may spaces; <node> is any node but node01, <any> any word.

A block marked `sh` is a script that has to succeed. Its output is not compared, and the variables that it exports apply to
all later commands. Other blocks are not run.
"""
import difflib
import re

PART = re.compile(r"^```(?P<kind>\w*)\n(?P<block>.*?)^```$|^#+ (?P<heading>[^\n]*)$", re.M | re.S)
PLACEHOLDERS = {"<node>": r"(?!node01\b)(minikube|node\d+)", "<any>": r"\S+"}
VARYING = (
    (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "UID"),
    (r"\b[0-9a-f]{32}\b", "HASH"),
    (r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z", "TIME"),
    (r"\w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d [+-]\d{4}", "TIME"),
    (r"\b10\.(\d+\.){2}\d+\b(?!/)", "ADDRESS"),
    (r"(?<=\s)(\d+[dhms]){1,2}(?=\s|$)", "AGE"),
    (r"[-=]{3,}", "---"),
    (r"[ \t]+", " "),
)


def steps(block):
    """(command, output) of a block; a command goes on to the end of its here document."""
    lines = block.splitlines()
    while lines:
        command = [lines.pop(0)]
        if command[0].endswith("<<EOF"):
            while command[-1] != "EOF":
                command.append(lines.pop(0))
        output = []
        while lines and not lines[0].startswith("$ "):
            output.append(lines.pop(0))
        yield "\n".join(command), "\n".join(output)


def plain(text):
    for pattern, name in VARYING:
        text = re.sub(pattern, name, text)
    return "\n".join(line.strip() for line in text.strip().splitlines())


def same(command, expected, output):
    if "describe configmap" in command:  # which prints the keys in any order
        return sorted(plain(expected).splitlines()) == sorted(plain(output).splitlines())
    pattern = re.escape(plain(expected))
    for name, what in PLACEHOLDERS.items():
        pattern = pattern.replace(re.escape(name), what)
    return re.fullmatch(pattern, plain(output)) is not None


def run_page(path, cluster, write=False, before=None):
    """Runs its commands on a harness.walkthrough.Cluster. Returns how many differ; `write` puts their output into the page.

    `before` maps headings to functions, which are called before the commands of that section.
    """
    failed = 0
    pending = dict(before or {})

    def run_console(block):
        nonlocal failed
        text = []
        for command, expected in steps(block):
            output = cluster.run(command[2:])
            good = same(command, expected, output)
            failed += not good
            print("ok:" if good else "DIFFERS:", command.splitlines()[0][2:], flush=True)
            if not good and not write:
                print(*difflib.unified_diff(plain(expected).splitlines(), plain(output).splitlines(), "the page", "now",
                                            lineterm=""), sep="\n", flush=True)
            text += [command, expected if good else output]
        return "```console\n" + "\n".join(part for part in text if part) + "\n```"

    def run_part(match):
        if match["kind"] == "console":
            return run_console(match["block"])
        if match["kind"] == "sh":
            cluster.script(match["block"])
            print("ok:", "; ".join(match["block"].splitlines()), flush=True)
        elif match["heading"] in pending:
            pending.pop(match["heading"])()
        return match[0]

    with open(path, encoding="utf-8") as f:
        written = PART.sub(run_part, f.read())
    if pending:
        raise AssertionError(f"{path} lacks the headings {list(pending)}")
    if write:
        with open(path, "w", encoding="utf-8") as f:
            f.write(written)
    return failed
