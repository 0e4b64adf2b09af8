"""Field and label selectors in authorization. Kubernetes 1.32 and 1.34 pass these cases."""
import contextlib
import urllib.parse

from cases_api import expect
from cases_auth import alice
from cases_decide import REVIEWS, tokens, webhook, write
from cases_login import MAPS
from cases_policy import bind, deployment, policy
from harness.issuer import Reviewer
from harness.kube import STEP_S
from harness.processes import wait_until

UNCACHED = ("--authorization-webhook-cache-authorized-ttl=0", "--authorization-webhook-cache-unauthorized-ttl=0")


def requirement(key, operator, *values):
    return {"key": key, "operator": operator, **({"values": list(values)} if values else {})}


def selectors(spec):
    attributes = spec.get("resourceAttributes", {})
    return [attributes.get(name, {"requirements": None})["requirements"] for name in ("fieldSelector", "labelSelector")]


def of_team_a(spec):
    return {"allowed": requirement("team", "In", "a") in (selectors(spec)[1] or [])}


@contextlib.contextmanager
def asking(server, decide, *flags):
    with contextlib.closing(Reviewer(server.folder, "access", decide)) as hook:
        server.restart(tokens(server), "--authorization-mode=RBAC,Webhook",
                       f"--authorization-webhook-config-file={hook.kubeconfig}", *flags)
        yield hook


def case_upstream_selectors_reach_webhook(server):
    with asking(server, lambda _: {"allowed": False}, *UNCACHED) as hook:
        def sent(method="GET", path=MAPS, **query):
            hook.seen.clear()
            expect(alice(server, method, f"{path}?{urllib.parse.urlencode(query)}")[0] == 403, query)
            return selectors(hook.seen[-1]["spec"])

        for text, expected in (
                ("b!=1,a==2", [requirement("a", "In", "2"), requirement("b", "NotIn", "1")]),
                ("a in (y,x,y),b notin (z),c,!d", [requirement("a", "In", "x", "y"), requirement("b", "NotIn", "z"),
                                                   requirement("c", "Exists"), requirement("d", "DoesNotExist")]),
                ("a=,b>1", [requirement("a", "In", "")]), ("b<1", None), ("a=b,c in", None), ("", None)):
            expect(sent(labelSelector=text) == [None, expected], (text, hook.seen))
        for text, expected in (("b=x\\,y,a!=", [requirement("a", "NotIn", ""), requirement("b", "In", "x,y")]),
                               ("a=b,c", None), ("=", None)):
            expect(sent(fieldSelector=text) == [expected, None], (text, hook.seen))
        query = {"fieldSelector": "f=1", "labelSelector": "l=2"}
        both = [[requirement("f", "In", "1")], [requirement("l", "In", "2")]]
        expect(sent(watch="1", **query) == sent("DELETE", **query) == both, hook.seen)
        # These ignore selectors, or do not apply them in every case.
        for method, path in ("GET", f"{MAPS}/a"), ("DELETE", f"{MAPS}/a"), ("POST", MAPS), ("GET", "/api/v1/watch/configmaps"):
            expect(sent(method, path, **query) == [None, None], (method, path, hook.seen))


def case_upstream_selectors_limit_access(server):
    """What a webhook allows for one selector is not cached for another."""
    for team in "ab":
        server.call("POST", MAPS, {"metadata": {"name": team, "labels": {"team": team}}})
    with asking(server, of_team_a, "--authorization-webhook-version=v1"):
        for query in "labelSelector=team%3Da", "labelSelector=team%3Da&labelSelector=team%3Db":
            code, found = alice(server, "GET", f"{MAPS}?{query}")
            expect(code == 200 and [item["metadata"]["name"] for item in found["items"]] == ["a"], found)
        for path in MAPS, f"{MAPS}?labelSelector=team%3Db&labelSelector=team%3Da", f"{MAPS}/b?labelSelector=team%3Da":
            expect(alice(server, "GET", path)[0] == 403, path)
        expect(alice(server, "DELETE", f"{MAPS}?labelSelector=team%3Da")[0] == 200, "deletion by the selector")
        expect([server.call("GET", f"{MAPS}/{team}")[0] for team in "ab"] == [404, 200], "only the team's object is deleted")


def case_upstream_selectors_in_reviews(server):
    with asking(server, of_team_a, *UNCACHED) as hook:
        def review(**more):
            code, answer = alice(server, "POST", REVIEWS,
                                 {"spec": {"resourceAttributes": {"verb": "list", "resource": "configmaps", **more}}})
            expect(code == 201, answer)
            return answer["status"]["allowed"], selectors(hook.seen[-1]["spec"])

        fields = [requirement("f", "NotIn", "x,y")]
        labels = [requirement("a", "NotIn", "", "x"), requirement("b", "Exists"), requirement("c", "DoesNotExist"),
                  requirement("team", "In", "a")]
        seen = review(fieldSelector={"requirements": [*fields, requirement("g", "Exists")]},
                      labelSelector={"requirements": [*labels, requirement("u", "Unknown")]})
        expect(seen == (True, [fields, labels]), seen)
        seen = review(labelSelector={"rawSelector": "team=a"})
        expect(seen == (True, [None, labels[-1:]]), seen)
        seen = review(labelSelector={"rawSelector": "team=a,in ("})
        expect(seen == (False, [None, None]), seen)


def case_upstream_selectors_in_match_conditions(server):
    with contextlib.closing(Reviewer(server.folder, "access", lambda _: {"allowed": True})) as hook:
        condition = ("has(request.resourceAttributes) && has(request.resourceAttributes.labelSelector) && "
                     "request.resourceAttributes.labelSelector.requirements.exists(r, r.key == 'team' && 'a' in r.values) && "
                     "!has(request.resourceAttributes.fieldSelector)")
        path = write(f"{server.folder}/authorization.json", {"type": "RBAC", "name": "rbac"}, webhook(hook, "teams", condition))
        server.restart(tokens(server), f"--authorization-config={path}")
        codes = [alice(server, "GET", f"{MAPS}?{query}")[0] for query in (
            "labelSelector=team%3Da", "labelSelector=team", "", "labelSelector=team%3Da&fieldSelector=metadata.namespace%3Dx")]
        expect(codes == [200, 403, 403, 403], codes)


def case_upstream_selectors_in_policies(server):
    with asking(server, of_team_a):
        check = ("authorizer.serviceAccount('default', 'reader').group('').resource('configmaps')"
                 ".labelSelector('team=' + object.metadata.labels.team).check('list').allowed()")
        code, made = policy(server, "teams", {"expression": check})
        expect(code == 201, made)
        bind(server, "teams")

        def create(team):
            return server.call("POST", "/apis/apps/v1/namespaces/default/deployments?dryRun=All", deployment("d", 1, team=team))

        wait_until(lambda: create("b")[0] == 422, STEP_S, "the policy")
        expect(create("a")[0] == 201, create("a"))
