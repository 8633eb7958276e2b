# Everything is made inside the checkout: the environment in .venv, the wheel in dist.
# Needs python3 (3.11 or later, with venv), make and git; `make e2e` and `make bench` need Go as well.

PYTHON ?= python3
VENV := .venv
RUN := $(VENV)/bin/python -P -m
PINS := requirements/runtime.txt requirements/dev.txt
# Folders are listed beside the files, so that a removed module is noticed too.
SOURCES := $(shell find hooks forecast simulator -not -name '__pycache__' -not -name '*.pyc') noderotation.py pyproject.toml README.md
# What `make coverage` runs. Not what walks through thousands of cases: tracing it is slow.
WALKS := %/test_transitions.py %/test_promises.py %/test_crash_points.py %/drain/test_priorities.py
CALLS := tests/test_fixtures.py::test_a_call
OF_ROTATION := $(sort $(filter-out $(WALKS),$(shell find tests/rotation tests/sync -name 'test_*.py')))
OF_DRAIN := $(sort $(filter-out $(WALKS),$(shell find tests/drain -name 'test_*.py')))

# What runs must be the wheel: neither the current folder nor the caller's path may come first.
export PYTHONSAFEPATH := 1
unexport PYTHONPATH PYTHONHOME
# Or each of many processes compiles the tests anew.
unexport PYTHONDONTWRITEBYTECODE

.DELETE_ON_ERROR:
# Benchmarks would measure each other.
.NOTPARALLEL:
.PHONY: help demo test test-rest check fix coverage search soak e2e e2e-long rules bench web picture lock clean

help: ## show this list
	@grep -hE '^[a-z0-9-]+:.*## ' Makefile | sed -E 's/^([a-z0-9-]+):.*## /\1\t/' | expand -t 15

demo: $(VENV)/.wheel ## rotate a whole pool on an embedded cluster, in about a minute
	$(VENV)/bin/noderotation demo $(ARGS)

test: $(VENV)/.wheel ## build the wheel and test it; needs nothing but Python
	$(RUN) pytest -nauto --dist=loadfile $(ARGS)

test-rest: $(VENV)/.wheel ## the same, without the tests that `make coverage` runs
	@$(RUN) pytest -nauto --dist=loadfile $(ARGS) \
		--deselect=$(CALLS) $(addprefix --ignore=,$(OF_ROTATION) $(OF_DRAIN))

check: $(VENV)/.pins ## style, format, types and layers
	$(RUN) ruff check .
	$(RUN) ruff format --check .
	$(RUN) mypy
	$(VENV)/bin/python -P $(VENV)/bin/lint-imports

fix: $(VENV)/.pins ## let ruff repair what it can
	$(RUN) ruff check --fix .
	$(RUN) ruff format .

e2e: $(VENV)/.wheel ## rotate nodes on a real control plane; needs Go, builds its programs once
	$(RUN) pytest tests/e2e $(ARGS)

e2e-long: $(VENV)/.wheel ## the same with more repetition, and an idle pool watched for ten minutes
	NODEROTATION_LONG=1 $(RUN) pytest tests/e2e $(ARGS)

search: $(VENV)/.wheel ## search 100,000 states of a tiny world for a broken promise
	PYTHONHASHSEED=0 $(RUN) pytest tests/search -s $(ARGS)

soak: $(VENV)/.wheel ## rotate 1,000 random worlds on the embedded cluster (SEEDS=17, SEEDS=1-50: those)
	NODEROTATION_SEEDS=$(or $(SEEDS),1-1000) $(RUN) pytest tests/soak -nauto -v $(ARGS)

coverage: $(VENV)/.wheel ## every branch of the pass table by fixtures alone, and of both cores
	$(RUN) pytest $(CALLS) -k nodepool/ -q -nauto --cov --cov-config=tests/sync/table.coveragerc
	$(RUN) pytest $(CALLS) -k 'not nodepool/' -q --cov --cov-append --cov-report=
	@$(RUN) pytest $(OF_ROTATION) -q -nauto --cov --cov-append --cov-report=
	$(RUN) coverage report --include='*/hooks/rotation/*' --fail-under=100
	@$(RUN) pytest $(OF_DRAIN) -q --cov --cov-report=
	$(RUN) coverage report --include='*/hooks/drain/*' --fail-under=100

rules: $(VENV)/.wheel ## hold manifests, alerts and dashboard against kubectl and promtool
	$(RUN) pytest tests/rules $(ARGS)

bench: bench-cpu bench-plane ## measure against the bounds of benchmarks/; needs Go, builds its programs once

# Each in a process of its own: what one leaves in memory changes what json.loads costs in the other.
bench-cpu: $(VENV)/.wheel ## part of bench: processor time of a pass and of a plan
	$(RUN) pytest benchmarks/test_pass.py -s $(ARGS)
	$(RUN) pytest benchmarks/test_plan.py -s $(ARGS)

bench-plane: bench-webhook bench-share ## part of bench: latencies on a real control plane; needs an idle machine

