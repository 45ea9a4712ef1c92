# The flags that Debian and the OpenSSF's guide for compilers advise.
#
# -fcf-protection is left out, because fibers cannot bear either half of it. Boost.Context switches stacks without
# switching a shadow stack, and resumes a fiber by an indirect jump to an address that is not marked as a target.

add_compile_options(-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3 -D_GLIBCXX_ASSERTIONS -Wformat -Werror=format-security -fPIE
                    -fstack-protector-strong -fstack-clash-protection -fno-delete-null-pointer-checks
                    -fno-strict-overflow -fno-strict-aliasing)
include(CheckCXXCompilerFlag)
foreach(flag -ftrivial-auto-var-init=zero -fstrict-flex-arrays=3 -fzero-init-padding-bits=all)  # Clang lacks the last.
  string(MAKE_C_IDENTIFIER KEELSON_HAS${flag} has_flag)
  check_cxx_compiler_flag(${flag} ${has_flag})
  if(${has_flag})
    add_compile_options(${flag})
  endif()
endforeach()
add_link_options(LINKER:-z,relro,-z,now,-z,noexecstack,--as-needed,--no-copy-dt-needed-entries)
add_link_options(LINKER:--build-id)  # It leads from a stripped program to its symbols. Not every GCC asks for it.
string(APPEND CMAKE_EXE_LINKER_FLAGS " -pie")
