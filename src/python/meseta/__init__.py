"""Run functions on Meseta, and write frameworks. See pool.md and python.md in docs/develop."""

from . import _interpreter  # noqa: F401
from ._calls import TaskKilled
from ._driver import Driver, Scheduler
from ._executor import Executor
from ._files import TaskFileEntry, TaskFiles
from ._messages import Document, MesetaError
from ._needs import Need, Port, Volume
from ._offers import Offer
from ._pool import Pool
from ._serve import ExecutorTask, serve_tasks
from ._tasks import Status

__all__ = [
    "Document",
    "Driver",
    "Executor",
    "ExecutorTask",
    "MesetaError",
    "Need",
    "Offer",
    "Pool",
    "Port",
    "Scheduler",
    "Status",
    "TaskFileEntry",
    "TaskFiles",
    "TaskKilled",
    "Volume",
    "serve_tasks",
]
