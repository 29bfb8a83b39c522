"""Write frameworks for Meseta. The manual's page docs/develop/python.md explains how."""

from ._driver import Driver, Scheduler
from ._files import TaskFileEntry, TaskFiles
from ._messages import Document, MesetaError
from ._needs import Need, Port, Volume
from ._offers import Offer
from ._tasks import Status

__all__ = [
    "Document",
    "Driver",
    "MesetaError",
    "Need",
    "Offer",
    "Port",
    "Scheduler",
    "Status",
    "TaskFileEntry",
    "TaskFiles",
    "Volume",
]
