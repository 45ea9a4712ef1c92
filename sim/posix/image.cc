// Tested by tests/sim/posix/program_test.cc.
#include "sim/posix/image.h"

#include <dlfcn.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <fstream>
#include <iterator>
#include <optional>
#include <utility>

#include "core/base/check.h"
#include "sim/posix/calls.h"
#include "sim/posix/refusals.h"
#include "sim/posix/system_calls.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::posix {

namespace {

constexpr std::string_view kCLibrary = "libc.so.6";
// All processes share one copy of these libraries, because they keep no state that a program could
// notice. Some are empty: their functions are in the C library now.
constexpr std::array<std::string_view, 5> kRuntime = {"libpthread.so.0", "libdl.so.2", "librt.so.1",
                                                      "libgcc_s.so.1", "ld-linux-x86-64.so.2"};

// Of an open file, under a name that the dynamic linker has not heard yet: it takes two objects of
// one name for the same.
std::string unheard_path_of(int descriptor) {
  static std::uint64_t count = 0;
  std::string path = "/proc/self/fd";
  for (std::uint64_t rest = ++count; rest > 0; rest /= 2) path += rest % 2 == 0 ? "//" : "/.";
  return fmt::format("{}/{}", path, descriptor);
}

Error linker_error() {
  const char* const why = dlerror();
  return {ErrorCode::not_found, why == nullptr ? "the dynamic linker does not say why" : why};
}

link_map* map_of(void* handle) {
  link_map* map = nullptr;
  CHECK(dlinfo(handle, RTLD_DI_LINKMAP, &map) == 0);
  return map;
}

std::size_t aligned(std::size_t size, std::size_t alignment) {
  return (size + alignment - 1) / alignment * alignment;
}

// Returns the base address that the processor adds when a `thread_local` variable is read without a
// call.
std::uint64_t thread_pointer() {
  return reinterpret_cast<std::uint64_t>(__builtin_thread_pointer());
}

constexpr Elf64_Sxword kIgnored = 0x60000001;  // A tag that the dynamic linker passes over.

bool is_of_thread_variable(const Elf64_Rela& relocation) {
  switch (ELF64_R_TYPE(relocation.r_info)) {
    case R_X86_64_DTPMOD64:
    case R_X86_64_DTPOFF64:
    case R_X86_64_TPOFF64:
    case R_X86_64_TLSDESC:
      return true;
    default:
      return false;
  }
}

// Edits the file in place.
class Editor {
 public:
  explicit Editor(ObjectFile& file) : file_(file) {}

  bool edit() {
    const auto* const head = at<Elf64_Ehdr>(0);
    if (head == nullptr || std::memcmp(head->e_ident, ELFMAG, SELFMAG) != 0) return false;
    if (head->e_type != ET_DYN || head->e_machine != EM_X86_64) return false;
    parts_ = at<Elf64_Phdr>(head->e_phoff, head->e_phnum);
    if (parts_ == nullptr) return false;
    count_ = head->e_phnum;
    for (std::size_t i = 0; i < count_; ++i) {
      if (parts_[i].p_type == PT_DYNAMIC && !take_out(parts_[i])) return false;
      if (parts_[i].p_type != PT_TLS) continue;
      file_.thread_variables = parts_[i];
      parts_[i].p_type = PT_NULL;
    }
    return take_relocations(relocations_, relocations_bytes_) &&
           take_relocations(calls_, calls_bytes_);
  }

 private:
  // Null: the file ends before.
  template <typename T>
  T* at(std::uint64_t offset, std::size_t count = 1) {
    const std::size_t size = file_.octets.size();
    if (offset > size || count > (size - offset) / sizeof(T)) return nullptr;
    return reinterpret_cast<T*>(file_.octets.data() + offset);
  }

