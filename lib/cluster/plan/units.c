#include "cluster/plan/units.h"

#include "cluster/plan/paths.h"
#include "cluster/plan/template.h"

#define CONTROL_PLANE "OOMScoreAdjust=-997\nLimitNOFILE=65536\n"
#define NODE          "OOMScoreAdjust=-999\n"

#define ON_NODE                                                                                    \
    "LockPersonality=yes\nNoNewPrivileges=yes\nRestrictRealtime=yes\n"                             \
    "SystemCallArchitectures=native\n"

/* What both kinds of unit have, besides the template. */
static const struct shared {
    const char *settings;
    bool is_confined;
} shared[COMPONENT_COUNT + 1] = {
    /* KillMode=process keeps containers and mount helpers running across a restart. */
    [COMPONENT_CONTAINERD] = {"Delegate=yes\nKillMode=process\nTasksMax=infinity\n"
                              "LimitNOFILE=1048576\n" NODE,
                              false},
    [COMPONENT_STORE] = {"OOMScoreAdjust=-998\nLimitNOFILE=65536\n", true},
    [COMPONENT_APISERVER] = {CONTROL_PLANE, true},
    [COMPONENT_AGENT] = {NODE, false},
    [COMPONENT_CONTROLLERS] = {CONTROL_PLANE, true},
    [COMPONENT_SCHEDULER] = {CONTROL_PLANE, true},
    [COMPONENT_PROXY] = {NODE, false},
    [COMPONENT_KUBELET] = {"KillMode=process\n" NODE, false},
    [COMPONENT_VIP] = {NODE, false},
    [COMPONENT_TUNNEL] = {NODE "LimitNOFILE=65536\n", false},
    [COMPONENT_COUNT] = {"", true}, /* programs that are no component */
};

struct unit {
    enum component_id id;
    const char *program;
    const char *description;
    const char *after;
    const char *settings;
    const char *arguments;
};

static const char *or_empty(const char *text)
{
    return text != NULL ? text : "";
}

static const char *unit_fill(const struct unit *u, const char *type, bool is_packaged)
{
    const char *access = "CapabilityBoundingSet=CAP_NET_BIND_SERVICE\n"
                         "PrivateTmp=yes\nProtectHome=yes\nProtectSystem=strict\n";
    const struct shared *both = &shared[u->id];
    const char *settings = textf("Type=%s\n%s%s%s", type, both->settings, or_empty(u->settings),
                                 both->is_confined && is_packaged ? access : "");

    /* clang-format off */
    return template_fill("unit.service", ARGS(
        "packaged", template_bool(is_packaged),
        "installed", template_bool(!is_packaged),
        "description", u->description,
        "program", u->program,
        "after", or_empty(u->after),
        "mounts", (HOST_DATA " " HOST_KUBELET),
        "never_gives_up", template_bool(!is_packaged || !both->is_confined),
        "settings", text_of(view_trim_space(view_str(settings))),
        "is_confined", template_bool(both->is_confined),
        "arguments", or_empty(u->arguments)));
    /* clang-format on */
}

/* --- of `keelson init` ------------------------------------------------------------------------ */

static const char *const particulars[COMPONENT_COUNT] = {
    [COMPONENT_CONTAINERD] = "Environment=PATH=" HOST_CURRENT "/libexec/keelson:/usr/local/sbin:"
                             "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\n"
                             "Environment=GOGC=15 GODEBUG=disablethp=1,memprofilerate=0\n",
    [COMPONENT_STORE] = "EnvironmentFile=" HOST_GENERATED "/store.env\n",
    [COMPONENT_PROXY] =
        "ExecStartPre=-+/bin/sh -c \"modprobe -qa br_netfilter nf_conntrack || :\"\n",
};

