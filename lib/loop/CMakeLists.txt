kvs_module(loop
  SRCS addr.c busy.c channel.c connect.c heap.c listener.c loop.c mbox.c stream.c stream_pair.c stream_queue.c stream_tls.c timer.c tls.c tls_fork.c tls_named.c tls_pem.c
       tls_memory.c tls_secret.c tls_self_signed.c tls_suites.c tls_verify.c ready.c requests.c resolve.c tcp_proxy.c udp.c work.c jobs.c stream_batch.c workers.c virtual.c
  DEPS base
  LIBS PkgConfig::UV PkgConfig::OPENSSL)
