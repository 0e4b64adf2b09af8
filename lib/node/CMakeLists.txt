kvs_module(node
  SRCS backup.c data_dir.c digest.c ident.c ident_info.c kvs_node.c kvs_node_alone.c kvs_node_compare.c kvs_node_config.c kvs_node_first.c
       kvs_node_identity.c kvs_node_join.c kvs_node_live.c kvs_node_log.c kvs_node_open.c kvs_node_stop.c local.c
       contender.c node.c node_applied.c node_auth.c node_compactor.c node_copy.c node_figures.c node_lease.c node_limit.c node_member.c node_peers.c node_read.c node_shrink.c node_migrate.c node_snapshot.c node_stall.c node_state.c node_status.c
       node_watch.c node_write.c service.c service_admit.c service_auth.c service_caller.c service_cluster.c service_downgrade.c service_gateway.c service_health.c service_http.c service_kv.c node_quota.c
       service_lease.c service_limits.c service_list.c service_maintenance.c service_metrics.c service_recipe.c service_snapshot.c service_times.c service_unary.c service_watch.c snapshot_restore.c
       kvs_node_admit.c kvs_node_enter.c kvs_node_events.c kvs_node_secret.c memory_dir.c node_voters.c voters.c
       snapshot_status.c salvage.c salvage_dir.c salvage_replay.c salvage_report.c salvage_tables.c kvs_node_salvage.c
       kvs_node_diverged.c kvs_node_standin.c kvs_node_stopped.c node_audit.c node_clock.c service_reader.c service_repair.c
       kvs_node_donor.c kvs_node_fetch.c kvs_node_members.c kvs_node_repair.c kvs_node_survey.c repair_files.c repair_format.c
       founding.c join_list.c kvs_node_forget.c kvs_node_locate.c node_admit.c node_locate.c node_rehearse.c node_resign.c node_scan.c service_range.c
       kvs_node_probe.c levels.c node_level.c
  DEPS base loop backend mvcc lease auth watch apply replica rpc etcd
  LIBS PkgConfig::OPENSSL)
