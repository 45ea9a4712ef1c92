# cmake -DPROGRAM=FILE -DVERSION=V -DOUT=FILE -P man.cmake: a manual page of what a program and its subcommands say of
# themselves. -DEMULATOR=COMMAND runs a program of another architecture.
get_filename_component(name ${PROGRAM} NAME)

function(help_of out)
  execute_process(COMMAND ${EMULATOR} ${PROGRAM} ${ARGN} --help OUTPUT_VARIABLE text COMMAND_ERROR_IS_FATAL ANY)
  string(REPLACE "${PROGRAM}" "${name}" text "${text}")
  set(${out} "${text}" PARENT_SCOPE)
endfunction()

# Text as it is: troff takes a backslash, and a dot or an apostrophe that begins a line, for its own.
function(append_verbatim heading text)
  string(REPLACE "\\" "\\e" text "${text}")
  string(REGEX REPLACE "(^|\n)([.'])" "\\1\\\\&\\2" text "${text}")
  string(REPLACE "-" "\\-" text "${text}")
  file(APPEND ${OUT} ".SH ${heading}\n.nf\n${text}.fi\n")
endfunction()

help_of(own)
string(REGEX MATCH "^[^\n]*" summary "${own}")
string(TOUPPER ${name} title)
file(WRITE ${OUT} ".TH ${title} 1 \"\" \"Keelson ${VERSION}\"\n.SH NAME\n${name} \\- ${summary}\n")
append_verbatim(DESCRIPTION "${own}")
if(own MATCHES "\nSubcommands[a-zA-Z ]*:(\n.*)")
  string(REGEX MATCHALL "\n  [a-z][a-z-]*" subcommands "${CMAKE_MATCH_1}")
  foreach(subcommand ${subcommands})
    string(STRIP ${subcommand} subcommand)
    help_of(text ${subcommand})
    string(TOUPPER ${subcommand} heading)
    append_verbatim("${heading}" "${text}")
  endforeach()
endif()
