kvs_module(backend
  SRCS env.c txn.c cursor.c copy.c thread.c inline.c resident.c sums.c pages.c locate.c
    open.c state.c verify.c page_sums.c btree.c reader.c guard.c calls.c faults.c copy_pages.c carve.c
  DEPS base
  LIBS lmdb Threads::Threads)
if(KVS_VALGRIND)
  target_compile_definitions(kvs_backend PUBLIC "BACKEND_MAP_MAX_BYTES=((uint64_t)4<<30)")
endif()
