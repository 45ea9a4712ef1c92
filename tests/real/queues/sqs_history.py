"""This module records the requests to a queue and their answers for keelson-check (docs/testing/checker.md)."""

import json
import random
import threading
import time

from tests.real.queues.sqs_client import Json, Refused

HIDDEN_S = 7  # The log's time may leap by three seconds with a new leader: what is hidden for less cannot be judged.


class Recorder:
    def __init__(self, path):
        self.lock = threading.Lock()
        self.file = open(path, "w", encoding="utf-8")  # pylint: disable=consider-using-with

    def write(self, **line):
        with self.lock:
            json.dump({**line, "time": round(time.monotonic() * 1000)}, self.file)
            self.file.write("\n")

    def close(self):
        self.file.close()


class Worker:
    """One process of the history: it asks a node, and the next one when that did not answer."""

    def __init__(self, name, cluster, queue, recorder):
        self.name, self.queue, self.recorder = name, queue, recorder
        self.clients = [Json(node.addresses["sqs"]) for node in cluster.nodes]
        self.unknown = 0

    def perform(self, op, action, request, answered=lambda answer: {}, **fields):
        """The members of the answer; None if there was none."""
        self.recorder.write(event="invoke", process=self.name, op=op, **fields)
        try:
            answer = self.clients[0].ask(action, QueueUrl=self.queue, **request)
            self.recorder.write(event="ok", process=self.name, **answered(answer))
            return answer
        except Refused as refusal:
            if refusal.status < 500:
                self.recorder.write(event="fail", process=self.name)
                return None
        except ConnectionError:
            pass
        self.recorder.write(event="unknown", process=self.name)
        self.unknown += 1
        self.clients.append(self.clients.pop(0))
        time.sleep(0.1)
        return None

    def send(self, value):
        return self.perform("send", "SendMessage", {"MessageBody": value}, lambda told: {"id": told["MessageId"]},
                            value=value)

    def receive(self, most=10, wait=1):
        def told(answer):
            return {"messages": [{
                "value": each["Body"], "receipt": each["ReceiptHandle"], "id": each["MessageId"],
                "count": int(each["Attributes"]["ApproximateReceiveCount"])} for each in answer.get("Messages", ())]}
        request = {"MaxNumberOfMessages": most, "WaitTimeSeconds": wait, "VisibilityTimeout": HIDDEN_S,
                   "AttributeNames": ["ApproximateReceiveCount"]}
        answer = self.perform("receive", "ReceiveMessage", request, told, hidden_ms=HIDDEN_S * 1000)
        return (answer or {}).get("Messages", [])

    def delete(self, message):
        receipt = message["ReceiptHandle"]
        self.perform("delete", "DeleteMessage", {"ReceiptHandle": receipt}, receipt=receipt)

    def find_empty(self):
        """Records it only when it is so."""
        self.recorder.write(event="invoke", process=self.name, op="find_empty")
        found = self.clients[0].ask("GetQueueAttributes", QueueUrl=self.queue, AttributeNames=["All"])["Attributes"]
        is_empty = all(found["ApproximateNumberOfMessages" + state] == "0" for state in ("", "NotVisible", "Delayed"))
        self.recorder.write(event="ok" if is_empty else "fail", process=self.name)
        return is_empty


def produce(worker, is_over):
    number = 0
    while not is_over.is_set():
        number += 1
        worker.send(f"{worker.name} {number}")
        time.sleep(0.005)


def consume(worker, is_over, seed):
    """Deletes most of what it receives, at once or late, and forgets some."""
    chance = random.Random(seed)
    held = []
    while not is_over.is_set():
        held += worker.receive(most=chance.randint(1, 10))
        while held and chance.random() < 0.9:
            message = held.pop(chance.randrange(len(held)))
            if chance.random() < 0.95:
                worker.delete(message)


def drain(worker):
    for message in worker.receive():
        worker.delete(message)
    return worker.find_empty()
