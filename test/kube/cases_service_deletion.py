"""The API server deletes a Service's Endpoints. No controller runs here."""
from access import Client
from cases_api import expect
from cases_corners import CORE, named

SUBSETS = [{"addresses": [{"ip": "10.1.0.1"}], "ports": [{"port": 80}]}]


def case_upstream134_endpoints_go_with_their_service(server):
    api = Client(server)

    def make(name, service=None, endpoints=None, **spec):
        api.must("POST", f"{CORE}/services", named(name, service, spec={"ports": [{"port": 80}], **spec}))
        api.must("POST", f"{CORE}/endpoints", named(name, endpoints, subsets=SUBSETS))

    def left():
        found = api.must("GET", f"{CORE}/endpoints?fieldSelector=metadata.name!=kubernetes")
        return [one["metadata"]["name"] for one in found["items"]]

    for name, spec in (("plain", {"selector": {"a": "b"}}), ("manual", {}), ("headless", {"clusterIP": "None"}),
                       ("external", {"type": "ExternalName", "externalName": "a.test"})):
        make(name, **spec)
        api.must("DELETE", f"{CORE}/services/{name}?dryRun=All")
        expect(left() == [name], "after a dry run")
        api.must("DELETE", f"{CORE}/services/{name}")
        expect(left() == [], name)

    make("held", {"finalizers": ["a.test/b"]})
    api.must("DELETE", f"{CORE}/services/held")
    expect(left() == ["held"], "while the Service is terminating")
    api.must("PATCH", f"{CORE}/services/held", {"metadata": {"finalizers": None}})
    expect(left() == [], "after its last finalizer")

    make("chosen", {"labels": {"a": "b"}})
    make("other")
    api.must("DELETE", f"{CORE}/services?labelSelector=a")
    expect(left() == ["other"], "after the deletion of a collection")

    make("kept", endpoints={"finalizers": ["a.test/b"]})
    api.must("DELETE", f"{CORE}/services/kept")
    expect(left() == ["kept", "other"], "Endpoints with a finalizer")
