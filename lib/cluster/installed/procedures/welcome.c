#include "cluster/installed/procedures/welcome.h"

#include <stdio.h>

#include "cluster/installed/identity/access.h"
#include "cluster/installed/identity/token.h"
#include "cluster/installed/machine/address.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"
#include "kube/object/schema/version.h"

bool welcome_invite(struct host *h, struct api *api, yyjson_mut_val *claims)
{
    const char *server = token_create(api, true, TOKEN_DEFAULT_S, NULL);
    const char *worker = server == NULL ? NULL : token_create(api, false, TOKEN_DEFAULT_S, claims);

    if (worker == NULL) {
        return false;
    }
    h->invitation.server = server;
    h->invitation.worker = worker;
    return true;
}

/* The default route may lead through a card that other machines cannot reach, as with Vagrant. */
static void print_other_addresses(const struct host *h)
{
    JSON_EACH(item, address_candidates(NULL, address_is_six(h->address))) {
        const char *address = json_str(item, "");
        const char *interface = address_interface(address);

        if (interface != NULL && !text_is(interface, h->interface) &&
            !address_ranges_overlap(h->cluster.pod_cidr, address) &&
            !address_ranges_overlap(h->cluster.service_cidr, address) &&
            !files_exists(textf("/sys/class/net/%s/bridge", interface))) {
            (void)printf("\nIf other machines should reach this one through %s, first run:\n"
                         "  $ keelson init --address %s\n",
                         interface, address);
        }
    }
}

static void print_invitation(const struct host *h, struct api *api)
{
    const char *expiry = token_expiry(api, h->invitation.server);

    if (*expiry == '\0' || *token_expiry(api, h->invitation.worker) == '\0') {
        (void)printf("keelson token create prints the command that adds a machine.\n");
        return;
    }
    (void)printf(
        "To add a server (three tolerate the loss of one), run on that machine:\n\n"
        "  %s\n\n"
        "To add a worker:\n\n"
        "  %s\n\n"
        "These tokens are secret and expire at %s. keelson token create prints new ones.\n",
        token_join_command(h, h->invitation.server), token_join_command(h, h->invitation.worker),
        expiry);
}

bool welcome_print(const struct host *h)
{
    struct api *api = access_open(h);

    if (api == NULL) {
        return false;
    }
    (void)printf("The server %s is running at %s. To use the cluster:\n\n"
                 "  export KUBECONFIG=" HOST_ADMIN "\n\n",
                 h->name, h->address);
    print_invitation(h, api);
    api_close(api);
    if (!h->has_fixed_address) {
        print_other_addresses(h);
    }
    if (!run_exists("kubectl")) {
        (void)printf("\nTo get kubectl: curl -fLO https://dl.k8s.io/release/" KUBE_VERSION
                     "/bin/linux/" KUBE_ARCHITECTURE
                     "/kubectl && install kubectl /usr/local/bin\n");
    }
    return true;
}
