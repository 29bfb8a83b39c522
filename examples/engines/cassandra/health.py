"""
Passes if this member serves clients, and every other member that answers has heard of its last start and holds no
hints for it. Hints are writes that it has missed. Members that are down do not count.

It speaks version 4 of the native protocol, because cqlsh and nodetool take seconds to start.
"""
import os
import socket
import struct
import sys
import uuid

ERROR, STARTUP, QUERY = 0, 1, 7
ONE, SKIP_METADATA = 1, 2


class Member:
    def __init__(self, host):
        self.connection = socket.create_connection((host, 9042), timeout=2)
        self.answers = self.connection.makefile('rb')
        self.call(STARTUP, struct.pack('>hh11sh5s', 1, 11, b'CQL_VERSION', 5, b'3.0.0'))

    def call(self, opcode, body):
        self.connection.sendall(struct.pack('>BBhBi', 4, 0, 0, opcode, len(body)) + body)
        header = self.answers.read(9)
        if len(header) < 9:
            raise ConnectionResetError('it has closed the connection')
        opcode, length = struct.unpack('>4xBi', header)
        body = self.answers.read(length)
        if opcode == ERROR:
            sys.exit(body[6:].decode(errors='replace'))
        return body

    def select(self, text):
        """The bytes of the only value that the query returns, or None."""
        query = f'SELECT {text}'.encode()
        rows = self.call(QUERY, struct.pack('>i', len(query)) + query + struct.pack('>hB', ONE, SKIP_METADATA))
        _kind, _flags, _columns, count = struct.unpack_from('>4i', rows)
        return rows[20:] if count else None


name = os.environ['MESETA_INSTANCE']
own = Member(name)
own.connection.settimeout(None)
host_id = uuid.UUID(bytes=own.select('host_id FROM system.local'))
generation = f"generation FROM system_views.gossip_info WHERE address = '{socket.gethostbyname(name)}'"
started = own.select(generation)

for other in set(os.environ['MESETA_INSTANCES'].split(',')) - {name}:
    try:
        member = Member(other)
        if member.select(generation) != started:
            sys.exit(f'{other} has not heard that this member has started')
        if member.select(f'files FROM system_views.pending_hints WHERE host_id = {host_id}'):
            sys.exit(f'{other} still has hints for this member')
    except OSError:
        continue
