/** An authority whose commands are killed at any point. */
import { spawnSync } from 'node:child_process'
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Authority } from '../../../src/security/broker/authority.ts'
import { claimsOf } from '../../../src/security/broker/tokens.ts'
import { programArgs } from '../../support/program.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('authority')
const work = temporaryDirectory('authority')
const whole = join(work, 'whole')
const names = ['m1', 'a1', 'a2']

/** Kills its process before the nth change of a file. */
const killer = join(work, 'killer.mjs')
writeFileSync(
  killer,
  `import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
let left = Number(process.env.KILLED_AT)
for (const name of ['openSync', 'writeFileSync', 'renameSync', 'rmSync']) {
  const own = fs[name]
  fs[name] = (...args) => {
    if (--left === 0) process.kill(process.pid, 'SIGKILL')
    return own(...args)
  }
}
syncBuiltinESMExports()
`,
)

test.before(() => {
  const brokers = [{ name: 'b', host: '127.0.0.1', port: 4222 }]
  const users = names.map((name) => ({ role: name === 'm1' ? 'master' : 'agent', name }) as const)
  Authority.create(whole, { cluster: 'c', masters: ['m1'], brokers }, users, new Date())
})

type Command = (authority: Authority, now: Date) => void

/** Runs a command in a process of its own. False if it came to its end. */
function isKilled(directory: string, command: Command, nth: number): boolean {
  const options = [...programArgs(join(import.meta.dirname, '../../support/authority-program.ts'))]
  const script = `import { Authority } from '${options.pop()}'
    const run = ${command}
    run(Authority.open(${JSON.stringify(directory)}), new Date())`
  const { signal, status, stderr } = spawnSync(
    process.execPath,
    [...options, '--import', killer, '--input-type=module', '-e', script],
    { env: { ...process.env, KILLED_AT: String(nth) }, encoding: 'utf8' },
  )
  assert.ok(signal === 'SIGKILL' || status === 0, stderr)
  return signal === 'SIGKILL'
}

interface Claims {
  readonly iss: string
  readonly sub: string
  readonly nats: {
    readonly signing_keys: ReadonlyArray<{ readonly key: string }>
    readonly revocations: Readonly<Record<string, number>>
  }
}

/** Names that brokers with these files let in. */
function welcome(directory: string): string[] {
  const broker = readFileSync(join(directory, 'brokers/b/accounts.conf'), 'utf8')
  const accounts = [...broker.matchAll(/^ {2}A\w+: (.*)$/gm)].map(
    ([, token = '']) => claimsOf(token) as unknown as Claims,
  )
  const signers = accounts.flatMap(({ nats }) => nats.signing_keys.map(({ key }) => key))
  const revoked = accounts.flatMap(({ nats }) => Object.keys(nats.revocations))
  return readdirSync(join(directory, 'credentials'))
    .filter((file) => file.endsWith('.creds'))
    .filter((file) => {
      const text = readFileSync(join(directory, 'credentials', file), 'utf8')
      const { iss, sub } = claimsOf(text) as unknown as Claims
      return signers.includes(iss) && !revoked.includes(sub)
    })
    .map((file) => file.replace('.creds', ''))
    .sort()
}

const commands: ReadonlyArray<readonly [string, Command, readonly string[]]> = [
  ['revoke', (authority, now) => authority.revoke('a1', now), ['a2', 'm1']],
  ['rotate', (authority, now) => authority.rotate('agent', now), ['a1', 'a2', 'm1']],
  [
    'issue',
    (authority, now) => authority.issue({ role: 'agent', name: 'a3' }, now),
    ['a1', 'a2', 'a3', 'm1'],
  ],
]
for (const [name, command, expected] of commands) {
  test(`${name} may be killed anywhere, and is finished by the next command`, () => {
    let kills = 0
    for (let nth = 1; ; nth += 5) {
      const directory = join(work, `${name}-${nth}`)
      cpSync(whole, directory, { recursive: true })
      if (!isKilled(directory, command, nth)) break
      kills++
      const authority = Authority.open(directory)!
      const known = welcome(directory)
      assert.ok(
        [names.toSorted(), expected].some((all) => `${all}` === `${known}`),
        `${known}`,
      )
      for (const each of known) assert.ok(authority.find(each), each)
      command(authority, new Date())
      assert.equal(welcome(directory), expected, `killed at ${nth}`)
    }
    assert.ok(kills > 2)
  })
}

test('commands that are started at once take turns', async () => {
  const directory = join(work, 'many')
  cpSync(whole, directory, { recursive: true })
  const first = Authority.open(directory)
  const second = Authority.open(directory)
  first?.issue({ role: 'agent', name: 'x1' }, new Date())
  second?.issue({ role: 'agent', name: 'x2' }, new Date())
  const all = Authority.open(directory)?.issued.map(({ name }) => name)
  assert.equal(all, [...names, 'x1', 'x2'])
  assert.equal(welcome(directory), ['a1', 'a2', 'm1', 'x1', 'x2'])
})

test.run()
