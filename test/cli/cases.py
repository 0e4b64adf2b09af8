"""Command lines that etcdctl 3.4 and kvctl must answer alike: output, exit status, error text.

One list, run in order against one fresh store for each program, so revisions are the same on both
sides. {name} in an argument is a value that an earlier step kept (keep=).
"""
from harness.processes import free_ports


class Step:
    """`errors`: "same" (the last line of standard error), "any" (both fail; only the status is
    compared: Go's words for a bad number), "none" (not looked at)."""

    def __init__(self, line, stdin=None, errors="same", keep=None, watch=0, strip=None,
                 message=None):
        self.line = line
        self.stdin = stdin
        self.errors = errors
        self.keep = keep    # (name, regular expression with a group) on standard output
        self.watch = watch  # a command that does not end: stopped after so many lines
        self.message = message  # standard output is this message of etcd's protocol
        self.strip = strip  # a pattern that is removed from standard output before comparing


def S(line, **more):
    return Step(line, **more)


def a_learner_comes_and_goes(form, added=None, removed=None):
    """The order of two members is that of their random ids, so that list is not compared."""
    [port] = free_ports(1)  # with the same URL in the same second it would get the id of a removed member
    return [S(f"-w {form} member add n2 --learner --peer-urls=http://127.0.0.1:{port}", message=added,
              strip=r'(?s),"members":.*|members \{.*'),
            S("member list", keep=("learner", r"([0-9a-f]+), unstarted"), strip=r"(?s).+"),
            S(f"-w {form} member remove {{learner}}", message=removed)]


TXN = 'mod("txn1") = "0"\n\nput txn1 created\nget txn1\n\nget txn1\ndel txn2\n\n'

# Overlong forms, a surrogate, a value above U+10FFFF and a truncated sequence; then characters, some of them unprintable.
NOT_TEXT = (r"\xc0\x80\xe0\x9f\xbf\xf0\x8f\xbf\xbf\xed\xa0\x80\xf4\x90\x80\x80\xff\xe2\x82 "
            r"\u0080\u00a0\u00a1\u00ac\u00ad\u0378\u200b\u2028\ue000\ufeff\ufffd\uffff\U0001f600\U000e0001\U0010ffff")

