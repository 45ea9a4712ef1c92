"""A seeded story of DynamoDB requests, in the types of the wire, and what of an answer can be compared.

Nothing here knows what the right answers are. Keys, attributes and values are few, so that requests meet; every type
turns up where another is wanted, so that rules about types are tried, too.
"""

import json
from dataclasses import dataclass

TABLES = {"flat": ("p",), "ranged": ("p", "s")}
ATTRIBUTES = ["a", "b", "c", "d"]
OPERATORS = ["=", "<>", "<", "<=", ">", ">="]
SORT_KEYS = 6


@dataclass
class Request:
    operation: str
    arguments: dict

    def __str__(self):
        return f"{self.operation} {json.dumps(self.arguments, default=repr, ensure_ascii=False)}"


def make_tables():
    """The requests that the story begins with."""
    def key(name, kind):
        return {"AttributeName": name, "KeyType": kind}

    def types(**names):
        return [{"AttributeName": name, "AttributeType": kind} for name, kind in names.items()]
    everything = {"ProjectionType": "ALL"}
    yield Request("create_table", {"TableName": "flat", "BillingMode": "PAY_PER_REQUEST",
                                   "KeySchema": [key("p", "HASH")], "AttributeDefinitions": types(p="S")})
    yield Request("create_table", {
        "TableName": "ranged", "BillingMode": "PAY_PER_REQUEST", "KeySchema": [key("p", "HASH"), key("s", "RANGE")],
        "AttributeDefinitions": types(p="S", s="N", g="S", t="S"),
        "GlobalSecondaryIndexes": [{"IndexName": "by_g", "KeySchema": [key("g", "HASH")], "Projection": everything}],
        "LocalSecondaryIndexes": [{"IndexName": "by_t", "KeySchema": [key("p", "HASH"), key("t", "RANGE")],
                                   "Projection": everything}]})


