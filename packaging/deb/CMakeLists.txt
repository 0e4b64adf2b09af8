# Debian packages: `make packages`. Each is a component of the installation that no other use of it has
# (EXCLUDE_FROM_ALL), with paths as Debian has them.
#
#   libkvstore0      the shared library
#   libkvstore-dev   headers, static library, pkg-config and CMake files
#   kvstored         the store as a service, with a user of its own
#   kvctl            its command line
#   keelson          Kubernetes' servers, and clusters on one machine
if(NOT PROJECT_IS_TOP_LEVEL OR NOT TARGET kvstore OR NOT TARGET kvstored OR NOT CMAKE_LIBRARY_ARCHITECTURE)
  return()
endif()
set(libdir lib/${CMAKE_LIBRARY_ARCHITECTURE})
set(man share/man)

function(package name)
  cmake_parse_arguments(P "" "" "PROGRAMS;DAEMONS;UNITS" ${ARGN})
  foreach(program ${P_PROGRAMS} ${P_DAEMONS})
    if(NOT TARGET ${program})
      continue()
    endif()
    install(TARGETS ${program} DESTINATION bin COMPONENT ${name} EXCLUDE_FROM_ALL)
    set(section 1)
    if(program IN_LIST P_DAEMONS)
      set(section 8)
    endif()
    install(FILES ${PROJECT_SOURCE_DIR}/man/${program}.${section} DESTINATION ${man}/man${section}
            COMPONENT ${name} EXCLUDE_FROM_ALL)
  endforeach()
  if(P_UNITS)
    install(CODE "set(units ${P_UNITS})\nset(from ${PROJECT_SOURCE_DIR}/packaging/systemd)
set(to ${CMAKE_CURRENT_BINARY_DIR})\nset(bindir /usr/bin)" COMPONENT ${name} EXCLUDE_FROM_ALL)
    install(SCRIPT ../systemd/install.cmake COMPONENT ${name} EXCLUDE_FROM_ALL)
  endif()
  install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION share/doc/${name} RENAME copyright
          COMPONENT ${name} EXCLUDE_FROM_ALL)
  install(FILES ${PROJECT_SOURCE_DIR}/NOTICE DESTINATION share/doc/${name} COMPONENT ${name} EXCLUDE_FROM_ALL)
endfunction()

# ---- what is in them ----

package(libkvstore0)
package(libkvstore-dev)
install(TARGETS kvstore LIBRARY DESTINATION ${libdir} COMPONENT libkvstore0 NAMELINK_COMPONENT libkvstore-dev
        EXCLUDE_FROM_ALL)
install(FILES ${PROJECT_BINARY_DIR}/lib/libkvstore.a DESTINATION ${libdir} COMPONENT libkvstore-dev EXCLUDE_FROM_ALL)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/lib/include/kvstore DESTINATION include COMPONENT libkvstore-dev EXCLUDE_FROM_ALL)
install(FILES ${PROJECT_SOURCE_DIR}/man/libkvstore.3 DESTINATION ${man}/man3 COMPONENT libkvstore-dev EXCLUDE_FROM_ALL)
set(libdir_to_prefix ../..)
set(CMAKE_INSTALL_INCLUDEDIR include)
get_directory_property(requires DIRECTORY ${PROJECT_SOURCE_DIR}/lib DEFINITION requires)
configure_file(${PROJECT_SOURCE_DIR}/lib/kvstore.pc.in kvstore.pc @ONLY)
configure_file(${PROJECT_SOURCE_DIR}/lib/kvstore-config.cmake.in kvstore-config.cmake @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/kvstore.pc DESTINATION ${libdir}/pkgconfig
        COMPONENT libkvstore-dev EXCLUDE_FROM_ALL)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/kvstore-config.cmake
        ${PROJECT_BINARY_DIR}/lib/kvstore-config-version.cmake DESTINATION ${libdir}/cmake/kvstore
        COMPONENT libkvstore-dev EXCLUDE_FROM_ALL)

