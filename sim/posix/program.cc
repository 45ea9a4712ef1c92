// Tested by tests/sim/posix/program_test.cc.
#include "sim/posix/program.h"

#include <cstring>
#include <utility>

#include "core/base/check.h"
#include "sim/posix/image.h"
#include "sim/posix/process.h"
#include "sim/tripwire/simulated_linux.h"

void keelson::sim::simulated_linux_is_linked() {}

namespace keelson::posix {

Result<std::map<std::string, std::string>> refused_calls(const std::string& path) {
  const auto image = Image::load(path, true);
  if (!image) return image.error();
  return (*image)->refused();
}

Program::Program(std::string path) : path_(std::move(path)) {}
Program::~Program() = default;

// An image, for as long as a process runs.
class Program::Lease {
 public:
  Lease(Program& program, std::unique_ptr<Image> image)
      : program_(program), image_(std::move(image)) {}
  ~Lease() {
    CHECK(image_ != nullptr);
    program_.idle_.push_back(std::move(image_));
  }
  Lease(const Lease&) = delete;
  Lease& operator=(const Lease&) = delete;

  Image& image() { return *image_; }

 private:
  Program& program_;
  std::unique_ptr<Image> image_;
};

namespace {

char* copy_to(sim::Heap& heap, const std::string& text) {
  auto* const copy = static_cast<char*>(heap.allocate(text.size() + 1));
  return std::strcpy(copy, text.c_str());
}

}  // namespace

Exit Program::run(Env& env, sim::Heap& heap, const Surroundings& surroundings,
                  const std::vector<std::string>& arguments) {
  std::unique_ptr<Image> taken;
  if (idle_.empty()) {
    auto loaded = Image::load(path_);
    if (!loaded) return {.status = 127, .why = loaded.error().message};
    taken = *std::move(loaded);
  } else {
    taken = std::move(idle_.back());
    idle_.pop_back();
  }
  Lease lease(*this, std::move(taken));
  Image& image = lease.image();
  CHECK(!arguments.empty());
  image.reset();
  using Main = int (*)(int, char**, char**);
  const auto main = reinterpret_cast<Main>(image.find("main"));
  if (main == nullptr) return {.status = 127, .why = path_ + " has no main()"};
  std::vector<char*> words, variables;
  for (const std::string& argument : arguments) words.push_back(copy_to(heap, argument));
  for (const auto& [name, value] : surroundings.variables) {
    variables.push_back(copy_to(heap, name + "=" + value));
  }
  const int count = static_cast<int>(words.size());
  words.push_back(nullptr);
  variables.push_back(nullptr);
  Process process(env, heap, surroundings, image);
  return process.run([&] {
    image.run_constructors(count, words.data(), variables.data());
    return main(count, words.data(), variables.data());
  });
}

}  // namespace keelson::posix
