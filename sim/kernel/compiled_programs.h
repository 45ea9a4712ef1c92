// The folder for programs that an earlier run has compiled.
#pragma once

namespace keelson::packaged {

// The paths that these of Program::files contain do not become visible, as they were not then.
inline constexpr const char* kCompiledPrograms = "/keelson-compiled/";

}  // namespace keelson::packaged
