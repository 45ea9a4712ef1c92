// Image: a copy of a program and of its libraries in memory, the C library among them, with
// variables of its own, whose calls are bound as calls.h has it.
//
// Each shared object is loaded once more from a copy of its file, so the dynamic linker takes it
// for another one. Constructors are kept from running then: they belong to the process, which runs
// them when it begins. What all variables were at that moment is remembered, so that the next
// process begins with the same.
#pragma once

#include <elf.h>
#include <link.h>

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "sim/posix/threads.h"

namespace keelson::posix {

class Image {
 public:
  // Errors: not_found, corrupt: the message is the dynamic linker's. What is only to be looked at,
  // and not to be run, may also be a program that was linked as one.
  static Result<std::unique_ptr<Image>> load(const std::string& path, bool is_for_a_look = false);

  ~Image();
  Image(const Image&) = delete;
  Image& operator=(const Image&) = delete;

  // Makes all variables what they were after loading.
  void reset();
  // Those of a library before those of whoever needs it. For the process.
  void run_constructors(int count, char** arguments, char** variables);

  // The `thread_local` variables of each object, by the number that the program knows it by.
  const std::map<std::size_t, ThreadVariables>& thread_variables() const {
    return thread_variables_;
  }
  // Where the running thread has the variables that are read without a call, and what they are when
  // it begins. Whoever lets another thread run puts that one's values there.
  std::span<char> shared_place() const { return shared_place_; }
  const Bytes& shared_at_first() const { return shared_at_first_; }
  // errno of the running thread.
  int& error() const { return *error_; }

  // Null: there is none of that name, in the program and all its libraries.
  void* find(std::string_view name) const;
  // Lists the functions that the program and its libraries would be refused, each with its object,
  // in order of names.
  const std::map<std::string, std::string>& refused() const { return refused_; }

 private:
  struct Object;
  struct Saved {
    char* begin;
    Bytes octets;
  };

  Image();

  Result<void> add(const std::string& path);
  Result<void> add_needed(Object& object);
  Result<void> add_needed(Object& object, const std::string& name);
  void bind(const Object& object);
  void bind_each(const Object& object, const ElfW(Rela) * relocations, std::size_t count);
  void* address_for(const Object& object, const ElfW(Sym) & symbol, void* present);
  void* refuse(const Object& object, std::string_view name);
  static void find_definitions(Object& object);
  void place_thread_variables();
  void bind_thread_variables();
  void prepare_c_library();
  void save(const Object& object);
  void run_constructors_of(Object& object, int count, char** arguments, char** variables);

  std::vector<std::unique_ptr<Object>> objects_;  // The program, then what it needs.
  Object* c_library_ = nullptr;
  std::vector<Saved> saved_;
  std::map<std::size_t, ThreadVariables> thread_variables_;
  std::map<std::string, std::string> refused_;

  Bytes shared_memory_;
  std::span<char> shared_place_;
  Bytes shared_at_first_;
  int* error_ = nullptr;
};

// ObjectFile: a shared object as it lies on the disk, made ready for the dynamic linker to load
// once more: what belongs to a process, and not to the linker, is taken out of it.
struct ObjectFile {
  // Where the constructors are: one function, and an array of them.
  struct Constructors {
    std::uint64_t function = 0;
    std::uint64_t array = 0;
    std::uint64_t array_bytes = 0;
  };

  // Errors: corrupt, if the file is no shared object for this processor.
  static Result<ObjectFile> read(const std::string& path);

  Bytes octets;  // The file that the linker loads.
  Constructors constructors;
  // Relocations that ask where a `thread_local` variable is. The linker would answer for its own
  // threads, and by the first copy of the object that it has loaded.
  std::vector<Elf64_Rela> thread_relocations;
  Elf64_Phdr thread_variables = {};  // p_memsz is 0 if there are none.
};

}  // namespace keelson::posix
