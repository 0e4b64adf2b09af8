# Writes the files of the list `templates` to the C source `output`, as the table of template.h.
set(rows "")
foreach(path IN LISTS templates)
  get_filename_component(name ${path} NAME)
  file(READ ${path} bytes HEX)
  string(REGEX REPLACE ".." "'\\\\x\\0'," bytes "${bytes}")
  string(APPEND rows "{\"${name}\", (const char[]){${bytes}0}},\n")
endforeach()
file(WRITE ${output} "#include \"cluster/plan/template.h\"\nconst struct template_file template_files[] = {\n${rows}{NULL, NULL}};\n")
