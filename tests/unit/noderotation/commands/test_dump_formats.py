"""Dumps are read in every form in which kubectl and a shell leave them, and nothing is skipped silently."""

import bz2
import gzip
import io
import json
import lzma
import tarfile
import zipfile
from collections.abc import Callable
from pathlib import Path
from random import Random

import pytest
import yaml
from click.testing import CliRunner

from noderotation.commands.main import group
from noderotation.console import InputError
from noderotation.inputs import documents
from noderotation.inputs.documents import files_of, read_documents
from tests.support.forecast.dumps import Object, at, dump, listed, node, policy, pool

MESSAGES = (
    "Warning: v1 ComponentStatus is deprecated in v1.19+",
    "\x1b[33;1mWarning:\x1b[0m policy/v1beta1 is deprecated: use policy/v1",
    'E1225 21:20:00.123456   4711 memcache.go:287] "Unhandled Error" err="no {group}: list"',
    "I1225 21:20:00.123456       1 request.go:697] Waited for 1.1s due to client-side throttling",
    'Error from server (Forbidden): pods is forbidden: User "a" cannot list resource "pods"',
    'error: the server doesn\'t have a resource type "rotationpolicies"',
    "No resources found in default namespace.",
    (
        "kubectl : Warning: deprecated\nAt line:1 char:1\n+ kubectl get pods\n+ ~~~~~~~\n"
        "    + CategoryInfo          : NotSpecified\n    + FullyQualifiedErrorId : NativeCommandError"
    ),
)
TRICKY: tuple[object, ...] = (
    *("Warning: not a message", "a\nerror: b\n{\n", "==== START logs for x ====\n", "---", "ä€"),
    *('{"kind": "Pod"}', "yes", "", "{{ .x }}", 7, 1.5, None, True, [], {}, [{"kind": "a"}]),
)
POOL = json.dumps(pool(), indent=4)


def read(folder: Path, data: bytes | str) -> list[Object]:
    path = folder / "dump"
    path.write_bytes(data.encode() if isinstance(data, str) else data)
    return [each.value for each in read_documents(str(path))]


def problem(folder: Path, data: bytes | str) -> str:
    with pytest.raises(InputError) as refused:
        read(folder, data)
    assert refused.value.message.startswith(f"{folder / 'dump'}: ")
    return refused.value.message


def logs(content: str, pod: str = "shop/web") -> str:
    what = f"logs for container app of pod {pod} ====\n"
    return f"==== START {what}{content}==== END {what}"


def random_part(chance: Random, objects: list[Object], *, as_json: bool) -> str:
    """Return the objects in one of the forms that kubectl and jq write."""
    bare = [{"metadata": each["metadata"], "spec": each["spec"]} for each in objects]
    typed: Object = {"kind": "PodList", "apiVersion": "v1", "metadata": {}, "items": bare or None}
    forms: list[list[object]] = [[*objects], [listed(*objects)], [typed], [objects]]
    values = chance.choice(forms)
    if as_json:
        indent = chance.choice([None, 4])
        return "".join(json.dumps(value, indent=indent) + "\n" for value in values)
    start = "---\n" if values == [objects] or chance.random() < 0.3 else ""
    end = "---\n" if start else ""
    return "".join(start + yaml.safe_dump(value, allow_unicode=True) + end for value in values)


@pytest.mark.parametrize("seed", range(8))
def test_appended_dumps_give_every_object_in_order(seed: int, tmp_path: Path) -> None:
    chance = Random(seed)
    for _ in range(25):
        text, expected, as_json = "", list[Object](), chance.random() < 0.5
        for _ in range(chance.randrange(1, 6)):
            objects = [
                {
                    "apiVersion": "v1",
                    "kind": "Pod",
                    "metadata": {"name": f"p{chance.random()}"},
                    "spec": {"a": chance.choice(TRICKY)},
                }
                for _ in range(chance.randrange(3))
            ]
            text += random_part(chance, objects, as_json=as_json)
            expected += objects
        text = text.replace("\n", chance.choice(["\n", "\r\n"]))
        data = text.encode(chance.choice(["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-32"]))
        if chance.random() < 0.3:
            cut = chance.randrange(len(data) + 1)
            data = gzip.compress(data[:cut]) + gzip.compress(data[cut:])
        assert read(tmp_path, data) == expected, text


@pytest.mark.parametrize("seed", range(4))
def test_damaged_input_gives_objects_or_an_error_of_one_line(seed: int, tmp_path: Path) -> None:
    chance, errors = Random(seed), list[str]()
    for _ in range(100):
        whole = chance.choice([POOL, yaml.safe_dump(listed(pool()))]).encode() * 2
        data = bytearray(gzip.compress(whole, mtime=0) if chance.random() < 0.2 else whole)
        start = chance.randrange(len(data))
        junk = chance.choice(
            [b"", b"{", b"]", b'"', b"\n", b"\t", b"&a *a", b"<<: ", b"\xff", b"\0"]
        )
        data[start : start + chance.choice([0, 1, 9, 9999])] = junk
        try:
            read(tmp_path, bytes(data))
        except InputError as error:
            errors.append(error.message)
    assert errors
    assert [text for text in errors if "\n" in text or not text.startswith(str(tmp_path))] == []