  bool take_out(const Elf64_Phdr& dynamic) {
    const std::size_t count = dynamic.p_filesz / sizeof(Elf64_Dyn);
    CHECK(dynamic.p_type == PT_DYNAMIC);
    auto* const all = at<Elf64_Dyn>(dynamic.p_offset, count);
    if (all == nullptr) return false;
    for (std::size_t i = 0; i < count && all[i].d_tag != DT_NULL; ++i) {
      const std::uint64_t value = all[i].d_un.d_val;
      switch (all[i].d_tag) {
        case DT_RELA:
          relocations_ = value;
          continue;
        case DT_RELASZ:
          relocations_bytes_ = value;
          continue;
        case DT_JMPREL:
          calls_ = value;
          continue;
        case DT_PLTRELSZ:
          calls_bytes_ = value;
          continue;
        case DT_INIT:
          file_.constructors.function = value;
          break;
        case DT_INIT_ARRAY:
          file_.constructors.array = value;
          break;
        case DT_INIT_ARRAYSZ:
          file_.constructors.array_bytes = value;
          break;
        // Destructors are the process's too, and by its name others must not find the copy.
        case DT_FINI:
        case DT_FINI_ARRAY:
        case DT_FINI_ARRAYSZ:
        case DT_SONAME:
          break;
        // A program that was linked as one is loaded too: to be looked at, not to be run.
        case DT_FLAGS_1:
          all[i].d_un.d_val &= ~std::uint64_t{DF_1_PIE};
          continue;
        default:
          continue;
      }
      all[i].d_tag = kIgnored;
    }
    return true;
  }

  std::optional<std::uint64_t> offset_of(std::uint64_t address) const {
    for (std::size_t i = 0; i < count_; ++i) {
      const Elf64_Phdr& part = parts_[i];
      if (part.p_type != PT_LOAD || address < part.p_vaddr) continue;
      if (address < part.p_vaddr + part.p_filesz) return address - part.p_vaddr + part.p_offset;
    }
    return std::nullopt;
  }

  bool take_relocations(std::uint64_t address, std::uint64_t bytes) {
    if (bytes == 0) return true;
    const auto offset = offset_of(address);
    const std::size_t count = bytes / sizeof(Elf64_Rela);
    auto* const all = offset ? at<Elf64_Rela>(*offset, count) : nullptr;
    if (all == nullptr) return false;
    for (std::size_t i = 0; i < count; ++i) {
      if (!is_of_thread_variable(all[i])) continue;
      file_.thread_relocations.push_back(all[i]);
      all[i].r_info = R_X86_64_NONE;
    }
    return true;
  }

  ObjectFile& file_;
  Elf64_Phdr* parts_ = nullptr;
  std::size_t count_ = 0;
  std::uint64_t relocations_ = 0, relocations_bytes_ = 0;
  std::uint64_t calls_ = 0, calls_bytes_ = 0;
};

}  // namespace

struct Image::Object {
  struct Definition {
    char* address = nullptr;
    std::size_t size = 0;
    bool is_function = false;
  };

  std::string name;  // As others need it; of the program its path.
  void* handle = nullptr;
  const link_map* map = nullptr;
  ObjectFile file;
  std::size_t module = 0;  // Its number, where it is asked for `thread_local` variables.
  std::vector<Object*> needed;
  bool is_constructed = false;

  // Symbols that other objects may refer to, by name.
  std::map<std::string_view, Definition> definitions;
  std::map<std::string_view, std::uint64_t> thread_definitions;  // From the begin of all of them.
  // For the C library: the places where it makes a system call that the machine does not answer.
  std::vector<const char*> unanswered;

  char* at(std::uint64_t offset) const { return reinterpret_cast<char*>(map->l_addr + offset); }
  // The value of a tag; those that are addresses may have been moved by the linker already.
  std::uint64_t value_of(ElfW(Sxword) tag) const {
    for (const ElfW(Dyn)* said = map->l_ld; said->d_tag != DT_NULL; ++said) {
      if (said->d_tag == tag) return said->d_un.d_val;
    }
    return 0;
  }
  char* address_of(ElfW(Sxword) tag) const {
    const std::uint64_t value = value_of(tag);
    if (value == 0) return nullptr;
    return value >= map->l_addr ? reinterpret_cast<char*>(value) : at(value);
  }
  const ElfW(Sym) & symbol(std::uint64_t relocation_info) const {
    return reinterpret_cast<const ElfW(Sym)*>(address_of(DT_SYMTAB))[ELF64_R_SYM(relocation_info)];
  }
  std::string_view name_of(const ElfW(Sym) & symbol) const {
    return address_of(DT_STRTAB) + symbol.st_name;
  }
  // Whether the offset is in one of its writable parts.
  bool holds(std::uint64_t offset) const {
    const auto all = parts();
    return std::any_of(all.begin(), all.end(), [offset](const ElfW(Phdr) & part) {
      return part.p_type == PT_LOAD && (part.p_flags & PF_W) != 0 && offset >= part.p_vaddr &&
             offset < part.p_vaddr + part.p_memsz;
    });
  }
  std::span<const ElfW(Phdr)> parts() const {
    const auto* const head = reinterpret_cast<const ElfW(Ehdr)*>(at(0));
    return {reinterpret_cast<const ElfW(Phdr)*>(at(head->e_phoff)), head->e_phnum};
  }
};

