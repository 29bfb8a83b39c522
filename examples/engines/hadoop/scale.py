"""scale.py demand|retire: scales YARN's node managers. Runs beside the resource manager."""
import json
import math
import os
import sys
import urllib.request

MANAGER = f"localhost:{os.environ['PORT_HTTP']}"


def get(address, path):
    request = urllib.request.Request(f"http://{address}/{path}", headers={"Accept": "application/json"})
    # Without proxies: the address is in the cluster.
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=20) as answer:
        return json.load(answer)


def pending_mb():
    return get(MANAGER, "ws/v1/cluster/metrics")["clusterMetrics"]["pendingMB"]


def nodes_with_containers():
    nodes = (get(MANAGER, "ws/v1/cluster/nodes?states=RUNNING")["nodes"] or {}).get("node", [])
    return {node["id"] for node in nodes if node["numContainers"] > 0}


def demand():
    size_mb = int(get(MANAGER, "conf?name=yarn.nodemanager.resource.memory-mb")["property"]["value"])
    # The free memory of busy nodes does not count, because a waiting container may not fit into it.
    print(len(nodes_with_containers()) + math.ceil(pending_mb() / size_mb))


def is_idle(address, busy):
    try:
        # A node manager lists a job from its first container until the job has ended and its logs are in HDFS.
        # So that covers the output of maps, which reducers fetch from here.
        jobs = get(address, "ws/v1/node/apps")["apps"]
        return not jobs and get(address, "ws/v1/node/info")["nodeInfo"]["id"] not in busy
    except OSError as error:
        # One that does not listen yet has no work. Of any other that does not answer, we know nothing.
        return isinstance(getattr(error, "reason", None), ConnectionRefusedError)


def retire():
    # An idle node is about to get a waiting container.
    if pending_mb() > 0:
        return
    busy = nodes_with_containers()
    idle = [task for task, _, address in map(str.split, sys.stdin) if is_idle(address, busy)]
    for task in idle[: int(os.environ["MESETA_SCALE_SURPLUS"])]:
        print(task)


{"demand": demand, "retire": retire}[sys.argv[1]]()
