"""Refuses an old Python. An agent lends the package to any `python3`, without pip's check."""

import sys

if sys.version_info < (3, 15):  # noqa: UP036
    raise ImportError(
        f"meseta needs Python 3.15, but {sys.executable} is {sys.version.split()[0]}. "
        "For an executor, name another in its command"
    )
