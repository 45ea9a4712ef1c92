// Reports the places of Java's bytecode to the simulator. It is an agent for JVMTI, and stands
// alone: it needs no C library, and no JDK to be built. The numbers of functions, events and
// capabilities are those of JVMTI's specification. Tested by tests/tools/test_places.py.
#include <sys/syscall.h>

#include <cstdint>
#include <initializer_list>

namespace {

using Handle = void*;  // An environment, a class or a method.

enum Function {
  kSetEventNotificationMode = 2,
  kGetEnvOfMachine = 7,
  kSetBreakpoint = 38,
  kClearBreakpoint = 39,
  kDeallocate = 47,
  kGetClassSignature = 48,
  kGetSourceFileName = 50,
  kGetClassMethods = 52,
  kGetClassLoader = 57,
  kGetMethodName = 64,
  kGetMethodDeclaringClass = 65,
  kGetLineNumberTable = 70,
  kGetBytecodes = 75,
  kSetEventCallbacks = 122,
  kAddCapabilities = 142,
};

template <typename... Arguments>
bool call(Handle tool, Function number, Arguments... arguments) {
  using Entry = int (*)(Handle, ...);
  return (*static_cast<Entry**>(tool))[number - 1](tool, arguments...) == 0;
}

// Holds memory that the JVM has allocated.
template <typename Item>
struct Owned {
  ~Owned() { call(tool, kDeallocate, items); }
  Handle tool;
  Item* items = nullptr;
  int count = 0;
};

long system_call(long number, long first, const void* second) {
  __asm__ volatile("syscall"
                   : "+a"(number)
                   : "D"(first), "S"(second), "d"(0)
                   : "rcx", "r11", "memory");
  return number;
}

class Question {
 public:
  void add(char letter) {
    if (size_ + 1 < sizeof text_) text_[size_++] = letter;
  }
  void add(const char* text, const char* end = nullptr) {
    while (text != nullptr && text != end && *text != '\0') add(*text++);
  }
  void add(long number) {
    if (number >= 10) add(number / 10);
    add(static_cast<char>('0' + number % 10));
  }
  template <typename... Fields>
  void add_fields(Fields... fields) {
    ((add(fields), add('\t')), ...);
  }
  long ask() {
    text_[size_] = '\0';
    return system_call(SYS_read, 0x6b650000, text_);
  }

 private:
  char text_[512];
  unsigned size_ = 0;
};

long line_of(Handle tool, Handle method, long position) {
  struct Row {
    long position;
    int line;
  };
  Owned<Row> rows{tool};
  call(tool, kGetLineNumberTable, method, &rows.count, &rows.items);
  Row best = {-1, 0};
  for (int i = 0; i < rows.count; ++i) {
    if (rows.items[i].position <= position && rows.items[i].position > best.position)
      best = rows.items[i];
  }
  return best.line;
}

long ask(Handle tool, const char* kind, Handle method, long position) {
  Handle type = nullptr;
  Owned<char> name{tool}, signature{tool}, file{tool};
  if (!call(tool, kGetMethodDeclaringClass, method, &type) ||
      !call(tool, kGetClassSignature, type, &signature.items, nullptr)) {
    return 0;
  }
  call(tool, kGetMethodName, method, &name.items, nullptr, nullptr);
  const char* const package = signature.items + 1;  // The signature is like "Lshop/Till;".
  const char* simple_name = package;
  for (const char* at = package; *at != '\0'; ++at) {
    if (*at == '/') simple_name = at + 1;
  }
  Question question;
  question.add_fields(kind, line_of(tool, method, position), position, name.items);
  question.add(package, simple_name);
  question.add(call(tool, kGetSourceFileName, type, &file.items) ? file.items : simple_name);
  return question.ask();
}

// The opcodes are those of chapter 6 of the JVM's specification.
long size_of_instruction(const std::uint8_t* code, long at) {
  const int opcode = code[at];
  const auto is = [opcode](int first, int last) { return first <= opcode && opcode <= last; };
  const long table = (at + 4) / 4 * 4;
  const auto word = [&](long nth) -> long {
    const std::uint8_t* const bytes = code + table + 4 * nth;
    return bytes[0] << 24 | bytes[1] << 16 | bytes[2] << 8 | bytes[3];
  };
  if (opcode == 170) return table - at + 12 + 4 * (word(2) - word(1) + 1);  // tableswitch
  if (opcode == 171) return table - at + 8 + 8 * word(1);                   // lookupswitch
  if (opcode == 196) return code[at + 1] == 132 ? 6 : 4;                    // wide
  if (is(185, 186) || is(200, 201)) return 5;
  if (opcode == 197) return 4;
  if (opcode == 16 || opcode == 18 || is(21, 25) || is(54, 58) || opcode == 169 || opcode == 188) {
    return 2;
  }
  const bool has_index = is(17, 20) || opcode == 132 || is(178, 189) || is(192, 193);
  return has_index || is(153, 168) || is(198, 199) ? 3 : 1;
}

// These are stores to arrays, accesses to fields, calls, and monitorenter.
bool is_place(int opcode) {
  return (79 <= opcode && opcode <= 86) || (178 <= opcode && opcode <= 185) || opcode == 194;
}

bool begins_with(const char* text, const char* prefix) {
  while (*prefix != '\0' && *prefix == *text) ++prefix, ++text;
  return *prefix == '\0';
}

bool is_users_class(Handle tool, Handle type) {
  Handle loader = nullptr;
  Owned<char> signature{tool}, file{tool};
  // A generated class has no source file.
  if (!call(tool, kGetClassLoader, type, &loader) || loader == nullptr ||
      !call(tool, kGetClassSignature, type, &signature.items, nullptr) ||
      !call(tool, kGetSourceFileName, type, &file.items)) {
    return false;
  }
  for (const char* const prefix :
       {"Ljava/", "Ljavax/", "Ljdk/", "Lsun/", "Lcom/sun/", "Lkotlin/", "Lscala/", "Lgroovy/",
        "Ljunit/", "Lorg/junit/", "Lorg/testng/", "Lorg/hamcrest/", "Lorg/mockito/", "Lorg/slf4j/",
        "Lnet/bytebuddy/", "Lorg/gradle/", "Lorg/apache/maven/", "Lorg/codehaus/", "Lpicocli/"}) {
    if (begins_with(signature.items, prefix)) return false;
  }
  return true;
}

void on_class(Handle tool, Handle /*jni*/, Handle /*thread*/, Handle type) {
  Owned<Handle> methods{tool};
  if (is_users_class(tool, type))
    call(tool, kGetClassMethods, type, &methods.count, &methods.items);
  for (int i = 0; i < methods.count; ++i) {
    Handle method = methods.items[i];
    Owned<std::uint8_t> code{tool};
    call(tool, kGetBytecodes, method, &code.count, &code.items);
    for (long at = 0; at < code.count; at += size_of_instruction(code.items, at)) {
      if (is_place(code.items[at]) && ask(tool, "offer", method, at) > 0) {
        call(tool, kSetBreakpoint, method, at);
      }
    }
  }
}

// Other threads run only during the calls, so it needs no lock.
class ClearedBreakpoints {
 public:
  void clear(Handle tool, Handle method, long position) {
    const bool is_cleared = call(tool, kClearBreakpoint, method, position);
    if (is_cleared && count_ < kMaxCount) places_[count_++] = {method, position};
  }
  void set_again(Handle tool) {
    while (count_ > 0) {
      const Place place = places_[--count_];
      call(tool, kSetBreakpoint, place.method, place.position);
    }
  }

