/** The fields for init tasks, sidecars, global services, storage in images and UDP. */

import { factsOf } from '../../../actors/gateway/ui/views/workload-facts.ts'
import { renderDocuments } from '../../../src/submit/exporting.ts'
import { service } from '../../../src/workloads/spec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('parts of documents')

const image = 'docker://web:1'
const part = { command: 'x' }

test('combinations that cannot work are refused with what to do', () => {
  const udp = { dns: { protocol: 'udp' } }
  for (const [given, expected] of [
    [{ args: ['-v'] }, /args for a shell command/],
    [{ image, command: undefined, args: '--port 80' }, /must be a list/],
    [{ stop_signal: 'SIGQIUT' }, /must be a signal/],
    [{ storage: { '/data': 10 } }, /storage at .data, but no image/],
    [{ image, storage: { '/data/../etc': 10 } }, /a path in the image/],
    [{ storage: { shared: 10 }, init: { a: part } }, /choose another name/],
    [{ mode: 'global', count: 3 }, /leave out count/],
    [{ mode: 'global', update: { canary: 1 } }, /leave out update.canary/],
    [{ init: { main: part } }, /name of its main task/],
    [{ init: { a: part }, sidecar: { a: part } }, /both an init task and a sidecar named a/],
    [{ init: { 1: part } }, /beginning with a letter/],
    [{ sidecar: { a: {} } }, /needs a command or an image/],
    [{ sidecar: { a: { ...part, ports: ['http'] } } }, /belongs to the whole instance/],
    [{ sidecar: { a: { ...part, health: '/' } } }, /no ports .in the sidecar a/],
    [{ ports: udp, health: '/' }, /UDP port: check it with a command/],
  ]) {
    assert.match(service.read({ ...part, ...given }).error?.[0].problem ?? 'accepted', expected)
  }
})

test('values are read as people type them', () => {
  const given = {
    image,
    stop_signal: 'quit',
    cap_add: 'cap_net_admin',
    storage: { '/data/': '1G' },
  }
  const { stop_signal, cap_add, storage } = service.read(given).value
  assert.equal([stop_signal, cap_add, storage], ['SIGQUIT', ['NET_ADMIN'], { '/data': 1024 }])
})

const { value: web } = service.read({
  ...part,
  init: { b: { ...part, env: { KEY: 'sesame' } }, a: { ...part, mem: 64 } },
})

test('an export has a table for each part, in their order and without defaults', () => {
  assert.equal(renderDocuments('service', new Map([['web', web]]), 'table').split('\n\n'), [
    '[service.web]\ncommand = "x"',
    '[service.web.init.b]\ncommand = "x"\nenv = { KEY = "sesame" }',
    '[service.web.init.a]\ncommand = "x"\nmem = 64\n',
  ])
})

test('the web page shows only the names of the variables of a part', () => {
  const { value } = factsOf(web).find(({ name }) => name === 'Init task b')
  assert.is(value, 'command x\ncpus 0.1\nmem 32 MB\nenv KEY')
})

test.run()