class Expression:
    """Draws the texts of one request, and collects the values they need."""

    def __init__(self, random):
        self.random = random
        self.values = {}

    def likely(self, percent):
        return self.random.randrange(100) < percent

    def members(self, **texts):
        return {**texts, **({"ExpressionAttributeValues": self.values} if self.values else {})}

    def scalar(self):
        kind = self.random.choice("NNNNSSSB")
        if kind == "N":
            return {"N": self.random.choice(["0", "1", "2", "3", "-1", "2.5", "10", "1e3", "0.1"])}
        text = self.random.choice(["a", "b", "ab", "abc", "ä"])  # dynalite takes no empty ones.
        return {"S": text} if kind == "S" else {"B": text.encode()}

    def value(self, depth=0):
        if depth > 1 or self.likely(55):
            return self.scalar()
        count = self.random.randrange(3)
        kind = self.random.choice(["L", "L", "M", "SS", "NS", "BOOL", "NULL"])
        if kind == "L":
            return {"L": [self.value(depth + 1) for _ in range(count)]}
        if kind == "M":
            return {"M": {name: self.value(depth + 1) for name in ATTRIBUTES[:count]}}
        if kind in ("SS", "NS"):
            return {kind: self.random.sample(["1", "2", "3", "4"], 1 + count)}
        return {kind: True}  # dynalite takes false for no BOOL.

    def name(self, value):
        placeholder = f":v{len(self.values)}"
        self.values[placeholder] = value
        return placeholder

    def path(self):
        path = self.random.choice(ATTRIBUTES)
        while self.likely(20):
            path += self.random.choice(["[0]", "[1]", "." + self.random.choice(ATTRIBUTES)])
        return path

    def comparison(self):
        """With a value on one side: dynalite takes two paths that lead nowhere for equal. It also compares what has no
        order, which DynamoDB refuses; what a condition lets through, the story could not go on with."""
        operator = self.random.choice(OPERATORS)
        value = self.name(self.value() if operator in ("=", "<>") else self.scalar())
        path = self.path()
        sides = [f"size({path})" if self.likely(15) else path, value]
        if self.likely(20):
            sides.reverse()
        return f" {operator} ".join(sides)

    def test(self):
        path = self.path()
        kind = self.random.randrange(10)
        if kind < 4:
            return self.comparison()
        if kind == 4:
            return f"{path} BETWEEN {self.name(self.scalar())} AND {self.name(self.scalar())}"
        if kind == 5:
            # Of values alone: dynalite ends at a path that leads nowhere there.
            return f"{path} IN ({self.name(self.value())}, {self.name(self.value())})"
        if kind == 6:
            return f"{self.random.choice(['attribute_exists', 'attribute_not_exists'])}({path})"
        if kind == 7:
            types = ["S", "N", "B", "SS", "NS", "BOOL", "NULL", "L", "M"]
            return f"attribute_type({path}, {self.name({'S': self.random.choice(types)})})"
        if kind == 8:
            return f"begins_with({path}, {self.name(self.scalar())})"
        return f"contains({path}, {self.name(self.value())})"

    def condition(self, depth=0):
        if depth > 1 or self.likely(60):
            return self.test()
        if self.likely(25):
            return f"NOT {self.test()}"
        left, right = self.condition(depth + 1), self.condition(depth + 1)
        text = f"{left} {self.random.choice(['AND', 'OR'])} {right}"
        return f"NOT ({text})" if self.likely(20) else text

    def sum(self):
        kind = self.random.randrange(10)
        if kind < 4:
            return self.name(self.value())
        if kind == 4:
            return self.path()
        if kind == 5:
            return f"if_not_exists({self.path()}, {self.name(self.value())})"
        if kind == 6:
            return f"list_append({self.path()}, {self.name({'L': [self.value(1)]})})"
        if kind == 7:
            return f"if_not_exists({self.path()}, {self.name({'N': '0'})}) + {self.name({'N': '1'})}"
        return f"{self.path()} {self.random.choice('+-')} {self.name(self.scalar())}"

    def update(self):
        """Of one clause or several, each about paths of its own more often than not."""
        clauses = []
        for clause in self.random.sample(["SET", "SET", "REMOVE", "ADD", "DELETE"], 1 + self.likely(25)):
            if clause == "SET":
                parts = [f"{self.path()} = {self.sum()}" for _ in range(1 + self.likely(30))]
            elif clause == "REMOVE":
                parts = [self.path() for _ in range(1 + self.likely(30))]
            else:
                parts = [f"{self.path()} {self.name(self.value())}"]
            clauses.append(f"{clause} {', '.join(parts)}")
        return " ".join(clauses)


