/* Every command of kvctl; the table is in commands.c. */
#ifndef KVCTL_COMMANDS_H
#define KVCTL_COMMANDS_H

#include "ctl.h"

extern const struct command command_alarm_disarm;
extern const struct command command_alarm_list;
extern const struct command command_auth_disable;
extern const struct command command_auth_enable;
extern const struct command command_auth_status;
extern const struct command command_check_datascale;
extern const struct command command_check_perf;
extern const struct command command_compaction;
extern const struct command command_completion_bash;
extern const struct command command_completion_fish;
extern const struct command command_completion_zsh;
extern const struct command command_defrag;
extern const struct command command_del;
extern const struct command command_elect;
extern const struct command command_endpoint_hashkv;
extern const struct command command_endpoint_health;
extern const struct command command_endpoint_status;
extern const struct command command_get;
extern const struct command command_lease_grant;
extern const struct command command_lease_keep_alive;
extern const struct command command_lease_list;
extern const struct command command_lease_revoke;
extern const struct command command_lease_timetolive;
extern const struct command command_limit_list;
extern const struct command command_limit_prefix;
extern const struct command command_limit_user;
extern const struct command command_lock;
extern const struct command command_make_mirror;
extern const struct command command_member_add;
extern const struct command command_member_list;
extern const struct command command_member_promote;
extern const struct command command_member_remove;
extern const struct command command_member_update;
extern const struct command command_migrate;
extern const struct command command_move_leader;
extern const struct command command_put;
extern const struct command command_role_add;
extern const struct command command_role_delete;
extern const struct command command_role_get;
extern const struct command command_role_grant;
extern const struct command command_role_list;
extern const struct command command_role_revoke;
extern const struct command command_salvage;
extern const struct command command_snapshot_restore;
extern const struct command command_snapshot_save;
extern const struct command command_snapshot_status;
extern const struct command command_top;
extern const struct command command_txn;
extern const struct command command_user_add;
extern const struct command command_user_delete;
extern const struct command command_user_get;
extern const struct command command_user_grant;
extern const struct command command_user_list;
extern const struct command command_user_passwd;
extern const struct command command_user_revoke;
extern const struct command command_version;
extern const struct command command_watch;

#endif
