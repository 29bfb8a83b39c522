/** Where control groups may be made, of what kernels tell in /proc. */
import { foldersOf } from '../../../src/adapters/processes/cgroups.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('control groups')

const unified = '30 23 0:26 / /sys/fs/cgroup rw,nosuid - cgroup2 cgroup2 rw,nsdelegate'
const v1 = (id: number, names: string, root = '/') =>
  `${id} 24 0:${id} ${root} /sys/fs/cgroup/${names} rw,nosuid shared:9 - cgroup cgroup rw,${names}`

test('under systemd the control group is that of the service', () => {
  const folders = foldersOf(unified, '0::/system.slice/meseta-agent.service\n')
  assert.equal(folders, ['/sys/fs/cgroup/system.slice/meseta-agent.service'])
})

test('hierarchies with limits are left alone, and version 2 comes first', () => {
  const mounts = [v1(40, 'cpu,cpuacct'), v1(41, 'pids'), v1(42, 'freezer'), v1(43, 'memory')]
  const hybrid = unified.replace('/sys/fs/cgroup', '/sys/fs/cgroup/unified')
  const own = ['5:pids:/a', '4:freezer:/', '3:cpu,cpuacct:/a', '2:memory:/a', '0::/b', '']
  assert.equal(foldersOf([...mounts, hybrid].join('\n'), own.join('\n')), [
    '/sys/fs/cgroup/unified/b',
    '/sys/fs/cgroup/freezer',
    '/sys/fs/cgroup/pids/a',
  ])
})

test('in a container that sees part of the tree the group is below that part', () => {
  const docker = v1(41, 'pids', '/docker/c0ffee')
  assert.equal(foldersOf(docker, '5:pids:/docker/c0ffee/x\n'), ['/sys/fs/cgroup/pids/x'])
  assert.equal(foldersOf(docker, '5:pids:/elsewhere\n'), [])
})

test('a folder that no record could name is not used', () => {
  assert.equal(foldersOf(unified, '0::/my apps (old)\n'), [])
  assert.equal(foldersOf(unified.replace('/sys/fs/cgroup', '/sys/my\\040groups'), '0::/\n'), [])
  assert.equal(foldersOf('', ''), [])
})

test.run()
