/** As whom a program in an image runs, and how it is asked to stop, on a real runtime. */
import { execFileSync } from 'node:child_process'
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { firstPidPath } from '../../actors/containers/stop.ts'
import { ContainerLab } from '../support/container-lab.ts'
import { copyPrograms, dockerArchive, hasImages } from '../support/image.ts'
import { imagesProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'
import { until } from '../support/wait.ts'

const test = suite('processes in images')
const slow = { timeoutMs: 180_000 }
const withImages = test.skipIf(imagesProblem())

/** Notes the signal that ends it. */
const server = `#!/bin/sh
for name in TERM USR1 USR2; do trap "echo $name > $MESOS_SANDBOX/signal; exit" $name; done
echo ready
while :; do sleep 0.05; done
`

function imageWithUser() {
  const layer = temporaryDirectory('layer')
  copyPrograms(['setpriv', 'chown'], layer)
  for (const name of ['etc', 'accounts', 'log']) mkdirSync(join(layer, name))
  writeFileSync(
    join(layer, 'accounts/passwd'),
    'root:x:0:0::/root:/bin/sh\nimageonly:x:23456:23457::/home/own:/bin/sh\nhidden:x:0:0::/:\n',
  )
  // It must lead to the file of the image, not to one of the host.
  symlinkSync('/accounts/passwd', join(layer, 'etc/passwd'))
  writeFileSync(join(layer, 'etc/group'), 'own:x:23457:\nmore:x:23458:other,imageonly\n')
  symlinkSync('/dev/stdout', join(layer, 'log/access'))
  writeFileSync(join(layer, 'bin/server'), server, { mode: 0o755 })
  copyFileSync('/bin/cat', join(layer, 'bin/capable'))
  execFileSync('/usr/sbin/setcap', ['cap_net_raw+p', join(layer, 'bin/capable')])
  const config = { User: 'imageonly', StopSignal: 'SIGUSR1', Cmd: ['server'], Env: ['PATH=/bin'] }
  return dockerArchive(config, layer)
}

let lab: ContainerLab
let image: string
let umask: number
test.before(async () => {
  if (!hasImages) return
  image = imageWithUser()
  // The strictest that an agent may have.
  umask = process.umask(0o077)
  const secrets_dir = temporaryDirectory('secrets')
  writeFileSync(join(secrets_dir, 'key'), 'sesame\n')
  lab = await ContainerLab.start({ secrets_dir })
  lab.switchUser = true
  chmodSync(lab.directory, 0o755)
})
test.after(async () => {
  await lab?.stop()
  if (umask !== undefined) process.umask(umask)
})

let count = 0
function start(command, more = {}, task = {}) {
  const mesos = { image: { type: 'DOCKER', docker: { name: image } } }
  const container = { type: 'MESOS', mesos, ...more }
  return lab.run(`task-${++count}`, '', { command, container, ...task })
}

function read({ sandbox }, name = 'stdout') {
  const path = join(sandbox, name)
  return existsSync(path) ? readFileSync(path, 'utf8') : ''
}

/** Its output, or why it failed. */
async function outcome(command, more) {
  const task = await start(command, more)
  const { state, message } = await task.ended()
  return state === 'TASK_FINISHED' ? read(task).trim() : `${message} ${read(task, 'stderr')}`.trim()
}

withImages("a task runs as the image's user, or as one that only the image has", slow, async () => {
  const value = 'echo $(id -u) $(id -G) $HOME'
  const cases = [
    [undefined, true, '23456 23457 23458 /home/own'],
    ['imageonly', false, '23456 23457 23458 /home/own'],
    ['23456:more', false, '23456 23458 /home/own'],
    ['34567', false, '34567 0 /'],
    ['root', true, '0 0 /root'],
    ['nobody', true, 'the image has no user nobody'],
    ['hidden', false, 'the user hidden is root in the image: ask for root, or set image_user'],
  ]
  for (const [user, image_user, expected] of cases)
    assert.is(await outcome({ value, user }, { image_user }), expected)
})

withImages('that user can use its sandbox, downloads, secrets and checks', slow, async () => {
  const file = join(temporaryDirectory('download'), 'fetched')
  writeFileSync(file, 'one\n')
  const secret = { type: 'REFERENCE', reference: { name: 'key' } }
  const volumes = [
    { mode: 'RO', container_path: '/run/secrets/key', source: { type: 'SECRET', secret } },
  ]
  const value = `set -e; echo two >> fetched; touch new /dev/shm/new; cat /etc/hosts > /dev/null
    cat fetched /run/secrets/key > /log/access; sleep 600`
  const command = { value: 'test $(id -u) = 23456 && test $HOME = /home/own' }
  const check = { type: 'COMMAND', command: { command }, delay_seconds: 0, interval_seconds: 0.2 }
  const more = { image_user: true, volumes, hostname: 'own' }
  const task = await start({ value, uris: [{ value: file }] }, more, { check })
  await until(() => read(task) === 'one\ntwo\nsesame\n', { what: 'its files' })
  const passed = ({ check_status }) => check_status?.command?.exit_code === 0
  await until(() => task.statuses.some(passed), { what: 'its check' })
  task.kill()
  await task.ended()
})

withImages('the image that has the user may be one of the downloads', slow, async () => {
  const mesos = { image: { type: 'DOCKER', docker: { name: 'image.tar' } } }
  const uris = [{ value: image, extract: false }]
  const value = 'id -u && test -O image.tar'
  assert.is(await outcome({ value, user: 'imageonly', uris }, { mesos }), '23456')
})

withImages('a program may start as root and change to another user', slow, async () => {
  const value = `touch /data && chown imageonly /data && exec setpriv --reuid 23456 --regid 23457 \
    --clear-groups sh -c 'echo row > /data && cd $MESOS_SANDBOX && cat /data > /log/access'`
  assert.is(await outcome({ value }), 'row')
})

withImages('files keep their capabilities', slow, async () => {
  const status = await outcome({ value: 'capable /proc/self/status' }, { image_user: true })
  assert.match(status, /CapPrm:\s+0+2000\n/)
})

withImages('the task chooses its arguments, working directory and PATH', slow, async () => {
  const command = { shell: false, arguments: ['pwd'] }
  assert.is(await outcome(command, { replace_cmd: true, workdir: '/new/place' }), '/new/place')
  assert.is(await outcome(command, { replace_cmd: true, workdir: 'image' }), '/')
  const environment = { variables: [{ name: 'PATH', value: '/own:/bin' }] }
  assert.is(await outcome({ value: 'echo $PATH', environment }), '/own:/bin')
})

/** The signal that the server gets when its task is killed. The grace period outlasts the test. */
async function signalOf(task, meanwhile) {
  await until(() => read(task) === 'ready\n', { what: 'the server' })
  await meanwhile?.()
  task.kill(600_000)
  await task.ended()
  assert.is(read(task), 'ready\n')
  return read(task, 'signal').trim()
}

withImages('a program gets its stop signal, also from a restarted agent', slow, async () => {
  const own = { shell: false }
  assert.is(await signalOf(await start(own)), 'TERM')
  assert.is(await signalOf(await start(own, { stop_signal: 'usr2' })), 'USR2')
  const task = await start(own, { stop_signal: 'image' })
  assert.is(await signalOf(task, () => lab.restart()), 'USR1')
})

withImages('it gets that signal even before the runtime has written its id', slow, async () => {
  const task = await start({ shell: false }, { stop_signal: 'usr2' })
  const path = firstPidPath({ sandbox: task.sandbox, control: task.sandbox })
  await until(() => existsSync(path), { what: 'the id' })
  renameSync(path, `${path}.late`)
  // Opening a pipe waits for its reader, so the id appears only after the agent has missed it.
  execFileSync('mkfifo', [path])
  const appearing = open(path, 'w').then((pipe) => {
    renameSync(`${path}.late`, path)
    return pipe.close()
  })
  assert.is(await signalOf(task), 'USR2')
  await appearing
})

withImages('the signal reaches a program that a shell has started', slow, async () => {
  assert.is(await signalOf(await start({ value: 'server; echo went on' })), 'TERM')
  const wrapper = { shell: false, value: 'sh', arguments: ['sh', '-c', 'server; true'] }
  assert.is(await signalOf(await start(wrapper)), 'TERM')
})

withImages('a task without an image gets its stop signal, and time to end', slow, async () => {
  const file = join(temporaryDirectory('server'), 'server')
  writeFileSync(file, server)
  for (const outputBytesMax of [0, 1e6]) {
    lab.outputBytesMax = outputBytesMax
    const container = { type: 'MESOS', stop_signal: 'SIGUSR2' }
    const task = await lab.run(`plain-${outputBytesMax}`, `sh ${file}; echo went on`, { container })
    assert.is(await signalOf(task), 'USR2')
  }
})

test.run()
