// An Env on real sockets, files and clocks, with all of <keelson/env.h>. Link keelson::net.
//
//   Reactor reactor;
//   const auto real = *RealEnv::open(reactor, {.node = "n1", .data_directory = "data"});
//   real->scheduler().spawn("main", [&] { serve(real->env()); });
//   reactor.run();
//
// * All fibers run on the thread that calls Reactor::run(). A blocking call of your own stops them.
// * The reactor must outlive the RealEnv, whose destructor kills the fibers that are left.
// * open() creates the data directory and locks it. It fails if another process has that directory.
#pragma once

#include <keelson/env.h>

#include "net/reactor.h"   // Reactor
#include "net/real_env.h"  // RealEnv
