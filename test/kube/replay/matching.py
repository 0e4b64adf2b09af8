"""Whether what a command printed is what was recorded, placeholders and marked lines aside."""
import difflib
import functools
import re

_AGE = r"(?:\d+[ydhms])+"
_NAME = r"[0-9a-z]"
_HOST = r"[0-9A-Za-z.\[\]:-]+:\d+"
_TIME = (r"(?:\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d[0-9.]*(?:Z| ?[+-]\d\d:?\d\d)"
         r"|[A-Z][a-z][a-z], \d\d [A-Z][a-z][a-z] \d{4} \d\d:\d\d:\d\d [+-]\d{4})")
PLACEHOLDERS = {
    "UID": r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}",
    "RV": r"\d+",
    "TIME": _TIME,
    "AGE": _AGE,
    "IP": r"\d{1,3}(?:\.\d{1,3}){3}",
    "NODEPORT": r"3[0-2]\d{3}",
    "SERVER": _HOST,
    "TOKEN": r"[\w.-]+",
    "PEM": r"[A-Za-z0-9+/=-]+",
    "DURATION": r"[0-9.µnmsh]+",
    "HEX": r"[0-9a-f]+",
    "SUFFIX": r"(?:[0-9a-z]{5}|\d{8,10})",
    "HASH": r"[0-9a-z]{5,10}",
    "DIR": r"/\S*?",
    "TMPFILE": r"/[^\s\"]+",
    "TMPDIR": r"/\S*?",
    "HOME": r"/\S*?",
    "KLOG": r"[IWEF]\d{4} \d\d:\d\d:\d\d\.\d+ +\d+",
    "PTR": r"0x[0-9a-f]+",
    "N": r"\d+",
    "ANY": r".*",
}
_SPLIT = re.compile("<(" + "|".join(PLACEHOLDERS) + ")>")
# How often an event has come is a matter of timing.
_REPEATED = re.compile(r" \(x(?:\d+|<N>) over [^)]*\)")
# Lists are sorted by names, events by seconds.
_UNORDERED = re.compile(r"<SUFFIX>|<HASH>|^ *(?:Normal|Warning) ")
MARKED = ("~", "~!")
INDENT_MAX = 10


def squeezed(line):
    """Runs of blanks become one, but for those at the beginning, which mean something in YAML; there, far to the right,
    they depend on the width of a column."""
    text = _REPEATED.sub("", line.rstrip())
    body = text.lstrip(" ")
    return " " * min(len(text) - len(body), INDENT_MAX) + re.sub(r"[ \t]+", " ", body)


@functools.lru_cache(maxsize=None)
def _pattern(line):
    parts = _SPLIT.split(squeezed(line))
    return re.compile("".join(PLACEHOLDERS[part] if n % 2 else re.escape(part) for n, part in enumerate(parts)))


def line_matches(expected, line):
    return _pattern(expected).fullmatch(squeezed(line)) is not None


def _same_in_any_order(expected, lines):
    """Each line has an expected one of its own: by augmenting paths."""
    owner = [None] * len(expected)

    def place(n, seen):
        for m, pattern in enumerate(expected):
            if m not in seen and line_matches(pattern, lines[n]):
                seen.add(m)
                if owner[m] is None or place(owner[m], seen):
                    owner[m] = n
                    return True
        return False

    return len(expected) == len(lines) and all(place(n, set()) for n in range(len(lines)))


def _group(expected, at):
    """How many lines from `at` on come in no meaningful order."""
    end = at
    while end < len(expected) and _UNORDERED.search(expected[end]):
        end += 1
    return end - at


def status_matches(expected, line):
    return line[2:] in expected[2:].split(",")


def matches(expected, lines):
    """Whether the record `expected` allows `lines`. A marked line stands for any number of its stream's lines."""
    if not status_matches(expected[0], lines[0]):
        return False
    reached = {1}  # Numbers of lines that the expected ones so far may have used up.
    at = 1
    while at < len(expected) and reached:
        if expected[at] in MARKED:
            stderr = expected[at] == "~!"
            for n in sorted(reached):
                while n < len(lines) and lines[n].startswith("! ") == stderr:
                    n += 1
                    reached.add(n)
            at += 1
            continue
        size = max(1, _group(expected, at))
        reached = {n + size for n in reached if _same_in_any_order(expected[at:at + size], lines[n:n + size])}
        at += size
    return len(lines) in reached


_GENERATED = "[bcdfghjklmnpqrstvwxz2456789]"
_GENERAL = (
    (r"(?<=-)" + _GENERATED + r"{8,10}-" + _GENERATED + r"{5}\b", "<HASH>-<SUFFIX>"),
    (r"(?<=-)(?=\S*\d)" + _GENERATED + r"{8,10}\b", "<HASH>"),
    (r"(?<=kube-api-access-)" + _GENERATED + r"{5}\b", "<SUFFIX>"),
    (r"\b172\.18\.0\.\d\b", "<IP>"),
    (PLACEHOLDERS["UID"], "<UID>"), (_TIME, "<TIME>"), (PLACEHOLDERS["PTR"], "<PTR>"),
    (PLACEHOLDERS["KLOG"], "<KLOG>"), (r"(?<=  )(?:\d+m)?\d+s(?=  | \(x|$)", "<AGE>"))
# As a record names them if they were asked for: otherwise it is chance which one it is.
_CHOSEN = ((r"\b10" + r"\.\d{1,3}" * 3 + r"\b", "<IP>"), (r"\bnode0\d\b", "node0<N>"))


def _generalised(line, expected):
    """A printed line as a record would have it, as far as that can be guessed."""
    for pattern, name in _GENERAL:
        line = re.sub(pattern, name, line)
    for pattern, name in _CHOSEN:
        line = re.sub(pattern, lambda found, name=name: found[0] if found[0] in expected else name, line)
    return line


def _as_expected(expected, lines):
    """`lines`, but with the expected text wherever that allows what was printed: the next such line, if there are
    several."""
    known = [(n, line, _pattern(line)) for n, line in enumerate(expected) if n > 0 and line not in MARKED]
    same = [expected[0] if status_matches(expected[0], lines[0]) else lines[0]]
    text_expected = "\n".join(expected)
    at = 0
    for line in lines[1:]:
        text = squeezed(line)
        fitting = [(n < at, n, e) for n, e, pattern in known if pattern.fullmatch(text)]
        if fitting:
            _, n, e = min(fitting)
            at = n + 1
        same.append(e if fitting else _generalised(line, text_expected))
    return same


def updated(record, lines):
    """A record that allows `lines`. It keeps the placeholders and marked lines of `record` where they still fit."""
    if matches(record, lines):
        return record
    same = _as_expected(record, lines)
    result = []
    for _, a, b, c, d in difflib.SequenceMatcher(None, record, same, False).get_opcodes():
        result += record[a:b] if a < b and all(line in MARKED for line in record[a:b]) else same[c:d]
    return result if matches(result, lines) else same
