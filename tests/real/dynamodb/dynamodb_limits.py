"""What DynamoDB refuses, as a table; dynamodb_matrix.py asks for each row, in the types of the wire.

There are the tables "items" (key p, a string), and "ranged" (keys p, a string, and s, a number) with the global index
"by_g" (key g, a string) and the local index "by_t" (keys p and t, a string).
"""

V = "ValidationException"
KEY = {"p": {"S": "k"}}
RANGED_KEY = {"p": {"S": "k"}, "s": {"N": "1"}}


def item(**attributes):
    return {"TableName": "items", "Item": {**KEY, **attributes}}


def ranged(**attributes):
    return {"TableName": "ranged", "Item": {**RANGED_KEY, **attributes}}


def number(text):
    return item(n={"N": text})


def nested(levels):
    value = {"S": "x"}
    for _ in range(levels):
        value = {"L": [value]}
    return item(deep=value)


def table(name="new", keys=(("p", "HASH"),), types=(("p", "S"),), **more):
    return {"TableName": name, "BillingMode": "PAY_PER_REQUEST",
            "KeySchema": [{"AttributeName": key, "KeyType": kind} for key, kind in keys],
            "AttributeDefinitions": [{"AttributeName": key, "AttributeType": kind} for key, kind in types], **more}


def index(name, key="p", **more):
    return {"IndexName": name, "KeySchema": [{"AttributeName": key, "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"}, **more}


def local_index(name, key="s"):
    return {"IndexName": name, "Projection": {"ProjectionType": "ALL"}, "KeySchema": [
        {"AttributeName": "p", "KeyType": "HASH"}, {"AttributeName": key, "KeyType": "RANGE"}]}


def put(key, name="items", **more):
    return {"Put": {"TableName": name, "Item": {"p": {"S": str(key)}, **more}}}


def transaction(*actions, **more):
    return {"TransactItems": list(actions), **more}


def get_keys(count):
    return {"RequestItems": {"items": {"Keys": [{"p": {"S": str(i)}} for i in range(count)]}}}


def write_keys(count, **attributes):
    return {"RequestItems": {"items": [
        {"PutRequest": {"Item": {"p": {"S": str(i)}, **attributes}}} for i in range(count)]}}


GET = {"TableName": "items", "Key": KEY}
QUERY = {"TableName": "ranged", "KeyConditionExpression": "p = :p", "ExpressionAttributeValues": {":p": {"S": "k"}}}
SCAN = {"TableName": "ranged"}
TWO_KEYS = {"keys": (("p", "HASH"), ("s", "RANGE")), "types": (("p", "S"), ("s", "N"))}

# A name, an operation, its request, and the code of the refusal, or None where it must be done.
REQUESTS = [
    # --- tables ---
    ("a table's name has 3 characters", "create_table", table("ab"), V),
    ("a table's name has 255 characters", "create_table", table("a" * 256), V),
    ("a table's name has letters, digits, . _ -", "create_table", table("a b c"), V),
    ("a table is there already", "create_table", table("items"), "ResourceInUseException"),
    ("the key has a type", "create_table", table(types=()), V),
    ("no other attribute has a type", "create_table", table(types=(("p", "S"), ("x", "S"))), V),
    ("a key is S, N or B", "create_table", table(types=(("p", "BOOL"),)), V),
    ("the first key is HASH", "create_table", table(keys=(("p", "RANGE"),)), V),
    ("the second key is RANGE", "create_table",
     table(keys=(("p", "HASH"), ("s", "HASH")), types=(("p", "S"), ("s", "S"))), V),
    ("two keys differ", "create_table", table(keys=(("p", "HASH"), ("p", "RANGE"))), V),
    ("provisioned tables say how much", "create_table", {**table(), "BillingMode": "PROVISIONED"}, V),
    ("tables on demand do not", "create_table", table(
        ProvisionedThroughput={"ReadCapacityUnits": 1, "WriteCapacityUnits": 1}), V),
    ("20 global indexes", "create_table", table(GlobalSecondaryIndexes=[index(f"by_{i}") for i in range(21)]), V),
    ("5 local indexes", "create_table", table(
        **TWO_KEYS, LocalSecondaryIndexes=[local_index(f"by_{i}") for i in range(6)]), V),
    ("no local index without a sort key", "create_table", table(LocalSecondaryIndexes=[local_index("by_s")]), V),
    ("indexes differ in name", "create_table", table(GlobalSecondaryIndexes=[index("one"), index("one")]), V),
    ("an index's name has 3 characters", "create_table", table(GlobalSecondaryIndexes=[index("i")]), V),
    ("an index's key has a type", "create_table", table(GlobalSecondaryIndexes=[index("by_x", "x")]), V),
    ("an index has a projection", "create_table", table(
        GlobalSecondaryIndexes=[{**index("by_p"), "Projection": {}}]), V),
    ("INCLUDE names attributes", "create_table", table(
        GlobalSecondaryIndexes=[{**index("by_p"), "Projection": {"ProjectionType": "INCLUDE"}}]), V),
    ("ALL names none", "create_table", table(GlobalSecondaryIndexes=[
        {**index("by_p"), "Projection": {"ProjectionType": "ALL", "NonKeyAttributes": ["x"]}}]), V),
    ("a stream needs a view type", "create_table", table(StreamSpecification={"StreamEnabled": True}), V),
    ("a table that is not there is not described", "describe_table", {"TableName": "nothing"},
     "ResourceNotFoundException"),
    ("a table that is not there is not deleted", "delete_table", {"TableName": "nothing"},
     "ResourceNotFoundException"),
    ("an update changes something", "update_table", {"TableName": "items"}, V),
    ("an index that is not there is not dropped", "update_table",
     {"TableName": "items", "GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "nothing"}}]},
     "ResourceNotFoundException"),
    ("lists have 100 tables", "list_tables", {"Limit": 101}, V),
    ("lists have a table", "list_tables", {"Limit": 0}, V),
    # --- values ---
    ("38 digits", "put_item", number("1." + "2" * 37), None),
    ("39 digits", "put_item", number("1." + "2" * 38), V),
    ("the largest number", "put_item", number("9.9999999999999999999999999999999999999E+125"), None),
    ("a larger number", "put_item", number("1E+126"), V),
    ("the smallest number", "put_item", number("1E-130"), None),
    ("a smaller number", "put_item", number("1E-131"), V),
    ("a number is one", "put_item", number("one"), V),
    ("an empty number", "put_item", number(""), V),
    ("not a number", "put_item", number("NaN"), V),
    ("an empty string", "put_item", item(x={"S": ""}), None),
    ("an empty binary", "put_item", item(x={"B": b""}), None),
    ("an empty list, an empty map", "put_item", item(x={"L": []}, y={"M": {}}), None),
    ("an empty set", "put_item", item(x={"SS": []}), V),
    ("an empty string in a set", "put_item", item(x={"SS": ["", "a"]}), None),
    ("a string twice in a set", "put_item", item(x={"SS": ["a", "a"]}), V),
    ("a number twice in a set", "put_item", item(x={"NS": ["1", "1.0"]}), V),
    ("a binary twice in a set", "put_item", item(x={"BS": [b"a", b"a"]}), V),
    ("NULL is true", "put_item", item(x={"NULL": False}), V),
    ("a value without a type", "put_item", item(x={}), V),
    ("a value with two types", "put_item", item(x={"S": "a", "N": "1"}), V),
    ("32 levels", "put_item", nested(31), None),
    ("more than 32 levels", "put_item", nested(32), V),
    ("400 KB", "put_item", item(x={"S": "x" * (400 * 1024 - 3)}), None),
    ("more than 400 KB", "put_item", item(x={"S": "x" * (400 * 1024 - 2)}), V),
    ("more than 400 KB, by an update", "update_item", {
        **GET, "UpdateExpression": "SET y = :y", "ExpressionAttributeValues": {":y": {"S": "x" * (400 * 1024)}}}, V),
    # --- keys ---
    ("an item without its key", "put_item", {"TableName": "items", "Item": {"x": {"S": "a"}}}, V),
    ("an item without its sort key", "put_item", {"TableName": "ranged", "Item": KEY}, V),
    ("a key of another type", "put_item", {"TableName": "items", "Item": {"p": {"N": "1"}}}, V),
    ("an empty key", "put_item", {"TableName": "items", "Item": {"p": {"S": ""}}}, V),
    ("a partition key of 2,048 bytes", "put_item", {"TableName": "items", "Item": {"p": {"S": "k" * 2048}}}, None),
    ("a longer partition key", "put_item", {"TableName": "items", "Item": {"p": {"S": "k" * 2049}}}, V),
    ("an index key of another type", "put_item", ranged(g={"N": "1"}), V),
    ("an empty index key", "put_item", ranged(g={"S": ""}), V),
    ("an index key of another type, by an update", "update_item", {
        "TableName": "ranged", "Key": RANGED_KEY, "UpdateExpression": "SET t = :t",
        "ExpressionAttributeValues": {":t": {"N": "1"}}}, V),
    ("a key with less", "get_item", {"TableName": "ranged", "Key": KEY}, V),
    ("a key with more", "get_item", {"TableName": "items", "Key": RANGED_KEY}, V),
    ("a key of another type is not got", "get_item", {"TableName": "items", "Key": {"p": {"N": "1"}}}, V),
    ("an empty key is not got", "get_item", {"TableName": "items", "Key": {"p": {"S": ""}}}, V),
    # --- single items ---
    ("a table that is not there has no items", "get_item", {**GET, "TableName": "nothing"},
     "ResourceNotFoundException"),
    ("PutItem returns no new values", "put_item", {**item(), "ReturnValues": "ALL_NEW"}, V),
    ("DeleteItem returns no new values", "delete_item", {**GET, "ReturnValues": "UPDATED_NEW"}, V),
    ("ReturnValues is one of five", "update_item", {**GET, "ReturnValues": "SOME"}, V),
    ("ReturnConsumedCapacity is one of three", "get_item", {**GET, "ReturnConsumedCapacity": "SOME"}, V),
    ("expressions are not mixed with what was before them", "put_item", {
        **item(), "ConditionExpression": "attribute_exists(p)", "Expected": {"x": {"Exists": False}}}, V),
    ("nor in a projection", "get_item", {**GET, "ProjectionExpression": "x", "AttributesToGet": ["x"]}, V),
    ("values without an expression", "put_item", {**item(), "ExpressionAttributeValues": {":x": {"S": "a"}}}, V),
    ("names without an expression", "get_item", {**GET, "ExpressionAttributeNames": {"#x": "x"}}, V),
    ("no names at all", "get_item", {**GET, "ProjectionExpression": "x", "ExpressionAttributeNames": {}}, V),
    ("a condition that does not hold", "put_item", {**item(), "ConditionExpression": "attribute_exists(nothing)"},
     "ConditionalCheckFailedException"),
    # --- batches ---
    ("100 keys are got", "batch_get_item", get_keys(100), None),
    ("101 keys are not", "batch_get_item", get_keys(101), V),
    ("no keys are not", "batch_get_item", {"RequestItems": {}}, V),
    ("a key is got once", "batch_get_item", {"RequestItems": {"items": {"Keys": [KEY, KEY]}}}, V),
    ("25 items are written", "batch_write_item", write_keys(25), None),
    ("26 items are not", "batch_write_item", write_keys(26), V),
    ("an item is written once", "batch_write_item", {"RequestItems": {"items": [
        {"PutRequest": {"Item": KEY}}, {"DeleteRequest": {"Key": KEY}}]}}, V),
    ("each has one request", "batch_write_item", {"RequestItems": {"items": [{}]}}, V),
    ("a batch is about tables that are there", "batch_write_item", {"RequestItems": {
        "items": [{"PutRequest": {"Item": KEY}}], "nothing": [{"PutRequest": {"Item": KEY}}]}},
     "ResourceNotFoundException"),
    # --- transactions ---
    ("100 actions", "transact_write_items", transaction(*[put(i) for i in range(100)]), None),
    ("101 actions", "transact_write_items", transaction(*[put(i) for i in range(101)]), V),
    ("no action", "transact_write_items", transaction(), V),
    ("an item twice", "transact_write_items", transaction(put(1), put(1)), V),
    ("two actions in one", "transact_write_items", transaction({**put(1), "Delete": GET}), V),
    ("more than 4 MB", "transact_write_items", transaction(*[put(i, x={"S": "x" * 390_000}) for i in range(11)]), V),
    ("a token of 37 characters", "transact_write_items", transaction(put(1), ClientRequestToken="t" * 37), V),
    ("an empty key", "transact_write_items", transaction(put("")), V),
    ("a key of another type cancels", "transact_write_items", transaction(
        {"Put": {"TableName": "items", "Item": {"p": {"N": "1"}}}}), "TransactionCanceledException"),
    ("a check has a condition", "transact_write_items", transaction({"ConditionCheck": GET}), V),
    ("an item twice is not read", "transact_get_items", transaction({"Get": GET}, {"Get": GET}), V),
    ("101 items are not read", "transact_get_items", transaction(
        *[{"Get": {"TableName": "items", "Key": {"p": {"S": str(i)}}}} for i in range(101)]), V),
    # --- reading many ---
    ("a query has a condition", "query", {"TableName": "ranged"}, V),
    ("a query's filter has no key", "query", {
        **QUERY, "FilterExpression": "s = :s", "ExpressionAttributeValues": {":p": {"S": "k"}, ":s": {"N": "1"}}}, V),
    ("a query in an index that is not there", "query", {**QUERY, "IndexName": "nothing"}, V),
    ("a limit is at least 1", "query", {**QUERY, "Limit": 0}, V),
    ("a global index is not read consistently", "scan", {**SCAN, "IndexName": "by_g", "ConsistentRead": True}, V),
    ("a local index is", "scan", {**SCAN, "IndexName": "by_t", "ConsistentRead": True}, None),
    ("a start without its key", "query", {**QUERY, "ExclusiveStartKey": KEY}, V),
    ("a start outside the condition", "query", {
        **QUERY, "ExclusiveStartKey": {"p": {"S": "other"}, "s": {"N": "1"}}}, V),
    ("a count has no projection", "query", {**QUERY, "Select": "COUNT", "ProjectionExpression": "x"}, V),
    ("SPECIFIC_ATTRIBUTES are named", "query", {**QUERY, "Select": "SPECIFIC_ATTRIBUTES"}, V),
    ("ALL_PROJECTED_ATTRIBUTES is for indexes", "query", {**QUERY, "Select": "ALL_PROJECTED_ATTRIBUTES"}, V),
    ("a segment is below their number", "scan", {**SCAN, "Segment": 2, "TotalSegments": 2}, V),
    ("a segment without their number", "scan", {**SCAN, "Segment": 0}, V),
    ("a number of segments without one", "scan", {**SCAN, "TotalSegments": 2}, V),
    ("a million segments", "scan", {**SCAN, "Segment": 0, "TotalSegments": 1_000_001}, V),
    # --- settings ---
    ("time to live is not on", "update_time_to_live", {
        "TableName": "items", "TimeToLiveSpecification": {"AttributeName": "x", "Enabled": False}}, V),
    ("recovery is refused", "update_continuous_backups", {
        "TableName": "items", "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}, V),
    ("backups are refused", "create_backup", {"TableName": "items", "BackupName": "backup"},
     "UnknownOperationException"),
    # --- PartiQL ---
    ("a statement is one", "execute_statement", {"Statement": "SELECT"}, V),
    ("a table that is not there is not selected from", "execute_statement", {"Statement": "SELECT * FROM nothing"},
     "ResourceNotFoundException"),
    ("parameters are as many as ?", "execute_statement", {"Statement": "SELECT * FROM items WHERE p = ?"}, V),
    ("an update has the whole key", "execute_statement", {"Statement": "UPDATE items SET x = 1 WHERE x = 2"}, V),
    ("26 statements", "batch_execute_statement", {
        "Statements": [{"Statement": "SELECT * FROM items WHERE p = 'k'"}] * 26}, V),
]
