"""The jobs that remain after a response, such as creating Events, in a real server process."""

import json
from pathlib import Path

import pytest

from hooks.server.threads import MAX_BACKGROUND_JOBS
from tests.support.servers.plain import Server, serving
from tests.support.servers.times import Gate, wait_until

pytestmark = pytest.mark.long


def leave_jobs(server: Server, *jobs: dict[str, str]) -> None:
    assert server.post(json.dumps({"afterwards": jobs}).encode()).status_code == 200


def note(file: Path, text: str) -> dict[str, str]:
    file.touch()
    return {"file": str(file), "append": text}


def test_jobs_delay_no_response_and_run_in_their_order(tmp_path: Path) -> None:
    gate, done = Gate(tmp_path / "gate"), tmp_path / "done"
    with serving(tmp_path) as server:
        leave_jobs(server, {"gate": str(gate.path)}, note(done, "a"), note(done, "b"))
        gate.wait_for(1)
        assert server.post().status_code == 200
        assert done.read_text() == ""
        gate.open()
        wait_until("the jobs have run", lambda: done.read_text() == "ab")


@pytest.mark.parametrize("error", ["ValueError", "SystemExit"])
def test_a_job_that_fails_is_logged_and_the_next_one_runs(tmp_path: Path, error: str) -> None:
    done = tmp_path / "done"
    with serving(tmp_path) as server:
        leave_jobs(server, {"raise": error}, note(done, "a"))
        wait_until("the next job has run", lambda: done.read_text() == "a")
    (line,) = (line for line in server.lines() if line["level"] == "error")
    assert f"{error}: on purpose" in str(line)


def test_a_job_beyond_the_limit_is_dropped_with_a_warning(tmp_path: Path) -> None:
    gate, done = Gate(tmp_path / "gate"), tmp_path / "done"
    empty: list[dict[str, str]] = [{}] * (MAX_BACKGROUND_JOBS - 2)
    with serving(tmp_path) as server:
        leave_jobs(server, {"gate": str(gate.path)}, *empty, note(done, "a"), note(done, "b"))
        assert server.log.read_text().count("Dropped a background job") == 1
        gate.open()
        wait_until("the queue is empty", lambda: done.read_text() == "a")
        leave_jobs(server, note(done, "c"))
        wait_until("the queue accepts jobs again", lambda: done.read_text() == "ac")


def test_queued_jobs_still_run_at_shutdown(tmp_path: Path) -> None:
    gate, done = Gate(tmp_path / "gate"), tmp_path / "done"
    with serving(tmp_path) as server:
        leave_jobs(server, {"gate": str(gate.path)}, note(done, "a"))
        server.process.terminate()
        wait_until("the server has stopped listening", server.refuses)
        gate.open()
        assert server.process.wait(30) == 0
    assert done.read_text() == "a"
