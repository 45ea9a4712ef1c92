"""What docs/node/load-balancers.md promises for one request, given the faults around it."""

from typing import NamedTuple

WAIT_MAX_S = 8.0  # A request takes at most this much longer than its client makes it.
TRANSFER_WAIT_MAX_S = 11.5  # At a node without its peers, a transfer has its timeout and a second to clean up.
SHORT_S = 2.2  # A cut or a freeze of up to two seconds fails no request. A witness may add two of its rounds.
RECOVERY_S = 6.0  # After a fault, a node may need this long to dial its peers and to count for a majority again.

DRAINED = "drained"
DEAD = "killed or without power"
UNREACHABLE = "cut from the balancer"
FROZEN = "frozen"
ALONE = "cut from its peers"
HUNG = "waiting for its disk"


class Fault(NamedTuple):
    node: str
    kind: str
    begin: float
    end: float


class Request(NamedTuple):
    kind: str
    begin: float
    end: float
    own_s: float  # The client's pauses, or the time of a long poll.
    error: str


class Balancer(NamedTuple):
    """The limits that the manual admits."""
    shares_connections: bool = False  # Even a client's first request may go into a connection to a dead node.
    holds_long_requests: bool = False  # It cannot end transfers and actions at a silent node.


def faults_around(request: Request, faults: list[Fault]) -> list[Fault]:
    return [fault for fault in faults if fault.begin <= request.end and request.begin <= fault.end + RECOVERY_S]


def has_majority(near: list[Fault]) -> bool:
    return len({fault.node for fault in near}) < 2


def may_have_reached(request: Request, fault: Fault, balancer: Balancer) -> bool:
    """A node that accepts connections gets requests until it misses the quick probe. Any other gets none."""
    if fault.kind == HUNG:  # It passes the probe for an election timeout after its next write.
        return request.begin <= fault.begin + 3
    accepts = fault.kind in (FROZEN, ALONE) or balancer.shares_connections
    return request.begin <= fault.begin + (1.5 if accepts else 0.4)


def breach(request: Request, faults: list[Fault], balancer: Balancer) -> str:
    """Returns the promise that the request breaks, if any."""
    near = faults_around(request, faults)
    if not has_majority(near):
        return ""
    unplanned = [fault for fault in near if fault.kind != DRAINED]
    span = max(each.end for each in unplanned) - min(each.begin for each in unplanned) if unplanned else 0
    met = [fault.kind for fault in unplanned
           if (span > SHORT_S or fault.kind == DEAD) and may_have_reached(request, fault, balancer)]
    is_held = balancer.holds_long_requests and request.kind not in ("read", "write") and set(met) - {ALONE}
    is_patient = request.kind in ("upload", "download") and ALONE in met
    wait_max_s = TRANSFER_WAIT_MAX_S if is_patient else WAIT_MAX_S
    if request.end - request.begin - request.own_s > wait_max_s and not is_held:
        return f"no {request.kind} waits more than {wait_max_s:g} s"
    # A poll gets 503 if its time ends during an election.
    if not request.error or (request.kind == "poll" and request.error == "status 503" and unplanned):
        return ""
    if request.kind == "read":
        return "no short read fails"
    return "" if met else f"no {request.kind} fails unless its node does"
