"""Clients of SQS in both of its protocols, with one face: ask(action, member=value, ...) returns the members of the
answer, or raises Refused with the code that both protocols have.

Json and Query are written here, after the service's model, and know all 23 actions; Boto and Aws speak whatever the
installed boto3 and AWS CLI do (Debian's the query protocol, newer ones JSON) and raise Unknown for an action that these
lack. The MD5s of what is sent and received are checked for all of them.
"""

import base64
import hashlib
import json
import os
import re
import struct
import tempfile
import time
import urllib.parse
import xml.etree.ElementTree

from tests.support import http_client
from tests.support.clients import ACCESS_KEY, REGION, SECRET_KEY, signature_of
from tests.support.commands import run
from tests.support.processes import find_program

# What lists and maps are called in a form: the name of an element and, for maps, of its parts.
LISTS = {"AttributeNames": "AttributeName", "MessageAttributeNames": "MessageAttributeName", "TagKeys": "TagKey",
         "MessageSystemAttributeNames": "MessageSystemAttributeName", "AWSAccountIds": "AWSAccountId",
         "Actions": "ActionName"}
MAPS = {"Attributes": ("Attribute", "Name", "Value"), "Tags": ("Tag", "Key", "Value"), "tags": ("Tag", "Key", "Value"),
        "MessageAttributes": ("MessageAttribute", "Name", "Value"),
        "MessageSystemAttributes": ("MessageSystemAttribute", "Name", "Value")}
# Elements of an XML answer that are parts of a list or a map, and of which.
ELEMENTS = {"QueueUrl": "QueueUrls", "Message": "Messages", "BatchResultErrorEntry": "Failed",
            "SendMessageBatchResultEntry": "Successful", "DeleteMessageBatchResultEntry": "Successful",
            "ChangeMessageVisibilityBatchResultEntry": "Successful", "ListMessageMoveTasksResultEntry": "Results"}
ONE_URL = ("CreateQueue", "GetQueueUrl")  # Their answers have no list of them.


class Refused(Exception):
    """The service said no."""

    def __init__(self, code, status, message):
        super().__init__(f"{code} ({status}): {message}")
        self.code, self.status = code, status


class Unknown(Exception):
    """The client has no such action."""


def attributes_md5(attributes):
    """Of MessageAttributes: by name, each with the length and octets of name, type and value."""
    digest = hashlib.md5()
    for name, attribute in sorted(attributes.items()):
        binary = attribute["DataType"].startswith("Binary")
        value = attribute["BinaryValue"] if binary else attribute["StringValue"].encode()
        for part in (name.encode(), attribute["DataType"].encode()):
            digest.update(struct.pack(">I", len(part)) + part)
        digest.update((b"\2" if binary else b"\1") + struct.pack(">I", len(value)) + value)
    return digest.hexdigest()


def check_md5s(sent, told):
    """Of an entry that was sent, or a message that came, and what the service says of it."""
    body = told.get("MD5OfMessageBody", told.get("MD5OfBody"))
    text = sent.get("MessageBody", sent.get("Body"))
    if body != hashlib.md5(text.encode()).hexdigest():
        raise AssertionError(f"the MD5 of the body {text!r} is said to be {body}")
    attributes = sent.get("MessageAttributes")
    if attributes and told.get("MD5OfMessageAttributes") != attributes_md5(attributes):
        raise AssertionError(f"the MD5 of {attributes} is said to be {told.get('MD5OfMessageAttributes')}")


def words_of(action, between):
    """CreateQueue as "create_queue" or "create-queue"."""
    return re.sub("(?<!^)([A-Z])", between + r"\1", action).lower()