CASES = [
    # put
    S("put foo bar"),
    S("put foo bar2 --prev-kv"),
    S("put --prev-kv foo bar3"),
    S("-w json put foo bar4 --prev-kv"),
    S("-w fields put foo bar5 --prev-kv"),
    S("put foo", stdin="from stdin\n"),
    S("put foo -- -dash"),
    S("put", errors="same"),
    S("put k --ignore-value"),
    S("put foo v --ignore-value"),
    S("put foo --ignore-value"),
    S("put foo v --lease=12", errors="same"),
    S("put foo v --lease=zz", errors="any"),
    S("put nokey --ignore-value"),
    S("put --lease 0 zero v"),
    S("put foo x --ignore-lease"),
    S("put utf8 'grüße\tü\"q\"'"),
    S("put p/a 1"), S("put p/b 2"), S("put p/c 3"), S("put p/d 4"), S("put q 5"),
    # get
    S("get foo"),
    S("-w json get foo"),
    S("-w fields get foo"),
    S("-w fields get utf8"),
    S("-w json get utf8"),
    S("txn", stdin=f'\nput escapes "{NOT_TEXT}"\n\n\n'), S("-w fields get escapes"), S("del escapes"),
    S("txn", stdin='\nput escapes "\\ud800"\n\n\n', errors="any"),
    S("-w table get foo"),
    S("--hex get foo"),
    S("--hex get utf8"),
    S("get foo --print-value-only"),
    S("get foo --keys-only"),
    S("get p/ --prefix"),
    S("get p/ --prefix --limit 2"),
    S("-w json get p/ --prefix --limit=2"),
    S("get p/ --prefix --keys-only"),
    S("get p/ --prefix --order=DESCEND"),
    S("get p/ --prefix --sort-by=MODIFY --order=DESCEND"),
    S("get p/ --prefix --sort-by=VALUE"),
    S("get p/ --prefix --sort-by=create --order ascend"),
    S("get p/a p/c"),
    S("get p/b --from-key"),
    S("get '' --from-key"),
    S("get '' --prefix --keys-only"),
    S("get foo --rev 3"),
    S("-w fields get foo --rev 3"),
    S("get foo --rev 99999"),
    S("get foo --consistency s"),
    S("get foo --consistency x"),
    S("get nokey"),
    S("-w json get nokey"),
    S("-w fields get nokey"),
    S("get ''"),
    S("get"),
    S("get foo --order=FOO"),
    S("get foo --sort-by=FOO"),
    S("get a b --prefix"),
    S("get a --prefix --from-key"),
    S("get foo --limit=x", errors="any"),
    S("get foo --bogus"),
    S("ge foo"),
    S("bogus", errors="any"),
    S("-w bogus get foo"),
    # protobuf
    S("-w protobuf put pb 1 --prev-kv", message="PutResponse"),
    S("-w protobuf put pb 2 --prev-kv", message="PutResponse"),
    S("-w protobuf get pb", message="RangeResponse"),
    S("-w protobuf get p --prefix", message="RangeResponse"),
    S("-w protobuf get p --prefix --limit 2", message="RangeResponse"),
    S("-w protobuf get pb --keys-only", message="RangeResponse"),
    S("-w protobuf get pb --print-value-only"),
    S("-w protobuf get nokey", message="RangeResponse"),
    S("-w protobuf del pb --prev-kv", message="DeleteRangeResponse"),
    S("-w protobuf txn", stdin=TXN, message="TxnResponse"),
    S("-w protobuf member list", message="MembersResponse"),
    S("-w protobuf member add n2"),
    S("-w protobuf alarm list", message="AlarmResponse"),
    S("-w protobuf endpoint health", errors="any"),
    S("-w protobuf endpoint status"),
    S("-w protobuf endpoint hashkv"),
    S("-w protobuf lease grant 300", message="LeaseGrantResponse"),
    S("-w protobuf lease list", message="LeaseLeasesResponse"),
    # del
    S("put d1 1"), S("put d2 2"), S("put d3 3"), S("put d4 4"),
    S("del d1"),
    S("del d1"),
    S("del d2 --prev-kv"),
    S("-w json del d3 --prev-kv"),
    S("-w fields del d4 --prev-kv"),
    S("put d1 1"), S("put d2 2"), S("put d3 3"), S("put d4 4"),
    S("del d1 d3"),
    S("del d --prefix --prev-kv"),
    S("put zz 1"), S("del zy --from-key"),
    S("del"),
    S("del a --prefix --from-key"),
    S("del ''"),
    # txn
    S("txn", stdin=TXN),
    S("txn", stdin=TXN),
    S("txn -i", stdin=TXN),
    S("-w json txn", stdin=TXN),
    S("-w fields txn", stdin=TXN),
    S("-w json txn", stdin='ver("txn1") > "0"\n\nput txn1 "a b" --prev-kv\nget txn --prefix\n'
                           'del txn3 --prev-kv\n\n\n'),
    S("txn", stdin='val("txn1") = "a b"\nver("txn1") > "1"\n\nget txn1\n\nput x y\n\n'),
    S("txn", stdin='create("txn1") < "1"\n\nget txn1\n\nget foo\n\n'),
    S("txn", stdin='c("txn1") != "1"\nm("txn1") > "1"\n\nget txn1 --keys-only\n\n\n'),
    S("txn", stdin='value("txn1") > "a"\n\nput "quo ted" "x y"\nget "quo ted"\n\n\n'),
    # words: a Go string, one that is open, an unknown escape, quotes and backslashes inside a word
    S("txn", stdin='\nput t1 "one\\ntwo\\x21\\101\\u00e4\\U0001F600"\nget t1\nput "t\\x00" "a\\x00b"\nget t --prefix\n\n\n'),
    S("txn", stdin='val("t1") = "one\\ntwo\\x21\\101\\u00e4\\U0001F600"\n\nput t1 a\\tb\'"c"\nget t1\n\n\n'),
    S("txn", stdin='\nput t1 "\\q"\n\n\n', errors="any"),
    S("txn", stdin='\nput t1 "\\400"\n\n\n', errors="any"),
    S("txn", stdin='\nput t1 v\nput t1 w\n\n\n'),
    S("txn", stdin='\n\n\n'),
    S("txn", stdin=""),
    S("txn -i", stdin=""),
    S("txn", stdin='\n\n'),
    S("txn", stdin='mod("cut") = "0"\n'),
    S("txn", stdin='\nput cut 1\nput cut2 half of a val'),
    S("txn", stdin='\nput cut\nput cut2 2\n\n\n'),
    S("get cut --prefix"),
    S("txn", stdin='bad("foo") = "1"\n\n\n\n'),
    S("txn", stdin='("foo") = "1"\n\n\n\n'),
    S("txn", stdin='foo\n\n\n\n'),
    S("txn", stdin='mod(foo) = "1"\n\n\n\n', errors="any"),
    S("txn", stdin='mod("foo") = "x"\n\n\n\n'),
    S("txn", stdin='\nfrob x\n\n\n'),
    S("-w table txn", stdin='\nget foo\n\n\n'),
    # check, make-mirror: what is refused
    S("put /etcdctl-check-perf/x 1"), S("check perf"), S("check perf --load z"),
    S("check datascale --load z"), S("del /etcdctl-check-perf/x"),
    S("make-mirror"), S("make-mirror x --dest-prefix a --no-dest-prefix"),
    # compaction
    S("compaction 5"),
    S("compaction 5"),
    S("compaction 99999"),
    S("compaction abc", errors="any"),
    S("compaction"),
    S("get foo --rev 4"),
    S("compaction 6 --physical"),
    # lease
    S("lease grant 300", keep=("lease", r"lease ([0-9a-f]+) granted")),
    S("-w json lease grant 300"),
    S("-w fields lease grant 300"),
    S("lease grant"),
    S("lease grant abc", errors="any"),
    S("lease grant 99999999999"),
    S("put leased v --lease={lease}"),
    S("-w json get leased"),
    S("-w fields get leased"),
    S("lease timetolive {lease}", strip=r"remaining\(\d+s\)"),
    S("lease timetolive {lease} --keys", strip=r"remaining\(\d+s\)"),
    S("-w json lease timetolive {lease} --keys", strip=r'"ttl":\d+'),
    S("-w fields lease timetolive {lease} --keys", strip=r'"TTL" : \d+'),
    S("lease timetolive 1234"),
    S("-w json lease timetolive 1234"),
    S("lease timetolive zz", errors="any"),
    S("lease keep-alive --once {lease}"),
    S("-w json lease keep-alive --once {lease}"),
    S("-w fields lease keep-alive --once {lease}"),
    S("lease keep-alive --once 1234"),
    S("lease keep-alive --once zz", errors="any"),
    S("lease list", strip=r"(?m)^[0-9a-f]{16}$"),
    S("-w table lease list"),
    S("-w json lease list"),
    S("-w fields lease list"),
    S("lease revoke {lease}"),
    S("lease revoke {lease}"),
    S("lease revoke"),
    S("lease revoke zz", errors="any"),
    S("get leased"),
    S("lease grant 300", keep=("lease", r"lease ([0-9a-f]+) granted")), S("-w json lease revoke {lease}"),
    S("lease grant 300", keep=("lease", r"lease ([0-9a-f]+) granted")), S("-w fields lease revoke {lease}"),
    # members and endpoints
    S("member list"),
    S("-w json member list"),
    S("-w fields member list"),
    S("-w table member list", strip=r"-{2,}| {2,}"),  # the width is that of the ids
    S("member add"),
    S("member add n2"),
    S("member remove 1234"),
    S("member remove zz", errors="any"),
    S("member remove"),
    S("member update 1234 --peer-urls=http://127.0.0.1:1"),
    S("member promote 1234"),
    *a_learner_comes_and_goes("json"),
    *a_learner_comes_and_goes("protobuf", "MemberAddResponse", "MembersResponse"),
    S("endpoint health", errors="none"),
    S("-w json endpoint health", strip=r'"took":"[^"]+"'),
    S("endpoint status", strip=r", [0-9.]+ [kM]?B.*"),
    # What 3.6 has added is unknown to etcdctl 3.4.
    S("-w json endpoint status",
      strip=r',"storageVersion":"3.6.0"|,"dbSizeQuota":\d+|"(dbSize|dbSizeInUse|raft[A-Za-z]+)":\d+'),
    S("-w fields endpoint status", strip=r'"(DBSize|Raft[A-Za-z]+)" : \d+'),
    S("endpoint hashkv", strip=r", \d+"),
    S("-w json endpoint hashkv", strip=r',"hash_revision":\d+|"hash":\d+'),
    S("-w fields endpoint hashkv", strip=r'(?<="Hash" : )\d+'),
    S("-w fields endpoint health", strip=r'(?<="Took" : )\S+'),
    # The widths of a table depend on times, sizes and hashes.
    S("-w table endpoint health", strip=r"-+| +(?:[0-9.]+[mµ]?s +)?"),
    S("-w table endpoint hashkv", strip=r"-+| +(?:\d+ +)?"),
    S("-w table endpoint status", strip=r"-+| +(?:(?:[0-9.]+ [kM]B|[0-9a-f]+) +)?"),
    S("endpoint health --cluster", errors="none"),
    S("alarm list"),
    S("alarm disarm"),
    S("alarm list x"),
    S("-w json alarm list"),
    S("defrag"),
    S("move-leader zz", errors="any"),
    S("move-leader"),
    S("move-leader 1234"),
    S("snapshot save {folder}/s.db", errors="none"),
    S("snapshot save"),
    S("snapshot restore"),
    S("snapshot restore a b"),
    S("snapshot restore none --name x"),
    S("snapshot restore none --name x --initial-cluster x=http://127.0.0.1:1", errors="any"),
    S("snapshot restore {folder}/none --data-dir {folder}/restored", errors="any"),
    S("snapshot restore none --data-dir {folder}"),
    # watch: from a revision, so that nothing depends on when it begins
    S("put w 1", keep=None), S("-w json put w/a 1", keep=("rev", r'"revision":(\d+)')),
    S("put w/b 2"), S("put w/a 3"), S("del w/a"), S("put w/c 4"), S("put v 5"),
    S("watch w/ --prefix --rev {rev}", watch=15),
    S("watch w/ --prefix --prev-kv --rev {rev}", watch=19),
    S("-w json watch w/ --prefix --rev {rev}", watch=1),
    S("-w fields watch w/ --prefix --rev {rev} --prev-kv", watch=51),
    S("--hex watch w/a --rev {rev}", watch=9),
    S("watch w/a w/c --rev {rev}", watch=12),
    S("watch w/a --rev {rev} -- sh -c 'echo $ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY "
      "$ETCD_WATCH_VALUE'", watch=12),
    S("watch w/ --rev 2"),
    S("-w protobuf watch w/ --rev 2", message="WatchResponse"),
    S("-w json watch w/ --rev 2"),
    S("watch"),
    S("watch a b c"),
    S("watch -i", stdin="", errors="same"),
    # lock, elect
    S("lock l1 echo held"),
    S("lock l1 false"),
    S("lock l1 sh -c 'exit 7'"),
    S("lock"),
    S("lock l2", watch=1),
    S("elect e1 me", watch=2),
    S("elect e1"),
    S("elect e1 me too"),
    S("elect"),
]

