// Tested by tests/tools/test_places.py.
#include "sim/kernel/code/instructions.h"

#include <Zydis/Zydis.h>

#include <algorithm>
#include <span>

#include "core/base/check.h"

namespace keelson::packaged {

namespace {

ZydisDecoder make_decoder() {
  ZydisDecoder decoder;
  CHECK(ZYAN_SUCCESS(ZydisDecoderInit(&decoder, ZYDIS_MACHINE_MODE_LONG_64, ZYDIS_STACK_WIDTH_64)));
  return decoder;
}

class Instruction {
 public:
  bool decode(std::string_view code) {
    const ZydisDecoder decoder = make_decoder();
    return ZYAN_SUCCESS(
        ZydisDecoderDecodeFull(&decoder, code.data(), code.size(), &head_, operands_));
  }

  std::uint64_t size() const { return head_.length; }
  bool is(ZydisMnemonic mnemonic) const { return head_.mnemonic == mnemonic; }
  bool is_atomic() const {
    return (head_.attributes & ZYDIS_ATTRIB_HAS_LOCK) != 0 || is(ZYDIS_MNEMONIC_XCHG);
  }

  bool sets_frame_pointer() const {
    const auto is_register = [this](int operand, ZydisRegister name) {
      return operands_[operand].type == ZYDIS_OPERAND_TYPE_REGISTER &&
             operands_[operand].reg.value == name;
    };
    return is(ZYDIS_MNEMONIC_MOV) && is_register(0, ZYDIS_REGISTER_RBP) &&
           is_register(1, ZYDIS_REGISTER_RSP);
  }

  bool is_tail_call(std::uint64_t address, const CodeFunction& function) const {
    if (!is(ZYDIS_MNEMONIC_JMP) || operands_[0].type != ZYDIS_OPERAND_TYPE_IMMEDIATE) return false;
    const std::uint64_t target = address + size() + operands_[0].imm.value.s;
    return target < function.begin || target >= function.end;
  }

  // Returns null unless it loads or stores memory that is not thread-local.
  const ZydisDecodedOperand* memory() const {
    if (is(ZYDIS_MNEMONIC_NOP)) return nullptr;
    for (const ZydisDecodedOperand& each : std::span(operands_, head_.operand_count_visible)) {
      if (each.type == ZYDIS_OPERAND_TYPE_MEMORY && each.mem.type == ZYDIS_MEMOP_TYPE_MEM &&
          each.mem.segment != ZYDIS_REGISTER_FS) {
        return &each;
      }
    }
    return nullptr;
  }

  // Returns where it has a distance of 32 bits from its own end, or 0.
  std::size_t distance_at() const {
    if (head_.raw.imm[0].is_relative != 0) return head_.raw.imm[0].offset;
    return (head_.attributes & ZYDIS_ATTRIB_IS_RELATIVE) != 0 ? head_.raw.disp.offset : 0;
  }

