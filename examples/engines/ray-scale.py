"""Answers `demand` and `retire` of ray.toml. It keeps running, because importing Ray is slow."""
import math
import os
from http.server import BaseHTTPRequestHandler
from socketserver import UnixStreamServer
from urllib.parse import parse_qs, urlsplit

from ray._raylet import GcsClient
from ray.autoscaler.v2.sdk import get_cluster_resource_state
from ray.core.generated.autoscaler_pb2 import DRAIN_NODE_REASON_IDLE_TERMINATION, NodeStatus

WORKER_CPUS = float(os.environ["WORKER_CPUS"])
gcs = GcsClient(address=f"{os.environ['MESETA_IP']}:{os.environ['PORT']}")


def workers_in(state):
    """The live nodes by the ids of their tasks. The head has none."""
    nodes = (node for node in state.node_states if node.status != NodeStatus.DEAD)
    return {node.instance_id: node for node in nodes if node.instance_id}


def share_of_worker(request):
    """Zero for a request that no worker can meet, so that it keeps none running."""
    bundle = dict(request.resources_bundle)
    cpus = bundle.get("CPU", 0)
    fits = 0 < cpus <= WORKER_CPUS and bundle.keys() <= {"CPU", "memory"}
    return 1 / (WORKER_CPUS // cpus) if fits else 0


def demand():
    state = get_cluster_resource_state(gcs)
    if not state.node_states:
        raise RuntimeError("the head is still starting")
    # A node that holds the only copy of an object is not idle.
    busy = sum(node.status != NodeStatus.IDLE for node in workers_in(state).values())
    tasks = sum(each.count * share_of_worker(each.request) for each in state.pending_resource_requests)
    groups = sum(share_of_worker(each) for gang in state.pending_gang_resource_requests for each in gang.requests)
    return [busy + math.ceil(tasks + groups)]


def retire(tasks, surplus):
    workers = workers_in(get_cluster_resource_state(gcs))
    # These are still starting, or have been drained before.
    retired = [task for task in tasks if task not in workers][:surplus]
    for task in tasks:
        if len(retired) < surplus and task in workers:
            # A node refuses this unless it is idle.
            node = workers[task].node_id.hex()
            accepted, _ = gcs.drain_node(node, DRAIN_NODE_REASON_IDLE_TERMINATION, "no demand", 0)
            if accepted:
                retired.append(task)
    return retired


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.answer(demand())

    def do_POST(self):
        lines = self.rfile.read(int(self.headers["Content-Length"])).decode().splitlines()
        surplus = int(parse_qs(urlsplit(self.path).query)["n"][0])
        self.answer(retire([line.split()[0] for line in lines], surplus))

    def answer(self, lines):
        self.send_response(200)
        self.end_headers()
        self.wfile.write("".join(f"{line}\n" for line in lines).encode())

    def log_message(self, *_):
        pass


# Only the head's user can open the socket.
os.umask(0o077)
UnixStreamServer("scale.sock", Handler).serve_forever()
