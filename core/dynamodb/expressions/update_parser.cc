// The updates and projections of expression_parser.h. Tested by
// tests/core/dynamodb/expression_test.cc.
#include <algorithm>
#include <optional>
#include <utility>

#include "core/dynamodb/expressions/expression_parser.h"
#include "core/dynamodb/expressions/expression_reader.h"
#include "core/dynamodb/expressions/operand_rules.h"

namespace keelson::api::dynamodb {

namespace {

using Fault = ExpressionReader::Fault;

// The names of types in messages about ADD and DELETE.
std::string_view long_name_of(AttributeType type) {
  constexpr std::string_view kWords[kAttributeTypes] = {
      "STRING", "NUMBER", "BINARY",     "BOOLEAN",    "NULL",
      "MAP",    "LIST",   "STRING_SET", "NUMBER_SET", "BINARY_SET"};
  return kWords[static_cast<std::size_t>(type)];
}

class UpdateParser {
 public:
  explicit UpdateParser(ExpressionReader& reader) : reader_(reader) {}

  Outcome<Update> parse() {
    while (!reader_.is_at_end()) TRY(parse_clause());
    TRY(reader_.finish());
    return std::move(update_);
  }

 private:
  Outcome<void> parse_clause() {
    const std::string clause = to_upper(reader_.peek().text);
    if (reader_.take_keyword("SET")) {
      TRY(check_new(clause, update_.set.empty()));
      return parse_each([this] { return parse_assignment(); });
    }
    if (reader_.take_keyword("REMOVE")) {
      TRY(check_new(clause, update_.remove.empty()));
      return parse_each([this]() -> Outcome<void> {
        TRY(DocumentPath path, reader_.take_path());
        update_.remove.push_back(std::move(path));
        return {};
      });
    }
    if (reader_.take_keyword("ADD")) {
      TRY(check_new(clause, update_.add.empty()));
      return parse_each([this] { return parse_change("ADD", update_.add); });
    }
    if (reader_.take_keyword("DELETE")) {
      TRY(check_new(clause, update_.delete_.empty()));
      return parse_each([this] { return parse_change("DELETE", update_.delete_); });
    }
    return reader_.unexpected();
  }

  static std::string to_upper(std::string_view word) {
    std::string upper(word);
    for (char& c : upper) {
      if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
    }
    return upper;
  }

  Outcome<void> check_new(const std::string& clause, bool is_new) const {
    if (is_new) return {};
    return reader_.invalid("The \"" + clause +
                           "\" section can only be used once in an update expression;");
  }

  template <typename ParseOne>
  Outcome<void> parse_each(const ParseOne& parse_one) {
    do {
      TRY(parse_one());
    } while (reader_.take_sign(","));
    return {};
  }

  Outcome<void> parse_assignment() {
    TRY(DocumentPath path, reader_.take_path());
    TRY(reader_.demand_sign("="));
    steps_.clear();
    TRY(parse_value());
    update_.set.push_back({std::move(path), std::exchange(steps_, {})});
    return {};
  }

  Outcome<void> parse_change(std::string_view clause, std::vector<Update::Change>& changes) {
    TRY(DocumentPath path, reader_.take_path());
    TRY(AttributeValue value, reader_.take_value());
    const bool may_be = value.is_set() || (clause == "ADD" && value.type == AttributeType::number);
    if (!may_be) {
      reader_.note(Fault::other, "Incorrect operand type for operator or function; operator: " +
                                     std::string(clause) +
                                     ", operand type: " + std::string(long_name_of(value.type)) +
                                     ", typeSet: ALLOWED_FOR_" + std::string(clause) + "_OPERAND");
    }
    changes.push_back({std::move(path), std::move(value)});
    return {};
  }

  // Parses the value after "=": one or two terms, or list_append. Its steps go into steps_.
  Outcome<void> parse_value() {
    std::size_t pairs = take_openings();
    const bool is_append = is_call_of("list_append");
    TRY(is_append ? parse_append() : parse_term());
    const std::optional<AttributeType> first = type_of_last();
    pairs -= take_closings(pairs);
    const std::string sign(reader_.peek().text);
    if (sign == "+" || sign == "-") {
      if (is_append) return misplaced("list_append");
      reader_.take();
      reader_.count_operator();
      TRY(parse_enclosed_term());
      for (const std::optional<AttributeType>& type : {first, type_of_last()}) {
        check_type(sign, type, AttributeType::number);
      }
      steps_.push_back({sign == "+" ? ValueStep::Kind::plus : ValueStep::Kind::minus});
      pairs -= take_closings(pairs);
    }
    return pairs == 0 ? Outcome<void>() : reader_.unexpected();
  }

  std::size_t take_openings() {
    std::size_t pairs = 0;
    while (reader_.take_sign("(")) ++pairs;
    return pairs;
  }

  // Takes at most so many ")". Two around the same are one too many.
  std::size_t take_closings(std::size_t most) {
    std::size_t pairs = 0;
    while (pairs < most && reader_.take_sign(")")) ++pairs;
    if (pairs > 1) reader_.note_parentheses();
    return pairs;
  }

  Outcome<void> parse_enclosed_term() {
    const std::size_t pairs = take_openings();
    TRY(parse_term());
    return take_closings(pairs) == pairs ? Outcome<void>() : reader_.unexpected();
  }

  bool is_call_of(std::string_view function) const {
    return reader_.is_call() && reader_.peek().text == function;
  }

