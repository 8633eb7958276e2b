"""Each command of the docs is one that its program takes; each YAML for Helm, kustomize or GitOps renders.

What only an API server can judge is in test_new_user.py.
"""

import re
import shlex
from collections.abc import Iterator
from itertools import groupby

import click
import pytest
import yaml

from hooks.names import EVICTION_ROLE
from noderotation.commands.main import group
from tests.support.real.shipped.image import NAME
from tests.support.real.shipped.rendered import by_name
from tests.support.real.shipped.shell import PAGES, VERSION, Shell, blocks, output

UNPROTECTED = (
    "{observedGeneration=2, conditions={{type='Ready', status='True'},"
    " {type='Unprotected', status='True', reason='%s'}}}"
)


def commands(script: str) -> Iterator[list[str]]:
    """The words of each simple command."""
    lexer = shlex.shlex(
        script.replace("\\\n", " ").replace("\n", "\n;"), posix=True, punctuation_chars=True
    )
    lexer.whitespace_split = True
    for between, words in groupby(lexer, lambda word: set(word) <= set("();|&<>")):
        if not between:
            yield list(words)


@pytest.mark.parametrize("page", [page for page in PAGES if blocks(page, "sh")])
def test_programs_know_the_commands_and_flags_of_a_page(shell: Shell, page: str) -> None:
    script = "".join(blocks(page, "sh"))
    output("bash", "-n", given=script)
    for words in commands(script):
        match words:
            case ["noderotation", name, *rest] | ["kubectl", "noderotation", name, *rest]:
                command = group.get_command(click.Context(group), name)
                assert command, words
                command.make_parser(click.Context(command)).parse_args(rest)
            case ["kubectl" | "helm", *_]:
                own = words[: words.index("--")] if "--" in words else words
                shell.run(shlex.join([*own, "--help"]))
            case ["make", *rest]:
                shell.run(shlex.join(["make", "--dry-run", *rest]))
            case _:
                pass


def assert_protects(rendered: str) -> None:
    found = by_name(rendered)
    assert f"ClusterRoleBinding/{EVICTION_ROLE}" in found
    assert "ValidatingWebhookConfiguration/graceful-drain" in found
    assert found["ConfigMap/noderotation-drain"]["data"]["protectLastReplica"] == "true"


def test_the_remote_base_is_the_manifests(shell: Shell) -> None:
    (given,) = blocks("docs/guides/install-options.md", "yaml", "A remote base")
    given = re.sub(r"ref=\S+", f"ref=v{VERSION}", given)
    remote = shell.run("mkdir far; cat >far/kustomization.yaml; kubectl kustomize far", given)
    local = re.sub(r"https://\S+//(\S+)\?ref=\S+", r"../\1", given)
    assert remote == shell.run("cat >far/kustomization.yaml; kubectl kustomize far", local)
    for expected in (f"image: {NAME}", "--leader-election", "path: /admission/eviction/TOKEN"):
        assert expected in remote


def test_argo_cd_s_application_renders_the_same_each_time(shell: Shell) -> None:
    source = yaml.safe_load(blocks("docs/guides/install-options.md", "yaml", "Argo CD")[0])["spec"][
        "source"
    ]
    render = (
        f"helm template {source['path']} -f -",
        yaml.safe_dump(source["helm"]["valuesObject"]).replace("TOKEN", "a1" * 32),
    )
    assert shell.run(*render) == shell.run(*render)
    assert_protects(shell.run(*render))


def test_flux_finds_its_path_and_image(shell: Shell) -> None:
    ours, policies = yaml.safe_load_all(blocks("docs/guides/install-options.md", "yaml", "Flux")[0])
    (image,) = ours["spec"]["images"]
    assert f"image: {image['name']}:" in shell.run(f"kubectl kustomize {ours['spec']['path']}")
    assert_protects(shell.run(f"kubectl kustomize {ours['spec']['path']}"))
    # The Kustomization with the token Secret owns the namespace.
    patched = {"resources": [f"../{ours['spec']['path']}"], "patches": ours["spec"]["patches"]}
    patched["components"] = [
        f"../{ours['spec']['path']}/{each}" for each in ours["spec"]["components"]
    ]
    build = "mkdir flux; cat >flux/kustomization.yaml; kubectl kustomize flux"
    found = by_name(shell.run(build, yaml.safe_dump(patched)))
    assert "--leader-election" in str(found["Deployment/noderotation-hooks"])
    assert "/admission/eviction/TOKEN" in str(
        found["ValidatingWebhookConfiguration/graceful-drain"]
    )
    assert "Namespace/node-rotation-system" not in found
    assert policies["spec"]["dependsOn"] == [{"name": ours["metadata"]["name"]}]


def test_the_helm_release_renders_and_has_what_its_hooks_need(shell: Shell) -> None:
    spec = yaml.safe_load(
        blocks("docs/guides/install-options.md", "yaml", "With a HelmRelease")[0]
    )["spec"]
    assert_protects(shell.run("helm template build/chart"))
    assert "values" not in spec
    assert (spec["persistentClient"], spec["waitStrategy"]) == (False, {"name": "legacy"})


@pytest.mark.parametrize(
    ("status", "health"),
    [
        ("nil", "Progressing"),
        ("{observedGeneration=1, conditions={{type='Ready', status='True'}}}", "Progressing"),
        ("{observedGeneration=2, conditions={{type='Ready', status='True'}}}", "Healthy"),
        ("{observedGeneration=2, conditions={{type='Ready', status='False'}}}", "Degraded"),
        (UNPROTECTED % "NoValidPolicy", "Degraded"),
        (UNPROTECTED % "BudgetsNotWritten", "Progressing"),
        (UNPROTECTED % "DryRun", "Healthy"),
    ],
)
def test_argo_cd_s_health_follows_ready(status: str, health: str) -> None:
    (script,) = yaml.safe_load(blocks("docs/guides/install-options.md", "yaml", "Argo CD")[1])[
        "data"
    ].values()
    policy = f"obj = {{metadata={{generation=2}}, status={status}}}"
    assert (
        output("lua5.1", "-", given=f"{policy}; print((function() {script} end)().status)")
        == health
    )
