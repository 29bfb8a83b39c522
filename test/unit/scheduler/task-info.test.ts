/** What agents are told of instances with a network of their own. */
import type { TaskGroup } from '../../../actors/scheduler/core/groups.ts'
import { taskInfoOf } from '../../../actors/scheduler/placement/launch/task-info.ts'
import { service as field } from '../../../src/workloads/spec.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('tasks of services')

/** An instance that got these ports on its host. */
function infoOf(given: object, ports: Readonly<Record<string, number>>) {
  const read = field.read(given)
  if (!read.ok) throw new Error(JSON.stringify(read.error))
  const template = read.value
  const group: TaskGroup = {
    record: 'service/web',
    name: 'web',
    pending: [],
    members: [],
    place: template.place,
    killGrace: undefined,
    together: false,
    template: () => template,
    variables: () => ({}),
  }
  const ids = { id: { value: 'o' }, agent_id: { value: 'a' }, framework_id: { value: 'f' } }
  const offer = { ...ids, hostname: 'h' }
  const placed = { offer, resources: [], ports, places: {}, operations: [] }
  const pendingTask = { index: 0, version: 1 }
  const info = taskInfoOf({ group, pendingTask, taskId: 't', placed, template, task: template }, {})
  const variables = info.command?.environment?.variables ?? []
  const port = variables.find(({ name }) => name === 'PORT')?.value
  return { port, networks: info.container?.network_infos, check: info.health_check?.http?.port }
}

const private_ports = [{ host_port: 31005, protocol: 'tcp' }]

test('a port of the host leads to the one on which an image listens', () => {
  const nginx = { image: 'docker://nginx:1.27', ports: { http: { to: 80 } }, health: '/' }
  const port_mappings = [{ host_port: 31005, container_port: 80 }]
  assert.equal(infoOf(nginx, { http: 31005 }), {
    port: '80',
    networks: [{ name: 'bridge', port_mappings, private_ports }],
    check: 80,
  })
})

test('without a mapping the port is the same in both networks', () => {
  const server = { command: 'serve $PORT', ports: ['http'] }
  assert.is(infoOf(server, { http: 31005 }).networks, undefined)
  const { port, networks } = infoOf({ ...server, net: 'lan' }, { http: 31005 })
  const port_mappings = [{ host_port: 31005, container_port: 31005 }]
  assert.equal([port, networks], ['31005', [{ name: 'lan', port_mappings, private_ports }]])
})

test('ports that need another network are refused', () => {
  const fault = (given: object) => {
    const read = field.read({ command: 'x', ...given })
    return read.ok ? '' : read.error.map(({ path, problem }) => [...path, problem].join(' ')).join()
  }
  assert.match(fault({ net: 'host', ports: { http: { to: 80 } } }), /net = "bridge"/)
  assert.match(fault({ net: 'none', ports: ['http'] }), /has ports, but no network/)
  assert.match(fault({ ports: { http: '80/tcp' } }), /ports http must be a port up to 65535/)
  assert.match(
    fault({ ports: { http: { too: 80 } } }),
    /ports http too is unknown; did you mean to/,
  )
})

test.run()
