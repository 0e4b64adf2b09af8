/* In the end, a service's Endpoints, its slices and the proxy's rules all name its ready pods. */
#include "checks.h"
#include "proxy.h"

/* A set of addresses is a string with a blank before and after each. */
static const char *with(const char *set, const char *address)
{
    return strstr(set, sim_text(" %s ", address)) != NULL ? set : sim_text("%s%s ", set, address);
}

static void
compare(const char *check, const struct object *service, const char *is, const char *wanted)
{
    /* With hints, the proxy uses only the near endpoints. */
    bool has_hints =
        same(check, "proxy") &&
        (object_get(service, "/spec/trafficDistribution") != NULL ||
         object_get(service, "/metadata/annotations/service.kubernetes.io~1topology-mode") != NULL);
    bool is_equal = is != NULL && (strlen(is) == strlen(wanted) || (has_hints && !same(is, " ")));

    for (const char *at = is; is_equal && at[1] != '\0'; at = strchr(at + 1, ' ')) {
        is_equal = memmem(wanted, strlen(wanted), at, strcspn(at + 1, " ") + 2) != NULL;
    }
    if (!is_equal) {
        unsettled(check, service->name, "it has [%s], not [%s]", is != NULL ? is : "no rule",
                  wanted);
    }
}

static const char *of_pods(const struct object *service)
{
    const char *set = " ";

    EACH_OBJECT(pod, KUBE_RES_POD) {
        if (object_matches(pod, object_get(service, "/spec/selector")) &&
            object_pod_is_active(pod) && object_has(pod, "Ready")) {
            set = with(set, object_text(pod, "/status/podIP"));
        }
    }
    return set;
}

static const char *of_endpoints(const struct object *service)
{
    const struct object *e = objects_find(KUBE_RES_ENDPOINTS, service->namespace, service->name);
    const char *set = " ";

    EACH_ITEM(subset, object_get(e, "/subsets")) {
        EACH_ITEM(address, yyjson_obj_get(subset, "addresses")) {
            set = with(set, json_text(address, "/ip"));
        }
    }
    return set;
}

static const char *of_slices(const struct object *service)
{
    const char *set = " ";

    EACH_OBJECT(slice, KUBE_RES_ENDPOINT_SLICE) {
        if (!object_is(slice, "/metadata/labels/kubernetes.io~1service-name", service->name)) {
            continue;
        }
        EACH_ITEM(endpoint, object_get(slice, "/endpoints")) {
            if (yyjson_is_true(yyjson_ptr_get(endpoint, "/conditions/ready"))) {
                set = with(set, json_text(endpoint, "/addresses/0"));
            }
        }
    }
    return set;
}

void settled_services(void)
{
    size_t n_rules = 0;

    EACH_OBJECT(service, KUBE_RES_SERVICE) {
        const char *(*wanted)(const struct object *service) =
            object_get(service, "/spec/selector") != NULL ? of_pods : of_endpoints;
        bool has_address = !object_is(service, "/spec/clusterIP", "None");

        n_rules += has_address ? yyjson_arr_size(object_get(service, "/spec/ports")) : 0;
        if (service->is_deleting) {
            continue;
        }
        compare("endpoints", service, of_endpoints(service), wanted(service));
        compare("slices", service, of_slices(service), wanted(service));
        if (has_address) {
            compare("proxy", service,
                    proxy_targets_of(service->namespace, service->name,
                                     object_int(service, "/spec/ports/0/port")),
                    wanted(service));
        }
        if (!object_is(service, "/spec/type", "LoadBalancer") &&
            object_get(service, "/status/loadBalancer/ingress/0") != NULL) {
            unsettled("balancer", service->name, "it keeps the address of a load balancer");
        }
    }
    if (proxy_count_rules() != n_rules) {
        unsettled("proxy", "rules", "there are %zu, not %zu", proxy_count_rules(), n_rules);
    }
}
