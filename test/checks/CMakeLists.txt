# The program that gives every check its turn.
kvs_suite(checks.turns COMMAND run ${CMAKE_BINARY_DIR} QUICK LOAD 3 COST 15)
