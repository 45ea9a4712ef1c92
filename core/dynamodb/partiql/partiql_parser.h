// PartiQL, as far as DynamoDB has it: a statement as data. Its conditions and updates are those of
// expressions (expression.h).
//
//   statement = SELECT ( "*" | path { "," path } ) FROM source [ WHERE condition ]
//                                     [ ORDER BY name [ ASC | DESC ] { "," name [ ASC | DESC ] } ]
//             | INSERT INTO name VALUE map
//             | UPDATE name { SET change { "," change } | REMOVE path { "," path } }
//                                     WHERE condition
//                                     [ RETURNING ( ALL | MODIFIED ) ( OLD | NEW ) "*" ]
//             | DELETE FROM name WHERE condition [ RETURNING ALL OLD "*" ]
//             | EXISTS "(" statement ")"              a SELECT, in transactions
//   source    = name [ "." name ]                     an index of the table
//   change    = path "=" sum | path "=" ( set_add | set_delete ) "(" path "," value ")"
//   sum       = term { ( "+" | "-" ) term }
//   term      = path | value | "(" sum ")" | list_append "(" sum "," sum ")"
//             | if_not_exists "(" path "," sum ")"
//   condition = as in expression.h, with as many parentheses as you like, and besides:
//               operand IS [ NOT ] ( MISSING | NULL | BOOLEAN | BLOB | STRING | NUMERIC | STRUCT
//                                  | TUPLE | LIST ),
//               operand [ NOT ] BETWEEN …, operand [ NOT ] IN ( "(" … ")" | "[" … "]" ), "!="
//   path      = name { "." name | "[" digits "]" | "[" 'name' "]" }
//   value     = 'text' | number | TRUE | FALSE | NULL | "[" … "]" | "{" 'name' ":" value … "}"
//             | "<<" … ">>" (a set) | "?" (the next parameter)
//   name      = a word that is none of the grammar | "any text"
//
// Words of the grammar and functions are known in any case, names only as they are written. A
// quotation mark in a text or a name is written twice.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "core/dynamodb/expressions/expression.h"
#include "core/dynamodb/partiql/partiql_reader.h"
#include "core/dynamodb/values/attribute_value.h"
#include "core/dynamodb/values/refusal.h"

namespace keelson::api::dynamodb {

struct PartiqlOrder {
  std::string attribute;
  bool is_descending = false;
};

struct PartiqlStatement {
  enum class Kind { select, insert, update, remove, exists };
  Kind kind = Kind::select;
  std::string table;
  std::string index = {};
  std::vector<DocumentPath> projection = {};  // Empty: "*".
  Condition where = {};
  std::vector<PartiqlOrder> order = {};
  Update update = {};
  Item item = {};  // To insert.
  std::string return_values = "NONE";
  std::string table_as_written = {};  // Where `table` has become the name in an ARN.

  bool is_read() const { return kind == Kind::select; }
};

// `parameters` are those for each "?". Errors: ValidationException that names the place, or what is
// not offered.
Outcome<PartiqlStatement> parse_partiql(std::string_view text,
                                        const std::vector<AttributeValue>& parameters);

// The attribute that a path gives in an answer: "c" for a.b.c, "b[1]" for a.b[1].
std::string column_of(const DocumentPath& path);

// The condition behind WHERE.

// Takes what follows WHERE. Errors: ValidationException: it is malformed, or a test does not take
// its operands.
Outcome<Condition> take_condition(PartiqlReader& reader);

// "Unrecognized function: …", for the call that is next.
Refusal unknown_function(const PartiqlReader& reader);

// "The expression contains too many operators; …" if they are.
Outcome<void> check_operators(std::size_t count);

// The changes behind SET of an UPDATE.
// Takes one change into `update`, and adds its operators to `operators`.
Outcome<void> take_change(PartiqlReader& reader, Update& update, std::size_t& operators);

}  // namespace keelson::api::dynamodb
