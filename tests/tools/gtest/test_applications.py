"""Services, AWS's faults, routes, models and reports, by what application_specimens.cc and the tutorials print."""

import re

import pytest

from tests.support.campaign import sized

DEFAULT_SEEDS = 100
FEW = sized(6, DEFAULT_SEEDS)


def faults_in(report):
    return re.findall(r"\] nemesis: (\w+)", report)


@pytest.mark.parametrize("name", [
    "Service.KeepsOrders", "Service.KeepsItsDisk", "Model.IsARegister", "Job.WithSeeds"])
def test_correct_code_holds(storm, name):
    assert f"held in {FEW} seeds" in storm(name, 0, seeds=FEW)


@pytest.mark.parametrize("name", ["Service.StartsAgainWhenItReturns", "Items.KeepTheirTypes"])
def test_a_promise_of_the_client_holds(storm, name):
    assert "held in 1 seed" in storm(name, 0)


def test_a_service_that_acknowledges_before_it_writes_falls_to_a_kill(storm):
    report = storm("Service.KeepsOrders", 1, "early", seeds=DEFAULT_SEEDS, shrink="60")
    assert faults_in(report)[-1].removeprefix("aimed_") in ("kill", "crash"), report
    assert re.search(r"\] shopper\d: POST api\d:80/orders .* -> done", report), report


def test_a_service_loses_what_it_has_not_synced_only_with_its_power(storm):
    report = storm("Service.KeepsItsDisk", 1, "unsynced", seeds=DEFAULT_SEEDS, shrink="60")
    assert [fault.removeprefix("aimed_") for fault in faults_in(report)] == ["crash"], report


@pytest.mark.parametrize("variant", ["", "by hand"])
@pytest.mark.parametrize("line, signs", [
    ("kill api for 2s", {"restarted", "unanswered"}),
    ("crash api for 2s", {"restarted", "unanswered"}),
    ("pause api for 2s", {"unanswered"}),
    ("isolate api for 2s", {"unanswered"}),
    ("pause api for 10ms", set()),
])
def test_a_named_fault_strikes_a_server(storm, variant, line, signs):
    output = storm("Service.IsStruckByName", 0, variant, SCRIPT=f"at 500ms: {line}")
    assert set(re.findall(r"^sign: (\w+)", output, re.M)) == signs


@pytest.mark.parametrize("variant, words", [
    ("name", "'My API' cannot name a client or a service"),
    ("role", "'leader' cannot name a client or a service"),
    ("no machine", "at least one machine"),
    ("address", "'apo"),
    ("host", "'example.com', which is neither AWS nor a machine of the test"),
    ("route", "/admin/healthz/primary"),
    ("operation", "a client from 1 to 2"),
])
def test_a_wrong_use_is_named(storm, variant, words):
    assert words in storm("Service.IsMisused", 1, variant)


@pytest.mark.parametrize("bug, fault, words", [
    ("old read", "aws_old_read", "an old read"),
    ("one page", "aws_short_page", "a short page"),
    ("once", "aws_duplicate", "a duplicate"),
])
def test_trust_in_aws_fails_only_under_its_faults(storm, bug, fault, words):
    calm = "at 1s: pause n1 for 1ms"
    storm("Aws.IsTrusted", 0, bug, seeds=3, SCRIPT=calm)
    for wanted in fault, "aws_faults":
        assert words in storm("Aws.IsTrusted", 1, bug, seeds=DEFAULT_SEEDS, WITH=wanted, SCRIPT=calm)


def test_correct_code_holds_under_all_faults_of_aws(storm):
    assert "aws_unconfirmed" in storm("Aws.IsTrusted", 0, seeds=FEW, WITH="aws_faults")


@pytest.mark.parametrize("wanted, words", [
    ("aws_old_reed", "aws_old_read"),
    ("aws_faults;keys", "do not fit the part 'keys'"),
    ("aws_resources", "needs a fault of AWS beside it"),
])
def test_a_wrong_wish_for_faults_of_aws_is_named(storm, wanted, words):
    assert words in storm("Aws.IsTrusted", 1, WITH=wanted)


def test_the_claim_finds_a_route_that_answers_from_its_role(storm):
    report = storm("Route.AnswersFromItsRole", 1, seeds=10)
    assert "'probe claim'" in report and "answered 200 on its own leader probe /primary " in report


def test_a_probe_that_never_passes_is_vacuous(storm):
    assert re.search("vacuous.*/primary answered 200", storm("Route.AnswersFromItsRole", 1, "never", seeds=5))


def test_a_model_finds_an_old_read(storm):
    assert "does not fit the model" in storm("Model.IsARegister", 1, seeds=DEFAULT_SEEDS, WITH="aws_old_read")


def test_a_model_without_operations_is_vacuous(storm):
    assert "vacuous" in storm("Model.IsARegister", 1, "unrecorded", seeds=5)


def test_some_seed_leaves_out_a_kind_of_operations(storm):
    assert "(size) < (40)" in storm("Buffer.HoldsFortyEntries", 1, seeds=DEFAULT_SEEDS)


def test_the_script_of_a_report_repeats_its_failure(storm):
    report = storm("Job.WithSeeds", 1, "unfenced", seeds=DEFAULT_SEEDS, shrink="60")
    assert re.search(r"\] worker2? logs: attempt 1", report), report
    assert re.search(r"refused: .*\(1\d\d times\)", report), report
    script = ";".join(re.findall(r'"([^"]+)"', re.search(r"\.script = \{(.*)\}", report)[1]))
    # The script does not decide which worker takes the lease first, or when the other one asks for it.
    for variant, code in ("unfenced", 1), ("", 0):
        output = storm("Job.WithSeeds", code, variant, seeds=30, SCRIPT=script, KEELSON_SEED="500")
        assert ("a replaced worker has committed" in output) == (code == 1)
        assert ("attempt 1" in output) == (code == 1)


def test_an_answer_stands_after_its_cause(storm):
    lines = re.findall(r"^  \[.*", storm("Report.HasALongPoll", 1), re.M)
    assert [line.split()[2] for line in lines if "parcel" in line] == ["writer:", "reader:"], lines


def test_a_report_survives_an_answer_of_aws_to_a_dead_service(storm):
    assert "has failed: 'assertion'" in storm("Report.HasAPollOfADeadService", 1)
