"""A guestbook. POST adds an entry and returns a signed receipt; GET lists the entries."""

import hmac
import json
import os
import signal
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import psycopg2
import redis

VERSION = 1

password = Path("/run/secrets/db-password").read_text()
key = Path("/run/secrets/signing-key").read_bytes()
cache = redis.Redis.from_url(
    os.environ["REDIS_URL"],
    password=Path("/run/secrets/cache-password").read_text(),
    socket_timeout=1,
)


def query(statement, *values):
    connection = psycopg2.connect(os.environ["DATABASE_URL"], password=password)
    try:
        with connection, connection.cursor() as cursor:
            cursor.execute(statement, values)
            return [row[0] for row in cursor] if cursor.description else None
    finally:
        connection.close()


def count_visit():
    try:
        return cache.incr("visits")
    except redis.RedisError:
        # The guestbook works without its cache, for example while that moves to another host.
        return None


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.answer(entries=query("select text from entries order by id"))

    def do_POST(self):
        text = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        query("insert into entries (text) values (%s)", text.decode())
        self.answer(receipt=hmac.new(key, text, "sha256").hexdigest())

    def answer(self, **fields):
        body = json.dumps({"version": VERSION, "visits": count_visit(), **fields}).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


# The lock keeps instances that start together from creating the table twice.
query(
    "select pg_advisory_xact_lock(1);"
    "create table if not exists entries (id serial primary key, text text)"
)

with ThreadingHTTPServer(("", 8000), Handler) as server:
    # After SIGTERM, it finishes the requests that it has begun.
    server.daemon_threads = False
    signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
    server.serve_forever()
