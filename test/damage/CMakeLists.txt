# The first seeds of `make damage`.
kvs_suite(damage.sample COMMAND run --server ${bin}/kvstored --cases 60 COST 30 TIMEOUT 600)
kvs_suite(damage.one COMMAND run --server ${bin}/kvstored --case 0 QUICK)
kvs_suite(damage.bits COMMAND run --server ${bin}/kvstored --aim bits --step 229 --mode read COST 10)
kvs_suite(damage.older COMMAND run --server ${bin}/kvstored --aim older --cases 16 --mode read COST 10)
