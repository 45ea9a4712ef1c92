"""Draws guards from all of `core` by a seed, so that nobody chooses the bugs by which the gate is measured."""

import hashlib
import re

from tests.guards.conditions import find_conditions, find_syncs

# No node runs the faults of the simulated AWS.
NOT_OF_THE_NODE = re.compile(r"^aws_faults/")
# Checks of a request's syntax are left out. They are told by their file, their function, or the error that they give.
SYNTAX_FILE = re.compile(
    r"/wire/(?!conditions|checksum|crc_combine|body|page)|_parser|_lexer|_validation|lifecycle_checks|unused_features"
    r"|(expression|partiql|policy)_reader|policy_check|operand_rules|placeholders|reserved_words|request_limits"
    r"|attribute_json|members\.cc|refusal\.cc|http/(date|json|xml)")
SERVICE_FILE = re.compile(r"^(access|aws|dynamodb|http|s3|sns|sqs)/")
SYNTAX_FUNCTION = re.compile(r"\S+ (parse|validate|is_valid)")
SYNTAX_ERROR = re.compile(r"\b(validation|invalid\w*|malformed|bad_\w+|broken_constraint|wrong\w*|not_supported"
                          r"|missing\w*)\(|Malformed|InvalidArgument")


def checks_syntax(condition, source):
    if SYNTAX_FILE.search(condition.name.split()[0]):
        return True
    statement = source[condition.end:source.find(";", condition.end)]
    return bool(SERVICE_FILE.match(condition.name)
                and (SYNTAX_FUNCTION.match(condition.name) or SYNTAX_ERROR.search(statement)))


def candidates(core):
    """Yields each guard that may be drawn, with its file."""
    for path in sorted(core.rglob("*.cc")):
        name, source = path.relative_to(core), path.read_text()
        if not NOT_OF_THE_NODE.match(str(name)):
            guards = [*find_conditions(name, source), *find_syncs(name, source)]
            yield from ((path, each) for each in guards if not checks_syntax(each, source))


def draw(core, count, seed):
    """Returns the guards by file. The order is by a hash of the name, so an edit elsewhere hardly changes a sample."""
    shuffled = sorted(candidates(core), key=lambda each: hashlib.sha256(f"{seed} {each[1].name}".encode()).digest())
    drawn = {}
    for path, guard in sorted(shuffled[:count]):
        drawn.setdefault(path, []).append(guard)
    return drawn
