#include "cluster/installed/units.h"

#include "cluster/installed/generated.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

#define WANTED HOST_UNITS "/multi-user.target.wants/keelson.target"
/* Exists while systemd has not read the changed files. */
#define RELOAD HOST_RUN "/reload-units"

/* The control plane runs as root, which owns the keys, but without root's privileges. */
#define CONFINED                                                                                   \
    "OOMScoreAdjust=-997\n"                                                                        \
    "LimitNOFILE=65536\n"                                                                          \
    "CapabilityBoundingSet=\n"                                                                     \
    "LockPersonality=yes\n"                                                                        \
    "NoNewPrivileges=yes\n"                                                                        \
    "PrivateDevices=yes\n"                                                                         \
    "ProtectHome=read-only\n"                                                                      \
    "ProtectKernelTunables=yes\n"                                                                  \
    "ProtectSystem=full\n"                                                                         \
    "RestrictNamespaces=yes\n"                                                                     \
    "SystemCallArchitectures=native\n"

/* KillMode=process keeps containers and mount helpers running across a restart. */
static const char *const particulars[COMPONENT_COUNT] = {
    [COMPONENT_CONTAINERD] = "Type=notify\nDelegate=yes\nKillMode=process\nTasksMax=infinity\n"
                             "LimitNOFILE=1048576\nOOMScoreAdjust=-999\n"
                             "Environment=PATH=" HOST_CURRENT "/libexec/keelson:/usr/local/sbin:"
                             "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\n",
    [COMPONENT_STORE] = "Type=exec\nEnvironmentFile=" HOST_GENERATED "/store.env\n" CONFINED,
    [COMPONENT_APISERVER] = "Type=exec\n" CONFINED,
    [COMPONENT_AGENT] = "Type=notify\nOOMScoreAdjust=-999\n",
    [COMPONENT_CONTROLLERS] = "Type=exec\n" CONFINED,
    [COMPONENT_SCHEDULER] = "Type=exec\n" CONFINED,
    [COMPONENT_PROXY] =
        "Type=exec\nOOMScoreAdjust=-999\n"
        "ExecStartPre=-/bin/sh -c \"modprobe -qa br_netfilter nf_conntrack || :\"\n",
    [COMPONENT_KUBELET] = "Type=exec\nKillMode=process\nOOMScoreAdjust=-999\n",
    [COMPONENT_VIP] = "Type=exec\nOOMScoreAdjust=-999\n",
};

/* Also the reverse order of stopping: the others release their leases through the agent. */
static const char *const after[COMPONENT_COUNT] = {
    [COMPONENT_APISERVER] = " keelson-store.service",
    [COMPONENT_CONTROLLERS] = " keelson-agent.service keelson-apiserver.service",
    [COMPONENT_SCHEDULER] = " keelson-agent.service keelson-apiserver.service",
    [COMPONENT_PROXY] = " keelson-agent.service",
    [COMPONENT_KUBELET] = " keelson-agent.service keelson-containerd.service",
    [COMPONENT_VIP] = " keelson-apiserver.service",
};

const char *unit_path(enum component_id id)
{
    return textf(HOST_UNITS "/%s.service", components[id].unit);
}

static void append_argument(struct buf *to, const char *argument)
{
    bool needs_quotes = strpbrk(argument, " \"'\\;") != NULL;

    buf_append_str(to, needs_quotes ? "\"" : "");
    for (const char *c = argument; *c != '\0'; c++) {
        if (*c == '%' || *c == '$') {
            buf_append_u8(to, (uint8_t)*c);
        } else if (*c == '"' || *c == '\\') {
            buf_append_u8(to, '\\');
        }
        buf_append_u8(to, (uint8_t)*c);
    }
    buf_append_str(to, needs_quotes ? "\"" : "");
}

const char *unit_text(enum component_id id, const struct host *h)
{
    const struct plan_settings settings = host_plan_settings(h);
    const struct plan plan = plan_make(&settings);
    struct buf text;

    buf_init(&text);
    buf_printf(&text,
               GENERATED_MARK "[Unit]\n"
                              "Description=Keelson %s\n"
                              "Documentation=man:keelson(1)\n"
                              "PartOf=keelson.target\n"
                              "Wants=network-online.target\n"
                              "After=network-online.target%s\n"
                              "RequiresMountsFor=" HOST_DATA " " HOST_KUBELET "\n"
                              "StartLimitIntervalSec=0\n"
                              "\n[Service]\n%s"
                              "Restart=always\n"
                              "RestartSec=1\n"
                              "TimeoutStopSec=30\n",
               components[id].description, after[id] == NULL ? "" : after[id], particulars[id]);
    buf_printf(&text, "ExecStart=%s", host_program(components[id].program));
    JSON_EACH(argument, plan_find(&plan, id)->args) {
        buf_append_str(&text, " \\\n  ");
        append_argument(&text, json_str(argument, ""));
    }
    buf_append_str(&text, "\n");
    return text_take(&text).data;
}

static bool unit_write(const char *path, const char *text)
{
    if (view_equal_str(files_read(path), text)) {
        return true;
    }
    if (!generated_is_ours(path)) {
        return fail("%s was not written by keelson; move it away, or unmask it", path);
    }
    return files_write(RELOAD, VIEW_LITERAL("\n"), 0600) && files_write(path, view_str(text), 0600);
}

static bool unit_remove(const char *path)
{
    const char *name = strrchr(path, '/') + 1;

    if (!files_exists(path) || !generated_is_ours(path)) {
        return true;
    }
    /* Both fail for a unit that systemd has never loaded. */
    (void)run_quietly(ARGS("systemctl", "stop", name), NULL);
    (void)run_quietly(ARGS("systemctl", "reset-failed", name), NULL);
    return files_write(RELOAD, VIEW_LITERAL("\n"), 0600) && files_remove(path);
}

static bool units_reload(void)
{
    return !files_exists(RELOAD) ||
           (run_checked(ARGS("systemctl", "daemon-reload")) && files_remove(RELOAD));
}

bool units_write(const struct host *h)
{
    const char *wants = "";
    bool ok = true;

    for (enum component_id id = 0; ok && id < COMPONENT_COUNT; id++) {
        if (component_runs_on(id, h)) {
            wants = textf("%sWants=%s.service\n", wants, components[id].unit);
            ok = unit_write(unit_path(id), unit_text(id, h));
        } else {
            ok = unit_remove(unit_path(id));
        }
    }
    /* Enabled once, so that `systemctl disable` lasts. */
    if (ok && !files_exists(UNITS_TARGET)) {
        ok = files_make_dir(HOST_UNITS "/multi-user.target.wants", 0755) &&
             files_link(UNITS_TARGET, WANTED);
    }
    return ok &&
           unit_write(UNITS_TARGET, textf(GENERATED_MARK "[Unit]\n"
                                                         "Description=Keelson\n"
                                                         "Documentation=man:keelson(1)\n%s"
                                                         "\n[Install]\n"
                                                         "WantedBy=multi-user.target\n",
                                          wants)) &&
           units_reload();
}

bool units_remove(void)
{
    bool ok = files_remove(WANTED);

    for (enum component_id id = COMPONENT_COUNT; id > 0; id--) {
        ok = unit_remove(unit_path(id - 1)) && ok;
    }
    return unit_remove(UNITS_TARGET) && units_reload() && ok;
}

const char *unit_property(enum component_id id, const char *property)
{
    const char *value;

    return run_quietly(
               ARGS("systemctl", "show", "--value", "--property", property, components[id].unit),
               &value)
               ? value
               : "";
}
