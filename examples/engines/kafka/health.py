"""
Passes if this broker serves clients and is in sync on all its partitions, whatever the state of the others.

It sends one Metadata request (https://kafka.apache.org/protocol), because Kafka's tools take seconds to start.
"""
import os
import socket
import struct
import sys

METADATA, VERSION, ALL_TOPICS = 3, 4, -1
broker = int(os.environ['MESETA_INDEX'])

connection = socket.create_connection(('127.0.0.1', int(os.environ['PORT_CLIENT'])))
request = struct.pack('>hhih6si?', METADATA, VERSION, 0, 6, b'health', ALL_TOPICS, False)
connection.sendall(struct.pack('>i', len(request)) + request)
answer = connection.makefile('rb')


def read(layout):
    return struct.unpack('>' + layout, answer.read(struct.calcsize('>' + layout)))


def string():
    return answer.read(max(read('h')[0], 0)).decode()


def array(element):
    return [element() for _ in range(read('i')[0])]


def number():
    return read('i')[0]


def live_broker():
    node, _host, _port, _rack = number(), string(), number(), string()
    return node


def partition():
    _error, index, _leader = read('hii')
    replicas, in_sync = array(number), array(number)
    return index, broker in replicas and broker not in in_sync


def partitions_behind():
    _error, topic, _internal = read('h'), string(), read('?')
    return [f'{topic}-{index}' for index, is_behind in array(partition) if is_behind]


_size, _correlation, _throttle = read('iii')
if broker not in array(live_broker):
    sys.exit('the controller does not count this broker as alive')
_cluster, _controller = string(), number()
behind = [name for names in array(partitions_behind) for name in names]
if behind:
    sys.exit(f'catching up on {len(behind)} partitions, such as {behind[0]}')
