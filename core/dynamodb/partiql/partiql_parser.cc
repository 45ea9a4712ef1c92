// Tested by tests/core/dynamodb/partiql_test.cc.
#include "core/dynamodb/partiql/partiql_parser.h"

#include <algorithm>
#include <utility>

#include "core/dynamodb/expressions/expression_parser.h"
#include "core/dynamodb/partiql/partiql_condition.h"
#include "core/dynamodb/partiql/partiql_reader.h"
#include "core/dynamodb/partiql/partiql_update.h"

namespace keelson::api::dynamodb {

namespace {

using StatementKind = PartiqlStatement::Kind;

class PartiqlParser {
 public:
  explicit PartiqlParser(PartiqlReader& reader) : reader_(reader) {}

  Outcome<PartiqlStatement> parse() {
    TRY(parse_statement());
    if (!reader_.is_at_end()) return unsupported_clause();
    TRY(reader_.check_parameters());
    return std::move(statement_);
  }

 private:
  Outcome<void> parse_statement() {
    if (reader_.take_word("SELECT")) return parse_select();
    if (reader_.take_word("INSERT")) return parse_insert();
    if (reader_.take_word("UPDATE")) return parse_update();
    if (reader_.take_word("DELETE")) return parse_delete();
    if (!reader_.take_word("EXISTS")) return reader_.unexpected();
    TRY(reader_.demand_sign("("));
    TRY(reader_.demand_word("SELECT"));
    TRY(parse_select());
    statement_.kind = StatementKind::exists;
    return reader_.is_sign(")") ? reader_.demand_sign(")") : unsupported_clause();
  }

  // Clauses of other SQL dialects are refused by name.
  Refusal unsupported_clause() const {
    for (const std::string_view clause : {"DISTINCT", "LIMIT", "OFFSET", "GROUP", "HAVING", "JOIN",
                                          "LEFT", "INNER", "CROSS", "UNION"}) {
      if (!reader_.is_word(clause)) continue;
      return validation("Unsupported clause: " + std::string(clause) + " at " + reader_.place(1));
    }
    return reader_.unexpected();
  }

  Outcome<void> parse_table() {
    TRY(statement_.table, reader_.take_name());
    if (statement_.table.empty()) return empty_component();
    if (reader_.take_sign(".")) {
      TRY(statement_.index, reader_.take_name());
      if (statement_.index.empty()) return empty_component();
    }
    if (reader_.is_sign(".")) {
      return validation("A path may contain at most 2 components in the FROM clause");
    }
    const bool is_read =
        statement_.kind == StatementKind::select || statement_.kind == StatementKind::exists;
    if (!is_read && !statement_.index.empty()) {
      return validation("An index cannot be changed: name its table alone");
    }
    if (reader_.is_word("AS")) return validation("Aliasing is not supported");
    return {};
  }
  static Refusal empty_component() {
    return validation("Path component cannot be an empty string");
  }

  Outcome<void> parse_select() {
    statement_.kind = StatementKind::select;
    if (reader_.is_word("DISTINCT")) return unsupported_clause();
    if (!reader_.take_sign("*")) {
      do TRY(parse_column());
      while (reader_.take_sign(","));
    }
    TRY(reader_.demand_word("FROM"));
    TRY(parse_table());
    if (reader_.take_word("WHERE")) {
      TRY(statement_.where, take_condition(reader_));
    }
    if (!reader_.take_word("ORDER")) return {};
    TRY(reader_.demand_word("BY"));
    do {
      PartiqlOrder order;
      TRY(order.attribute, reader_.take_name());
      order.is_descending = reader_.take_word("DESC");
      if (!order.is_descending) reader_.take_word("ASC");
      statement_.order.push_back(std::move(order));
    } while (reader_.take_sign(","));
    return {};
  }

