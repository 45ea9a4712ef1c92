"""One planted bug for each guard of the model: the guard is dropped. Each has a run that then breaks a claim."""


def votes(n, t, q):
    return "".join(f"store_term n={k} t={t}; vote n={k} m={n};" for k in q.split(","))


def elect(n, t, q, c="1,2,3"):
    return votes(n, t, q) + f"win n={n} q={q} c={c};"


def echo(n, r):
    return f"hear n={n} t=1 r={r}; echo n={n} t=1 r={r}; count n={n} t=1 r={r};"


def answer(q="1,2"):
    return f"confirm n=1 t=1 p=1 q={q}; answer n=1 t=1 p=1;"


# In most runs, replica 1 leads term 1 and does not learn that replica 3 has won term 2.
FIRST = elect(1, 1, "1,2")
LEASED = FIRST + "send_round n=1 t=1 r=1;" + echo(2, 1)
SECOND = elect(3, 2, "2,3")
REPLACED = LEASED + "wait n=2 t=1;" + SECOND
ASK = "probe p=1; send_round n=1 t=1 r=2;"
READ = "read_under_lease n=1 t=1 q=1,2;"
RIVAL = votes(3, 1, "3") + "win n=3 q=2,3 c=1,2,3;"
CLOSE = "close_by_votes n=1 t=1 q=1,2 c=1,2,3;"

RUNS = {
    "store_term.term_grows": REPLACED + "store_term n=2 t=1;" + ASK + echo(2, 2) + answer(),
    "restart.keeps_term": REPLACED + "restart n=2 t=1 m=3;" + ASK + echo(2, 2) + answer(),
    "restart.keeps_vote": FIRST + "restart n=2 t=1; vote n=2 m=3;" + RIVAL,
    "vote.votes_once": FIRST + "vote n=2 m=3;" + RIVAL,
    "tell_vote.vote_is_stored": FIRST + "tell_vote n=2 t=1 m=3;" + RIVAL,
    "win.has_votes": FIRST + RIVAL,
    "win.has_quorum": FIRST + elect(3, 1, "3"),
    # A restarted leader resumes its term, and takes an old echo for one of its new first round.
    "win.is_candidate": (REPLACED + "restart n=1 t=1 m=1; win n=1 q=1,2 c=1,2,3; probe p=1; send_round n=1 t=1 r=1;"
                         + answer()),
    "win.assumed_meets_rival": FIRST + elect(3, 1, "3,4", c="2,3,4"),
    "win.assumed_meets_predecessor": FIRST + elect(3, 2, "3,4", c="2,3,4") + ASK + echo(2, 2) + answer(),
    "win.assumed_meets_successor": elect(3, 2, "3,4", c="2,3,4") + FIRST + ASK + echo(2, 2) + answer(),
    # Node 2 returns with an empty disk, and gets its vote back in a single change.
    "change_members.assumed_meets_successor": (
        REPLACED + "add_replica n=4 m=2; wipe n=2; change_members t=1 c=1,3,4;" + ASK + echo(4, 2) + answer("1,4")),
    "send_round.leads": ("send_round n=3 t=1 r=2;" + echo(2, 2) + FIRST + "wait n=2 t=1;" + SECOND + ASK + answer()),
    "send_round.round_grows": REPLACED + "send_round n=1 t=1 r=0;" + ASK + answer(),
    "probe.is_new": FIRST + ASK + echo(2, 2) + "wait n=2 t=1; probe p=0;" + SECOND + "probe p=1;" + answer(),
    "hear.term_is_current": REPLACED + ASK + echo(2, 2) + answer(),
    # A follower keeps its round from one term to the next.
    "hear.round_was_sent": FIRST + echo(2, 2) + "wait n=2 t=1;" + SECOND + ASK + answer(),
    "echo.round_was_heard": REPLACED + ASK + "echo n=2 t=1 r=2; count n=2 t=1 r=2;" + answer(),
    # A repeated reply counts for the newest round.
    "count.round_was_echoed": REPLACED + ASK + "count n=2 t=1 r=2;" + answer(),
    "confirm.leads": elect(1, 1, "1", c="1") + elect(3, 2, "1,3", c="1,3") + "probe p=1;" + answer("1"),
    # The only voter caches its verdict.
    "confirm.has_arrived": (elect(1, 1, "1", c="1") + "confirm n=1 t=1 p=1 q=1;" + elect(3, 2, "1,3", c="1,3")
                            + "probe p=1; answer n=1 t=1 p=1;"),
    # A learner's echo counts.
    "confirm.has_quorum": REPLACED + ASK + echo(4, 2) + answer("1,4"),
    # The probe joins a round that is under way.
    "confirm.rounds_follow_probe": REPLACED + "probe p=1;" + answer(),
    # A follower passes the leader's answer on.
    "answer.has_won": FIRST + ASK + echo(2, 2) + "confirm n=1 t=1 p=1 q=1,2; answer n=2 t=1 p=1;",
    "answer.is_confirmed": REPLACED + "probe p=1; answer n=1 t=1 p=1;",

    "vote.honours_leases": LEASED + SECOND + READ,
    "vote.has_disk": "wipe n=1;" + LEASED + CLOSE + SECOND + READ,
    "read_under_lease.keeps_lease": LEASED + "release n=1 t=1;" + CLOSE + SECOND + READ,
    "close_by_votes.has_released": LEASED + CLOSE + SECOND + READ,
    # The loser of an election restarts, and takes itself for the last leader.
    "close_by_votes.has_quorum": (LEASED + votes(3, 1, "3") + "restart n=3 t=1 m=3; close_by_votes n=3 t=1 q=3 c=1,2,3;"
                                  + SECOND + READ),
    "close_by_votes.has_votes": LEASED + "release n=3 t=1; close_by_votes n=3 t=1 q=2,3 c=1,2,3;" + SECOND + READ,
    "close_by_votes.assumed_has_no_rival": (
        LEASED + votes(3, 1, "3,4") + "release n=3 t=1; close_by_votes n=3 t=1 q=3,4 c=2,3,4;" + SECOND + READ),
    # A firewall refuses a follower, which takes its leader for dead.
    "suspect.leader_has_no_lease": LEASED + "suspect n=2 t=1;" + SECOND + READ,
    "close_by_all.has_released": LEASED + "release n=2 t=1; release n=3 t=1; close_by_all t=1 c=1,2,3;" + SECOND + READ,
    "force_election.leases_are_closed": LEASED + "force_election t=2;" + SECOND + READ,
}


def lines_of(run):
    return [line.strip() for line in run.split(";") if line.strip()]