class Story:
    def __init__(self, random):
        self.random = random
        chapters = {self.put: 30, self.get: 10, self.update: 40, self.delete: 8, self.query: 20, self.scan: 8,
                    self.write_batch: 4, self.get_batch: 4}
        self.chapters, self.weights = list(chapters), list(chapters.values())

    def next(self):
        return self.random.choices(self.chapters, self.weights)[0]()

    def likely(self, percent):
        return self.random.randrange(100) < percent

    def some_table(self):
        return self.random.choice(list(TABLES))

    def key(self, table):
        key = {"p": {"S": self.random.choice(["x", "y"])}}
        if "s" in TABLES[table]:
            key["s"] = {"N": str(self.random.randrange(SORT_KEYS))}
        return key

    def item(self, table, draws):
        item = {name: draws.value() for name in ATTRIBUTES if self.likely(60)}
        for name in "gt":
            if self.likely(40):
                item[name] = {"S": self.random.choice(["1", "2", "3"])}
        return {**item, **self.key(table)}

    def conditional(self, draws, **more):
        return draws.members(**more, **({"ConditionExpression": draws.condition()} if self.likely(40) else {}))

    def put(self):
        table, draws = self.some_table(), Expression(self.random)
        item = self.item(table, Expression(self.random))
        return Request("put_item", {
            "TableName": table, "Item": item, "ReturnValues": self.random.choice(["NONE", "ALL_OLD"]),
            "ReturnConsumedCapacity": "TOTAL", **self.conditional(draws)})

    def get(self):
        table = self.some_table()
        projection = {"ProjectionExpression": ", ".join(self.random.sample([*ATTRIBUTES, "b[0]", "c.a", "p"], 2))}
        return Request("get_item", {
            "TableName": table, "Key": self.key(table), "ConsistentRead": True, "ReturnConsumedCapacity": "TOTAL",
            **(projection if self.likely(40) else {})})

    def update(self):
        table, draws = self.some_table(), Expression(self.random)
        values = ["NONE", "ALL_OLD", "UPDATED_OLD", "ALL_NEW", "UPDATED_NEW"]
        update = draws.update()
        return Request("update_item", {
            "TableName": table, "Key": self.key(table), "ReturnValues": self.random.choice(values),
            **self.conditional(draws, UpdateExpression=update)})

    def delete(self):
        table, draws = self.some_table(), Expression(self.random)
        return Request("delete_item", {"TableName": table, "Key": self.key(table), "ReturnValues": "ALL_OLD",
                                       **self.conditional(draws)})

    def query(self):
        draws = Expression(self.random)
        index = self.random.choice([None, None, "by_t", "by_g"])
        partition = draws.name({"S": self.random.choice(["1", "2"] if index == "by_g" else ["x", "y"])})
        condition = f"{'g' if index == 'by_g' else 'p'} = {partition}"
        request = {"TableName": "ranged", "ScanIndexForward": self.likely(50), "ReturnConsumedCapacity": "TOTAL"}
        if index:
            request["IndexName"] = index
        elif self.likely(60):
            numbers = [draws.name({"N": str(self.random.randrange(SORT_KEYS))}) for _ in range(2)]
            if self.likely(30):
                condition += f" AND s BETWEEN {numbers[0]} AND {numbers[1]}"
            else:
                del draws.values[numbers[1]]
                condition += f" AND s {self.random.choice(['=', '<', '<=', '>', '>='])} {numbers[0]}"
        if not index and self.likely(50):
            request["Limit"] = self.random.randrange(1, SORT_KEYS)
        if self.likely(30):
            request["FilterExpression"] = draws.condition()
        if self.likely(15):
            request["Select"] = "COUNT"
        return Request("query", {**request, **draws.members(KeyConditionExpression=condition)})

    def scan(self):
        draws = Expression(self.random)
        filters = {"FilterExpression": draws.condition()} if self.likely(60) else {}
        return Request("scan", {"TableName": self.some_table(), **draws.members(**filters)})

    def write_batch(self):
        table, requests = self.some_table(), []
        for _ in range(self.random.randrange(1, 5)):
            if self.likely(40):
                requests.append({"DeleteRequest": {"Key": self.key(table)}})
            else:
                requests.append({"PutRequest": {"Item": self.item(table, Expression(self.random))}})
        return Request("batch_write_item", {"RequestItems": {table: requests}})

    def get_batch(self):
        table = self.some_table()
        keys = [self.key(table) for _ in range(self.random.randrange(1, 5))]
        return Request("batch_get_item", {"RequestItems": {table: {"Keys": keys, "ConsistentRead": True}}})


# --- what of an answer can be compared ---


def ordered(value):
    """A value of the wire, with its sets in order."""
    if isinstance(value, dict):
        return {name: sorted(part) if name in ("SS", "NS", "BS") and isinstance(part, list) else ordered(part)
                for name, part in value.items()}
    return [ordered(part) for part in value] if isinstance(value, list) else value


def normal(request, answer):
    found = {name: ordered(value) for name, value in answer.items() if name != "ResponseMetadata"}
    if not found.get("Attributes", True):
        del found["Attributes"]  # None and no attributes are the same to every client.
    # Whoever scans, reads in batches, or finds equal keys in an index is promised no order.
    if "Items" in found and (request.operation == "scan" or "IndexName" in request.arguments):
        found["Items"].sort(key=repr_of)
    for items in found.get("Responses", {}).values():
        items.sort(key=repr_of)
    return found


def repr_of(item):
    return repr(sorted(item.items()))