@pytest.mark.parametrize("message", [*MESSAGES, logs("a: b\n")])
@pytest.mark.parametrize("text", [POOL, yaml.safe_dump(pool())], ids=["JSON", "YAML"])
def test_a_message_from_kubectl_is_named_as_the_cause(
    message: str, text: str, tmp_path: Path
) -> None:
    said = "is a message or a log from kubectl: "
    assert f"line 1 {said}" in problem(tmp_path, f"{message}\n{text}")
    assert f"line 2 {said}" in problem(tmp_path, text.replace("\n", f"\n{message}\n", 1))
    assert said in problem(tmp_path, f"{text}\n{message}\n")


WHOLE = "apiVersion: v1\nkind: A\nmetadata: {}\n"


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ('{\n"a": 1\n"b": 2}', "line 3, column 1: Expecting ',' delimiter"),
        ('{\n"a": 1,\n"a": 2}', "key 'a' appears twice"),
        ('{\n"a": [1,\n', "so it is cut off."),
        ('{\n"a": "b', "line 2, column 6: The input ends inside a JSON value"),
        ("a: 1\n b: 2\n", "line 2, column 3: mapping values are not allowed"),
        ("a: 1\nsome words\nb: 2\n", "line 2, column 1: could not find expected ':'"),
        ("a: \x07\n", "line 1, column 4: control characters are not allowed"),
        (WHOLE + "metadata: {}\nspec: {}\n", "line 4, column 1: key 'metadata' appears twice"),
        (WHOLE + "items: []\napiVersion: v1\nkind: List\n", "line 5, column 1: key 'apiVersion'"),
        ("NAME   READY\nweb    1/1\n", "The input contains a document that is not a"),
        (f"{POOL}\n{WHOLE}", "use a separate file for that"),
        (f"{WHOLE}{POOL}\n", "use a separate file for that"),
    ],
)
def test_an_error_names_its_place_or_its_cause(text: str, said: str, tmp_path: Path) -> None:
    assert said in problem(tmp_path, text)


def test_aliases_cannot_multiply_a_small_file(tmp_path: Path) -> None:
    levels = (f"a{n + 1}: &a{n + 1} {{kind: List, items: [{f'*a{n},' * 9}]}}\n" for n in range(12))
    assert "the aliases expand" in problem(tmp_path, "a0: &a0 {kind: A}\n" + "".join(levels))


def as_tar(data: bytes) -> bytes:
    archive, member = io.BytesIO(), tarfile.TarInfo("dump.json")
    member.size = len(data)
    with tarfile.open(fileobj=archive, mode="w") as tar:
        tar.addfile(member, io.BytesIO(data))
    return archive.getvalue()


def as_zip(data: bytes) -> bytes:
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w") as zipped:
        zipped.writestr("dump.json", data)
    return archive.getvalue()


PACKED: list[tuple[Callable[[bytes], bytes], str]] = [
    (bz2.compress, "only plain files and gzip are read"),
    (lzma.compress, "only plain files and gzip are read"),
    (as_zip, "archive"),
    (as_tar, "archive"),
    (lambda data: gzip.compress(as_tar(data)), "archive"),
    (lambda data: gzip.compress(gzip.compress(data)), "Unpack an archive first"),
    (lambda data: gzip.compress(data)[:-9], "gzip data is damaged"),
    (lambda data: gzip.compress(data)[:-8] + bytes(8), "gzip data is damaged"),
    (lambda data: gzip.compress(data) + data, "gzip data is damaged"),
    (lambda data: data + data.decode().encode("utf-16-le"), "mixes UTF-8 and UTF-16"),
    (lambda data: b"\n\xe4" + data, "The input is not UTF-8 text, from byte 1 on"),
]


@pytest.mark.parametrize(("pack", "said"), PACKED)
def test_bytes_that_are_not_read_are_named(
    pack: Callable[[bytes], bytes], said: str, tmp_path: Path
) -> None:
    assert said in problem(tmp_path, pack(POOL.encode()))


def test_gzip_beyond_the_limit_is_refused_without_reading_on(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(documents, "MAX_JSON_BYTES", 16 * 2**20)
    # The damage at the end shows whether the reader continues beyond the limit.
    data = gzip.compress(bytes(2**20)) * 20 + b"damage"
    assert "larger than 16 MiB" in problem(tmp_path, data)


def test_a_folder_gives_its_compressed_files(tmp_path: Path) -> None:
    for name in ("a.json.gz", "b.yaml.xz", "logs.txt.gz"):
        (tmp_path / name).touch()
    assert [Path(path).name for path, _ in files_of((str(tmp_path),))] == ["a.json.gz", "b.yaml.xz"]


@pytest.mark.parametrize("command", ["check", "windows", "plan", "status"])
def test_every_command_reads_overlapping_dumps_from_a_pipe(command: str) -> None:
    objects = (pool(), node("a", "200h"))
    text = f"{dump(*objects)}\n{dump(policy(), *objects)}"
    flags = [command, "-", "--at", at("0s")]
    done = CliRunner().invoke(group, flags, input=gzip.compress(text.encode()))
    assert done.exit_code == 0, done.output


def test_the_later_dump_of_an_object_is_used() -> None:
    earlier, later = pool(life="100h"), pool(life="336h")
    for each in (earlier, later):
        each["metadata"]["uid"] = "1"
    said = (
        CliRunner()
        .invoke(group, ["check", "--all", "-"], input=dump(policy(), earlier, later))
        .stdout
    )
    assert "expires at the age of 14d" in said
    assert "The last copy of each NodePool is used." in said