class Client:
    """`address` is host:port of a listener. Signs if it has a secret."""

    name = None
    at_once = 12  # So many cells of it run at a time.
    next_request_s = 1  # An answer and the request after it are never further apart than this.
    octets = b"\0\xff"  # What it can send as the value of an attribute.

    def __init__(self, address, secret=SECRET_KEY):
        self.address, self.secret = address, secret

    def ask(self, action, **request):
        answer = self.exchange(action, request)
        if action == "SendMessage":
            check_md5s(request, answer)
        for message in answer.get("Messages", ()):
            check_md5s(message, message)
        entries = {entry["Id"]: entry for entry in request.get("Entries", ()) if "Id" in entry}
        for told in answer.get("Successful", ()) if action == "SendMessageBatch" else ():
            check_md5s(entries[told["Id"]], told)
        return answer

    def exchange(self, action, request):
        raise NotImplementedError

    def post(self, body, headers, path="/"):
        """Status, headers and body of the answer."""
        if self.secret:
            headers = {"Host": self.address, "X-Amz-Date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), **headers}
            headers["Authorization"] = signature_of(path, body, headers, self.secret)
        answer = http_client.request(self.address, "POST", path, body, headers, timeout=40)
        if answer.status is None:
            raise ConnectionError(answer.error)
        return answer.status, answer.headers, answer.body


def with_octets(value, convert):
    """The same JSON value, with each BinaryValue converted."""
    if isinstance(value, dict):
        return {name: convert(part) if name == "BinaryValue" else with_octets(part, convert)
                for name, part in value.items()}
    return [with_octets(part, convert) for part in value] if isinstance(value, list) else value


class Json(Client):
    name = "json"

    def exchange(self, action, request):
        body = json.dumps(with_octets(request, lambda octets: base64.b64encode(octets).decode())).encode()
        status, headers, answer = self.post(body, {"Content-Type": "application/x-amz-json-1.0",
                                                   "X-Amz-Target": "AmazonSQS." + action})
        members = json.loads(answer) if answer else {}
        if status == 200:
            if b"null" in answer or b":[]" in answer:
                raise AssertionError(f"what is empty should be left out: {answer}")
            if "queueUrls" in members:
                members["QueueUrls"] = members.pop("queueUrls")
            return with_octets(members, base64.b64decode)
        code, fault = (headers.get("x-amzn-query-error") or ";").split(";")
        if not members["__type"].startswith("com.amazonaws.sqs#") or fault not in ("Sender", "Receiver"):
            raise AssertionError(f"an error without its type or code: {members}, {headers}")
        raise Refused(code, status, members["__type"].split("#")[1] + ": " + str(members.get("message")))


def form_of(request, prefix=""):
    """Pairs of names and values, as the query protocol flattens a request."""
    for name, value in request.items():
        if value == []:
            yield prefix + name, ""  # As SDKs say it.
        elif name in LISTS:
            for number, part in enumerate(value, 1):
                yield f"{prefix}{LISTS[name]}.{number}", part
        elif name in MAPS:
            element, key_name, value_name = MAPS[name]
            for number, (key, part) in enumerate(value.items(), 1):
                yield f"{prefix}{element}.{number}.{key_name}", key
                if isinstance(part, dict):
                    yield from form_of(part, f"{prefix}{element}.{number}.{value_name}.")
                else:
                    yield f"{prefix}{element}.{number}.{value_name}", part
        else:
            yield prefix + name, base64.b64encode(value).decode() if isinstance(value, bytes) else value


def pair_of(element):
    """(name, value) of <Attribute>, <Tag> or <MessageAttribute>."""
    key, value = element
    members = {part.tag: base64.b64decode(part.text) if part.tag == "BinaryValue" else part.text or ""
               for part in value}
    return key.text, members or value.text or ""


def members_of(element, has_one_url=False):
    found = {}
    maps = {element_name: name for name, (element_name, _, _) in MAPS.items() if name != "tags"}
    for child in element:
        tag = re.sub("{.*}", "", child.tag)
        if tag in maps and len(child):
            key, value = pair_of(child)
            found.setdefault(maps[tag], {})[key] = value
        elif tag in ELEMENTS and not (tag == "QueueUrl" and has_one_url):
            found.setdefault(ELEMENTS[tag], []).append(members_of(child) if len(child) else child.text)
        else:
            found[tag] = child.text or ""
    return found


class Query(Client):
    name = "query"

    def exchange(self, action, request):
        entries = request.get("Entries") or ()
        members = {name: value for name, value in request.items() if name != "Entries" or not value}
        form = [("Action", action), ("Version", "2012-11-05"), *form_of(members)]
        for number, entry in enumerate(entries, 1):
            form += form_of(entry, f"{action}RequestEntry.{number}.")
        status, _, answer = self.post(urllib.parse.urlencode(form).encode(),
                                      {"Content-Type": "application/x-www-form-urlencoded"})
        text = re.sub(b' xmlns="[^"]*"', b"", answer)
        root = xml.etree.ElementTree.fromstring(text)
        if status == 200:
            result = root.find(action + "Result")
            return {} if result is None else members_of(result, action in ONE_URL)
        error = root.find("Error")
        if error is None or error.findtext("Type") not in ("Sender", "Receiver"):
            raise AssertionError(f"no error of the query protocol: {answer}")
        raise Refused(error.findtext("Code"), status, error.findtext("Message"))


class Boto(Client):
    """boto3 checks the MD5s by itself, too."""

    name = "boto3"

    def __init__(self, address, secret=SECRET_KEY):
        super().__init__(address, secret)
        import boto3  # pylint: disable=import-outside-toplevel
        from botocore.config import Config  # pylint: disable=import-outside-toplevel
        self.client = boto3.client(
            "sqs", endpoint_url="http://" + address, region_name=REGION,
            aws_access_key_id=ACCESS_KEY, aws_secret_access_key=secret,
            config=Config(parameter_validation=False, read_timeout=40, retries={"max_attempts": 1}))
        self.protocol = self.client.meta.service_model.metadata["protocol"]

    def exchange(self, action, request):
        if action not in self.client.meta.service_model.operation_names:
            raise Unknown(action)
        from botocore.exceptions import ClientError  # pylint: disable=import-outside-toplevel
        try:
            answer = getattr(self.client, words_of(action, "_"))(**request)
        except ClientError as error:
            told = error.response
            raise Refused(told["Error"]["Code"], told["ResponseMetadata"]["HTTPStatusCode"],
                          told["Error"].get("Message")) from error
        answer.pop("ResponseMetadata")
        if "queueUrls" in answer:
            answer["QueueUrls"] = answer.pop("queueUrls")
        return answer


class Aws(Client):
    """The AWS CLI, a process a request."""

    name = "aws"
    at_once = 4
    next_request_s = 18
    octets = b"\0\xc3\xbf"  # Version 1 reads no octets from a file but those of text.

    def exchange(self, action, request):
        with tempfile.TemporaryDirectory() as folder:
            # Whether a request is complete is for the service to say, and both versions are to read octets alike.
            config = os.path.join(folder, "config")
            with open(config, "w", encoding="utf-8") as file:
                file.write("[default]\nparameter_validation = false\ncli_binary_format = raw-in-base64-out\n")
            # More than the kernel takes as an argument may be in a file.
            members = os.path.join(folder, "request.json")
            with open(members, "w", encoding="utf-8") as file:
                json.dump(with_octets(request, bytes.decode), file)
            environment = {**os.environ, "AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_CONFIG_FILE": config,
                           "AWS_SECRET_ACCESS_KEY": self.secret, "AWS_DEFAULT_REGION": REGION,
                           "AWS_MAX_ATTEMPTS": "1", "AWS_PAGER": ""}
            command = [find_program("aws"), "--endpoint-url", "http://" + self.address, "--output", "json", "sqs",
                       words_of(action, "-"), "--no-paginate", "--cli-input-json", "file://" + members]
            done = run(*command, env=environment, expect=None)
        if "invalid choice" in done.stderr.lower():
            raise Unknown(action)
        refusal = re.search(r"An error occurred \(([^)]*)\)[^:]*: (.*)", done.stderr)
        if refusal:
            raise Refused(refusal[1], None, refusal[2])
        if done.returncode:
            raise AssertionError(done.stderr)
        answer = json.loads(done.stdout or "{}")
        if "queueUrls" in answer:
            answer["QueueUrls"] = answer.pop("queueUrls")
        return with_octets(answer, base64.b64decode)


CLIENTS = {client.name: client for client in (Json, Query, Boto, Aws)}
