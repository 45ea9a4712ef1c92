"""Simulated nodes leave a test's own SQLite and OpenSSL alone, by the tests of neighbour_specimens.cc."""

import contextlib
import re
import sqlite3

import pytest

# With this, OpenSSL has no algorithms at all.
NO_PROVIDERS = "openssl_conf = all\n[all]\nproviders = providers\n[providers]\nnull = null\n[null]\nactivate = 1\n"


@pytest.mark.parametrize("name", ["KeepsItsSettings", "KeepsItsDefaultVfs"])
def test_nodes_change_no_setting_of_sqlite(storm, name):
    assert "[  PASSED  ] 1 test" in storm(f"OwnSqlite.{name}", 0)


def test_a_database_in_memory_works_and_its_randomness_follows_from_the_seed(storm):
    def draws():
        return set(re.findall(r"drew \w{96}", storm("OwnSqlite.InMemoryOutlivesTheNodes", 0, seeds=2)))
    first = draws()
    assert len(first) == 2 and draws() == first


def test_sqlite_in_a_client_gets_the_simulated_time(storm):
    assert "held in 1 seed" in storm("OwnSqlite.GetsTheClockOfItsClient", 0)


@pytest.mark.parametrize("name", ["OpensAFile", "ReadsTheClock"])
def test_the_tripwire_sees_sqlite_reach_the_real_world(storm, tmp_path, name):
    assert "was called while a simulated world" in storm(f"OwnSqlite.{name}", 1)
    assert not (tmp_path / "mine.db").exists()


@pytest.mark.parametrize("configuration, words", [("", "OpenSSL has"), (NO_PROVIDERS, "OpenSSL lacks")])
def test_a_fixture_gets_real_files_and_its_configuration_of_openssl(storm, tmp_path, configuration, words):
    (tmp_path / "openssl.cnf").write_text(configuration)
    output = storm("AfterNodes.UsesTheLibraries", 0, OPENSSL_CONF=str(tmp_path / "openssl.cnf"))
    assert set(re.findall(r"OpenSSL \w+", output)) == {words}, output
    with contextlib.closing(sqlite3.connect(tmp_path / "results.db")) as results:
        assert results.execute("SELECT count(*) FROM runs WHERE at > '2020'").fetchone()[0] > 0