 private:
  static constexpr int kMaxCount = 512;
  struct Place {
    Handle method;
    long position;
  };
  Place places_[kMaxCount];
  int count_;
};

// A method with a breakpoint is not compiled, so one that is not wanted goes after some visits.
void on_breakpoint(Handle tool, Handle /*jni*/, Handle /*thread*/, Handle method, long position) {
  constexpr int kUnwantedVisits = 32, kUnitOfOrders = 1 << 29, kStartAnew = 2;
  static std::uint8_t unwanted[65521];
  static ClearedBreakpoints cleared;
  const long result = ask(tool, "visit", method, position);
  const long answer = result % kUnitOfOrders;
  if (result / kUnitOfOrders == kStartAnew) cleared.set_again(tool);
  const long span[] = {answer / 1'000'000, answer % 1'000'000 * 1000};
  if (answer > 1) system_call(SYS_nanosleep, reinterpret_cast<long>(span), nullptr);
  const std::uintptr_t key = reinterpret_cast<std::uintptr_t>(method) * 127 + position;
  if (result <= 0 && ++unwanted[key % sizeof unwanted] % kUnwantedVisits == 0) {
    cleared.clear(tool, method, position);
  }
}

}  // namespace

// A JVM that refuses runs without places.
extern "C" [[gnu::visibility("default")]] int Agent_OnLoad(Handle machine, char*, void*) {
  constexpr int kVersion = 0x30010000, kFirstEvent = 50, kClassPrepare = 56, kBreakpoint = 62;
  // The bits are for bytecodes, names of source files, line numbers, and breakpoints.
  const std::uint32_t capabilities[4] = {1 << 3 | 1 << 11 | 1 << 12 | 1 << 19};
  void* callbacks[kBreakpoint - kFirstEvent + 1];
  for (void* volatile& each : callbacks) each = nullptr;  // There is no memset().
  callbacks[kClassPrepare - kFirstEvent] = reinterpret_cast<void*>(on_class);
  callbacks[kBreakpoint - kFirstEvent] = reinterpret_cast<void*>(on_breakpoint);
  Handle tool = nullptr;
  if (call(machine, kGetEnvOfMachine, &tool, kVersion) &&
      call(tool, kAddCapabilities, capabilities) &&
      call(tool, kSetEventCallbacks, callbacks, static_cast<int>(sizeof callbacks))) {
    for (const int event : {kClassPrepare, kBreakpoint}) {
      call(tool, kSetEventNotificationMode, 1, event, nullptr);
    }
  }
  return 0;
}
