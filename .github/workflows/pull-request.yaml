# Checks a pull request: docs/development/testing.md.
name: pull-request
on:
  pull_request:
  # A pull request can use only the caches of its own branch and of main.
  push:
    branches: [main]
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-python@v5
        with:
          python-version: "3.15"
          cache: pip
          cache-dependency-path: requirements/*.txt
      - run: make check
      - run: make test test-long
  e2e:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-python@v5
        with:
          python-version: "3.15"
          cache: pip
          cache-dependency-path: requirements/*.txt
      - uses: actions/setup-go@v5
        id: go
        with:
          go-version-file: tests/support/real/e2e/programs/karpenter/go.mod
          # The next step caches the built programs, which are much smaller than Go's own caches.
          cache: false
      - uses: actions/cache@v4
        with:
          path: ~/.cache/noderotation-e2e
          key: programs-${{ steps.go.outputs.go-version }}-${{ hashFiles('tests/support/real/e2e/programs/**', 'tests/support/real/e2e/programs.py') }}
      - run: make e2e
      - name: Keep the control plane's logs
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: e2e-logs
          path: |
            /tmp/noderotation-e2e-*/*.log
            /tmp/noderotation-e2e-*/*.jsonl
          retention-days: 7
