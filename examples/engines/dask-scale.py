"""Answers `demand` and `retire` of dask.toml from inside Dask's scheduler.

Dask's own HTTP API has no login, and also retires workers that are computing.
"""
from tornado.httpserver import HTTPServer
from tornado.netutil import bind_unix_socket
from tornado.web import Application, RequestHandler


def dask_setup(scheduler):
    class Demand(RequestHandler):
        def get(self):
            self.write(f"{scheduler.adaptive_target()}\n")

    class Retire(RequestHandler):
        async def post(self):
            surplus = int(self.get_query_argument("n"))
            tasks = [line.split()[0] for line in self.request.body.decode().splitlines()]
            workers = {worker.name: worker for worker in scheduler.workers.values()}
            # These are still starting, or have been retired before.
            absent = [task for task in tasks if task not in workers][:surplus]
            # A preempted worker ends anyway, so even a busy one hands over its results.
            preempted = self.get_query_argument("preempted") == "true"
            present = [workers[task] for task in tasks if task in workers]
            free = [worker for worker in present if preempted or not worker.processing]
            chosen = sorted(free, key=lambda worker: worker.nbytes)[: surplus - len(absent)]
            # It copies their results to other workers, and keeps those for which that fails.
            done = await scheduler.retire_workers([worker.address for worker in chosen])
            retired = [worker.name for worker in chosen if worker.address in done]
            self.write("".join(f"{task}\n" for task in absent + retired))

    # Only the scheduler's user can open the socket.
    server = HTTPServer(Application([("/demand", Demand), ("/retire", Retire)]))
    server.add_socket(bind_unix_socket("scale.sock", mode=0o600))
