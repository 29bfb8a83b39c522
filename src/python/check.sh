#!/bin/sh
# Checks the style of the package, its tests and its examples, and the types of the package.
set -eu
cd "$(dirname "$0")"
PATH=/usr/local/lib/meseta-engines/python-sdk/bin:$PATH
command -v ruff >/dev/null && command -v mypy >/dev/null ||
  { echo 'ruff or mypy is missing. As root, type: node src/setup.mjs --all' >&2; exit 1; }
set -- --no-cache --config pyproject.toml . ../../examples/*.py ../../examples/python \
  ../../benchmarks/support/sdk-*.py ../../test/sdk/puppets ../../test/sdk/executors \
  ../../test/integration/pool
ruff check --quiet "$@"
ruff format --quiet --diff "$@"
mypy --cache-dir /dev/null --no-error-summary