namespace {

// How many symbols there are, as the table of hashes tells: the last chain ends with the last one.
std::size_t count_symbols(const char* hashes) {
  if (hashes == nullptr) return 0;
  const auto* const words = reinterpret_cast<const std::uint32_t*>(hashes);
  const std::uint32_t bucket_count = words[0], first = words[1], filter_words = words[2];
  const std::uint32_t* const buckets = words + 4 + std::size_t{2} * filter_words;
  const std::uint32_t* const chains = buckets + bucket_count;
  const std::uint32_t last = *std::max_element(buckets, buckets + bucket_count);
  if (last < first) return first;
  std::size_t symbol = last;
  while (chains[symbol - first] % 2 == 0) ++symbol;
  return symbol + 1;
}

}  // namespace

void Image::find_definitions(Object& object) {
  const auto* const symbols = reinterpret_cast<const ElfW(Sym)*>(object.address_of(DT_SYMTAB));
  const auto* const versions = reinterpret_cast<const ElfW(Half)*>(object.address_of(DT_VERSYM));
  constexpr ElfW(Half) kEarlierVersion = 0x8000;
  const std::size_t count = count_symbols(object.address_of(DT_GNU_HASH));
  for (std::size_t i = 1; i < count; ++i) {
    const ElfW(Sym)& symbol = symbols[i];
    const auto type = ELF64_ST_TYPE(symbol.st_info);
    if (symbol.st_shndx == SHN_UNDEF) continue;
    if (versions != nullptr && (versions[i] & kEarlierVersion) != 0) continue;
    const std::string_view name = object.name_of(symbol);
    if (type == STT_TLS) object.thread_definitions.emplace(name, symbol.st_value);
    char* address = object.at(symbol.st_value);
    if (type == STT_GNU_IFUNC) {  // The linker asks it which function suits the processor.
      address = static_cast<char*>(dlsym(object.handle, name.data()));
    } else if (type != STT_FUNC && type != STT_OBJECT) {
      continue;
    }
    object.definitions.emplace(
        name, Object::Definition{.address = address,
                                 .size = type == STT_GNU_IFUNC ? 0 : symbol.st_size,
                                 .is_function = type != STT_OBJECT});
  }
}

Result<std::unique_ptr<Image>> Image::load(const std::string& path, bool is_for_a_look) {
  const sim::TripwireLifted lifted;  // The harness loads; the program has not begun.
  std::unique_ptr<Image> image(new Image);
  // The linker finds what the program needs; its own copy of all that stays unused.
  void* const original = dlopen(path.c_str(), RTLD_LAZY | RTLD_LOCAL);
  if (original == nullptr && !is_for_a_look) return linker_error();
  TRY(image->add(original == nullptr ? path : map_of(original)->l_name));
  for (std::size_t i = 0; i < image->objects_.size(); ++i) {
    TRY(image->add_needed(*image->objects_[i]));
  }
  // A program that calls nothing of it may not name it, and is begun and ended by it nevertheless.
  if (image->c_library_ == nullptr) {
    TRY(image->add_needed(*image->objects_.front(), std::string(kCLibrary)));
  }
  image->place_thread_variables();
  image->prepare_c_library();
  for (const auto& object : image->objects_) image->bind(*object);
  for (const auto& object : image->objects_) image->save(*object);
  return image;
}