/* Also the reverse order of stopping: leases are released while the API still answers. */
static const char *const after[COMPONENT_COUNT] = {
    [COMPONENT_APISERVER] = " keelson-store.service",
    [COMPONENT_CONTROLLERS] = " keelson-apiserver.service",
    [COMPONENT_SCHEDULER] = " keelson-apiserver.service",
    [COMPONENT_PROXY] = " keelson-agent.service",
    [COMPONENT_KUBELET] = " keelson-agent.service keelson-containerd.service",
    [COMPONENT_VIP] = " keelson-apiserver.service",
};

static void append_word(struct buf *to, const char *argument, const char *doubled)
{
    bool needs_quotes = strpbrk(argument, " \"'\\;") != NULL;

    buf_append_str(to, needs_quotes ? "\"" : "");
    for (const char *c = argument; *c != '\0'; c++) {
        if (strchr(doubled, *c) != NULL) {
            buf_append_u8(to, (uint8_t)*c);
        } else if (*c == '"' || *c == '\\') {
            buf_append_u8(to, '\\');
        }
        buf_append_u8(to, (uint8_t)*c);
    }
    buf_append_str(to, needs_quotes ? "\"" : "");
}

#ifdef __SANITIZE_ADDRESS__
#define LEAK_CHECK " ptrace"
#else
#define LEAK_CHECK ""
#endif

/* The servers narrow this filter themselves, with the calls that are added here. */
#define LIMITED                                                                                    \
    "SystemCallFilter=@system-service mincore seccomp landlock_create_ruleset "                    \
    "landlock_add_rule landlock_restrict_self" LEAK_CHECK "\n"                                     \
    "SystemCallErrorNumber=ENOSYS\nUMask=0077\nProtectHome=read-only\n"

/* What the template has for the control plane, as far as it lets kube-proxy set up the network. */
#define LIMITED_PROXY                                                                              \
    ON_NODE "MemoryDenyWriteExecute=yes\nPrivateDevices=yes\nProtectClock=yes\n"                   \
            "ProtectControlGroups=yes\nProtectHostname=yes\nProtectKernelLogs=yes\n"               \
            "ProtectKernelModules=yes\nRestrictNamespaces=yes\nRestrictSUIDSGID=yes\n"             \
            "RestrictAddressFamilies=AF_INET AF_INET6 AF_NETLINK AF_PACKET AF_UNIX\n"

static void append_paths(struct buf *to, const char *setting, yyjson_mut_val *paths)
{
    JSON_EACH(path, paths) {
        buf_printf(to, "%s=", setting);
        append_word(to, textf("-%s", json_str(path, "")), "%");
        buf_append_str(to, "\n");
    }
}

static const char *limits(enum component_id id, const struct plan_rights *rights)
{
    bool is_proxy = id == COMPONENT_PROXY;
    const char *kept = is_proxy ? "CAP_NET_ADMIN CAP_NET_BIND_SERVICE CAP_NET_RAW"
                       : rights->level == PLAN_READS_ALL ? "CAP_DAC_READ_SEARCH"
                                                         : "";
    BUF(text);

    buf_append_str(&text, is_proxy ? LIMITED LIMITED_PROXY : LIMITED "ProtectProc=invisible\n");
    if (rights->level == PLAN_ROOT) {
        /* Its files may be its user's by now. Those of kube-proxy may be anywhere in /etc. */
        buf_printf(&text, "CapabilityBoundingSet=CAP_DAC_OVERRIDE%s%s\nProtectSystem=%s\n",
                   is_proxy ? " CAP_SETGID CAP_SETUID " : "", kept, is_proxy ? "yes" : "full");
    } else {
        buf_printf(&text,
                   "User=%s\nCapabilityBoundingSet=%s\nAmbientCapabilities=%s\n"
                   "ProtectSystem=strict\nRemoveIPC=yes\n",
                   components[id].unit, kept, kept);
    }
    append_paths(&text, "ReadWritePaths", rights->writable);
    if (rights->level == PLAN_READS_ALL) {
        buf_append_str(&text, "SecureBits=no-setuid-fixup\n"); /* or access(2) would ignore it */
        append_paths(&text, "InaccessiblePaths", rights->hidden);
    }
    return text_take(&text).data;
}

