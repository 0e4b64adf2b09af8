"""Carries out the steps of one case against one server and notes what it answered."""
import base64
import http.client
import json
import os
import re
import subprocess
import tempfile
import threading
import time

from etcd3.etcdrpc import rpc_pb2 as rpc

from harness.api import UNARY, RpcError
from harness.processes import wait_until
from harness.schema import MESSAGES

from . import steps as s
from .normal import Normal


_LOG_LINE = re.compile(r"\{|\d{4}-\d\d-\d\dT")
_NEVER_EQUAL = {"cluster_id", "member_id", "raft_term", "raftTerm", "leader", "dbSize", "dbSizeInUse", "raftIndex",
                "raftAppliedIndex", "took", "hash"}


class Session:
    """A server as one case sees it. user: (name, password) of who asks, or None; etcdctl: the program."""

    def __init__(self, client, case, number, user=None, etcdctl="etcdctl"):
        self.client = client
        self.user = user
        self.etcdctl = etcdctl
        if user is not None:
            client.login(*user)
        self.prefix = b"" if case.group.startswith("whole") else b"%03d/" % number
        # Known before: the lease ids of a case do not depend on the server.
        self.lease_base = (number + 1) * 1000
        base = client.call("Range", key=b"no such key").header.revision
        self.base = base
        self.normal = Normal(self.prefix, base, self.lease_base)
        self.streams = {}
        self.keepalive_stream = None
        self.folder = None

    def close(self):
        if self.folder is not None:
            self.folder.cleanup()
        self.client.metadata = None
        for stream in self.streams.values():
            stream.close()
        if self.keepalive_stream is not None:
            self.keepalive_stream.close()

    # Building requests

    def key(self, k):
        if k is s.PREFIX_END:
            assert self.prefix, "a case on a whole store has no prefix"
            return self.prefix[:-1] + bytes([self.prefix[-1] + 1])
        if isinstance(k, s.Raw):
            return k.data
        return k if k in (b"", b"\0") else self.prefix + k

    def value_of(self, name, v):
        if isinstance(v, s.R):
            return self.base + v.offset
        if isinstance(v, s.L):
            return self.lease_base + v.n
        if name in ("key", "range_end"):
            return self.key(v)
        return v

    def fields(self, fields):
        return {k: self.value_of(k, v) for k, v in fields.items()}

    def compare(self, step):
        f = step.fields
        out = rpc.Compare(result=f["result"], target=f["target"], key=self.key(f["key"]))
        if f["range_end"]:
            out.range_end = self.key(f["range_end"])
        if f["name"] is not None:
            setattr(out, f["name"], self.value_of(f["name"], f["operand"]))
        return out

    def op(self, step):
        if step.kind == "op_empty":
            return rpc.RequestOp()
        name = {"Range": "request_range", "Put": "request_put",
                "DeleteRange": "request_delete_range", "Txn": "request_txn"}[step.fields["method"]]
        return rpc.RequestOp(**{name: self.request(step)})

    def request(self, step):
        method, fields = step.fields["method"], step.fields["fields"]
        if method == "Txn":
            return rpc.TxnRequest(
                compare=[self.compare(c) for c in fields["compare"]],
                success=[self.op(o) for o in fields["success"]],
                failure=[self.op(o) for o in fields["failure"]],
            )
        return UNARY[method][1](**self.fields(fields))

    # Performing

    def perform(self, step):
        try:
            return getattr(self, "do_" + step.kind)(**step.fields)
        except RpcError as e:
            return {"error": e.code, "text": self._text(e.text)}
        except TimeoutError as e:
            return {"timeout": str(e)}
        except subprocess.TimeoutExpired as e:
            return {"timeout": str(e.cmd)}

    def _text(self, text):
        # The count in gRPC's own message depends on how the ids of a request are encoded.
        return re.sub(r"larger than max \(\d+ vs", "larger than max (N vs", text)

    def do_call(self, method, fields):
        step = s.Step("call", {"method": method, "fields": fields})
        return self.normal.message(self.client.call_message(method, self.request(step)))

    def do_login(self, name, password):
        self.client.login(name, password)
        return "is in"

    def do_snapshot(self):
        parts = self.client.snapshot()
        remaining = [p.remaining_bytes for p in parts]
        return {
            "several": len(parts) >= 2,
            "descending": remaining == sorted(remaining, reverse=True),
            "last remaining": remaining[-1],
            "trailer": len(parts[-1].blob),
        }

    def do_fill(self, value_bytes, limit):
        try:
            for n in range(limit):
                self.client.call("Put", key=self.key(b"fill%d" % n), value=b"x" * value_bytes)
                time.sleep(0.15)  # etcd counts what its backend has committed, each 100 ms
            return "never refused"
        finally:  # how many fitted is not compared
            self.normal.base = self.client.call("Range", key=b"no such key").header.revision

    def do_wait_gone(self, key, timeout_s):
        def gone():
            return self.client.call("Range", key=self.key(key)).count == 0

        wait_until(gone, timeout_s, f"expiry of {key}", 0.1)
        return "gone"

    def stream(self, name):
        if name not in self.streams:
            self.streams[name] = self.client.watch()
        return self.streams[name]

    def do_watch(self, stream, fields):
        self.stream(stream).create(**self.fields(fields))

    def do_cancel(self, stream, watch_id):
        self.stream(stream).cancel(watch_id)

    def do_progress(self, stream):
        self.stream(stream).progress()

    def do_empty_watch_request(self, stream):
        self.stream(stream).send(MESSAGES["WatchRequest"]())

    def do_receive(self, stream, events, controls, timeout_s):
        notes = WatchNotes(self.normal)
        end = time.monotonic() + timeout_s
        while notes.n_events < events or notes.n_controls < controls:
            try:
                message = self.stream(stream).receive(max(0.0, end - time.monotonic()))
            except TimeoutError:
                notes.note("stream", f"timeout: {notes.n_events} of {events} events, "
                           f"{notes.n_controls} of {controls} other messages")
                break
            except RpcError as e:
                notes.note("stream", {"error": e.code, "text": e.text})
                break
            if message is None:
                notes.note("stream", "closed")
                break
            notes.add(message)
        return notes.by_watch

    def do_quiet(self, stream, seconds):
        notes = WatchNotes(self.normal)
        end = time.monotonic() + seconds
        while True:
            try:
                message = self.stream(stream).receive(max(0.0, end - time.monotonic()))
            except TimeoutError:
                return notes.by_watch
            if message is None:
                notes.note("stream", "closed")
                return notes.by_watch
            notes.add(message)

    def do_keepalive(self, ids):
        if self.keepalive_stream is None:
            self.keepalive_stream = self.client.keepalive()
        out = []
        for lease in ids:
            self.keepalive_stream.keep_alive(self.value_of("ID", lease))
            out.append(self.normal.message(self.keepalive_stream.receive(10.0)))
        return out

    # etcdctl

    def do_ctl(self, args, stdin, parse, lines, until):
        env = {k: v for k, v in os.environ.items() if not k.startswith("ETCD")}
        env["ETCDCTL_API"] = "3"
        argv = [self.etcdctl, "--endpoints", self.client.endpoint] + [self._expand(a) for a in args]
        if self.user is not None:
            argv.insert(1, "--user=" + ":".join(self.user))
        etcdutl = os.path.join(os.path.dirname(self.etcdctl), "etcdutl")
        if args[0] == "snapshot" and args[1] in ("status", "restore") and os.path.exists(etcdutl):  # etcdctl 3.6 lacks them
            argv = [etcdutl, *argv[-len(args):]]
        if lines or until is not None:
            return self._ctl_for_a_while(argv, env, lines, until)
        done = subprocess.run(argv, input=self._expand(stdin or "").encode(), capture_output=True, timeout=30, env=env)
        out, errors = (text.decode(errors="backslashreplace") for text in (done.stdout, done.stderr))
        if parse == "range":
            out = self.normal.message(rpc.RangeResponse.FromString(done.stdout))
        elif parse == "json":
            out = self._json(json.loads(out))
        elif parse == "lines":
            out = sorted(self._strip(out).splitlines())
        else:
            out = self._strip(out)
        errors = [self._strip(line) for line in errors.splitlines() if line and not _LOG_LINE.match(line)]
        return {"exit": done.returncode, "out": out, "errors": errors}

    def _ctl_for_a_while(self, argv, env, lines, until):
        with subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True,
                              env=env) as process:
            alarm = threading.Timer(30, process.kill)
            alarm.start()
            try:
                out = [self._strip(process.stdout.readline()) for _ in range(lines)]
                if until is not None:
                    wait_until(lambda: self.client.call("Range", key=self.key(until)).count, 30, f"a key {until}", 0.1)
            finally:
                alarm.cancel()
                process.terminate()
        return out

    def _expand(self, text):
        text = text.replace("{p}", self.prefix.decode()).replace("{e}", self.client.endpoint)
        if "{t}" in text:
            self.folder = self.folder or tempfile.TemporaryDirectory(prefix="keelson-compat-")
            text = text.replace("{t}", self.folder.name)
        text = re.sub(r"\{r\+(\d+)\}", lambda m: str(self.base + int(m[1])), text)
        return re.sub(r"\{l(\d+)\}", lambda m: f"{self.lease_base + int(m[1]):x}", text)

    def _strip(self, text):
        text = text.replace(self.prefix.decode() or "\x7f", "").replace(self.client.endpoint, "<endpoint>")
        if self.folder is not None:
            text = text.replace(self.folder.name, "<folder>")
        text = re.sub(r"/[0-9a-f]{10,16}\b", "/<lease>", text)  # the key of who has a lock
        text = re.sub(r"\b\d+\.\d+(\.\d+)? ?(ms|µs|s|kB|MB)\b|\b\d+ (kB|MB)\b|\b\d+%", "<amount>", text)
        text = re.sub(r"\btook = \S+", "took = <amount>", text)
        text = re.sub(r"\b3\.\d+\.\d+\b", "<version>", text)
        # A table is as wide as its ids are long.
        text = re.sub(r"-{3,}", "---", text)
        text = re.sub(r"^[|].*", lambda m: re.sub(r" +", " ", m[0]), text, flags=re.M)
        text = re.sub(r"\b0*[0-9a-f]{1,16}\b(?=, | \||\b granted| revoked| keepalived)", self._hex, text)
        text = re.sub(r"http://127.0.0.1:\d+", "<url>", text)
        text = re.sub(r'("(ID|MemberID|ClusterID|Leader|DBSize|DBSizeInUse|RaftIndex|RaftAppliedIndex)" : )\d+', r"\1<number>", text)
        text = re.sub(r'("?(Revision|CreateRevision|ModRevision)"? : ?)(\d+)',
                      lambda m: m[1] + str(self.normal.revision(int(m[3]))), text)
        # What is left of a lease depends on the time of day.
        text = re.sub(r'("TTL" : |remaining\()\d+', r"\1<remaining>", text)
        return re.sub(r'("RaftTerm" : )\d+', r"\1<term>", text)

    def _hex(self, match):
        return str(self.normal.lease(int(match[0], 16)))

    def _json(self, v, name=""):
        if isinstance(v, dict):
            return {k: self._json(x, k) for k, x in sorted(v.items())}
        if isinstance(v, list):
            return [self._json(x, name) for x in v]
        if name in _NEVER_EQUAL:
            return f"<{name}>" if v else v
        if name == "version" and "." in str(v):
            return "<version>"  # the server's, not a key's
        if name in ("clientURLs", "peerURLs", "Endpoint", "endpoint"):
            return re.sub(r"127\.0\.0\.1:\d+", "<address>", v)
        if name in ("revision", "create_revision", "mod_revision", "compact_revision", "rev"):
            return self.normal.revision(int(v))
        if name in ("key", "value") and isinstance(v, str):
            data = base64.b64decode(v)
            return self.normal.key(data) if name == "key" else self.normal.bytes(data)
        if name in ("ID", "id", "lease"):
            return self.normal.lease(int(v))
        return v

    # Plain HTTP on the client port

    def _token(self):
        return {"Authorization": token for _, token in self.client.metadata or ()}

    def do_http(self, method, path, body, headers):
        connection = http.client.HTTPConnection(self.client.endpoint, timeout=10)
        try:
            if isinstance(body, dict):
                body = json.dumps(body)
            connection.request(method, path, body=body, headers=self._token() | headers)
            reply = connection.getresponse()
            text = reply.read().decode(errors="backslashreplace")
        finally:
            connection.close()
        out = {"status": reply.status, "type": (reply.getheader("Content-Type") or "").split(";")[0]}
        try:
            out["body"] = self._json(json.loads(text))
        except ValueError:
            out["body"] = text
        return out

    # The JSON gateway

    def _to_json(self, v, name=""):
        if isinstance(v, dict):
            return {k: self._to_json(x, k) for k, x in v.items()}
        if isinstance(v, list):
            return [self._to_json(x, name) for x in v]
        if isinstance(v, bytes):
            wide = v in (b"", b"\0") or name not in ("key", "range_end", "rangeEnd")
            return base64.b64encode(v if wide else self.prefix + v).decode()
        if name in ("ID", "lease") and isinstance(v, int) and v != 0:
            return str(self.lease_base + v)
        return v

    def do_gateway(self, path, message, lines):
        connection = http.client.HTTPConnection(self.client.endpoint, timeout=10)
        try:
            connection.request("POST", path, body=json.dumps(self._to_json(message)), headers=self._token())
            reply = connection.getresponse()
            parts = [reply.readline() for _ in range(lines)] if lines > 0 else reply.read().splitlines()
        finally:
            connection.close()
        return {"status": reply.status, "type": (reply.getheader("Content-Type") or "").split(";")[0],
                "body": [self._json(json.loads(part)) for part in parts if part.strip()]}


class WatchNotes:
    """What a watch stream brought, in order per watcher; how events were cut into messages is only
    noted where the API promises it."""

    def __init__(self, normal):
        self.normal = normal
        self.by_watch = {}
        self.n_events = 0
        self.n_controls = 0
        self.last = {}

    def note(self, who, what):
        self.by_watch.setdefault(str(who), []).append(what)

    def add(self, response):
        n = self.normal
        if not response.events:
            self.n_controls += 1
            out = {k: v for k, v in n.message(response).items() if v and k not in ("events",)}
            self.note(response.watch_id, out)
            return
        revisions = [e.kv.mod_revision for e in response.events]
        last, fragment = self.last.get(response.watch_id, (0, False))
        if revisions[0] <= last and not fragment:
            self.note(response.watch_id, "a revision came in two messages")
        if response.header.revision < revisions[-1]:
            self.note(response.watch_id, "the header is behind the events")
        if response.fragment:
            self.by_watch.setdefault("fragments", ["some"])
        self.last[response.watch_id] = (revisions[-1], response.fragment)
        for e in response.events:
            self.n_events += 1
            self.note(response.watch_id, n.message(e))