Result<void> Image::add(const std::string& path) {
  auto object = std::make_unique<Object>();
  TRY(object->file, ObjectFile::read(path));
  const Bytes octets = std::exchange(object->file.octets, {});
  const int copy = memfd_create("copy of a shared object", MFD_CLOEXEC);
  CHECK(copy >= 0);
  CHECK(::write(copy, octets.data(), octets.size()) == static_cast<ssize_t>(octets.size()));
  object->handle = dlopen(unheard_path_of(copy).c_str(), RTLD_NOW | RTLD_LOCAL);
  ::close(copy);
  if (object->handle == nullptr) return linker_error();
  object->map = map_of(object->handle);
  // Debuggers and reports find the names of functions by this. The linker must not take the copy
  // for the file itself, so the path begins like no other.
  const std::string name = std::string(objects_.size() + 2, '/') + path;
  map_of(object->handle)->l_name = strdup(name.c_str());
  object->name = path;
  object->module = objects_.size() + 1;
  find_definitions(*object);
  objects_.push_back(std::move(object));
  return {};
}

Result<void> Image::add_needed(Object& object) {
  const char* const texts = object.address_of(DT_STRTAB);
  for (const ElfW(Dyn)* said = object.map->l_ld; said->d_tag != DT_NULL; ++said) {
    if (said->d_tag == DT_NEEDED) TRY(add_needed(object, texts + said->d_un.d_val));
  }
  return {};
}

Result<void> Image::add_needed(Object& object, const std::string& name) {
  if (std::find(kRuntime.begin(), kRuntime.end(), name) != kRuntime.end()) return {};
  auto known = std::find_if(objects_.begin(), objects_.end(),
                            [&](const auto& each) { return each->name == name; });
  if (known == objects_.end()) {
    void* const original = dlopen(name.c_str(), RTLD_LAZY | RTLD_LOCAL);
    if (original == nullptr) return linker_error();
    TRY(add(map_of(original)->l_name));
    known = std::prev(objects_.end());
    (*known)->name = name;
    if (name == kCLibrary) c_library_ = known->get();
  }
  object.needed.push_back(known->get());
  return {};
}

Image::Image() = default;
Image::~Image() = default;

// --- binding ---

void* Image::find(std::string_view name) const {
  for (const auto& object : objects_) {
    const auto found = object->definitions.find(name);
    if (found != object->definitions.end()) return found->second.address;
  }
  return nullptr;
}

void* Image::refuse(const Object& object, std::string_view name) {
  refused_.emplace(name, object.name);
  return refusal_of(name);
}

void* Image::address_for(const Object& object, const ElfW(Sym) & symbol, void* present) {
  const std::string_view name = object.name_of(symbol);
  if (void* const call = call_named(name); call != nullptr) return call;
  for (const auto& each : objects_) {
    const auto found = each->definitions.find(name);
    if (found == each->definitions.end()) continue;
    const auto& [address, size, is_function] = found->second;
    if (each.get() != c_library_ || &object == c_library_ || !is_function) return address;
    const auto asks = std::lower_bound(each->unanswered.begin(), each->unanswered.end(), address);
    const bool is_answered = asks == each->unanswered.end() || *asks >= address + size;
    return is_answered && !is_refused(name) ? address : refuse(object, name);
  }
  // A symbol of an earlier version.
  if (symbol.st_shndx != SHN_UNDEF) return object.at(symbol.st_value);
  // The C library and the dynamic linker belong together; the first copy of a compiler's library
  // serves all.
  if (present == nullptr || &object == c_library_) return present;
  Dl_info about;
  const bool is_known = dladdr(present, &about) != 0 && about.dli_fname != nullptr;
  const std::string_view from = is_known ? about.dli_fname : "";
  // Programs use only variables of the dynamic linker here. Its functions are answered above.
  const bool is_shared = from.contains("/libgcc_s.so") || from.contains("/ld-linux");
  return is_shared ? present : refuse(object, name);
}

void Image::bind_each(const Object& object, const ElfW(Rela) * relocations, std::size_t count) {
  for (const ElfW(Rela) & relocation : std::span(relocations, count)) {
    const std::uint32_t kind = ELF64_R_TYPE(relocation.r_info);
    const bool is_address = kind == R_X86_64_JUMP_SLOT || kind == R_X86_64_GLOB_DAT;
    if (!is_address && kind != R_X86_64_64) continue;
    const ElfW(Sym)& symbol = object.symbol(relocation.r_info);
    if (object.name_of(symbol).empty()) continue;
    CHECK(object.holds(relocation.r_offset));
    auto* const place = reinterpret_cast<char**>(object.at(relocation.r_offset));
    const auto added = is_address ? 0 : relocation.r_addend;
    char* const present = *place == nullptr ? nullptr : *place - added;
    char* const bound = static_cast<char*>(address_for(object, symbol, present));
    *place = bound == nullptr ? nullptr : bound + added;
  }
}

