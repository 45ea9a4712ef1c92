// Knob: a size, count or span that no operator sets, and no client can tell.
//
// Most bugs of a limit lie just beyond it, and a simulated run has too little data and time to get
// there. So a simulation may give a process the small value, as FoundationDB's does. The code must
// be correct with both, also if its peers have the other one. If replicas must agree on a knob, its
// name begins with "cluster.", and all nodes get the same value.
#pragma once

#include <string_view>
#include <utility>

namespace keelson {

// While it lives, it decides the knobs of its thread. Only simulations make one.
class KnobSource {
 public:
  KnobSource() : outer_(std::exchange(present_, this)) {}
  virtual ~KnobSource() { present_ = outer_; }
  KnobSource(const KnobSource&) = delete;
  KnobSource& operator=(const KnobSource&) = delete;

  static bool wants_small(std::string_view knob) {
    return present_ != nullptr && present_->is_small(knob);
  }

 private:
  // REQUIRES: one process always gets the same answer.
  virtual bool is_small(std::string_view knob) = 0;

  static constinit inline thread_local KnobSource* present_ = nullptr;
  KnobSource* const outer_;
};

template <typename T>
struct Knob {
  std::string_view name;
  T usual;
  T small;

  T operator()() const { return KnobSource::wants_small(name) ? small : usual; }
};

}  // namespace keelson
