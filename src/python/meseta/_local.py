"""Finds the clusters that `meseta up` runs for this user, as local-clusters.ts does."""

import contextlib
import json
import os
from pathlib import Path

from ._addresses import Address, split_addresses, valid_addresses
from ._messages import Document

SUDO_RECORDS = Path("/var/run/meseta-up")


def find_local_cluster(name: str | None) -> Document | None:
    """Without a name: the oldest with the default name, or else the oldest."""
    # A program of systemd that restarts meanwhile must stay in its own cluster.
    running = [] if os.environ.get("NOTIFY_SOCKET") else _running()
    named = [each for each in running if each["cluster"] == (name or "meseta")]
    return next(iter(named if name else named + running), None)


def local_cluster_at(address: Address) -> Document | None:
    """The cluster that has a broker at this address."""
    for record in _running() if address.host == "127.0.0.1" else ():
        if address in valid_addresses(split_addresses(record["nats_url"])):
            return record
    return None


def _running() -> list[Document]:
    directories = (_up_directory() / ".running", SUDO_RECORDS)
    paths = [path for directory in directories for path in directory.glob("*.json")]
    # The nodes of a cluster find their record this way, whatever their home is.
    paths += [Path(named)] if (named := os.environ.get("MESETA_UP_RECORD")) else []
    records = []
    for path in paths:
        with contextlib.suppress(OSError, ValueError, KeyError, TypeError):
            record = _read_own(path)
            if record and record["scope"] == _own_scope() and _is_running(record):
                records.append(record)
    return sorted(records, key=lambda record: int(record["start"] or 0))


def _read_own(path: Path) -> Document | None:
    """Another user's record would lead to that user's broker."""
    with os.fdopen(os.open(path, os.O_RDONLY | os.O_NONBLOCK)) as file:
        return json.load(file) if os.fstat(file.fileno()).st_uid == os.getuid() else None


def _up_directory() -> Path:
    state = Path(os.environ.get("XDG_STATE_HOME", ""))
    is_root = os.getuid() == 0
    if state.is_absolute() and not (is_root and state.exists() and state.stat().st_uid != 0):
        return state / "meseta/up"
    if is_root:
        return Path("/var/lib/meseta-up")
    with contextlib.suppress(RuntimeError):
        return Path.home() / ".local/state/meseta/up"
    return Path("/nonexistent")


def _is_running(record: Document) -> bool:
    with contextlib.suppress(OSError):
        fields = Path(f"/proc/{record['pid']}/stat").read_text().rpartition(")")[2].split()
        return fields[0] != "Z" and fields[19] == str(record["start"])
    # /proc may be missing, or hide the processes of root.
    try:
        os.kill(record["pid"], 0)
    except OSError as error:
        return isinstance(error, PermissionError)
    return True


def _own_scope() -> str:
    try:
        boot = Path("/proc/sys/kernel/random/boot_id").read_text().strip()
        net, pid = (Path("/proc/self/ns", kind).readlink() for kind in ("net", "pid"))
        return f"{boot} {net} {pid}"
    except OSError:
        return ""
