"""The client of support/durability.ts. It knows only the name of the service, and the index has the default replica."""
import select
import sys
from itertools import count

from opensearchpy import OpenSearch, OpenSearchException, helpers

client = OpenSearch('http://opensearch:9200', timeout=120)
client.indices.create(index='numbers', body={'settings': {'number_of_shards': 3}}, wait_for_active_shards='all')

for number in count(1):
    if select.select([sys.stdin], [], [], 0.25)[0]:
        break
    try:
        client.index(index='numbers', id=number, body={'n': number}, request_timeout=5)
        print('acknowledged', number, flush=True)
    except OpenSearchException as error:
        print(number, error, file=sys.stderr)

client.indices.refresh(index='numbers')
for hit in helpers.scan(client, index='numbers'):
    print('found', hit['_source']['n'])
