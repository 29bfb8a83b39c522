/** The fields that follow the options of `docker run`: their spellings, errors and features. */
import { featuresInOffer } from '../../../protocol/v1/agent.ts'
import { tmpfsSize } from '../../../src/containers/linux-options.ts'
import { featuresOf, missingFeature, missingInOffer } from '../../../src/workloads/fit/features.ts'
import { obstacleText } from '../../../src/workloads/fit/obstacles.ts'
import { job, type ServiceDocument, service } from '../../../src/workloads/spec.ts'
import { containerOf } from '../../../src/workloads/task-info.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('options of docker in documents')
const image = 'docker://busybox'

function documentOf(fields: object): ServiceDocument {
  const read = service.read({ image, ...fields })
  if (!read.ok) throw new Error(JSON.stringify(read.error))
  assert.equal(service.read(read.value), read, 'it reads the same again')
  return read.value
}

function errorOf(fields: object): string {
  const read = service.read({ image, ...fields })
  return read.ok ? '' : read.error.map(({ path, problem }) => [...path, problem].join(' ')).join()
}

test('each field has the spellings of docker and Compose', () => {
  const cases: Array<[keyof ServiceDocument, unknown, unknown]> = [
    ['tmpfs', '/tmp', { '/tmp': '' }],
    ['tmpfs', ['/run/', '/a:size=1m,exec'], { '/run': '', '/a': 'size=1m,exec' }],
    ['sysctls', ['kernel.sem=1 2 3 4'], { 'kernel.sem': '1 2 3 4' }],
    ['sysctls', { 'fs.mqueue.msg_max': 20 }, { 'fs.mqueue.msg_max': '20' }],
    ['ulimits', { nproc: 5, core: 'unlimited' }, { nproc: '5', core: '-1' }],
    ['ulimits', { memlock: { soft: 1, hard: -1 } }, { memlock: '1:-1' }],
    ['cap_drop', ['all', 'cap_kill'], ['ALL', 'KILL']],
    ['shm_size', '1GB', 1024],
    ['group_add', [44, 'video'], ['44', 'video']],
    ['volumes', ['/a:/b:RO', '/a:RO', '/a:/c:Rw'], ['/a:/b:ro', '/a:RO', '/a:/c:rw']],
  ]
  for (const [field, given, read] of cases)
    assert.equal(documentOf({ [field]: given })[field], read)
})

test('a device has the path that it has on the host, and all permissions, unless it names others', () => {
  const devices = ['/dev/dri/', '/dev/a:/b', '/dev/a:r', '/dev/a:/b:rw']
  assert.equal(containerOf(documentOf({ devices }))?.linux_info?.devices?.map(Object.values), [
    ['/dev/dri', '/dev/dri', 'rwm'],
    ['/dev/a', '/b', 'rwm'],
    ['/dev/a', '/dev/a', 'r'],
    ['/dev/a', '/b', 'rw'],
  ])
})

test('mistakes are refused with what to write instead', () => {
  const somaxconn = { 'net.core.somaxconn': 1024 }
  const cases: Array<[object, string]> = [
    [{ tmpfs: 'tmp' }, 'tmpfs tmp must be an absolute path'],
    [{ tmpfs: '/' }, 'must be an absolute path'],
    [{ tmpfs: '/proc/sys' }, 'would hide'],
    [{ tmpfs: ['/a', '/a/'] }, 'tmpfs /a is given twice'],
    [{ tmpfs: { '/a': 'rbind' } }, "has the option 'rbind'"],
    [{ tmpfs: { '/a': 'mode=999' } }, "has the option 'mode=999'"],
    [{ tmpfs: '/a', volumes: '/srv:/a/' }, 'both a volume and a tmpfs at /a'],
    [{ sysctls: { 'vm.max_map_count': 1 } }, 'set it on the host'],
    [{ sysctls: { 'net./../vm.swappiness': 1 } }, 'set it on the host'],
    [{ sysctls: ['kernel.msgmax'] }, 'needs a value'],
    [{ sysctls: somaxconn }, 'on the network of its host'],
    [{ sidecar: { a: { image, sysctls: somaxconn } } }, 'on the network of its host'],
    [{ ulimits: { files: 1 } }, 'ulimits files must be one of as, core'],
    [{ ulimits: { nofile: '-1:5' } }, 'soft limit above the hard one'],
    [{ ulimits: { nofile: { soft: 5 } } }, 'must be SOFT or SOFT:HARD'],
    [{ devices: 'nvidia.com/gpu=all' }, 'with a device in /dev'],
    [{ devices: '/dev/shm/link' }, 'with a device in /dev'],
    [{ devices: '/dev/../etc' }, 'with a device in /dev'],
    [{ devices: '/dev/a:/b:ro' }, 'must be HOST[:PATH][:rwm]'],
    [{ init: { a: { command: 'true', read_only: true } } }, 'has read_only, but no image'],
  ]
  for (const [fields, problem] of cases) assert.match(errorOf(fields), problem)
  assert.is(errorOf({ sysctls: somaxconn, net: 'bridge' }), '')
})

test('capabilities, ulimits and no_new_privileges need no image, and the others do', () => {
  const plain = { image: undefined, command: 'true' }
  const rights = { cap_drop: 'ALL', ulimits: { core: 0 }, no_new_privileges: true }
  assert.ok(job.read({ ...plain, ...rights, privileged: false, tmpfs: [] }).ok)
  const others = {
    tmpfs: '/a',
    read_only: true,
    sysctls: 'kernel.msgmax=1',
    shm_size: 1,
    group_add: 1,
    devices: '/dev/fuse',
    init_process: true,
    privileged: true,
  }
  for (const [field, value] of Object.entries(others))
    assert.is(errorOf({ ...plain, [field]: value }), `has ${field}, but no image`)
})

test('the size of a tmpfs is its last one, in any unit', () => {
  const sizes = ['', 'size=1G', 'size=9m,size=524288', 'size=1m,nr_blocks=1k', 'size=0', 'size=1%']
  assert.equal(
    sizes.map((options) => tmpfsSize(options.split(','))),
    [undefined, 1024, 0.5, 4, Infinity, Infinity],
  )
})

test('an agent that lacks container options gets no task with one', () => {
  const needed = featuresOf(documentOf({ sidecar: { a: { image, read_only: true } } }))
  const lacking = [{ name: 'images' }, { name: 'options', missing: 'it has no crun' }]
  assert.match(
    obstacleText(missingFeature({ features: lacking }, needed)),
    /read_only.*it has no crun/,
  )
  assert.match(obstacleText(missingInOffer(featuresInOffer(lacking), needed)), 'does not support')
  const features = [{ name: 'images' }, { name: 'options' }]
  assert.is(missingFeature({ features }, needed), undefined)
  assert.is(missingInOffer(featuresInOffer(features), needed), undefined)
  const others = featuresOf(documentOf({ cap_drop: 'ALL', ulimits: { core: 0 }, shm_size: 64 }))
  assert.is(missingInOffer(featuresInOffer(lacking), others), undefined)
})

test.run()
