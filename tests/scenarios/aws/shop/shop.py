"""A shop on LocalStack. It has three planted bugs, and is otherwise correct under all that AWS may do."""

import uuid

import boto3
from botocore.exceptions import BotoCoreError
from urllib3.exceptions import HTTPError

s3, dynamodb, sqs = (boto3.client(name, endpoint_url="http://localhost:4566", region_name="eu-west-1",
                                  aws_access_key_id="test", aws_secret_access_key="test")
                     for name in ("s3", "dynamodb", "sqs"))


class Shop:
    def __init__(self, name):
        self.name = name

    def key(self, row):
        return {"shop": {"S": self.name}, "id": {"S": row}}

    def row(self, row):
        return dynamodb.get_item(TableName="rows", Key=self.key(row), ConsistentRead=True).get("Item")

    def set_price(self, product, price, version=1):
        try:
            dynamodb.put_item(TableName="rows", ConditionExpression="attribute_not_exists(id) OR version < :version",
                              Item={**self.key(product), "price": {"N": str(price)}, "version": {"N": str(version)}},
                              ExpressionAttributeValues={":version": {"N": str(version)}})
        except dynamodb.exceptions.ConditionalCheckFailedException:
            pass

    def price(self, product):
        row = self.row(product)
        return row and int(row["price"]["N"])

    def puts(self, products):
        return {"rows": [{"PutRequest": {"Item": self.key(each)}} for each in products]}

    def add_products(self, products):
        left = self.puts(products)
        while left:
            left = dynamodb.batch_write_item(RequestItems=left)["UnprocessedItems"]

    def import_catalogue(self, products):
        dynamodb.batch_write_item(RequestItems=self.puts(products))  # Planted: it drops UnprocessedItems.

    def products(self):
        pages = dynamodb.get_paginator("query").paginate(
            TableName="rows", ConsistentRead=True, KeyConditionExpression="shop = :shop",
            ExpressionAttributeValues={":shop": {"S": self.name}})
        return [item["id"]["S"] for page in pages for item in page["Items"]]

    def claim(self, row, owner):
        try:
            dynamodb.put_item(TableName="rows", Item={**self.key(row), "owner": {"S": owner}},
                              ConditionExpression="attribute_not_exists(id)")
        except dynamodb.exceptions.ConditionalCheckFailedException:
            return False
        return True

    def reserve(self, product):
        token = uuid.uuid4().hex
        return self.claim(product, token) or self.row(product)["owner"]["S"] == token

    def check_out(self, cart):
        return self.claim(cart, uuid.uuid4().hex)  # Planted: a retry can meet its own write.

    def save_photo(self, name, data=b"photo"):
        s3.put_object(Bucket="photos", Key=f"{self.name}/{name}", Body=data)

    def photo(self, name):
        for _ in range(5):
            try:
                return s3.get_object(Bucket="photos", Key=f"{self.name}/{name}")["Body"].read()
            except s3.exceptions.NoSuchKey:
                return None
            except (BotoCoreError, HTTPError):
                continue
        raise TimeoutError(name)

    def photos(self):
        pages = s3.get_paginator("list_objects_v2").paginate(Bucket="photos", Prefix=f"{self.name}/")
        return [each["Key"].split("/", 1)[1] for page in pages for each in page.get("Contents", [])]

    def count_photos(self):
        return s3.list_objects_v2(Bucket="photos", Prefix=f"{self.name}/")["KeyCount"]  # Planted: one page.

    def ship(self, orders):
        """Passes the orders through a queue, and returns those that the worker got."""
        url = sqs.create_queue(QueueName=self.name)["QueueUrl"]
        for order in orders:
            sqs.send_message(QueueUrl=url, MessageBody=order)
        shipped = set()
        while len(shipped) < len(set(orders)):
            reply = sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10, WaitTimeSeconds=10)
            for message in reply.get("Messages", []):
                shipped.add(message["Body"])
                sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
        sqs.delete_queue(QueueUrl=url)
        return sorted(shipped)