 private:
  ZydisDecodedInstruction head_ = {};
  ZydisDecodedOperand operands_[ZYDIS_MAX_OPERAND_COUNT] = {};
};

std::uint64_t value_of_register(ZydisRegister name, const user_regs_struct& all) {
  const std::uint64_t values[] = {all.rax, all.rcx, all.rdx, all.rbx, all.rsp, all.rbp,
                                  all.rsi, all.rdi, all.r8,  all.r9,  all.r10, all.r11,
                                  all.r12, all.r13, all.r14, all.r15};
  const bool is_general = name >= ZYDIS_REGISTER_RAX && name <= ZYDIS_REGISTER_R15;
  return is_general ? values[name - ZYDIS_REGISTER_RAX] : 0;
}

}  // namespace

std::vector<std::uint64_t> find_places(const ElfImage& image, const CodeFunction& function,
                                       bool is_go) {
  const ElfImage::Part& code = image.code();
  CHECK(function.begin >= code.address && function.end <= code.address + code.bytes.size());
  std::vector<std::uint64_t> places;
  Instruction next;
  bool has_frame_pointer = false;
  const auto may_be_shared = [&](const ZydisDecodedOperandMem& memory, std::uint64_t end) {
    if (memory.base == ZYDIS_REGISTER_RIP) return image.is_writable(end + memory.disp.value);
    if (memory.base == ZYDIS_REGISTER_RBP) return !has_frame_pointer;
    if (memory.base == ZYDIS_REGISTER_R14) return !is_go;  // Go keeps its goroutine there.
    return memory.base != ZYDIS_REGISTER_RSP;
  };
  for (std::uint64_t at = function.begin; at < function.end; at += next.size()) {
    if (!next.decode(code.bytes.substr(at - code.address, function.end - at))) return {};
    has_frame_pointer |= next.sets_frame_pointer();
    const ZydisDecodedOperand* const operand = next.memory();
    // The end of main() ends all other threads.
    if (next.is(ZYDIS_MNEMONIC_CALL) || next.is_tail_call(at, function) ||
        (next.is(ZYDIS_MNEMONIC_RET) &&
         (function.symbol == "main" || function.symbol == "main.main")) ||
        (operand != nullptr &&
         (next.is_atomic() || may_be_shared(operand->mem, at + next.size())))) {
      places.push_back(at);
    }
  }
  return places;
}

bool is_start_of_instruction(std::string_view function, std::uint64_t offset) {
  bool is_start = false;
  Instruction next;
  for (std::uint64_t at = 0; at < function.size(); at += next.size()) {
    if ((at > offset && !is_start) || !next.decode(function.substr(at))) return false;
    is_start |= at == offset;
  }
  return is_start;
}

Offsets find_blocks(std::string_view function, const Offsets& labels) {
  const ZydisDecoder decoder = make_decoder();
  Offsets instructions;
  Offsets targets = {0};
  bool has_table = false;
  ZydisDecodedInstruction next = {};
  for (std::uint64_t at = 0; at < function.size(); at += next.length) {
    if (!ZYAN_SUCCESS(ZydisDecoderDecodeInstruction(&decoder, nullptr, &function[at],
                                                    function.size() - at, &next))) {
      return {};
    }
    instructions.push_back(at);
    const ZydisInstructionCategory kind = next.meta.category;
    const bool jumps = kind == ZYDIS_CATEGORY_COND_BR || kind == ZYDIS_CATEGORY_UNCOND_BR;
    const bool is_direct = next.raw.imm[0].is_relative != 0;
    has_table = has_table || (jumps && !is_direct);
    if (jumps && is_direct) targets.push_back(at + next.length + next.raw.imm[0].value.s);
    // No jump names a handler of exceptions, which may follow padding or a trap.
    if (jumps || kind == ZYDIS_CATEGORY_CALL || kind == ZYDIS_CATEGORY_RET ||
        next.mnemonic == ZYDIS_MNEMONIC_UD2 || next.mnemonic == ZYDIS_MNEMONIC_INT3 ||
        (next.mnemonic == ZYDIS_MNEMONIC_NOP && targets.back() == at)) {
      targets.push_back(at + next.length);
    }
  }
  if (has_table) targets.insert(targets.end(), labels.begin(), labels.end());
  std::ranges::sort(targets);
  Offsets blocks;
  std::ranges::set_intersection(instructions, targets, std::back_inserter(blocks));
  return blocks;
}

std::optional<MovableInstruction> as_movable(std::string_view code) {
  Instruction next;
  if (!next.decode(code) || next.distance_at() + sizeof(std::int32_t) > next.size()) return {};
  MovableInstruction movable{std::string(code.substr(0, next.size())), next.distance_at(),
                             next.is(ZYDIS_MNEMONIC_CALL)};
  if (!movable.was_call) return movable;
  if (movable.distance_at == 0) return std::nullopt;
  char& kind = movable.bytes[movable.distance_at - 1];
  if (kind != '\xe8' && kind != '\x15') return std::nullopt;  // It is direct, or through a table.
  kind = kind == '\xe8' ? '\xe9' : '\x25';
  return movable;
}

std::optional<Touch> touch_of(std::string_view code, const user_regs_struct& registers,
                              bool is_go) {
  Instruction next;
  if (!next.decode(code)) return std::nullopt;
  if (next.is(ZYDIS_MNEMONIC_CALL) || next.is(ZYDIS_MNEMONIC_JMP)) {
    return Touch{Touch::Kind::argument, is_go ? registers.rax : registers.rdi};
  }
  const ZydisDecodedOperand* const operand = next.memory();
  if (operand == nullptr) return std::nullopt;
  const ZydisDecodedOperandMem& memory = operand->mem;
  const std::uint64_t base = memory.base == ZYDIS_REGISTER_RIP
                                 ? registers.rip + next.size()
                                 : value_of_register(memory.base, registers);
  const bool stores = (operand->actions & ZYDIS_OPERAND_ACTION_MASK_WRITE) != 0;
  // The bit instructions reach beyond their operand, and masked stores write only a part of it.
  const bool is_arithmetic = next.is(ZYDIS_MNEMONIC_ADD) || next.is(ZYDIS_MNEMONIC_SUB) ||
                             next.is(ZYDIS_MNEMONIC_INC) || next.is(ZYDIS_MNEMONIC_DEC) ||
                             next.is(ZYDIS_MNEMONIC_AND) || next.is(ZYDIS_MNEMONIC_OR) ||
                             next.is(ZYDIS_MNEMONIC_XOR) || next.is(ZYDIS_MNEMONIC_XADD);
  return Touch{.kind = stores ? Touch::Kind::store : Touch::Kind::load,
               .address = base + value_of_register(memory.index, registers) * memory.scale +
                          memory.disp.value,
               .size = operand->size / 8U,
               .has_halves = stores && is_arithmetic && !next.is_atomic()};
}

}  // namespace keelson::packaged
