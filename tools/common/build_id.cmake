# cmake -DFILES=a.a|b.a -DOUT=build_id.cc -P build_id.cmake: writes the function of tools/common/build_id.h.
string(REPLACE "|" ";" files "${FILES}")
set(hashes)
foreach(file ${files})
  file(MD5 ${file} hash)
  string(APPEND hashes ${hash})
endforeach()
string(MD5 id "${hashes}")
string(SUBSTRING ${id} 0 16 id)
file(WRITE ${OUT} "#include \"tools/common/build_id.h\"\n
namespace keelson {\nstd::string_view build_id() { return \"${id}\"; }\n}  // namespace keelson\n")
