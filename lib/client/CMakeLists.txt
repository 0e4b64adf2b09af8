kvs_module(client
  SRCS call.c calls.c client.c election.c embedded.c embedded_auth.c embedded_call.c embedded_cluster.c
       embedded_kv.c embedded_snapshot.c embedded_watch.c endpoint.c hosted.c keys.c lease_keeper.c lock.c lock_lost.c login.c
       method.c remote.c remote_call.c remote_stream.c resp.c resp_encode.c snapshot.c stream.c trial.c txn_builder.c
       watch.c watch_reader.c
       flat_call.c flat_db.c flat_election.c flat_events.c flat_hold.c flat_members.c flat_options.c flat_snapshot.c
       flat_txn.c flat_unary.c flat_watch.c
  DEPS node rpc loop base)
