/** What tasks see of their host's GPUs, with stand-in cards. nvidia2 is the first on the bus, and nvidia0 the last. */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { updatedPlan, updateIsolators } from '../../actors/containers/pipeline.ts'
import { readPlan } from '../../actors/containers/plan.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { systemClock, systemPorts } from '../../src/adapters/index.ts'
import { memoryBroker } from '../../src/adapters/memory/memory-broker.ts'
import { ContainerLab, type LabTask } from '../support/container-lab.ts'
import { dockerArchive } from '../support/image.ts'
import { imagesProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { until } from '../support/wait.ts'

const all = suite('gpus')
const test = all.skipIf(imagesProblem())

const labs: ContainerLab[] = []
async function start(options: Parameters<typeof ContainerLab.start>[0] = {}) {
  labs.push(await ContainerLab.start(options))
  return labs.at(-1)!
}
all.after.each(async () => {
  for (const lab of labs.splice(0)) await lab.stop()
})

const gpus = (value: number): Partial<TaskInfo> => ({
  resources: [{ name: 'gpus', type: 'SCALAR', scalar: { value } }],
})
let archive: string | undefined
function inImage(): Partial<TaskInfo> {
  archive ??= dockerArchive({ Env: ['NVIDIA_VISIBLE_DEVICES=all'] })
  return {
    container: { type: 'MESOS', mesos: { image: { type: 'DOCKER', docker: { name: archive } } } },
  }
}

/** Prints the value of CUDA_VISIBLE_DEVICES, and the device files of cards. */
const look = `seen="[\${CUDA_VISIBLE_DEVICES-unset}]"
for file in /dev/nvidia[0-9] /dev/dri/*; do [ ! -c $file ] || seen="$seen \${file##*/}"; done; echo "$seen"`

const read = ({ sandbox }: LabTask, name = 'stdout') =>
  existsSync(join(sandbox, name)) ? readFileSync(join(sandbox, name), 'utf8').trim() : ''

async function output(started: Promise<LabTask>): Promise<string> {
  const task = await started
  const { state, message } = await task.ended()
  assert.is(state, 'TASK_FINISHED', `${message}\n${read(task, 'stderr')}`)
  return read(task)
}

async function hold(lab: ContainerLab, count: number): Promise<LabTask> {
  const task = await lab.run('holder', 'exec sleep 600', gpus(count))
  await task.running()
  return task
}

test('a task has only its own cards, numbered from 0, or none, in an image or not', async () => {
  const lab = await start()
  await hold(lab, 1)
  const two = '[0,1] nvidia0 nvidia1 renderD128 renderD129'
  assert.is(await output(lab.run('plain', look, gpus(2))), two)
  assert.is(await output(lab.run('image', look, { ...gpus(2), ...inImage() })), two)
  const environment = { variables: [{ name: 'CUDA_VISIBLE_DEVICES', value: '0' }] }
  const command = { value: `${look}; echo $NVIDIA_VISIBLE_DEVICES`, environment }
  assert.is(await output(lab.run('plain-none', '', { command })), '[]\nvoid')
  assert.is(await output(lab.run('image-none', '', { command, ...inImage() })), '[]\nvoid')
})

test("the rest of /dev works, but not even root's libraries can add a card", async () => {
  const lab = await start()
  const script = `set -e; file=$(mktemp -p /dev/shm); rm $file; head -c 1 /dev/urandom > /dev/null
    exec 3<> /dev/ptmx; mknod /dev/nvidia0 c 1 3 2> /dev/null || echo refused > /dev/stdout`
  assert.is(await output(lab.run('root', script)), 'refused')
  lab.switchUser = true
  const command = {
    value: `: > /dev/nvidia2 && : <> /dev/dri/renderD130 && ${look}`,
    user: 'nobody',
  }
  assert.is(await output(lab.run('user', '', { command, ...gpus(1) })), '[0] nvidia2 renderD130')
})

test('checks see the cards of their task, which keeps them across a restart of the agent', async () => {
  const lab = await start()
  const command = { value: `cd $MESOS_SANDBOX; { ${look}; } > new && cat new >> checked` }
  const health_check = {
    type: 'COMMAND',
    command,
    delay_seconds: 0,
    interval_seconds: 0.5,
  } as const
  const tasks: LabTask[] = []
  for (const [name, more] of Object.entries({ plain: {}, image: inImage() })) {
    tasks.push(await lab.run(name, 'exec sleep 600', { ...gpus(1), ...more, health_check }))
    await tasks.at(-1)!.running()
  }
  await lab.restart(async () => {
    for (const { sandbox } of tasks) writeFileSync(join(sandbox, 'checked'), '')
  })
  const seen = (task: LabTask) =>
    until(() => read(task, 'checked').split('\n')[1], { what: 'two checks' })
  assert.equal(await Promise.all(tasks.map(seen)), [
    '[0] nvidia2 renderD130',
    '[0] nvidia1 renderD129',
  ])
  assert.is(await output(lab.run('next', look, gpus(1))), '[0] nvidia0 renderD128')
})

test("without isolation a task gets the host's numbers, in the order of the bus", async () => {
  const lab = await start({ gpu_isolation: false, gpu_devices: '/dev/nvidia0' })
  const cards = 'nvidia0 nvidia1 nvidia2 renderD128 renderD129 renderD130'
  const script = `${look}; echo $CUDA_DEVICE_ORDER`
  assert.is(await output(lab.run('with', script, gpus(1))), `[2] ${cards}\nPCI_BUS_ID`)
  assert.is(await output(lab.run('without', look)), `[unset] ${cards}`)
})

test('an image gets the libraries, programs, variables and hooks of the CDI specification', async () => {
  const lab = await start()
  lab.switchUser = true
  const value = `set -e; : > /dev/dri/renderD130; : > /dev/nvidiactl
    cat $NVIDIA_CTK_LIBCUDA_DIR/libcuda.so.1 /etc/ld.so.conf.d/*; /usr/bin/nvidia-smi -L`
  const command = { value, user: 'nobody' }
  assert.equal(
    (await output(lab.run('t', '', { command, ...gpus(1), ...inImage() }))).split('\n'),
    [
      'stand-in for CUDA 570.133.20',
      '/usr/lib/nvidia-stand-in',
      'GPU 0: NVIDIA GeForce RTX 4090 (UUID: GPU-00000002-11c1-52b8-0517-92f30e7fac88)',
    ],
  )
})

test('a specification that is missing or out of date is reported with the command that writes it', async () => {
  const bare = await (await start({ cdi_spec_dirs: '' })).run('t', look, {
    ...gpus(1),
    ...inImage(),
  })
  assert.is(await output(Promise.resolve(bare)), '[0] nvidia2')
  assert.match(
    read(bare, 'stderr'),
    /no CDI specification for \/dev\/nvidia2.*nvidia-ctk cdi generate/,
  )

  const lab = await start()
  renameSync('/usr/bin/nvidia-cdi-hook', '/usr/bin/moved')
  const stale = await lab.run('t', 'true', { ...gpus(1), ...inImage() })
  const { message = '' } = await stale.ended()
  renameSync('/usr/bin/moved', '/usr/bin/nvidia-cdi-hook')
  assert.match(
    message,
    /nvidia-cdi-hook, which does not exist.*--output=\/var\/run\/cdi\/nvidia.yaml/,
  )
  await hold(lab, 3)
})

test('a container that is resized, as an executor by its tasks, gains and loses cards', async () => {
  const lab = await start()
  const task = await lab.run('t', `while :; do { ${look}; } > new; mv new seen; sleep 0.05; done`)
  await task.running()
  const transport = memoryBroker({ clock: systemClock }).transport('test')
  const ports = systemPorts({ transport, log: { level: 'fatal' } })
  const run = { sandbox: task.sandbox, control: task.sandbox }
  try {
    for (const [count, files] of [
      [2, '[] nvidia1 nvidia2 renderD129 renderD130'],
      [1, '[] nvidia2 renderD130'],
    ] as const) {
      await updateIsolators(
        updatedPlan(await readPlan(run, ports), [['gpus', { count }]]),
        run,
        ports,
      )
      await until(() => read(task, 'seen') === files, { what: files })
    }
  } finally {
    ports.processes.close()
  }
  await hold(lab, 2)
})

all.run()
