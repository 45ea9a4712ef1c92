// Tells a harness whether its program has a simulated Linux, which makes real system calls while a
// world runs. Users link that Linux to their own tests too, so no `main` could say so.
#pragma once

namespace keelson::sim {

// sim/kernel and sim/posix both define this. It is null in a program that uses neither.
[[gnu::weak]] void simulated_linux_is_linked();

}  // namespace keelson::sim