void Image::bind(const Object& object) {
  constexpr std::size_t kBytes = sizeof(ElfW(Rela));
  const auto table = [&object](ElfW(Sxword) tag) {
    return reinterpret_cast<const ElfW(Rela)*>(object.address_of(tag));
  };
  bind_each(object, table(DT_JMPREL), object.value_of(DT_PLTRELSZ) / kBytes);
  bind_each(object, table(DT_RELA), object.value_of(DT_RELASZ) / kBytes);
}

void Image::prepare_c_library() {
  Object& library = *c_library_;
  const auto function = [&library](std::string_view name) {
    const auto found = library.definitions.find(name);
    CHECK(found != library.definitions.end());
    return found->second.address;
  };
  // The dynamic linker initialises only the first C library of a program, so this copy needs it
  // here.
  reinterpret_cast<void (*)(bool)>(function("__libc_early_init"))(true);
  shared_at_first_.assign(shared_place_.data(), shared_place_.size());
  error_ = reinterpret_cast<int* (*)()>(function("__errno_location"))();
  CHECK(reinterpret_cast<char*>(error_) >= shared_place_.data());
  CHECK(reinterpret_cast<char*>(error_) < shared_place_.data() + shared_place_.size());

  std::vector<Entry> entries;
  for (const auto& [name, definition] : library.definitions) {
    void* const call = definition.size > 0 && definition.is_function ? call_named(name) : nullptr;
    if (call != nullptr) entries.push_back({.place = definition.address, .call = call});
  }
  for (const ElfW(Phdr) & part : library.parts()) {
    if (part.p_type != PT_LOAD || (part.p_flags & PF_X) == 0) continue;
    library.unanswered = redirect({library.at(part.p_vaddr), part.p_memsz}, entries);
  }
}

// --- variables ---

void Image::place_thread_variables() {
  const auto defined_by = [this](const Object& object, const ElfW(Rela) & relocation) {
    const ElfW(Sym)& symbol = object.symbol(relocation.r_info);
    if (ELF64_R_SYM(relocation.r_info) == 0) return object.module;
    for (const auto& each : objects_) {
      if (each->thread_definitions.contains(object.name_of(symbol))) return each->module;
    }
    return object.module;
  };
  for (const auto& object : objects_) {
    // The linker has made some of it read-only.
    for (const ElfW(Phdr) & part : object->parts()) {
      if (part.p_type != PT_GNU_RELRO) continue;
      constexpr std::uint64_t kPage = 4096;
      char* const begin = object->at(part.p_vaddr / kPage * kPage);
      char* const end = object->at(aligned(part.p_vaddr + part.p_memsz, kPage));
      CHECK(mprotect(begin, static_cast<std::size_t>(end - begin), PROT_READ | PROT_WRITE) == 0);
    }
    const ElfW(Phdr)& part = object->file.thread_variables;
    if (part.p_memsz == 0) continue;
    thread_variables_[object->module] = {.at_first = Bytes(object->at(part.p_vaddr), part.p_filesz),
                                         .size = part.p_memsz,
                                         .alignment = std::max<std::size_t>(part.p_align, 1)};
  }
  std::map<std::size_t, std::size_t> offsets;  // By module, of those that are read without a call.
  std::size_t size = 0;
  for (const auto& object : objects_) {
    for (const ElfW(Rela) & relocation : object->file.thread_relocations) {
      const std::uint32_t kind = ELF64_R_TYPE(relocation.r_info);
      if (kind != R_X86_64_TPOFF64 && kind != R_X86_64_TLSDESC) continue;
      const std::size_t module = defined_by(*object, relocation);
      const auto known = thread_variables_.find(module);
      if (known == thread_variables_.end() || offsets.contains(module)) continue;
      offsets[module] = size = aligned(size, known->second.alignment);
      size += known->second.size;
    }
  }
  constexpr std::size_t kPage = 4096;  // No variable asks for more.
  shared_memory_.assign(size + kPage, '\0');
  const auto begin = reinterpret_cast<std::uintptr_t>(shared_memory_.data());
  shared_place_ = {shared_memory_.data() + (aligned(begin, kPage) - begin), size};
  for (const auto& [module, offset] : offsets) {
    ThreadVariables& variables = thread_variables_.at(module);
    CHECK(offset + variables.size <= size && variables.at_first.size() <= variables.size);
    variables.shared = shared_place_.data() + offset;
    std::memcpy(variables.shared, variables.at_first.data(), variables.at_first.size());
  }
  shared_at_first_.assign(shared_place_.data(), shared_place_.size());
  bind_thread_variables();
}

