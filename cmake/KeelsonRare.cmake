# Writes KVS_RARE_SCRIPT, a linker script that moves the seldom used parts of static libraries to the end, so that the pages in use
# are dense. The patterns name the archives' members; one that matches nothing is harmless.
set(crypto
  # Ciphers and digests that TLS 1.3 does not use, and other implementations of those that it does.
  aes-* aesni-mb* aesni-sha1* bsaes* vpaes* aria bf_skey bf_enc c_skey c_enc cmll* des_enc cfb64* ofb_enc ofb64* set_key rc2_*
  rc4-* seed* sm2_crypt sm2_sign sm3 sm4 md4_* rmd_* wp* sha*-mb-* ccm128 ocb128 siv128 xts128 wrap128
  # Other key types.
  bn_dh bn_gf2m bn_prime bn_srp rsaz* *-mont5 rsa_gen rsa_oaep rsa_ossl rsa_p* rsa_sp* ffc_* ec2_* ecp_nistp* curve448
  curve448_tables f_impl* f_generic eddsa scalar
  # Protocols and formats, without their error texts (*_err), which are registered at the start.
  asn_mime asn1_gen asn1_parse cmp_[!eu]* cms_[!e]* cms_en* crmf_[!e]* http_client ocsp_[!e]* p12_* pk7_* pvkfmt srp_* ts_[!e]*
  ui_[!e]* t_* v3_admis v3_cpols e_afalg bss_conn bss_acpt bss_dgram
)
set(ssl *dtls d1_lib *_d1 t1_trce)
list(TRANSFORM crypto REPLACE ".+" "*:libcrypto-lib-\\0.o")
list(TRANSFORM ssl REPLACE ".+" "*:libssl-lib-\\0.o")
set(rare *:libdefault-lib-encode_*.o *libsodium.a: *libz.a: *libpcre2-8.a: ${ssl} ${crypto})

set(script "")
foreach(section text rodata)
  list(JOIN rare "(.${section}*)\n" inputs)
  string(APPEND script "SECTIONS { .${section}.rare : {\n${inputs}(.${section}*)\n} } INSERT AFTER .${section};\n")
endforeach()
set(KVS_RARE_SCRIPT ${PROJECT_BINARY_DIR}/rare.ld)
file(CONFIGURE OUTPUT ${KVS_RARE_SCRIPT} CONTENT "${script}")

# KVS_PACKED_RELOCATIONS: the linker's option that shrinks the table of relocations, all of which is read at the start.
check_linker_flag(C -Wl,--fatal-warnings,-z,pack-relative-relocs KVS_PACKS_RELOCATIONS)
include(CheckSymbolExists)
check_symbol_exists(DT_RELR elf.h KVS_LOADS_PACKED_RELOCATIONS) # since glibc 2.36
if(KVS_PACKS_RELOCATIONS AND KVS_LOADS_PACKED_RELOCATIONS)
  set(KVS_PACKED_RELOCATIONS -Wl,-z,pack-relative-relocs)
endif()
