/* The commands for an installed cluster; commands.c describes them. False means exit status 1. */
#ifndef KEELSON_HOST_CMD_H
#define KEELSON_HOST_CMD_H

#include "cluster/installed/procedures/settings.h"
#include "cluster/installed/procedures/succession.h"
#include "cmd_backup.h"

/* For a machine that is already a node of the cluster, under k3s or kubeadm. */
struct join_takeover {
    /* In place of enroll_begin, once the cluster has accepted the token. */
    bool (*begin)(struct join_takeover *takeover, struct host *h);
};

bool cmd_init(const struct settings_flags *flags);
/* `token` and `takeover` may be NULL. */
bool cmd_join(const char *server,
              const char *token,
              bool as_server,
              const struct settings_flags *flags,
              struct join_takeover *takeover);
bool cmd_restore(const char *file,
                 const struct settings_flags *flags,
                 const struct backup_flags *backup,
                 enum succession_mode mode);
bool cmd_reset(bool delete_volumes, bool force);
bool cmd_remove(const char *name);
/* `address` may be NULL. */
bool cmd_adopt(const char *address);
/* `keelson run-unit NAME`, with which the supervisor starts a component. Returns an exit status. */
int cmd_run_unit(const char *name);
/* `source` NULL: the programs beside this command. `public_key` NULL: no signature is checked. */
bool cmd_upgrade(const char *source, const char *public_key, bool force);
/* Also works for users who cannot read the state. */
bool cmd_host_is_member(void);
bool cmd_host_status(void);
/* `report` is the path of a file for a bug report, or NULL. */
bool cmd_doctor(bool as_json, const char *report);

#endif
