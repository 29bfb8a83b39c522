/** What docker is told for a container of type DOCKER. */
import {
  commandOptions,
  createOptions,
} from '../../../actors/containers/launchers/docker-options.ts'
import type { ContainerInfo } from '../../../protocol/v1/container.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('docker options')
const run = { sandbox: '/w/id', control: '/w/id' }
const scalar = (name: string, value: number) =>
  ({ name, type: 'SCALAR', scalar: { value } }) as const
const ports: Resource = {
  name: 'ports',
  type: 'RANGES',
  ranges: { range: [{ begin: 31000, end: 31001 }] },
}
const options = (
  docker: Partial<NonNullable<ContainerInfo['docker']>>,
  more: Partial<ContainerInfo> = {},
  resources: readonly Resource[] = [],
) => {
  const container = { type: 'DOCKER', docker: { image: 'i', ...docker }, ...more } as const
  return createOptions({ command: {}, container, resources }, run)
}
const always = ['--name=meseta-id', '--oom-score-adj=1000', '--volume=/w/id:/mnt/mesos/sandbox']

test('a container has the network of its host, its sandbox, and limits by its resources', () => {
  const found = options({}, {}, [scalar('cpus', 0.5), scalar('mem', 16)])
  const limits = ['--cpu-shares=512', `--memory=${32 * 2 ** 20}`, `--memory-swap=${32 * 2 ** 20}`]
  assert.equal(found, { ok: true, value: [...always, '--network=host', ...limits] })
})

test('a memory limit in the parameters includes swap, too', () => {
  const found = options({ parameters: [{ key: 'memory', value: '2g' }] }, {}, [scalar('mem', 64)])
  assert.equal(found.value.slice(-2), ['--memory-swap=2g', '--memory=2g'])
})

test('ports, privileges, volumes and parameters become options of docker', () => {
  const found = options(
    {
      network: 'BRIDGE',
      port_mappings: [{ host_port: 31000, container_port: 53, protocol: 'UDP' }],
      privileged: true,
      parameters: [{ key: 'ulimit', value: 'nofile=100' }],
    },
    {
      hostname: 'h',
      volumes: [
        { mode: 'RO', container_path: '/data', host_path: '/srv' },
        { mode: 'RW', container_path: 'in', host_path: 'out' },
      ],
    },
    [ports],
  )
  const volumes = ['--volume=/srv:/data:ro', '--volume=/w/id/out:/mnt/mesos/sandbox/in:rw']
  const network = ['--network=bridge', '--publish=31000:53/udp']
  const rest = ['--hostname=h', '--privileged', '--ulimit=nofile=100']
  assert.equal(found, { ok: true, value: [...always, ...volumes, ...network, ...rest] })
})

test('a volume of a driver keeps its driver and options', () => {
  const driver_options = { parameter: [{ key: 'size', value: '5,5' }] }
  const source = (more: object) => ({ docker_volume: { name: 'pg', ...more } })
  const volumes = [source({}), source({ driver: 'rexray', driver_options })].map(
    (each) => ({ mode: 'RO', container_path: '/data', source: each }) as const,
  )
  const found = options({}, { volumes })
  const mount =
    'type=volume,source=pg,target=/data,"volume-opt=size=5,5",volume-driver=rexray,readonly'
  const wanted = ['--volume=pg:/data:ro', `--mount=${mount}`]
  assert.equal(found, { ok: true, value: [...always, ...wanted, '--network=host'] })
})

test('the fields that Mesos ignores for docker are ignored', () => {
  const ignored: Partial<ContainerInfo>[] = [
    { rlimit_info: { rlimits: [{ type: 'RLMT_CORE' }] } },
    { tty_info: {}, mesos: {} },
    { linux_info: { share_cgroups: true, ipc_mode: 'PRIVATE' } },
    { network_infos: [{ name: 'mesos-bridge' }] },
  ]
  for (const more of ignored)
    assert.equal(options({ network: 'BRIDGE' }, more), options({ network: 'BRIDGE' }))
})

test('parameters may choose the network and the entrypoint', () => {
  const parameters = [
    { key: 'net', value: 'weave' },
    { key: 'entrypoint', value: '/start' },
  ]
  const value = [...always, '--network=weave', '--entrypoint=/start']
  assert.equal(options({ parameters }), { ok: true, value })
})

test('what would be ignored, or is not the task’s, is refused', () => {
  const mapping = { port_mappings: [{ host_port: 80, container_port: 80 }] }
  const refusals = [
    [options({ ...mapping }), /need docker.network BRIDGE or USER/],
    [options({ network: 'BRIDGE', ...mapping }, {}, [ports]), /80 is not among the ports/],
    [options({ network: 'USER' }), /needs its name in network_infos/],
    [options({ parameters: [{ key: 'rm', value: 'true' }] }), /sets docker's option --rm itself/],
    [options({}, { linux_info: { seccomp: {} } }), /do not have container.linux_info.seccomp/],
    [
      options({}, { linux_info: { read_only: true } }),
      /do not have container.linux_info.read_only/,
    ],
    [options({}, { mesos: { image: { type: 'DOCKER' } } }), /do not have container.mesos.image/],
    [options({}, { workdir: '/' }), /do not have container.workdir/],
    [options({}, { hostname: 'h' }), /a host name needs a network/],
    [options({}, {}, [scalar('gpus', 1)]), /do not get GPUs/],
  ] as const
  for (const [found, pattern] of refusals) assert.match(found.ok ? '' : found.error, pattern)
})

test('a shell replaces the entrypoint of the image; other commands are given to it', () => {
  const shell = ['--entrypoint=/bin/sh', '--', 'i', '-c', 'echo']
  assert.equal(commandOptions('i', { value: 'echo' }), shell)
  const plain = { shell: false, value: 'a', arguments: ['b'] }
  assert.equal(commandOptions('i', plain), ['--', 'i', 'a', 'b'])
  assert.equal(commandOptions('i', {}), ['--', 'i'])
})

test.run()
