/** What the options of `meseta run` make of a task's container. */
import { containerOf, portsOf } from '../../../src/submit/tasks/container.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('run: containers')
type Options = Parameters<typeof containerOf>[0]
const none: Options = {
  image: '',
  fetch: [],
  volume: [],
  net: '',
  publish: [],
  limit: [],
  cpus: 0.5,
  mem: 64,
  disk: 0,
}
const made = (options: Partial<Options>) => containerOf({ ...none, ...options })

test('a task without container options has no container', () => {
  assert.equal(made({ volume: ['db:data', '.cache:a/b', '~old'] }), {})
})

test('images, volumes and networks are written as with docker', () => {
  const { container } = made({
    image: 'docker://debian:12',
    volume: ['/srv/data:/data:ro', 'db:data'],
    net: 'bridge',
  })
  assert.equal(container, {
    type: 'MESOS',
    mesos: { image: { type: 'DOCKER', docker: { name: 'docker://debian:12' } } },
    stop_signal: 'image',
    volumes: [{ host_path: '/srv/data', container_path: '/data', mode: 'RO' }],
    network_infos: [{ name: 'bridge' }],
  })
})

test('a downloaded archive is used as an image unchanged; other archives are unpacked', () => {
  const fetch = ['http://files/app.tar', 'http://files/data.tgz', 'http://files/tool']
  const { container, uris } = made({ image: 'app.tar', fetch })
  assert.is(container?.mesos?.image?.docker?.name, 'app.tar')
  assert.equal(uris, [
    { value: fetch[0], extract: false },
    { value: fetch[1] },
    { value: fetch[2], executable: true },
  ])
})

test('a limit without an amount equals the request', () => {
  const limits = { cpus: { value: 0.5 }, mem: { value: 1024 }, pids: { value: 10 } }
  assert.equal(made({ limit: ['cpus,mem:1GB', 'pids:10'] }).limits, limits)
  const wrong = {
    'mem:32': /less than/,
    'gpu:1': /must be one of/,
    disk: /add an amount/,
    'mem:x': /size/,
  }
  for (const [limit, reason] of Object.entries(wrong))
    assert.throws(() => made({ limit: [limit] }), reason)
})

test("port mappings name the host's port, then the task's", () => {
  assert.equal(portsOf({ publish: ['8080:80', '53/udp'], net: 'bridge' }), [
    { container: 80, host: 8080 },
    { container: 53, protocol: 'udp' },
  ])
  assert.throws(() => portsOf({ publish: ['80'], net: '' }), /network of the host/)
  assert.throws(() => portsOf({ publish: ['80:x'], net: 'bridge' }), /HOST:CONTAINER/)
})

test('an image can be told its arguments, user, directory and stop signal', () => {
  const own = { image_user: true, workdir: '/app', stop_signal: 'QUIT' }
  const { type: _, mesos: __, ...fields } = made({ image: 'nginx', args: true, ...own }).container
  assert.equal(fields, { replace_cmd: true, ...own })
  assert.throws(() => made({ image_user: true }), /--image-user: requires --image/)
  assert.throws(() => made({ image: 'nginx', workdir: 'app' }), /must be an absolute path/)
  assert.throws(() => made({ stop_signal: 'QUIET' }), /'QUIET' is not a signal/)
})

test.run()
