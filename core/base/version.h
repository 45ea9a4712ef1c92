// The release that this tree becomes, for whoever asks a program or a node. CMakeLists.txt reads it
// here, too.
#pragma once

#define KEELSON_VERSION "0.13.0"
