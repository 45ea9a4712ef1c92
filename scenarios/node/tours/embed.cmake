# cmake -DOUT=FILE -DSCRIPTS=FILES -P embed.cmake: writes the definition of tour_files().
foreach(script ${SCRIPTS})
  file(READ ${script} text)
  get_filename_component(name ${script} NAME)
  string(APPEND files "{\"${name}\", R\"keelson(${text})keelson\"},\n")
endforeach()
file(WRITE ${OUT} "#include \"scenarios/node/tours/tour_text.h\"\n
namespace keelson::scenarios::tours {\n
std::vector<TourFile> tour_files() { return {\n${files}}; }\n
}  // namespace keelson::scenarios::tours\n")
