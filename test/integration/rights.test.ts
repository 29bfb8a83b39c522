/** Capabilities, limits for processes and filters of system calls, with real processes. */
import { chmodSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ContainerInfo, LinuxCapability } from '../../protocol/v1/container.ts'
import { ContainerLab } from '../support/container-lab.ts'
import { copyPrograms, dockerArchive } from '../support/image.ts'
import { imagesProblem, rootProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('rights')
const slow = { timeoutMs: 120_000 }
const asRoot = test.skipIf(rootProblem())
const withImages = test.skipIf(imagesProblem())

const labs: ContainerLab[] = []
test.after.each(async () => {
  for (const lab of labs.splice(0)) await lab.stop()
})

interface Given {
  readonly options?: Parameters<typeof ContainerLab.start>[0]
  readonly container?: Omit<ContainerInfo, 'type'>
  readonly user?: string
}

/** The output of a script in such a container. */
async function said(script: string, { options = {}, container = {}, user }: Given) {
  const lab = await ContainerLab.start(options)
  labs.push(lab)
  lab.switchUser = user !== undefined
  if (lab.switchUser) chmodSync(lab.directory, 0o755)
  const more = { container: { type: 'MESOS', ...container } } as const
  const command = { value: script, ...(user !== undefined && { user }) }
  const task = await lab.run('t', script, { ...more, command })
  const { state, message } = await task.ended()
  assert.is(state, 'TASK_FINISHED', message)
  return readFileSync(join(task.sandbox, 'stdout'), 'utf8').trim().split(/\s+/)
}

const only = (...capabilities: LinuxCapability[]) => ({ effective_capabilities: { capabilities } })
const sets = `while read -r name value; do case $name in CapEff:|CapBnd:|NoNewPrivs:) echo $value;; esac; done < /proc/self/status`
const files = { type: 'RLMT_NOFILE', soft: 100, hard: 200 } as const
const limits = { rlimit_info: { rlimits: [files, { type: 'RLMT_CORE' } as const] } }
const showLimits = 'ulimit -n; ulimit -H -n; ulimit -c'

test(
  'a process has the limits that its task asks for, and the variables of its agent',
  slow,
  async () => {
    const options = { executor_environment_variables: '{"TEAM": "ops"}' }
    const shown = await said(`${showLimits}; echo $TEAM`, { options, container: limits })
    assert.equal(shown, ['100', '200', 'unlimited', 'ops'])
  },
)

asRoot('a task of root keeps only the capabilities that it asks for', slow, async () => {
  const none = '0000000000000000'
  assert.equal(await said(sets, { container: { linux_info: only() } }), [none, none, '0'])
  const kill = '0000000000000020'
  const options = { effective_capabilities: 'cap_kill', isolation: 'linux/nnp' }
  assert.equal(await said(sets, { options }), [kill, kill, '1'])
})

asRoot('a task of another user gets the capabilities that it asks for', slow, async () => {
  const container = { linux_info: only('NET_BIND_SERVICE') }
  const [effective] = (await said(sets, { container, user: 'nobody' })) ?? []
  assert.is(effective, '0000000000000400')
})

withImages('a container with an image has the same rights, and a name', slow, async () => {
  const mesos = { image: { type: 'DOCKER', docker: { name: dockerArchive({}) } } } as const
  const linux_info = { ...only('KILL'), shm_size: 8 }
  const container = { mesos, linux_info, ...limits, hostname: 'web' }
  const script = `${showLimits}; ${sets}; cat /proc/sys/kernel/hostname; read -r line < /etc/hosts; echo $line`
  const kill = '0000000000000020'
  assert.equal(await said(script, { container }), [
    '100',
    '200',
    'unlimited',
    kill,
    kill,
    '0',
    'web',
    ...['127.0.1.1', 'web'],
  ])
})

withImages('a profile decides which system calls a container may use', slow, async () => {
  const seccomp_config_dir = temporaryDirectory('profiles')
  const rule = { names: ['chdir'], action: 'SCMP_ACT_ERRNO' }
  const profile = { defaultAction: 'SCMP_ACT_ALLOW', syscalls: [rule] }
  writeFileSync(join(seccomp_config_dir, 'still.json'), JSON.stringify(profile))
  const mesos = { image: { type: 'DOCKER', docker: { name: dockerArchive({}) } } } as const
  const script = 'cd /tmp 2> /dev/null && echo moved || echo stayed'
  const options = { seccomp_config_dir, seccomp_profile_name: 'still.json' }
  assert.equal(await said(script, { options, container: { mesos } }), ['stayed'])
  const linux_info = { seccomp: { unconfined: true } }
  assert.equal(await said(script, { options, container: { mesos, linux_info } }), ['moved'])
})

withImages(
  'the default filter closes user namespaces, and a task can bring its own',
  slow,
  async () => {
    const layer = temporaryDirectory('layer')
    copyPrograms(['unshare', 'true'], layer)
    const name = dockerArchive({}, layer)
    const mesos = { image: { type: 'DOCKER', docker: { name } } } as const
    const script = 'unshare -U true 2> /dev/null && echo open || echo closed'
    const under = (seccomp) => said(script, { container: { mesos, linux_info: { seccomp } } })
    assert.equal(await under(undefined), ['open'])
    assert.equal(await under({ default: true }), ['closed'])
    const rule = { names: ['unshare'], action: 'SCMP_ACT_ERRNO' }
    const profile = JSON.stringify({ defaultAction: 'SCMP_ACT_ALLOW', syscalls: [rule] })
    assert.equal(await under({ profile }), ['closed'])
  },
)

test.run()
