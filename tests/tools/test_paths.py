"""A path that a program cannot use ends it with a message that names the path, never with a crash or in silence."""

import pytest

from tests.support.commands import run

COMMANDS = [
    "keelson-sim run canary --seeds 20 --out {directory}",
    "keelson-sim run canary --trace {output}",
    "keelson-sim replay canary --seed 1 --trace {output}",
    "keelson-sim replay {input}",
    "keelson-sim show canary --seed 1 --out {output}",
    "keelson-sim show canary --seed 1 --cause {input}",
    "keelson-sim shrink canary --seed 1 --out {output}",
    "keelson-sim shrink canary --seed 1 --program {input}",
    "keelson-sim cause canary --seed 1 --program {input}",
    "keelson-sim gate --seeds 1 --out {directory}",
    "keelson-sim gate --seeds 1 --regressions {directory}",
    "keelson-sim gate --seeds 1 --junit {output}",
    "keelson-sim gate --seeds 1 --shares {output}",
    "keelson-sim merge {input}",
    "keelsonctl --token-file {input} status",
    "keelson serve --config {input}",
]
BAD_PATHS = {
    "directory": ["a-file", "a-file/below", "a-loop"],
    "output": ["a-folder", "a-file/below", "no-folder/below", "a-loop"],
    "input": ["a-folder", "a-file/below", "no-file", "a-loop"],
}


@pytest.mark.parametrize("command", COMMANDS)
def test_a_bad_path_is_a_usage_error(programs, tmp_path, command):
    (tmp_path / "a-file").write_text("precious")
    (tmp_path / "a-folder").mkdir()
    (tmp_path / "a-loop").symlink_to("a-loop")
    kind = command.partition("{")[2].partition("}")[0]
    for path in BAD_PATHS[kind]:
        name, *arguments = command.format(**{kind: path}).split()
        assert f"'{path}'" in run(programs / name, *arguments, expect=2, cwd=tmp_path).stderr
    assert (tmp_path / "a-file").read_text() == "precious"