const char *plan_unit_way_back(const char *path, const char *reload, yyjson_mut_val *folders)
{
    BUF(text);

    buf_append_str(&text, "[Service]\nExecStartPre=-+/bin/sh -c ");
    append_word(&text,
                textf("grep -q ^ExecStartPre=+ ${0%%.d/*} || "
                      "{ chown -hR 0:0 \"$@\"; rm -f $0; rmdir ${0%%/*}; : >%s; }",
                      reload),
                "%$");
    buf_printf(&text, " %s", path);
    JSON_EACH(folder, folders) {
        buf_append_str(&text, " ");
        append_word(&text, textf("%s/", json_str(folder, "")), "%$");
    }
    buf_append_str(&text, "\n");
    return text_take(&text).data;
}

const char *
plan_unit(const struct plan_process *process, const char *program, const struct plan_rights *rights)
{
    enum component_id id = process->id;
    struct unit unit = {id, program, components[id].description, after[id], particulars[id], NULL};
    BUF(arguments);

    if (component_is_gated(id)) {
        unit.settings = textf("ExecStartPre=+" HOST_CURRENT "/bin/keelson run-gate %s\n%s",
                              components[id].name, or_empty(unit.settings));
    }
    if (json_has(process->args, "--proxy-mode=ipvs")) {
        unit.settings =
            textf("%sExecStartPre=-+/bin/sh -c \"modprobe -q ip_vs || :\"\n", unit.settings);
    }
    if (rights->level != PLAN_UNLIMITED) {
        unit.settings = textf("%s%s", unit.settings, limits(id, rights));
    }
    JSON_EACH(argument, process->args) {
        buf_append_str(&arguments, " \\\n  ");
        append_word(&arguments, json_str(argument, ""), "%$");
    }
    if (process->uses_proxy) {
        unit.settings = textf("%sEnvironmentFile=" HOST_PROXY_ENV "\n", unit.settings);
    }
    unit.arguments = text_take(&arguments).data;
    return unit_fill(&unit, id == COMPONENT_CONTAINERD || id == COMPONENT_AGENT ? "notify" : "exec",
                     false);
}

/* --- of the packages -------------------------------------------------------------------------- */

#define ALWAYS         "Restart=always\nRestartSec=2\n"
#define UNLESS_MISUSED "RestartPreventExitStatus=2\n"
/* Such a server is not ready until all members of a new store are running. */
#define WITH_STORE(name)                                                                           \
    "StateDirectory=" name "\nStateDirectoryMode=0700\nTimeoutStartSec=infinity\n"                 \
    "Restart=on-failure\nRestartSec=2\n"

