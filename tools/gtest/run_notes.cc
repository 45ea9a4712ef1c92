#include "tools/gtest/run_notes.h"

#include <sys/mman.h>

#include <string>

#include "core/base/check.h"

namespace keelson::gtest {

void SharedTexts::write(const NamedTexts& texts) {
  if (is_busy_.test_and_set()) return;
  size_ = 0;
  for (const auto& [name, text] : texts) {
    const std::string entry = std::string(name.c_str()) + '\0' + text.c_str() + '\0';
    if (size_ + entry.size() <= bytes_.size()) size_ += entry.copy(&bytes_[size_], entry.size());
  }
  is_busy_.clear();
}

NamedTexts SharedTexts::read() const {
  NamedTexts texts;
  for (std::size_t at = 0; at < size_;) {
    const std::string name = &bytes_[at];
    at += name.size() + 1;
    at += (texts[name] = &bytes_[at]).size() + 1;
  }
  return texts;
}

RunNotes::Mapping RunNotes::map() {
  void* const memory =
      mmap(nullptr, sizeof(RunNotes), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  CHECK(memory != MAP_FAILED);
  return {new (memory) RunNotes, [](RunNotes* notes) { munmap(notes, sizeof(RunNotes)); }};
}

}  // namespace keelson::gtest