# Users and roles: from `auth enable` on everybody needs a name.
CASES += [
    S("role add r1"), S("role add r1"), S("role add"), S("role add ''"),
    S("role grant-permission r1 read a"), S("role grant-permission r1 write a b"),
    S("role grant-permission r1 readwrite p/ --prefix"), S("role grant-permission r1 READ z --from-key"),
    S("role grant-permission r1 read '' --prefix"), S("role grant-permission r1 frob a"),
    S("role grant-permission r1 read"), S("role grant-permission r9 read a"),
    S("role grant-permission r1 read a b --prefix"), S("role grant-permission r1 read a --prefix --from-key"),
    S("role get r1"), S("-w json role get r1"), S("-w fields role get r1"), S("role get r9"), S("role get"),
    S("role revoke-permission r1 a b"), S("role revoke-permission r1 p/ --prefix"),
    S("role revoke-permission r1 z --from-key"), S("role revoke-permission r1 a"),
    S("role revoke-permission r1 a"), S("role revoke-permission r1"),
    S("role add r2"), S("role list"), S("-w json role list"), S("-w fields role list"), S("role list x"),
    S("user add u1:pw"), S("user add u1:pw"), S("user add"), S("user add :pw"),
    S("user add u2 --new-user-password=pw"), S("user add u3 --no-password"),
    S("user add u4 --interactive=false", stdin="pw\n"),
    S("user passwd u1 --interactive=false", stdin="new\n"), S("user passwd"),
    S("user grant-role u1 r1"), S("user grant-role u1 r2"), S("user grant-role u1 r9"), S("user grant-role u1"),
    S("user get u1"), S("user get u1 --detail"), S("-w json user get u1"), S("-w fields user get u1"),
    S("user get u9"), S("user revoke-role u1 r2"), S("user revoke-role u1 r2"), S("user revoke-role u1"),
    S("user list"), S("-w json user list"), S("-w fields user list"),
    S("user delete u2"), S("user delete u2"), S("role delete r2"), S("role delete r2"),
    S("auth enable"), S("user add root:pw"), S("auth enable"), S("auth enable x"),
    S("get foo"), S("--user root:pw get foo --keys-only"), S("--user u1:new get a"), S("--user u1:new put a x"),
    S("--user root:no get foo", errors="any"), S("--user root:pw user get root"),
    S("--user root:pw role get r1"), S("auth disable"), S("--user root:pw auth disable"), S("get foo --keys-only"),
]

# Last: 3.4 does these (and says at the same time that it cannot), which moves its revisions.
CASES += [
    S("-w table put foo bar6"),
    S("put a b c"),
    S("get a b c"),
]