bench-webhook: $(VENV)/.wheel ## part of bench-plane: how long an eviction waits for the webhook
	$(RUN) pytest benchmarks/test_eviction.py -s $(ARGS)

bench-share: $(VENV)/.wheel ## part of bench-plane: our share of the time of a rotation
	$(RUN) pytest benchmarks/test_rotation.py -s $(ARGS)

.PHONY: bench-cpu bench-plane bench-webhook bench-share bench-lanes bench-fleet soak-lanes soak-safety
bench-lanes: $(VENV)/.wheel ## six rotations at once against one, on a real control plane
	$(RUN) pytest benchmarks/test_lanes.py -s $(ARGS)

bench-fleet: $(VENV)/.wheel ## compare with Karpenter's own drift on 16 nodes; takes an hour (ARGS=--runs=1: a third)
	$(RUN) pytest benchmarks/fleet/test_observer.py -q
	$(RUN) pytest benchmarks/fleet/test_fleet.py -s $(ARGS)

soak: $(if $(SEEDS),,soak-lanes soak-safety)
soak-lanes: $(VENV)/.wheel ## part of soak: 200 nodes in a night, ten mutants, 10,000 rotations under faults
	NODEROTATION_NODES=200 $(RUN) pytest tests/soak/lanes/test_night.py -n2 -rP --show-capture=stderr
	$(RUN) pytest tests/soak/lanes/mutation.py -nauto -v
	PYTHONPATH=. $(RUN) tests.soak.lanes --jobs=0

soak-safety: $(VENV)/.wheel ## part of soak: 10,000 rotations with bad images, degraded workloads, Jobs and deadlines
	PYTHONPATH=. $(RUN) tests.soak.safety $(if $(SEED),--seed=$(SEED)) $(if $(ROTATIONS),--rotations=$(ROTATIONS))

web: $(VENV)/.wheel ## try the page in a browser; needs Chromium (on PATH, or CHROMIUM=file)
	$(RUN) pytest tests/web $(ARGS)

picture: $(VENV)/.wheel ## draw docs/plan.svg anew from examples/fleet
# Nodes of the example miss their deadline, which is exit status 1.
	$(VENV)/bin/noderotation plan examples/fleet --for 8d --output svg >docs/plan.svg || test -s docs/plan.svg

.PHONY: cli image push shipped version
cli: ## the command alone, in a small environment: build/cli/bin/noderotation
	rm -rf build/cli
	PYTHON=$(PYTHON) release/install build/cli

image: ## build the image and its SBOM (IMAGE, TAG, ARCH, BASE, BUILDER: docs/image.md)
	release/image build $(ARGS)

push: ## push what `make image` has built to IMAGE
	release/image push $(ARGS)

shipped: $(VENV)/.wheel ## install image, chart and wheel as the docs tell; needs root, Go and .ci/tools
	$(RUN) pytest tests/shipped $(ARGS)

version: ## carry the version of pyproject.toml into chart and manifests
	release/version --write

lock: ## pin what is new in the requirements, with hashes (ARGS=--upgrade: everything anew)
	$(PYTHON) -m venv $(VENV)/lock
	$(VENV)/lock/bin/python -m pip install --quiet --no-deps --require-hashes -r requirements/lock.txt
	$(call pin,runtime.txt,pyproject.toml)
	$(call pin,dev.txt,requirements/dev.in)
	$(call pin,build.txt,requirements/build.in)
	$(call pin,lock.txt,requirements/lock.in)

clean: ## remove all that make has made
	rm -rf $(VENV) build dist .mypy_cache .ruff_cache .pytest_cache .import_linter_cache .hypothesis .coverage

# Run by the oldest Python that is supported: what only that one needs is pinned too.
# An index's address in a pin would bind every user to it: none of the options may write one.
define pin
CUSTOM_COMPILE_COMMAND='make lock' $(VENV)/lock/bin/python -m piptools compile --quiet --generate-hashes \
	--allow-unsafe --strip-extras --no-emit-index-url --no-emit-trusted-host --no-emit-find-links \
	--no-emit-options $(ARGS) -o requirements/$(1) $(2)
endef

$(VENV)/.pins: $(PINS)
	$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 11) and "Python 3.11 or later is needed")'
	$(PYTHON) -m venv $(VENV)
# The pins are whole: a pip that looks for dependencies of its own stumbles over each newer release.
	$(VENV)/bin/python -m pip install --quiet --disable-pip-version-check --no-deps --require-hashes \
		$(PINS:%=-r %)
	touch $@

$(VENV)/.wheel: $(VENV)/.pins $(SOURCES)
	rm -rf dist
	$(VENV)/bin/python -m pip wheel --quiet --disable-pip-version-check --no-deps \
		--no-build-isolation --wheel-dir dist .
	$(VENV)/bin/python -m pip install --quiet --disable-pip-version-check --no-deps --no-index \
		--force-reinstall dist/*.whl
	touch $@