  // A path or a value, within any number of if_not_exists: each has one more path that comes first.
  Outcome<void> parse_term() {
    std::vector<DocumentPath> alternatives;
    while (reader_.is_call()) {
      TRY(check_function());
      reader_.take();
      reader_.take();  // "("
      TRY(DocumentPath path, parse_path_of_function());
      if (reader_.is_sign(")")) return wrong_count("if_not_exists", 1);
      TRY(reader_.demand_sign(","));
      alternatives.push_back(std::move(path));
    }
    if (reader_.peek().kind == Token::Kind::value_placeholder) {
      TRY(AttributeValue value, reader_.take_value());
      steps_.push_back({ValueStep::Kind::value, {}, std::move(value)});
    } else {
      TRY(DocumentPath path, reader_.take_path());
      if (!alternatives.empty() && alternatives.back() == path) {
        reader_.note(Fault::other,
                     "The first operand must be distinct from the remaining operands for this "
                     "operator or function; operator: if_not_exists, first operand: " +
                         describe(path));
      }
      steps_.push_back({ValueStep::Kind::path, std::move(path)});
    }
    for (; !alternatives.empty(); alternatives.pop_back()) {
      if (reader_.is_sign(",")) return wrong_count("if_not_exists", 3);
      TRY(reader_.demand_sign(")"));
      steps_.push_back({ValueStep::Kind::if_not_exists, std::move(alternatives.back())});
    }
    return {};
  }

  // That if_not_exists is called here. Errors: what is called instead.
  Outcome<void> check_function() {
    const std::string name(reader_.peek().text);
    reader_.count_operator();
    if (name == "if_not_exists") return {};
    if (name == "list_append") return misplaced(name);
    const bool is_of_conditions = name == "size" || find_function(name) != nullptr;
    return reader_.invalid((is_of_conditions
                                ? "The function is not allowed in an update expression; function: "
                                : "Invalid function name; function: ") +
                           name);
  }

  Outcome<DocumentPath> parse_path_of_function() {
    if (!reader_.is_call() && reader_.peek().kind != Token::Kind::value_placeholder) {
      return reader_.take_path();
    }
    return reader_.invalid(
        "Operator or function requires a document path; operator or function: if_not_exists");
  }

  Outcome<void> parse_append() {
    reader_.count_operator();
    reader_.take();
    reader_.take();  // "("
    std::size_t count = 0;
    do {
      TRY(parse_enclosed_term());
      check_type("list_append", type_of_last(), AttributeType::list);
      ++count;
    } while (reader_.take_sign(","));
    if (count != 2) return wrong_count("list_append", count);
    steps_.push_back({ValueStep::Kind::list_append});
    return reader_.demand_sign(")");
  }

  // The type of the value that was read last; of a path, none is known.
  std::optional<AttributeType> type_of_last() const {
    const ValueStep& last = steps_.back();
    return last.kind == ValueStep::Kind::value ? std::optional(last.value.type) : std::nullopt;
  }

  void check_type(std::string_view operation, std::optional<AttributeType> type,
                  AttributeType wanted) {
    if (!type || *type == wanted) return;
    reader_.note(Fault::other, wrong_operand(operation, name_of(*type)).message);
  }

  Refusal misplaced(const std::string& function) const {
    return reader_.invalid(
        "The function is not allowed to be used this way in an expression; function: " + function);
  }
  Refusal wrong_count(const std::string& function, std::size_t count) const {
    return reader_.invalid(
        "Incorrect number of operands for operator or function; operator or function: " + function +
        ", number of operands: " + std::to_string(count));
  }

  ExpressionReader& reader_;
  Update update_;
  std::vector<ValueStep> steps_;  // The steps of the value that is being read.
};

}  // namespace

Outcome<void> check_disjoint(const std::vector<DocumentPath>& paths, std::string_view member) {
  const auto refuse = [&](std::string_view how, const DocumentPath& a, const DocumentPath& b) {
    return validation((member.empty() ? "" : "Invalid " + std::string(member) + ": ") +
                      "Two document paths " + std::string(how) +
                      " with each other; must remove or rewrite one of these paths; path one: " +
                      describe(a) + ", path two: " + describe(b));
  };
  for (std::size_t i = 0; i < paths.size(); ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      const auto& a = paths[j].steps;
      const auto& b = paths[i].steps;
      const auto [in_a, in_b] = std::mismatch(a.begin(), a.end(), b.begin(), b.end());
      if (in_a == a.end() || in_b == b.end()) return refuse("overlap", paths[j], paths[i]);
      if (in_a->index() != in_b->index()) return refuse("conflict", paths[j], paths[i]);
    }
  }
  return {};
}

Outcome<Update> parse_update(std::string_view text, std::string_view member,
                             Placeholders& placeholders) {
  ExpressionReader reader(text, member, placeholders);
  TRY(reader.begin());
  TRY(Update update, UpdateParser(reader).parse());
  TRY(check_disjoint(update.paths(), member));
  return update;
}

Outcome<std::vector<DocumentPath>> parse_projection(std::string_view text, std::string_view member,
                                                    Placeholders& placeholders) {
  ExpressionReader reader(text, member, placeholders);
  TRY(reader.begin());
  std::vector<DocumentPath> paths;
  do {
    TRY(DocumentPath path, reader.take_path());
    paths.push_back(std::move(path));
  } while (reader.take_sign(","));
  TRY(reader.finish());
  TRY(check_disjoint(paths, member));
  return paths;
}

}  // namespace keelson::api::dynamodb
