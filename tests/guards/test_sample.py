"""The blind measure draws fairly, and spends its time on the seeds that a guard can change most."""

import pytest

from tests.guards import blind_measure, gate_seeds, sample


def core_with(folder, name, body):
    path = folder / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"void f() {{\n  {body}\n}}\n")
    return folder


@pytest.mark.parametrize("name, body, is_drawn", [
    ("s3/objects/locks.cc", "if (is_held) return denied();", True),
    ("s3/objects/locks.cc", "if (mode.empty()) return malformed(text);", False),
    ("s3/wire/xml.cc", "if (a) return;", False),
    ("s3/wire/conditions.cc", "if (a) return;", True),
    ("storage/wal.cc", "if (a) return malformed(batch);", True),
    ("storage/wal.cc", "  TRY(file.sync(deadline));", True),
    ("aws_faults/call.cc", "if (a) return;", False),
])
def test_only_syntax_and_code_outside_the_node_are_left_out(tmp_path, name, body, is_drawn):
    assert bool(sample.draw(core_with(tmp_path, name, body), 1, 1)) == is_drawn


def test_the_seed_decides_the_sample(tmp_path):
    core = core_with(tmp_path, "kv/a.cc", " ".join(f"if (a{n}) return;" for n in range(50)))
    assert sample.draw(core, 5, 1) == sample.draw(core, 5, 1) != sample.draw(core, 5, 2)
    assert [len(guards) for guards in sample.draw(core, 5, 1).values()] == [5]


def test_scenarios_take_turns_with_their_best_seeds_until_the_time_is_spent():
    seeds = [gate_seeds.Seed(name, str(hits), 1, [hits * factor])
             for name, factor in (("a", 100), ("b", 1)) for hits in (1, 2, 3)]
    assert [each[:2] for each in gate_seeds.most_promising(seeds, 0, 3)] == [("a", "3"), ("b", "3"), ("a", "2")]
    assert sorted(gate_seeds.most_promising(seeds, 0, 100)) == seeds


def test_a_kill_by_a_unit_test_is_no_kill_of_the_gate():
    verdicts = {"kv/a.cc f: a": "killed by storm 1: check",
                "sync/kv/a.cc f: b": f"{blind_measure.IDLE}; {blind_measure.BY_TEST}: kv_test Rows: Stay"}
    assert blind_measure.summary(verdicts, True).splitlines()[1].split() == ["kv", "1", "0", "1", "1"]
