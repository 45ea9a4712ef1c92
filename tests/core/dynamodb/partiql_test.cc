#include "core/dynamodb/partiql/partiql.h"

#include "core/dynamodb/partiql/partiql_parser.h"
#include "tests/core/dynamodb/dynamodb_fixture.h"

namespace keelson::api::dynamodb {
namespace {

class PartiqlTest : public DynamoDbFixture {
 protected:
  PartiqlTest() { create_sorted("abc", "N"); }

  // With ' for texts and ` for names, as the fixture has ' for ".
  static std::string statement(std::string text, const std::string& more = "") {
    std::string escaped;
    for (const char c : text) {
      if (c == '\'') {
        escaped += "\\u0027";
      } else if (c == '`') {
        escaped += "\\u0022";
      } else {
        escaped += c;
      }
    }
    return "{'Statement':'" + escaped + "'" + more + "}";
  }
  std::string run(const std::string& text, const std::string& more = "") {
    return ask("ExecuteStatement", statement(text, more));
  }
  void insert(int sort, const std::string& more = "") {
    EXPECT_EQ(run("INSERT INTO abc VALUE {'p':'a','s':" + std::to_string(sort) + more + "}"),
              "{'Items':[]}");
  }
};

TEST_F(PartiqlTest, ItemsAreInsertedReadChangedAndDeleted) {
  insert(1, ",'l':[1,'x',null],'t':<<'u','v'>>,'m':{'k':true}");
  EXPECT_EQ(run("INSERT INTO abc VALUE {'p':'a','s':1}"),
            "DuplicateItemException: Duplicate primary key exists in table");
  EXPECT_EQ(
      run("select * from `abc` where p = 'a' and s = 1.0"),
      "{'Items':[{'l':{'L':[{'N':'1'},{'S':'x'},{'NULL':true}]},'m':{'M':{'k':{'BOOL':true}}},"
      "'p':{'S':'a'},'s':{'N':'1'},'t':{'SS':['u','v']}}]}");
  EXPECT_EQ(run("UPDATE abc SET n = 5 SET t = set_add(t, <<'w'>>) REMOVE l, m WHERE p = ? AND "
                "s = ? RETURNING ALL NEW *",
                ",'Parameters':[{'S':'a'},{'N':'1'}]"),
            "{'Items':[{'n':{'N':'5'},'p':{'S':'a'},'s':{'N':'1'},'t':{'SS':['u','v','w']}}]}");
  EXPECT_EQ(run("UPDATE abc SET n = n + 1 WHERE p='a' AND s=1 AND n > 7"),
            "ConditionalCheckFailedException: The conditional request failed");
  EXPECT_EQ(run("UPDATE abc SET n = 1 WHERE p='a' AND s=2"),
            "ConditionalCheckFailedException: The conditional request failed");
  EXPECT_EQ(run("DELETE FROM abc WHERE p='a' AND s=1"), "{'Items':[]}");
  EXPECT_EQ(run("SELECT n FROM abc"), "{'Items':[]}");
}

TEST_F(PartiqlTest, SelectionsAreQueriesOrScans) {
  for (int i = 0; i < 6; ++i) insert(i, ",'v':" + std::to_string(i % 2));
  const auto keys = [&](const std::string& where, const std::string& more = "") {
    return run("SELECT s FROM abc WHERE " + where, more);
  };
  const std::string two_four = "{'Items':[{'s':{'N':'2'}},{'s':{'N':'4'}}]}";
  EXPECT_EQ(keys("p = 'a' AND s > 1 AND v = 0"), two_four);
  EXPECT_EQ(keys("p = 'a' AND s > 1 AND s < 5 AND v <> 1"), two_four);
  EXPECT_EQ(keys("s BETWEEN 2 AND 4 AND NOT (v = 1 OR q IS NOT MISSING)"), two_four);
  EXPECT_EQ(keys("p = 'a' AND s IN [2, 4] AND q IS MISSING"), two_four);
  EXPECT_EQ(keys("p = 'a' AND s <= 1 ORDER BY s DESC"),
            "{'Items':[{'s':{'N':'1'}},{'s':{'N':'0'}}]}");
  const std::string page = keys("p = 'a'", ",'Limit':4");
  const std::size_t token = page.find("'NextToken':'") + 13;
  EXPECT_EQ(
      keys("p = 'a'", ",'NextToken':'" + page.substr(token, page.find('\'', token) - token) + "'"),
      "{'Items':[{'s':{'N':'4'}},{'s':{'N':'5'}}]}");
}

// Returns the keys that a statement finds, as "a1 a2", and how many rows it read.
TEST_F(PartiqlTest, ASelectionReadsOnlyWhatItsKeysName) {
  for (const char* const p : {"a", "b", "c"}) {
    for (int s = 0; s < 6; ++s) {
      ask("PutItem", "{'TableName':'abc','Item':{'p':{'S':'" + std::string(p) + "'},'s':{'N':'" +
                         std::to_string(s) + "'},'v':{'N':'" + std::to_string(s % 2) +
                         "'},'t':{'S':'" + std::string(4000, 'x') + "'}}}");
    }
  }
  const struct {
    const char* where;
    const char* found;
    int read;
  } rows[] = {
      {"p = 'b' AND (s = 4 OR s = 2)", "b2 b4", 2},
      {"p = 'b' AND (s = 4 OR s = 2) ORDER BY s DESC", "b4 b2", 2},
      {"(p = 'b' AND s = 4) OR (p = 'a' AND s = 1)", "a1 b4", 2},
      {"(p = 'b' AND s = 4) OR (p = 'a' AND s = 1) ORDER BY p DESC", "b4 a1", 2},
      {"p IN ['c', 'a'] AND s IN (5, 0)", "a0 a5 c0 c5", 4},
      {"p IN ['c', 'a'] AND s IN (5, 0) ORDER BY p, s DESC", "a5 a0 c5 c0", 4},
      {"(p = 'a' OR p = 'b') AND s > 3 AND v = 0", "a4 b4", 4},
      {"p = 'a' AND s >= 1 AND s < 3", "a1 a2", 2},
      {"p = 'a' AND 3 < s", "a4 a5", 2},
      {"p = 'a' AND s BETWEEN 2 AND 3 ORDER BY s DESC", "a3 a2", 2},
      {"p = 'a' AND (s < 2 OR s <= 1 OR s = 0)", "a0 a1", 2},
      {"p = 'a' AND (s = 1 OR v = 0)", "a0 a1 a2 a4", 6},
      {"p = 'a' AND NOT s = 1 AND s < 3", "a0 a2", 3},
      {"p = 'a' AND s <> 1 AND s < 3", "a0 a2", 3},
      {"p = 'a' AND p = 'b'", "", 0},
      {"p = 'a' AND s = 1 OR p = 'a' AND s = 1", "a1", 1},
      {"p = 'a' OR v = 7", "a0 a1 a2 a3 a4 a5", 18},
      {"s = 1 AND v = 1 AND p > 'b'", "c1", 18},
  };
  for (const auto& [where, found, read] : rows) {
    const std::string answer = run("SELECT p, s FROM abc WHERE " + std::string(where),
                                   ",'ConsistentRead':true,'ReturnConsumedCapacity':'TOTAL'");
    std::string items;
    for (std::size_t at = answer.find("'p':{'S':'"); at != std::string::npos;
         at = answer.find("'p':{'S':'", at + 1)) {
      items += std::string(items.empty() ? "" : " ") + answer[at + 10] +
               answer[answer.find("'s':{'N':'", at) + 10];
    }
    EXPECT_EQ(items, found) << where;
    // A row has almost 4 KB, which a unit reads.
    const std::size_t units = answer.find("'CapacityUnits':") + 16;
    EXPECT_EQ(std::stoi(answer.substr(units)), std::max(read, 1)) << where << answer.substr(units);
  }
}

TEST_F(PartiqlTest, PagesGoOnInTheOrderThatWasAskedFor) {
  for (int i = 0; i < 4; ++i) insert(i);
  const std::string select = "SELECT s FROM abc WHERE p = 'a' AND s IN [0, 1, 3] ORDER BY s DESC";
  std::string found, token;
  for (int page = 0; page < 3; ++page) {
    const std::string answer =
        run(select, ",'Limit':1" + (token.empty() ? "" : ",'NextToken':'" + token + "'"));
    found += answer[answer.find("'N':'") + 5];
    const std::size_t begin = answer.find("'NextToken':'") + 13;
    token = answer.substr(begin, answer.find('\'', begin) - begin);
  }
  EXPECT_EQ(found, "310");
}

TEST_F(PartiqlTest, IndexesAreReadByTheirKeys) {
  create("indexed", "N",
         ",{'AttributeName':'g','AttributeType':'S'}],'GlobalSecondaryIndexes':[{'IndexName':"
         "'by-g','KeySchema':[{'AttributeName':'g','KeyType':'HASH'},{'AttributeName':'s',"
         "'KeyType':'RANGE'}],'Projection':{'ProjectionType':'ALL'}}]");
  for (int i = 0; i < 4; ++i) {
    run("INSERT INTO indexed VALUE {'p':'" + std::to_string(i) + "','s':" + std::to_string(i) +
        ",'g':'" + (i % 2 == 0 ? "even" : "odd") + "'}");
  }
  EXPECT_EQ(run("SELECT s FROM `indexed`.`by-g` WHERE g IN ['odd', 'even'] AND s > 0 "
                "ORDER BY g DESC"),
            "{'Items':[{'s':{'N':'3'}},{'s':{'N':'1'}},{'s':{'N':'2'}}]}");
  EXPECT_EQ(run("SELECT s FROM `indexed`.`by-g` WHERE g = 'odd' ORDER BY p"),
            "ValidationException: Attribute p in ORDER BY clause must be part of the primary key");
  EXPECT_EQ(run("SELECT s FROM `indexed`.`none`").substr(0, 64),
            "ValidationException: The table does not have the specified index");
}

// Conditions about {'n':5,'s':'hello','t':<<'x'>>,'m':{'k':[7]},'z':null}.
TEST_F(PartiqlTest, ConditionsSayWhatTheySayInExpressions) {
  insert(1, ",'n':5,'x':'hello','t':<<'x'>>,'m':{'k':[7]},'z':null,'order':2");
  const struct {
    const char* condition;
    bool holds;
  } rows[] = {
      {"attribute_exists(n)", true},
      {"attribute_not_exists(n)", false},
      {"attribute_not_exists(q) AND ATTRIBUTE_EXISTS(m.k[0])", true},
      {"q IS MISSING", true},
      {"n IS NOT MISSING", true},
      {"z IS NULL AND n IS NOT NULL AND q IS NOT NULL", true},
      {"n IS NUMERIC AND x IS STRING AND m IS STRUCT AND m.k IS LIST", true},
      {"x IS NOT STRING", false},
      {"attribute_type(t, 'SS')", true},
      {"Begins_With(x, 'he')", true},
      {"begins_with(`x`, 'lo')", false},
      {"contains(x, 'ell') and CONTAINS(t, 'x')", true},
      {"size(x) = 5 AND size(m.k) < 2", true},
      {"n != 4 AND n <> 4", true},
      {"n NOT IN [4, 6] AND NOT n IN (4)", true},
      {"n NOT BETWEEN 1 AND 4", true},
      {"NOT (n = 5 OR x = 'hello')", false},
      {"((((n = 5))))", true},
      {"(n) = (5)", true},
      {"m['k'][0] = 7 AND m.k[0] = 7", true},
      {"N = 5", false},
      {"`order` = 2", true},
      {"m = {'k': [7]}", true},
      {"t = <<'x'>>", true},
      {"n = 5 -- as it was\n", true},
      {"n /* it is\n a number */ = 5;", true},
      {"x <> '--' AND x <> '/*'", true},
  };
  for (const auto& [condition, holds] : rows) {
    std::string escaped(condition);
    for (std::size_t at; (at = escaped.find('\n')) != std::string::npos;) {
      escaped.replace(at, 1, "\\n");
    }
    EXPECT_EQ(run("SELECT s FROM abc WHERE p = 'a' AND " + escaped),
              holds ? "{'Items':[{'s':{'N':'1'}}]}" : "{'Items':[]}")
        << condition;
  }
}

TEST_F(PartiqlTest, UpdatesSetWhatTheySay) {
  const auto updated = [&](const std::string& changes) {
    run("DELETE FROM abc WHERE p = 'a' AND s = 1");
    insert(1, ",'n':5,'l':[1],'t':<<1,2>>");
    return run("UPDATE abc " + changes + " WHERE p = 'a' AND s = 1 RETURNING MODIFIED NEW *");
  };
  const struct {
    const char* changes;
    const char* attributes;
  } rows[] = {
      {"SET n = n + 1 - 2 + n", "'n':{'N':'9'}"},
      {"SET n = 10 - (n - (1 + 1))", "'n':{'N':'7'}"},
      {"SET l = list_append(l, [n, 'x'])", ""},
      {"SET l = LIST_APPEND(list_append([0], l), [2])",
       "'l':{'L':[{'N':'0'},{'N':'1'},{'N':'2'}]}"},
      {"SET q = if_not_exists(q, n + 1)", "'q':{'N':'6'}"},
      {"SET t = set_add(t, <<3>>)", "'t':{'NS':['1','2','3']}"},
      {"SET t = SET_DELETE(t, <<1>>)", "'t':{'NS':['2']}"},
      {"SET n = 1, q = {'a': [true]} REMOVE l",
       "'n':{'N':'1'},'q':{'M':{'a':{'L':[{'BOOL':true}]}}}"},
      {"SET n = 1 SET l[0] = 2", "'l':{'L':[{'N':'2'}]},'n':{'N':'1'}"},
  };
  for (const auto& [changes, attributes] : rows) {
    const std::string answer = updated(changes);
    if (*attributes == '\0') {
      EXPECT_EQ(answer.substr(0, 20), "ValidationException:") << changes;
    } else {
      EXPECT_EQ(answer, "{'Items':[{" + std::string(attributes) + "}]}") << changes;
    }
  }
  EXPECT_EQ(run("UPDATE abc REMOVE n WHERE p = 'a' AND s = 9"),
            "ConditionalCheckFailedException: The conditional request failed");
  EXPECT_EQ(run("DELETE FROM abc WHERE p = 'a' AND s = 9 AND n = 5"), "{'Items':[]}");
  EXPECT_EQ(run("DELETE FROM abc WHERE p = 'a' AND s = 1 AND n = 7"),
            "ConditionalCheckFailedException: The conditional request failed");
}

TEST_F(PartiqlTest, ColumnsAreNamedByWhatTheyEndIn) {
  insert(1, ",'m':{'k':[7,8],'x':1}");
  EXPECT_EQ(run("SELECT m.x, m.k[1], q.r FROM abc WHERE p = 'a' AND s = 1"),
            "{'Items':[{'k[1]':{'N':'8'},'x':{'N':'1'}}]}");
}

TEST_F(PartiqlTest, WhatIsNotOfferedIsRefusedByItsName) {
  const struct {
    const char* statement;
    const char* message;
  } rows[] = {
      {"SELECT * FROM abc WHERE p = 'a' LIMIT 5", "Unsupported clause: LIMIT at 1:39:1"},
      {"SELECT * FROM abc GROUP BY p", "Unsupported clause: GROUP at 1:25:2"},
      {"SELECT DISTINCT p FROM abc", "Unsupported clause: DISTINCT at 1:17:1"},
      {"SELECT COUNT(*) FROM abc", "Unexpected path component at 1:8:5"},
      {"SELECT a, a FROM abc", "Duplicate identifiers in select clause: a"},
      {"SELECT * FROM abc AS x", "Aliasing is not supported"},
      {"SELECT a AS b FROM abc", "Aliasing is not supported"},
      {"SELECT * FROM `abc`.`b`.`c`", "A path may contain at most 2 components in the FROM clause"},
      {"SELECT * FROM ``", "Path component cannot be an empty string"},
      {"SELECT * FROM abc WHERE x LIKE 'a'",
       "Unsupported operator in Condition Expression. Operator: like"},
      {"SELECT * FROM abc WHERE x = n + 1",
       "Unsupported operator in Condition Expression. Operator: +"},
      {"SELECT * FROM abc WHERE upper(x) = 'A'", "Unrecognized function: upper at 1:25:5"},
      {"SELECT * FROM abc WHERE x = MISSING", "MISSING must be compared using IS operator"},
      {"SELECT * FROM abc WHERE x < true",
       "Incorrect operand type for operator or function; operator or function: <, operand type: "
       "BOOL"},
      {"SELECT * FROM abc WHERE p = 1",
       "Key attribute's data type should match its data type in table's schema: Key p"},
      {"SELECT * FROM abc ORDER BY s",
       "Must have WHERE clause in the statement when using ORDER BY clause."},
      {"SELECT * FROM abc WHERE x = 1 ORDER BY s",
       "Must have at least one non-optional hash key condition in WHERE clause when using ORDER BY "
       "clause."},
      {"SELECT * FROM abc WHERE p IN ['a', 'b'] ORDER BY s",
       "Must have hash key in ORDER BY clause when more than one hash key condition specified in "
       "WHERE clause."},
      {"SELECT * FROM abc WHERE p = 'a' ORDER BY x",
       "Attribute x in ORDER BY clause must be part of the primary key"},
      {"EXISTS(SELECT * FROM abc WHERE p = 'a' AND s = 1)",
       "EXISTS can only be used in ExecuteTransaction write requests."},
      {"DELETE FROM abc WHERE p = 'a' AND s = 1 RETURNING ALL NEW *",
       "Invalid returning clause: RETURNING ALL NEW *. Only RETURNING ALL OLD * is allowed in "
       "DELETE statements."},
      {"UPDATE abc SET a = 1, a = 2 WHERE p = 'a' AND s = 1",
       "Two document paths overlap with each other; must remove or rewrite one of these paths; "
       "path one: [a], path two: [a]"},
  };
  for (const auto& [statement, message] : rows) {
    EXPECT_EQ(run(statement), "ValidationException: " + std::string(message)) << statement;
  }
  EXPECT_EQ(run("SELECT * FROM abc", ",'Parameters':[]"),
            "ValidationException: 1 validation error detected: Value '[]' at 'parameters' failed "
            "to satisfy constraint: Member must have length greater than or equal to 1");
  std::string many = "SELECT * FROM abc WHERE p IN ['0'";
  for (int i = 1; i < 51; ++i) many += ",'" + std::to_string(i) + "'";
  EXPECT_EQ(run(many + "]"),
            "ValidationException: Too many decomposed read operations for a given query.");
}

TEST_F(PartiqlTest, LongStatementsNeedNoDeepStack) {
  insert(1, ",'n':1");
  const auto repeated = [](int times, const std::string& text) {
    std::string all;
    for (int i = 0; i < times; ++i) all += text;
    return all;
  };
  const std::string found = "{'Items':[{'s':{'N':'1'}}]}";
  const std::string select = "SELECT s FROM abc WHERE p = 'a' AND ";
  EXPECT_EQ(run(select + repeated(2000, "(") + "n = 1" + repeated(2000, ")")), found);
  EXPECT_EQ(run(select + repeated(140, "(") + "n = 2" + repeated(139, " OR n = 2)") + " OR n = 1)"),
            found);
  EXPECT_EQ(run(select + repeated(296, "NOT ") + "n = 1"), found);
  EXPECT_EQ(run(select + repeated(1500, "NOT ") + "n = 1").substr(0, 64),
            "ValidationException: The expression contains too many operators;");
  EXPECT_EQ(run("UPDATE abc SET n = 0" + repeated(300, " + 1") +
                " WHERE p = 'a' AND s = 1 RETURNING MODIFIED NEW *"),
            "{'Items':[{'n':{'N':'300'}}]}");
  for (const char* const opening : {"[", "{'a':", "<<", "(", "size(", "NOT(", "a IN [", "a["}) {
    const int times = 8000 / static_cast<int>(std::string(opening).size());
    EXPECT_EQ(run("SELECT * FROM abc WHERE " + repeated(times, opening)).substr(0, 20),
              "ValidationException:");
    EXPECT_EQ(run("UPDATE abc SET a = " + repeated(times, opening)).substr(0, 20),
              "ValidationException:");
  }
}

TEST_F(PartiqlTest, WhatIsMalformedIsNamedWithItsPlace) {
  const std::string malformed =
      "ValidationException: Statement wasn't well formed, can't be processed: ";
  EXPECT_EQ(run("SELEC"), malformed + "unexpected 'SELEC' at position 1");
  EXPECT_EQ(run("SELECT * FROM abc WHERE"), malformed + "unexpected end at position 24");
  EXPECT_EQ(run("SELECT * FROM abc WHERE p = 'a"),
            malformed + "a quotation mark without another at position 29");
  EXPECT_EQ(run("SELECT * FROM abc WHERE p = ?"),
            "ValidationException: Number of parameters in request and statement don't match.");
  EXPECT_EQ(run("DELETE FROM abc WHERE p = 'a'"),
            "ValidationException: Where clause does not contain a mandatory equality on all key "
            "attributes");
}

TEST_F(PartiqlTest, BatchesTakeStatementsThatAllReadOrAllWrite) {
  insert(1);
  const auto batch = [&](const std::vector<std::string>& statements, const std::string& more = "") {
    std::string all;
    for (const std::string& one : statements) all += (all.empty() ? "" : ",") + statement(one);
    return ask("BatchExecuteStatement", "{'Statements':[" + all + "]" + more + "}");
  };
  const std::string answer =
      batch({"SELECT * FROM abc WHERE p='a' AND s=1", "SELECT * FROM abc WHERE p='a' AND s=2",
             "SELECT * FROM abc WHERE p='a'", "SELECT * FROM none WHERE p='a' AND s=1"},
            ",'ReturnConsumedCapacity':'TOTAL'");
  EXPECT_EQ(answer.substr(0, answer.find("],'ConsumedCapacity':[{'CapacityUnits':1,")),
            "{'Responses':[{'Item':{'p':{'S':'a'},'s':{'N':'1'}},'TableName':'abc'},"
            "{'TableName':'abc'},{'Error':{'Code':'ValidationError','Message':'Select statements "
            "within BatchExecuteStatement must specify the primary key in the where clause.'}},"
            "{'Error':{'Code':'ResourceNotFound','Message':'Requested resource not found'}}");
  EXPECT_EQ(
      batch({"INSERT INTO abc VALUE {'p':'a','s':1}", "INSERT INTO abc VALUE {'p':'a','s':2}"},
            ",'ReturnConsumedCapacity':'TOTAL'"),
      "{'Responses':[{'Error':{'Code':'DuplicateItem','Message':'Duplicate primary key "
      "exists in table'},'TableName':'abc'},{'TableName':'abc'}],'ConsumedCapacity':["
      "{'CapacityUnits':1,'TableName':'abc'}]}");
  EXPECT_EQ(batch({"SELECT * FROM abc WHERE p='a' AND s=1", "DELETE FROM abc WHERE p='a' AND s=1"}),
            "ValidationException: Read and write requests together in the same batch is not "
            "supported.");
  EXPECT_EQ(
      batch({"DELETE FROM abc WHERE p='a' AND s=1", "UPDATE abc SET x=1 WHERE s=1 AND p='a'"}),
      "ValidationException: Provided list of item keys contains duplicates");
}

TEST_F(PartiqlTest, ABatchFindsDuplicatesByTheKeysOfATableThatWasMadeAnewElsewhere) {
  DynamoDbAdapter other(clock_, scheduler_, chance_, store_, nullptr, {});
  const HttpRequest batch =
      request_for("BatchExecuteStatement",
                  "{'Statements':[" + statement("INSERT INTO abc VALUE {'p':'a','s':1}") + "," +
                      statement("INSERT INTO abc VALUE {'p':'a','s':2}") + "]}");
  EXPECT_EQ(send_to(other, batch).status, 200);

  ASSERT_EQ(send("DeleteTable", "{'TableName':'abc'}").status, 200);
  create_simple("abc");
  EXPECT_EQ(send_to(other, batch).status, 400);
  EXPECT_EQ(run("SELECT * FROM abc"), "{'Items':[]}");

  ASSERT_EQ(send("DeleteTable", "{'TableName':'abc'}").status, 200);
  create_sorted("abc", "N");
  EXPECT_EQ(send_to(other, batch).status, 200);
}

TEST_F(PartiqlTest, TransactionsTakeStatementsThatAllReadOrAllWrite) {
  insert(1);
  const auto transact = [&](const std::vector<std::string>& statements) {
    std::string all;
    for (const std::string& one : statements) all += (all.empty() ? "" : ",") + statement(one);
    return ask("ExecuteTransaction", "{'TransactStatements':[" + all + "]}");
  };
  const std::string failed = "ValidationException: Validation failed in TransactStatements[0]: ";
  EXPECT_EQ(transact({"INSERT INTO abc VALUE {'p':'a','s':2}",
                      "EXISTS(SELECT * FROM abc WHERE p='a' AND s=1 AND q IS MISSING)"}),
            "{'Responses':[]}");
  EXPECT_EQ(
      transact({"SELECT s FROM abc WHERE p='a' AND s=2", "SELECT * FROM abc WHERE s=9 AND p='a'"}),
      "{'Responses':[{'Item':{'s':{'N':'2'}}},{}]}");
  EXPECT_EQ(
      transact({"INSERT INTO abc VALUE {'p':'a','s':2}"}),
      "TransactionCanceledException: Transaction cancelled, please refer cancellation reasons "
      "for specific reasons [DuplicateItem]");
  EXPECT_EQ(
      transact({"EXISTS(SELECT * FROM abc WHERE p='a' AND s=9 AND q IS MISSING)"}),
      "TransactionCanceledException: Transaction cancelled, please refer cancellation reasons "
      "for specific reasons [ConditionalCheckFailed]");
  EXPECT_EQ(transact({"SELECT * FROM abc WHERE p='a'"}),
            failed +
                "Select statements within ExecuteTransaction must specify the primary key in "
                "the where clause.");
  EXPECT_EQ(transact({"DELETE FROM abc WHERE p='a' AND s=1 RETURNING ALL OLD *"}),
            failed + "RETURNING clause is not supported in ExecuteTransaction.");
  EXPECT_EQ(
      transact({"SELECT * FROM abc WHERE p='a' AND s=1", "DELETE FROM abc WHERE p='a' AND s=2"}),
      "ValidationException: ExecuteTransaction API does not support both read and write "
      "operations in the same request.");
}

}  // namespace
}  // namespace keelson::api::dynamodb
