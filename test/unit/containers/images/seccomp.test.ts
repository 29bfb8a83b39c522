/** Profiles as docker and containers-common have them. */
import {
  asClosedAsDocker,
  withSplitCapabilities,
} from '../../../../src/containers/images/default-seccomp.ts'
import { seccompFilter } from '../../../../src/containers/images/index.ts'
import { assert, suite } from '../../../support/suite.ts'

const test = suite('seccomp')
const allow = { action: 'SCMP_ACT_ALLOW' }
const filterOf = (profile: object, capabilities: string[] = []) =>
  seccompFilter(JSON.stringify(profile), capabilities, 'x64')

test('a rule applies to the capabilities and processors that it names', () => {
  const profile = {
    defaultAction: 'SCMP_ACT_ERRNO',
    defaultErrnoRet: 38,
    archMap: [
      { architecture: 'SCMP_ARCH_AARCH64', subArchitectures: ['SCMP_ARCH_ARM'] },
      { architecture: 'SCMP_ARCH_X86_64', subArchitectures: ['SCMP_ARCH_X86'] },
    ],
    syscalls: [
      { names: ['read'], ...allow, args: [], includes: {}, excludes: {} },
      { names: ['bpf'], ...allow, includes: { caps: ['CAP_SYS_ADMIN'] } },
      {
        names: ['bpf'],
        action: 'SCMP_ACT_ERRNO',
        errnoRet: 1,
        excludes: { caps: ['CAP_SYS_ADMIN'] },
      },
      { names: ['arch_prctl'], ...allow, includes: { arches: ['amd64', 'x32'] } },
      { names: ['breakpoint'], ...allow, includes: { arches: ['arm', 'arm64'] } },
    ],
  }
  const names = { read: { names: ['read'], ...allow }, prctl: { names: ['arch_prctl'], ...allow } }
  const rest = {
    defaultAction: 'SCMP_ACT_ERRNO',
    defaultErrnoRet: 38,
    architectures: ['SCMP_ARCH_X86_64', 'SCMP_ARCH_X86'],
  }
  const refused = { names: ['bpf'], action: 'SCMP_ACT_ERRNO', errnoRet: 1 }
  const without = { ...rest, syscalls: [names.read, refused, names.prctl] }
  assert.equal(filterOf(profile), { ok: true, value: without })
  const given = { ...rest, syscalls: [names.read, { names: ['bpf'], ...allow }, names.prctl] }
  assert.equal(filterOf(profile, ['SYS_ADMIN']), { ok: true, value: given })
})

test('a file that is not a profile is refused with the reason', () => {
  assert.match(JSON.stringify(seccompFilter('{', [])), /is not valid JSON/)
  assert.match(JSON.stringify(filterOf({ names: [] })), /has no defaultAction/)
})

test('an empty condition always holds, and a rule may have a single name', () => {
  for (const includes of [null, {}, { arches: [], caps: null }]) {
    const syscalls = [{ ...allow, name: 'read', includes, excludes: includes }]
    const { value } = filterOf({ defaultAction: 'SCMP_ACT_ERRNO', syscalls })
    assert.equal(value.syscalls, [{ ...allow, names: ['read'] }])
  }
})

test('JSON that is not a profile is refused, and never throws', () => {
  const rules = [null, {}, { ...allow, names: 'read' }, { ...allow, includes: { caps: [1] } }]
  for (const wrong of [
    { syscalls: 1 },
    { syscall: [{ names: ['read'], ...allow }] },
    { defaultAction: 'SCMP_ACT_ALOW' },
    { archMap: [null] },
    ...rules.map((rule) => ({ syscalls: [rule] })),
  ])
    assert.match(filterOf({ defaultAction: 'SCMP_ACT_ERRNO', ...wrong }).error, "Docker's format")
})

test('the default filter never opens what the profile of the host closes', () => {
  const filter = {
    defaultAction: 'SCMP_ACT_ERRNO',
    syscalls: [{ names: ['read', 'keyctl'], ...allow }],
  }
  const allowed = asClosedAsDocker(filter, ['SYS_ADMIN']).syscalls.filter(
    ({ action }) => action === allow.action,
  )
  assert.equal(allowed, [{ names: ['read'], ...allow }])
})

test('PERFMON and BPF each open their call without SYS_ADMIN', () => {
  const names = ['bpf', 'perf_event_open', 'setns']
  const closed = {
    defaultAction: 'SCMP_ACT_ERRNO',
    syscalls: [{ names, action: 'SCMP_ACT_ERRNO' }],
  }
  const ofAdmin = { ...closed, syscalls: [{ names, ...allow }] }
  for (const [capability, call] of Object.entries({ PERFMON: 'perf_event_open', BPF: 'bpf' }))
    assert.equal(withSplitCapabilities(closed, ofAdmin, [capability]).syscalls, [
      { names: names.filter((name) => name !== call), action: 'SCMP_ACT_ERRNO' },
      { names: [call], ...allow },
    ])
})

test.run()