/* clang-format off */
static const struct unit packaged[] = {
    {COMPONENT_STORE, "kvstored", "Replicated key-value store with the etcd v3 API", "",
     "Environment=ETCD_DATA_DIR=/var/lib/kvstored\n"
     WITH_STORE("kvstored"), NULL},
    {COMPONENT_APISERVER, "kube-apiserver", "Kubernetes API server", " kvstored.service",
     "Environment=KEELSON_APISERVER_STORE=embedded:/var/lib/kube-apiserver\n"
     "Environment=KEELSON_APISERVER_CERT_DIR=/etc/kubernetes/pki\n"
     "Environment=KEELSON_APISERVER_WRITE_KUBECONFIG=/etc/kubernetes/admin.conf\n"
     "Environment=KEELSON_APISERVER_ENABLE_BOOTSTRAP_TOKEN_AUTH=true\n"
     "ConfigurationDirectory=kubernetes\n" WITH_STORE("kube-apiserver") UNLESS_MISUSED, NULL},
    {COMPONENT_CONTROLLERS, "kube-controller-manager", "Kubernetes controller manager",
     " kube-apiserver.service",
     "Environment=KEELSON_CONTROLLER_MANAGER_KUBECONFIG="
         "/etc/kubernetes/pki/controller-manager.conf\n"
     "Environment=KEELSON_CONTROLLER_MANAGER_CLIENT_CA_FILE=/etc/kubernetes/pki/ca.crt\n"
     "Environment=KEELSON_CONTROLLER_MANAGER_ROOT_CA_FILE=/etc/kubernetes/pki/ca.crt\n"
     "Environment=KEELSON_CONTROLLER_MANAGER_CLUSTER_SIGNING_CERT_FILE="
         "/etc/kubernetes/pki/ca.crt\n"
     "Environment=KEELSON_CONTROLLER_MANAGER_CLUSTER_SIGNING_KEY_FILE=/etc/kubernetes/pki/ca.key\n"
     "Environment=KEELSON_CONTROLLER_MANAGER_CONTROLLERS=*,bootstrapsigner,tokencleaner\n"
     ALWAYS, NULL},
    {COMPONENT_COUNT, "cloud-controller-manager", "Kubernetes cloud controller manager",
     " kube-apiserver.service",
     "Environment=KEELSON_CLOUD_CONTROLLER_MANAGER_KUBECONFIG="
         "/etc/kubernetes/pki/controller-manager.conf\n"
     "Environment=KEELSON_CLOUD_CONTROLLER_MANAGER_CLIENT_CA_FILE=/etc/kubernetes/pki/ca.crt\n"
     "Environment=KEELSON_CLOUD_CONTROLLER_MANAGER_CLOUD_PROVIDER=socket\n"
     "Environment=KEELSON_CLOUD_CONTROLLER_MANAGER_CLOUD_CONFIG=/etc/kubernetes/cloud.yaml\n"
     ALWAYS UNLESS_MISUSED, NULL},
    {COMPONENT_SCHEDULER, "kube-scheduler", "Kubernetes scheduler", " kube-apiserver.service",
     "Environment=KEELSON_SCHEDULER_KUBECONFIG=/etc/kubernetes/pki/scheduler.conf\n"
     "Environment=KEELSON_SCHEDULER_CLIENT_CA_FILE=/etc/kubernetes/pki/ca.crt\n"
     ALWAYS, NULL},
    {COMPONENT_COUNT, "kube-dns", "Kubernetes cluster DNS server", "",
     "Environment=KEELSON_DNS_CONF=/etc/kubernetes/Corefile\n"
     "Environment=KEELSON_DNS_KUBECONFIG=/etc/kubernetes/kube-dns.conf\n"
     ALWAYS, NULL},
    {COMPONENT_PROXY, "kube-proxy", "Kubernetes service proxy", "",
     "Environment=KEELSON_PROXY_KUBECONFIG=/etc/kubernetes/kube-proxy.conf\n"
     /* It configures the host's network and writes to /proc/sys. Its child gives up root. */
     "CapabilityBoundingSet=CAP_NET_ADMIN CAP_NET_BIND_SERVICE CAP_NET_RAW CAP_SYS_ADMIN "
         "CAP_SYS_MODULE CAP_SETGID CAP_SETUID\n"
     "PrivateTmp=yes\nProtectHome=yes\nProtectSystem=yes\n" ON_NODE ALWAYS, NULL},
    {COMPONENT_KUBELET, "kubelet", "Kubernetes node agent", " containerd.service crio.service",
     "Environment=KUBELET_KUBECONFIG=/etc/kubernetes/kubelet.conf\n"
     /* No further sandboxing: containers see volumes only if they are mounted in the host's mount
      * namespace, and some volumes are owned by groups. */
     "MemoryDenyWriteExecute=yes\n" ON_NODE "Restart=always\nRestartSec=10\n" UNLESS_MISUSED,
     " $KUBELET_EXTRA_ARGS"},
};
/* clang-format on */

yyjson_mut_val *plan_packaged_units(void)
{
    yyjson_mut_val *units = jsonf("{}");

    for (size_t i = 0; i < ARRAY_LEN(packaged); i++) {
        json_set_str(units, packaged[i].program, unit_fill(&packaged[i], "notify", true));
    }
    return units;
}
