# cmake -DPATTERNS=GLOBS -DOUT=FILE -P list_marks.cmake: writes the definition of marks_of_node().
file(GLOB_RECURSE sources ${PATTERNS})
foreach(source ${sources})
  file(READ ${source} text)
  if(NOT text MATCHES "SOMETIMES")
    continue()
  endif()
  string(REGEX REPLACE "\n *(//|#)[^\n]*" "" text "\n${text}")
  # A semicolon would split CMake's list, so it becomes an escape of C++.
  string(REPLACE ";" "\\073" text "${text}")
  string(REGEX MATCHALL "SOMETIMES\\([^\"]*(\"[^\"]*\"[ \n]*)+" calls "${text}")
  foreach(call IN LISTS calls)
    string(REGEX MATCH "\".*\"" mark "${call}")
    string(APPEND marks "${mark},\n")
  endforeach()
endforeach()
file(WRITE ${OUT} "#include <string_view>\n#include <vector>\n
namespace keelson::simulate {\n
std::vector<std::string_view> marks_of_node();
std::vector<std::string_view> marks_of_node() { return {\n${marks}}; }\n
}  // namespace keelson::simulate\n")