package(kvstored DAEMONS kvstored UNITS kvstored)
install(FILES own-user.conf DESTINATION lib/systemd/system/kvstored.service.d COMPONENT kvstored EXCLUDE_FROM_ALL)

package(kvctl PROGRAMS kvctl)
install(FILES ${PROJECT_SOURCE_DIR}/client/kvctl/kvctl.bash DESTINATION share/bash-completion/completions RENAME kvctl
        COMPONENT kvctl EXCLUDE_FROM_ALL)

set(components libkvstore0 libkvstore-dev kvstored kvctl)
if(TARGET keelson AND TARGET kubelet AND TARGET kube-apiserver)
  set(servers kube-apiserver kube-controller-manager cloud-controller-manager kube-scheduler kubelet kube-proxy kube-dns)
  package(keelson PROGRAMS keelson DAEMONS ${servers} hollow-nodes keelson-cni UNITS ${servers})
  install(DIRECTORY ${PROJECT_BINARY_DIR}/share/keelson DESTINATION share COMPONENT keelson EXCLUDE_FROM_ALL OPTIONAL)
  list(APPEND components keelson)
endif()

# ---- how they are made ----

set(CPACK_GENERATOR DEB)
set(CPACK_COMPONENTS_ALL ${components})
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_PACKAGE_NAME keelson)
set(CPACK_PACKAGE_VENDOR Keelson)
set(CPACK_PACKAGE_CONTACT "Keelson's maintainers <keelson@localhost>")
set(CPACK_PACKAGE_VERSION ${PROJECT_VERSION})
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_ENABLE_COMPONENT_DEPENDS OFF)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)

macro(describe component section text)
  string(TOUPPER ${component} upper)
  set(CPACK_DEBIAN_${upper}_PACKAGE_NAME ${component})
  set(CPACK_DEBIAN_${upper}_PACKAGE_SECTION ${section})
  set(CPACK_COMPONENT_${upper}_DESCRIPTION ${text})
endmacro()
describe(libkvstore0 libs "replicated key-value store with etcd's v3 API: library
 An embeddable store and a client for kvstored and etcd.")
describe(libkvstore-dev libdevel "replicated key-value store with etcd's v3 API: development files
 Headers, static library, and pkg-config and CMake files for libkvstore.")
describe(kvstored database "replicated key-value store with etcd's v3 API: server
 Accepts etcd's flags and clients. kvctl imports existing etcd data.")
describe(kvctl database "replicated key-value store with etcd's v3 API: command-line client
 Provides etcdctl's commands and some additional ones, for kvstored and etcd.")
describe(keelson admin "Kubernetes in C
 API server, scheduler, controllers, kubelet, proxy and DNS server, and a program that starts them as a cluster on one
 machine.")

set(CPACK_DEBIAN_LIBKVSTORE-DEV_PACKAGE_DEPENDS "libkvstore0 (= ${PROJECT_VERSION}), libuv1-dev, libnghttp2-dev, \
libssl-dev, libxxhash-dev, libyyjson-dev, liblmdb-dev")
set(CPACK_DEBIAN_KVSTORED_PACKAGE_DEPENDS "adduser")
set(CPACK_DEBIAN_KVSTORED_PACKAGE_RECOMMENDS "kvctl")
set(CPACK_DEBIAN_KEELSON_PACKAGE_RECOMMENDS "kubernetes-client, kvstored")
set(CPACK_DEBIAN_KEELSON_PACKAGE_SUGGESTS "containerd, runc, containernetworking-plugins")
set(scripts ${CMAKE_CURRENT_SOURCE_DIR})
set(CPACK_DEBIAN_KVSTORED_PACKAGE_CONTROL_EXTRA
  "${scripts}/kvstored/postinst;${scripts}/kvstored/prerm;${scripts}/kvstored/postrm")
include(CPack)
