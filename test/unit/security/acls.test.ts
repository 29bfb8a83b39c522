import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { type Failure, fail } from '../../../protocol/errors.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import type { Action } from '../../../src/security/acl/actions.ts'
import {
  actions,
  decide,
  MasterAcls,
  mayDo,
  mayOf,
  noPolicy,
  parseAcls,
} from '../../../src/security/acl/index.ts'
import { followedActions } from '../../../src/security/acl/rules.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('ACLs')

function aclsOf(document: object) {
  const parsed = parseAcls(document)
  if (!parsed.ok) throw new Error(parsed.error)
  return parsed.value
}

const any = { type: 'ANY' }
const none = { type: 'NONE' }
const some = (...values: string[]) => ({ values })

/** What a rule says of a request: allowed, refused, or nothing. */
function says(rule: readonly [object, object], principal?: string, user?: string): string {
  const [principals, users] = rule
  const acls = aclsOf({ run_tasks: [{ principals, users }] })
  const decision = decide(acls, principal, 'run_tasks', user)
  if (decision === undefined) return 'nothing'
  return decision.allowed ? 'allows' : 'refuses'
}

test('names allow the principals they list, ANY allows all, and NONE refuses all', () => {
  for (const [rule, named, other, nobody] of [
    [[some('foo'), any], 'allows', 'nothing', 'nothing'],
    [[any, any], 'allows', 'allows', 'allows'],
    [[none, any], 'refuses', 'refuses', 'refuses'],
    [[some('foo'), none], 'refuses', 'nothing', 'nothing'],
  ] as const) {
    const text = JSON.stringify(rule)
    assert.is(says(rule, 'foo', 'root'), named, `${text}: foo`)
    assert.is(says(rule, 'bar', 'root'), other, `${text}: bar`)
    assert.is(says(rule, undefined, 'root'), nobody, `${text}: without a login`)
  }
  assert.is(says([any, some('web')], 'foo', 'web'), 'allows')
  assert.is(says([any, some('web')], 'foo', 'root'), 'nothing')
  assert.is(says([any, some('web')], 'foo', undefined), 'nothing')
})

test('a user given by number may be anyone', () => {
  assert.is(says([some('foo'), some('web')], 'foo', '0'), 'nothing')
  assert.is(says([some('foo'), some('1000')], 'foo', '1000'), 'allows')
  assert.is(says([none, some('root')], 'foo', '0'), 'refuses')
  assert.is(says([none, some('root')], 'foo', 'web'), 'nothing')
  assert.is(says([some('foo'), any], 'foo', '0'), 'allows')
})

test('the first matching rule decides', () => {
  const rules = [
    { principals: some('foo'), roles: some('ads', 'eng/%') },
    { principals: some('foo'), roles: none },
  ]
  const acls = aclsOf({ register_frameworks: rules })
  const rule = (role: string) => decide(acls, 'foo', 'register_frameworks', role)
  assert.equal(rule('ads'), { allowed: true, rule: 0 })
  assert.equal(rule('eng/web'), { allowed: true, rule: 0 })
  assert.equal(rule('eng'), { allowed: false, rule: 1 })
  assert.is(decide(acls, 'bar', 'register_frameworks', 'ads'), undefined)
})

test('every action of Mesos, and that for host paths, has its own rules', () => {
  assert.is(actions.size, 55)
  for (const [action, field] of actions) {
    const acls = aclsOf({ [action]: [{ principals: some('foo'), [field]: any }] })
    for (const each of actions.keys() as Iterable<Action>) {
      assert.is(decide(acls, 'foo', each, undefined)?.allowed, each === action || undefined, each)
    }
  }
})

test('who may not run tasks as a user may not run other commands as that user, unless a rule says so', () => {
  const action = 'launch_nested_container_sessions_as_user'
  const run_tasks = [{ principals: some('dev', 'ops'), users: { type: 'NONE' } }]
  const acls = aclsOf({ run_tasks, [action]: [{ principals: some('ops'), users: any }] })
  assert.equal(decide(acls, 'dev', action, 'root'), { allowed: false, rule: 0, of: 'run_tasks' })
  assert.equal(decide(acls, 'ops', action, 'root'), { allowed: true, rule: 0 })
  assert.is(decide(acls, 'dev', 'access_sandboxes', 'root'), undefined)
})

test('the ACLs of a master of the next release can be used', () => {
  const readFrom = (answer: Result<object, Failure>) => {
    const results: unknown[] = []
    const master = new MasterAcls(
      (then) => then(answer as never),
      () => 0,
    )
    master.read((acls) => results.push(acls))
    return results
  }
  const newer = { permissive: false, open_doors: [] }
  const policy = { ...noPolicy, acls: { document: newer, file_of: 'm1' } }
  assert.equal(readFrom(ok({ get_acls: { acls: newer, policy } })), [
    ok(aclsOf({ permissive: false })),
  ])
})