void Image::bind_thread_variables() {
  for (const auto& object : objects_) {
    for (const ElfW(Rela) & relocation : object->file.thread_relocations) {
      const Object* owner = object.get();
      auto offset = static_cast<std::uint64_t>(relocation.r_addend);
      if (ELF64_R_SYM(relocation.r_info) != 0) {
        const ElfW(Sym)& symbol = object->symbol(relocation.r_info);
        if (symbol.st_shndx != SHN_UNDEF) offset += symbol.st_value;
        for (const auto& each : objects_) {
          const auto found = each->thread_definitions.find(object->name_of(symbol));
          if (found == each->thread_definitions.end()) continue;
          owner = each.get();
          offset = static_cast<std::uint64_t>(relocation.r_addend) + found->second;
          break;
        }
      }
      CHECK(object->holds(relocation.r_offset));
      auto* const place = reinterpret_cast<std::uint64_t*>(object->at(relocation.r_offset));
      const auto variables = thread_variables_.find(owner->module);
      const char* const shared =
          variables == thread_variables_.end() ? nullptr : variables->second.shared;
      const std::uint64_t distance =
          reinterpret_cast<std::uint64_t>(shared) + offset - thread_pointer();
      switch (ELF64_R_TYPE(relocation.r_info)) {
        case R_X86_64_DTPMOD64:
          *place = owner->module;
          break;
        case R_X86_64_DTPOFF64:
          *place = offset;
          break;
        case R_X86_64_TPOFF64:
          *place = distance;
          break;
        default:  // A function, and what it is given.
          place[0] = reinterpret_cast<std::uint64_t>(&keelson_thread_variable);
          place[1] = distance;
      }
    }
  }
}

void Image::save(const Object& object) {
  for (const ElfW(Phdr) & part : object.parts()) {
    if (part.p_type != PT_LOAD || (part.p_flags & PF_W) == 0) continue;
    saved_.push_back({object.at(part.p_vaddr), Bytes(object.at(part.p_vaddr), part.p_memsz)});
  }
}

void Image::reset() {
  for (const Saved& saved : saved_) {
    std::memcpy(saved.begin, saved.octets.data(), saved.octets.size());
  }
  for (const auto& object : objects_) object->is_constructed = false;
  bind_thread_variables();  // The thread of the machine may not be that which has loaded it.
  CHECK(shared_at_first_.size() == shared_place_.size());
  std::memcpy(shared_place_.data(), shared_at_first_.data(), shared_at_first_.size());
}

void Image::run_constructors(int count, char** arguments, char** variables) {
  CHECK(!objects_.empty() && c_library_ != nullptr && count >= 0);
  CHECK(arguments != nullptr && variables != nullptr);
  run_constructors_of(*c_library_, count, arguments, variables);
  run_constructors_of(*objects_.front(), count, arguments, variables);
}

void Image::run_constructors_of(Object& object, int count, char** arguments, char** variables) {
  if (std::exchange(object.is_constructed, true)) return;
  for (Object* const each : object.needed) {
    run_constructors_of(*each, count, arguments, variables);
  }
  using Constructor = void (*)(int, char**, char**);
  const ObjectFile::Constructors& all = object.file.constructors;
  if (all.function != 0) {
    reinterpret_cast<Constructor>(object.at(all.function))(count, arguments, variables);
  }
  const auto* const array = reinterpret_cast<const Constructor*>(object.at(all.array));
  for (std::size_t i = 0; i < all.array_bytes / sizeof(Constructor); ++i) {
    array[i](count, arguments, variables);
  }
}

Result<ObjectFile> ObjectFile::read(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  ObjectFile file;
  file.octets.assign(std::istreambuf_iterator<char>(in), {});
  if (!Editor(file).edit()) return Error{ErrorCode::corrupt, path + " is no shared object"};
  return file;
}

}  // namespace keelson::posix
