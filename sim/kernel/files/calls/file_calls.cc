#include "sim/kernel/files/calls/file_calls.h"

namespace keelson::packaged {

CallLists file_calls() {
  static const Calls kLists[] = {name_calls(),      attribute_calls(), extended_attribute_calls(),
                                 open_file_calls(), memory_calls(),    memory_lock_calls(),
                                 aio_calls()};
  return kLists;
}

}  // namespace keelson::packaged