test('a current reader gets an answer that was asked for after it came, and none overtakes it', () => {
  const open: Array<(answer: object) => void> = []
  const master = new MasterAcls(
    (then) => open.push(then as never),
    () => 0,
  )
  const answer = (permissive: boolean) => {
    const policy = { ...noPolicy, acls: { document: { permissive } } }
    open.shift()?.(ok({ get_acls: { policy } }))
  }
  const seen: unknown[] = []
  const reader = (name: string) => (acls) => seen.push([name, acls.value])
  master.read(reader('first'))
  master.readCurrent(reader('current'))
  master.read(reader('next'))
  answer(true)
  answer(false)
  master.readCurrent(reader('while no master leads'))
  master.readCurrent(reader('without a second wait'))
  open.shift()?.(fail('NO_LEADER', { cluster: 'meseta' }))
  const [before, after] = [true, false].map((permissive) => aclsOf({ permissive }))
  assert.equal(seen, [
    ['first', before],
    ['current', after],
    ['next', after],
    ['while no master leads', after],
    ['without a second wait', after],
  ])
  assert.equal(open, [])
})

const page = (path: string) =>
  readFileSync(resolve(import.meta.dirname, '../../../docs', path), 'utf8')
const guide = page('operate/security.md')
const reference = page('reference/security.md')

test('the reference lists every action, and the action that it follows', () => {
  const rows = reference.split('### Actions')[1]!.split('\n#')[0]!.split('\n')
  for (const action of actions.keys()) {
    const row = rows.find((each) => each.replace(/(?<=.) \|.*/, '').includes(`\`${action}\``))
    assert.ok(row, action)
    assert.is(/`(\w+)` \|$/.exec(row)?.[1], followedActions.get(action as Action), action)
  }
})

test('the confined login of the reference may do its own work, and nothing else', () => {
  const acls = aclsOf(JSON.parse(/### A confined login.*?```jsonc\n(.*?)```/s.exec(reference)![1]!))
  const may = (principal: string, action: string, object: string | undefined) =>
    mayDo({ acls, authenticate: true }, { principal, kind: 'operator' }, [action as Action, object])
  const objectsFor = (action: string) =>
    ['root', 'db', 'web', 'boss', 'dev', 'services', '/etc', '/srv/web', undefined].filter(
      (object) => may('dev', action, object),
    )
  const open =
    /^(get_(quotas|maint)|view_(roles|frameworks))|_disks$|resource_provider|^register_agents|^view_standalone/
  for (const [action, field] of actions) {
    assert.ok(may('boss', action, 'root'), action)
    if (open.test(action)) continue
    const own = {
      register_frameworks: ['dev', 'services'],
      reserve_resources: ['services'],
      create_volumes: ['services'],
      teardown_frameworks: ['dev'],
      unreserve_resources: ['dev'],
      destroy_volumes: ['dev'],
      mount_host_paths: ['/srv/web'],
    }[action]
    assert.equal(objectsFor(action), own ?? (field === 'users' ? ['web'] : []), action)
  }
})

test('a team enters tasks of root only if a rule lets it run them', () => {
  const rule = { principals: { values: ['bob'] }, users: { values: ['root'] } }
  const acls = aclsOf({ teams: { lab: ['bob'], shop: ['ann'] }, run_tasks: [rule] })
  const enter = ['launch_nested_container_sessions_under_parent_with_user', 'root']
  const may = (principal) =>
    mayDo({ acls, authenticate: true }, { principal, kind: 'operator' }, enter)
  assert.equal(['bob', 'ann'].map(may), [true, false])
})

test('the rules in the guide do what it says', () => {
  const acls = aclsOf(JSON.parse(/```jsonc\n(.*?)```/s.exec(guide)?.[1] ?? ''))
  assert.ok(decide(acls, 'shop', 'register_frameworks', 'eng/web')?.allowed)
  assert.ok(decide(acls, 'shop', 'run_tasks', 'root')?.allowed)
  assert.is(decide(acls, 'ops', 'update_quotas', 'eng')?.allowed, false)
})

test('a mistake in the document is refused with its place', () => {
  const problem = (document: unknown) => {
    const parsed = parseAcls(document)
    return parsed.ok ? 'none' : parsed.error
  }
  assert.match(problem([]), 'must be an object')
  assert.match(problem({ set_quotas: [] }), 'set_quotas: is not an action')
  assert.match(problem({ permissive: 'no' }), 'permissive: must be true or false')
  assert.match(problem({ run_tasks: {} }), 'run_tasks: must be a list')
  assert.match(problem({ run_tasks: [{ principals: any }] }), 'run_tasks[0].users: must be')
  assert.match(
    problem({ run_tasks: [{ principals: any, roles: any }] }),
    'run_tasks[0].roles: a rule may contain only principals and users',
  )
  assert.match(
    problem({ run_tasks: [{ principals: { type: 'ALL' }, users: any }] }),
    'run_tasks[0].principals.type',
  )
})

test('lists do not take the answer for an unknown user as that for root', () => {
  const rule = { principals: any, users: { values: ['root'] } }
  const access = { acls: aclsOf({ permissive: false, view_tasks: [rule] }), authenticate: true }
  const may = mayOf({ access }, { principal: 'dev', kind: 'operator' })
  assert.equal([may('view_tasks', ''), may('view_tasks', undefined)], [true, false])
})

test.run()
