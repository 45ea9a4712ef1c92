"""[leader] finds stale and overlapping leaders, blames no clean change of leader, and needs one to say "held"."""

import pytest

from tests.scenarios.programs.scenario_runs import simulator  # noqa: F401

# The server leads from second $from to second $to of its life.
SERVER = r"""use Socket; use Time::HiRes "time"; $SIG{PIPE} = "IGNORE"; ($from, $to, $header, $body, $delay) = @ARGV;
  $start = time; socket(L, PF_INET, SOCK_STREAM, 0); bind(L, sockaddr_in(80, INADDR_ANY)); listen(L, 5);
  while (accept(C, L)) { sysread(C, $_, 999); $age = time - $start; $status = $from <= $age && $age < $to ? 200 : 503;
    select undef, undef, undef, $delay;
    syswrite(C, "HTTP/1.1 $status X\r\n$header\r\nConnection: close\r\n\r\n$body"); close C }"""
STORM = '[storm]\nlength = "6s"\nfaults = []\nscript = ["at 1s: pause n2 for 10ms"]\n'


def servers(first, second, header="A: b", body="", terms=(1, 2), delay=0):
    return STORM + "".join(
        f"[[machine]]\nname = 'n{number}'\nprogram = '/usr/bin/perl'\narguments = ['-e', '''{SERVER}''', '{reign[0]}', "
        f"'{reign[1]}', '{header.replace('#', str(term))}', '{body.replace('#', str(term))}', '{delay}']\n"
        for number, reign, term in zip((1, 2), (first, second), terms))


def leader(keys):
    return f'[leader]\nget = "/"\n{keys}\n'


@pytest.mark.parametrize("keys", ["only_one = true", 'term = "X-Term"', 'only_one = true\nevery = "2s"'])
@pytest.mark.parametrize("delay", [0, 0.2])
def test_a_clean_change_holds(sim, keys, delay):
    report = sim.passes(servers((0, 3), (3.01, 99), "X-Term: #", delay=delay) + leader(keys), "--twice")
    assert report["evidence"]["promises"]["one leader"] == 1


@pytest.mark.parametrize("every", ["10ms", "1s", "3s", "1m"])
def test_two_leaders_are_found_at_any_pace(sim, every):
    both = servers((0, 99), (0, 99)).replace("[[machine]]", "[[machine]]\nready = 80")
    assert "both led" in sim.failure(both + leader(f'only_one = true\nevery = "{every}"'))["message"]
    clients = '[[client]]\ncount = 2\nname = "c{{number}}"\nget = "http://n{{number}}/"\nonly_one = "a"\n'
    assert sim.failure(f'{both}{clients}every = "{every}"\n')["oracle"] == "only one"


@pytest.mark.parametrize("name, header, body", [
    ("x-term", "X-Term: #", ""),
    ("term", "A: b", '{"last_log_term": "9", "term2": 9, "Term": "#"}'),
    ("epoch", "A: b", "epoch=0x#"),
])
def test_a_lower_term_is_stale(sim, name, header, body):
    failure = sim.failure(servers((4, 99), (0, 3), header, body) + leader(f'term = "{name}"'))
    assert failure["oracle"] == "one leader" and "n1 had been stale for at least" in failure["message"]


def test_two_leaders_of_one_term_overlap(sim):
    assert "both led" in sim.failure(servers((0, 99), (2, 99), "T: #", terms=(5, 5)) + leader('term = "T"'))["message"]


@pytest.mark.parametrize("keys", ["", 'term = "T"'])
def test_an_overlap_is_measured_against_the_allowance(sim, keys):
    text = servers((0, 3.6), (2, 99), "T: #") + leader(keys)
    assert "for at least 1." in sim.failure(text + 'overlap = "1s"\n')["message"]
    assert any("overlapped for 1.000s to 2.000s" in each for each in sim.passes(text + 'overlap = "2s"\n')["warnings"])


def test_a_command_carries_the_promise_too(sim):
    text = servers((0, 0), (0, 0)) + '[leader]\ncommand = "uname -n | sed s/n/term=/"\nterm = "term"\n'
    assert "n1 had been stale" in sim.failure(text)["message"]


@pytest.mark.parametrize("text, hint", [
    (servers((0, 99), (0, 0)) + leader("only_one = true"), "no probe saw the leader change"),
    (servers((0, 99), (0, 99), delay=1.2) + leader("only_one = true"), "only replies within 250 ms count"),
    (servers((0, 3), (3.1, 99)) + leader('term = "epoch"'), "no number after 'epoch'"),
], ids=["no change", "slow", "no term"])
def test_the_promise_is_unchecked_without_evidence(sim, text, hint):
    output = " ".join(sim.run(text).output.split())
    assert "'one leader' is unchecked" in output and hint in output


@pytest.mark.parametrize("keys, error", [
    ('printed = "a"\nonly_one = true', "means nothing with 'printed'"),
    ('get = "/"\nterm = ""', "must not be empty"),
    ('get = "/"\nonly_one = false\noverlap = "1s"', "must be true with"),
    ('get = "/"\nonly_one = true\non = "n1"', "needs two machines"),
])
def test_a_wrong_promise_is_refused(sim, keys, error):
    done = sim.run(f"{servers((0, 0), (0, 0))}[leader]\n{keys}\n")
    assert done.returncode == 2 and error in done.stderr