  Outcome<void> parse_column() {
    if (reader_.is_call()) return validation("Unexpected path component at " + reader_.place());
    TRY(DocumentPath path, reader_.take_path());
    if (reader_.is_word("AS")) return validation("Aliasing is not supported");
    const std::string column = column_of(path);
    const bool is_known = std::any_of(statement_.projection.begin(), statement_.projection.end(),
                                      [&](const auto& one) { return column_of(one) == column; });
    if (is_known) return validation("Duplicate identifiers in select clause: " + column);
    statement_.projection.push_back(std::move(path));
    return {};
  }

  Outcome<void> parse_insert() {
    statement_.kind = StatementKind::insert;
    TRY(reader_.demand_word("INTO"));
    TRY(parse_table());
    TRY(reader_.demand_word("VALUE"));
    TRY(AttributeValue item, reader_.take_value());
    if (item.type != AttributeType::map) return reader_.unexpected();
    // The item itself is no level. Its literals may contain parameters of any depth.
    if (levels_of(item) > kLevelsMax + 1) return nested_too_deeply();
    statement_.item = std::move(item.fields());
    return {};
  }

  Outcome<void> parse_update() {
    statement_.kind = StatementKind::update;
    TRY(parse_table());
    std::size_t operators = 0;
    while (true) {
      if (reader_.take_word("SET")) {
        do TRY(take_change(reader_, statement_.update, operators));
        while (reader_.take_sign(","));
      } else if (reader_.take_word("REMOVE")) {
        do {
          TRY(DocumentPath path, reader_.take_path());
          statement_.update.remove.push_back(std::move(path));
        } while (reader_.take_sign(","));
      } else {
        break;
      }
    }
    const std::vector<DocumentPath> changed = statement_.update.paths();
    if (changed.empty()) return reader_.unexpected();
    TRY(parse_where());
    TRY(check_operators(operators));
    TRY(check_disjoint(changed, {}));
    return parse_returning();
  }

  Outcome<void> parse_delete() {
    statement_.kind = StatementKind::remove;
    TRY(reader_.demand_word("FROM"));
    TRY(parse_table());
    TRY(parse_where());
    TRY(parse_returning());
    if (statement_.return_values == "NONE" || statement_.return_values == "ALL_OLD") return {};
    return validation("Invalid returning clause: " + returning_ +
                      ". Only RETURNING ALL OLD * is allowed in DELETE statements.");
  }

  Outcome<void> parse_where() {
    TRY(reader_.demand_word("WHERE"));
    TRY(statement_.where, take_condition(reader_));
    return {};
  }

  Outcome<void> parse_returning() {
    if (!reader_.take_word("RETURNING")) return {};
    const bool is_all = reader_.take_word("ALL");
    if (!is_all) TRY(reader_.demand_word("MODIFIED"));
    const bool is_old = reader_.take_word("OLD");
    if (!is_old) TRY(reader_.demand_word("NEW"));
    statement_.return_values = std::string(is_all ? "ALL" : "UPDATED") + (is_old ? "_OLD" : "_NEW");
    returning_ =
        std::string("RETURNING ") + (is_all ? "ALL " : "MODIFIED ") + (is_old ? "OLD *" : "NEW *");
    return reader_.demand_sign("*");
  }

  PartiqlReader& reader_;
  PartiqlStatement statement_;
  std::string returning_;  // The clause as it is written.
};

}  // namespace

Outcome<PartiqlStatement> parse_partiql(std::string_view text,
                                        const std::vector<AttributeValue>& parameters) {
  PartiqlReader reader(text, parameters);
  TRY(reader.begin());
  return PartiqlParser(reader).parse();
}

std::string column_of(const DocumentPath& path) {
  std::size_t name = path.steps.size() - 1;
  while (std::holds_alternative<std::size_t>(path.steps[name])) --name;
  std::string column = std::get<std::string>(path.steps[name]);
  for (std::size_t i = name + 1; i < path.steps.size(); ++i) {
    column += "[" + std::to_string(std::get<std::size_t>(path.steps[i])) + "]";
  }
  return column;
}

}  // namespace keelson::api::dynamodb
