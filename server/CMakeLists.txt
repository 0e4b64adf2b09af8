foreach(folder shared kvstored apiserver controller-manager cloud-controller-manager scheduler proxy dns cni hollow-nodes kubelet images
    agent dashboard local-node shim)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
