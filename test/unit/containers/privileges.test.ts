/** What tasks may ask for, and what an agent refuses. */

import type { AgentPrivileges } from '../../../actors/containers/host/support.ts'
import { privileges } from '../../../actors/containers/isolators/privileges.ts'
import { planSeccomp } from '../../../actors/containers/seccomp.ts'
import type { ContainerInfo } from '../../../protocol/v1/container.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('rights')
const image = { mesos: { image: { type: 'DOCKER', docker: { name: 'x' } } } } as const
const free: AgentPrivileges = { noNewPrivileges: false, profiles: '/p', profile: '' }

function plan(container: Partial<ContainerInfo>, own: Partial<AgentPrivileges> = {}, missing = {}) {
  const containerConfig = {
    command: undefined,
    container: { type: 'MESOS', ...container },
    resources: [],
  }
  const support = { missing, rights: { ...free, ...own } }
  const part = privileges.plan(containerConfig as never, support as never, {
    sandbox: '/s',
    control: '/s',
  })
  return part.ok ? part.value : part.error
}
const capabilities = (effective: string[], bounding?: string[]) =>
  ({
    linux_info: {
      effective_capabilities: { capabilities: effective },
      ...(bounding && { bounding_capabilities: { capabilities: bounding } }),
    },
  }) as Partial<ContainerInfo>
const rlimit = (limit: object) => ({ rlimit_info: { rlimits: [limit] } }) as Partial<ContainerInfo>

test('a task that requests no privileges needs no isolator', () => {
  assert.is(plan({}), undefined)
  assert.is(plan(image), undefined)
})

test('effective capabilities are also the bounding ones, unless those are given', () => {
  const kill = { bounding: ['KILL'], effective: ['KILL'] }
  assert.equal(plan(capabilities(['KILL'])), { rights: { capabilities: kill } })
  const more = { bounding: ['KILL', 'CHOWN'], effective: ['KILL'] }
  assert.equal(plan(capabilities(['KILL'], ['KILL', 'CHOWN'])), { rights: { capabilities: more } })
  assert.match(plan(capabilities(['KILL'], ['CHOWN'])), /KILL is effective, but not among/)
})

test('the agent bounds the capabilities of all tasks', () => {
  const own = { bounding: ['KILL', 'SYS_ADMIN'] }
  assert.match(plan(capabilities(['NET_RAW']), own), /does not give tasks the capability NET_RAW/)
  assert.equal(plan({}, own), { rights: { capabilities: own } })
  assert.equal(plan(image, own), { rights: { capabilities: { bounding: ['KILL'] } } })
})

test('an agent that cannot set capabilities refuses the task with the reason', () => {
  const missing = { capabilities: 'it does not run as root' }
  assert.match(plan(capabilities([]), {}, missing), /capabilities.*it does not run as root/)
})

test('limits need both numbers or none, and the largest one means none', () => {
  const type = 'RLMT_NOFILE'
  const nofile = { soft: 1, hard: 2 }
  assert.equal(plan(rlimit({ type, ...nofile })), { rights: { limits: { nofile } } })
  assert.equal(plan(rlimit({ type })), { rights: { limits: { nofile: {} } } })
  const huge = { soft: 5, hard: Number.MAX_SAFE_INTEGER }
  assert.equal(plan(rlimit({ type, ...huge })), { rights: { limits: { nofile: { soft: 5 } } } })
  assert.match(plan(rlimit({ type, soft: 1 })), /needs both soft and hard/)
  assert.match(plan(rlimit({ type, soft: 3, hard: 2 })), /soft limit above the hard one/)
  assert.match(plan(rlimit({ soft: 3, hard: 3 })), /no known type/)
})

test('a profile is named by the task or its agent, and only for images', () => {
  const seccomp = (userRequest: object) => ({ ...image, linux_info: { seccomp: userRequest } })
  const own = { profile: 'usual.json' }
  assert.equal(plan(image, own), { rights: {}, profile: '/p/usual.json' })
  assert.is(plan({}, own), undefined)
  assert.is(plan(seccomp({ unconfined: true }), own), undefined)
  assert.equal(plan(seccomp({ profile_name: 'a.json' }), own), { rights: {}, profile: '/p/a.json' })
  assert.match(plan(seccomp({ profile_name: '../a' })), /not the name/)
  for (const userRequest of [{}, { profile_name: 'a', unconfined: true }])
    assert.match(plan(seccomp(userRequest)), /either a profile_name or unconfined/)
})

test('a team gets the default filter, unless an administrator has chosen another or none', () => {
  const planned = (info, team, profile = '') =>
    planSeccomp(info, team && { team }, { profiles: '/p', profile }).value
  const usual = { profile: '/p/seccomp.json', isDefault: true }
  assert.equal(planned({}, undefined), {})
  assert.equal(planned({ seccomp: { default: true } }, undefined), usual)
  assert.equal(planned({}, {}), usual)
  assert.equal(planned({ seccomp: { profile_name: 'seccomp.json' } }, {}), usual)
  assert.equal(planned({}, {}, 'own.json'), { profile: '/p/own.json' })
  assert.equal(planned({}, { seccomp: false }), {})
  assert.equal(planned({ privileged: true }, {}), {})
  assert.equal(planned({ privileged: true }, {}, 'own.json'), { profile: '/p/own.json' })
  assert.equal(planned({ privileged: true }, undefined, 'own.json'), {})
  // Released programs rely on the whole of that profile.
  assert.equal(planned({}, undefined, 'seccomp.json'), { profile: '/p/seccomp.json' })
})

test.run()
