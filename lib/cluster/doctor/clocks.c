/* This machine's clock, compared with its certificates and with the other machines. */
#include <stdlib.h>
#include <time.h>

#include "cluster/doctor/doctor_int.h"
#include "cluster/installed/identity/certificates.h"
#include "cluster/script/run.h"

#define LEASES "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"

enum {
    DAY_S = 24 * 3600,
    CERTIFICATE_WARNING_DAYS = 30,
    CA_WARNING_DAYS = 365,
    SKEW_S = 30,     /* more than an answer may take */
    LEASE_AGE_S = 90 /* a node whose lease were really so old would be NotReady */
};

static const char *clock_command(void)
{
    if (run_exists("chronyc")) {
        return "chronyc makestep";
    }
    return system_has_systemd() ? "timedatectl set-ntp true" : "ntpd -nq -p pool.ntp.org";
}

static void report_future(struct doctor *d, const char *name, int64_t from_s)
{
    d->certificates = textf("%s is not valid before %s", name, text_time(from_s));
    DOCTOR_FIND(
        d, "certificate-future",
        textf("The certificate %s, but this machine's clock says %s. The clock is behind, "
              "or was ahead when the certificate was made.",
              d->certificates, text_time(time(NULL))),
        "If the clock is right, run keelson certs renew. Otherwise set it:", clock_command());
}

static void report_unusable(struct doctor *d, const char *name, int64_t until_s)
{
    bool needs_token = !d->host->is_server && text_is(name, "node");

    DOCTOR_FIND(d, until_s == 0 ? "certificate-missing" : "certificate-expired",
                until_s == 0
                    ? textf("The certificate %s in " HOST_PKI " is missing or damaged.", name)
                    : textf("The certificate %s expired at %s, if this machine's clock is right; "
                            "it says %s.",
                            name, text_time(until_s), text_time(time(NULL))),
                needs_token ? textf("Run keelson token create --allow-node %s on a server, and the "
                                    "command that it prints on this machine.",
                                    d->host->name)
                            : NULL,
                needs_token ? NULL : "keelson sync --start");
}

bool doctor_check_certificates(struct doctor *d)
{
    int64_t first_s = INT64_MAX;

    JSON_EACH(entry, certificates_list(d->host)) {
        const char *name = json_str(entry, "name");
        bool is_authority = kube_json_get_bool(entry, "authority");
        int64_t from_s = kube_json_get_int(entry, "starts", 0);
        int64_t until_s = kube_json_get_int(entry, "expires", 0);
        int64_t days = (until_s - time(NULL)) / DAY_S;

        first_s = until_s < first_s ? until_s : first_s;
        if (from_s > time(NULL)) {
            report_future(d, name, from_s);
            return false;
        }
        if (days >= (is_authority ? CA_WARNING_DAYS : CERTIFICATE_WARNING_DAYS)) {
            continue;
        }
        d->certificates =
            textf("%s is missing, has expired or expires soon; see keelson certs", name);
        if (until_s < time(NULL)) {
            report_unusable(d, name, until_s);
            return false;
        }
        if (!finding_exists(d->findings, "certificate-expiring")) {
            DOCTOR_FIND(d, "certificate-expiring",
                        textf("The certificate %s expires in %d days.", name, (int)days),
                        is_authority ? "Run keelson certs rotate-ca on a server." : NULL,
                        is_authority ? NULL : "keelson certs renew");
        }
    }
    if (d->certificates == NULL) {
        d->certificates = textf("valid until %.10s", text_time(first_s));
        json_push(d->passed, textf("The certificates are %s.", d->certificates));
    }
    return true;
}

/* {NODE: seconds by which its clock is ahead}. Workers may not read the others' leases. */
static yyjson_mut_val *read_clocks(const struct doctor *d)
{
    struct api_request leases = {.path = d->host->is_server ? LEASES : NULL};
    yyjson_mut_val *clocks = jsonf("{}");

    api_get_all(d->api, &leases, 1, d->patience_ms);
    ITEMS_EACH(node, d->peers) {
        json_set(clocks, doctor_node_name(node), leases.response.ok ? jsonf("0") : NULL);
    }
    FIELD_EACH(lease, JSON_AS(coordinationv1_lease_list, leases.response.body), items) {
        const char *name = text_of(FIELD_TEXT(lease, metadata, name));
        int64_t age_s = doctor_age_s(FIELD(lease, spec, renewTime));

        if (kube_json_get(clocks, name) != NULL && !json_has(d->explained, name) &&
            (age_s < 0 || age_s > LEASE_AGE_S)) {
            json_set(clocks, name, yyjson_mut_sint(json_doc(), -age_s));
        }
    }
    for (const struct doctor_server *s = d->servers; s < d->servers + d->n_servers; s++) {
        if (!s->is_here && s->api.code != 0) {
            json_set(clocks, s->name, yyjson_mut_sint(json_doc(), s->api.ahead_s));
        }
    }
    return clocks;
}

void doctor_check_clocks(struct doctor *d)
{
    yyjson_mut_val *clocks = read_clocks(d);
    yyjson_mut_val *others = jsonf("[]");

    JSON_EACH_KEY(name, clocks) {
        long long ahead_s = kube_json_get_int(clocks, json_str(name, ""), 0);

        if (llabs(ahead_s) > SKEW_S) {
            json_push(others, textf("%s is %lld s %s", json_str(name, ""), llabs(ahead_s),
                                    ahead_s > 0 ? "ahead" : "behind"));
        }
    }
    if (yyjson_mut_arr_size(others) > 0) {
        DOCTOR_FIND(d, "clock-skew",
                    textf("The clocks differ, so new tokens and certificates may be refused. This "
                          "machine's says %s; %s.",
                          text_time(time(NULL)), doctor_names(others)),
                    "Synchronize the clock of each machine. On this one:", clock_command(),
                    yyjson_mut_arr_size(others) < yyjson_mut_obj_size(clocks));
    } else if (yyjson_mut_obj_size(clocks) > 0) {
        json_push(d->passed, "The clocks agree.");
    }
}
