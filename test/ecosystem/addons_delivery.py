"""GitOps, pipelines and operators."""
from collections.abc import Callable

import git_server
from cluster.cluster import until
from cluster.scene import IMAGE
from trial import CORE, Trial

DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"


def deploy_from_git(t: Trial, name: str, refresh: Callable[[], None]) -> None:
    """A commit replaces the last deployment by a new one. A change by hand is reverted."""
    git_server.commit(t, t.cluster.kubectl("create", "deployment", name, f"--image={IMAGE}", "--dry-run=client", "-oyaml"))
    refresh()
    t.await_condition(f"{DEPLOYMENTS}/{name}", "Available")
    t.cluster.kubectl("scale", f"deployment/{name}", "--replicas=0")
    until(lambda: [each["spec"]["replicas"] for each in t.cluster.get(DEPLOYMENTS)["items"]] == [1], "the state in Git")


def case_argo_cd(t: Trial) -> None:
    def refresh() -> None:
        t.create("argoproj.io/v1alpha1", "Application", "app", {
            **space, "annotations": {"argocd.argoproj.io/refresh": "normal"},
            "finalizers": ["resources-finalizer.argocd.argoproj.io"]}, spec={
            "project": "all", "source": {"repoURL": git_server.URL, "path": "."}, "destination": here,
            "syncPolicy": {"automated": {"prune": True, "selfHeal": True}}})

    space, here = {"namespace": "argocd"}, {"server": "https://kubernetes.default.svc", "namespace": "default"}
    t.install()
    git_server.serve(t)
    t.create("argoproj.io/v1alpha1", "AppProject", "all", space, spec={"sourceRepos": ["*"], "destinations": [here]})
    t.exercise(lambda name: deploy_from_git(t, name, refresh))
    t.remove()


def case_flux(t: Trial) -> None:
    def refresh() -> None:
        t.create("source.toolkit.fluxcd.io/v1", "GitRepository", "app", spec={"url": git_server.URL, "interval": "20s"})
        t.create("kustomize.toolkit.fluxcd.io/v1", "Kustomization", "app", spec={
            "sourceRef": {"kind": "GitRepository", "name": "app"}, "interval": "40s", "prune": True, "wait": True,
            "targetNamespace": "default"})

    t.install()
    git_server.serve(t)
    t.exercise(lambda name: deploy_from_git(t, name, refresh))
    t.remove()


def case_tekton(t: Trial) -> None:
    """One task leaves a file in a workspace, and the next returns it as a result."""
    def task(name: str, script: str, **more: object) -> dict[str, object]:
        return {"name": name, "workspaces": [{"name": "w"}], **more, "taskSpec": {
            "workspaces": [{"name": "w"}], "results": [{"name": "r"}], "steps": [{"image": IMAGE, "script": script}]}}

    def job(name: str) -> None:
        volume = {"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}}
        t.create("tekton.dev/v1", "PipelineRun", name, spec={
            "workspaces": [{"name": "w", "volumeClaimTemplate": volume}],
            "pipelineSpec": {"workspaces": [{"name": "w"}], "results": [{"name": "r", "value": "$(tasks.read.results.r)"}],
                             "tasks": [task("write", f"echo {name} >/workspace/w/file"),
                                       task("read", "cat /workspace/w/file >$(results.r.path)", runAfter=["write"])]}})
        run = t.await_condition(f"/apis/tekton.dev/v1/namespaces/default/pipelineruns/{name}", "Succeeded")
        assert run["status"]["results"] == [{"name": "r", "value": f"{name}\n"}], run["status"]
        t.await_text(f"/apis/tekton.dev/v1beta1/namespaces/default/pipelineruns/{name}", '"pipelineResults"')  # by its webhook

    t.install()
    t.exercise(job)
    t.remove()


def case_kopf(t: Trial) -> None:
    """Its example 05-handlers."""
    def job(name: str) -> None:
        for value in "old", "new":
            t.create("kopf.dev/v1", "KopfExample", name, spec={"field": value})
            until(lambda text=value: text in t.cluster.get(f"/apis/kopf.dev/v1/namespaces/default/kopfexamples/{name}")[
                "metadata"]["annotations"].get("kopf.zalando.org/last-handled-configuration", ""), f"the handler for {value}")
        t.await_text(f"{CORE}/pods/{t.cluster.get(f'{CORE}/pods')['items'][0]['metadata']['name']}/log", "old -> new")

    t.install()
    t.exercise(job)
    t.remove()
