import { teamUids } from '../../../protocol/access/teams.ts'
import { CommandError } from '../../../src/base/command-error.ts'
import { ownerWarning, restoreParts } from '../../../src/cli/transfers/restoring.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the parts of a restore')

const part = (name: string, megabytes?: number) => ({
  instance: { name, index: 0 },
  present: megabytes === undefined ? [] : [{ agent_id: 'a1', volumes: { data: megabytes } }],
  bytes: 5 * 2 ** 20,
})

/** The lines of the error. */
async function failingAt(name: string): Promise<string[]> {
  const parts = [part('db', 10), part('grown', 1), part('new')]
  const restored = restoreParts(parts, async ({ instance }) => {
    if (instance.name === name) throw new CommandError('CONFLICT', 'no room')
    return [`restored ${instance.name}`]
  })
  return restored.catch((error) => error.message.split('\n'))
}

test('a part without volumes finds no room before any data is replaced', async () => {
  assert.equal(await failingAt('new'), [
    'no room',
    'not restored: instance 0 of new, instance 0 of grown, instance 0 of db',
  ])
})

test('a later failure says which parts are restored', async () => {
  assert.equal(await failingAt('db'), [
    'no room',
    'restored new',
    'restored grown',
    'not restored: instance 0 of db',
  ])
})

test('the user of an image is warned of the files of another user', () => {
  const team = { uid: teamUids.first, gid: teamUids.first }
  const plain = { uid: 70, gid: 71 }
  assert.match(ownerWarning('db', { image_user: true }, team)!, 'set its user to "team-NAME"')
  assert.match(ownerWarning('db', { image_user: true }, plain)!, 'set its user to "70:71"')
  assert.not.ok(ownerWarning('db', { image_user: true }, undefined))
  assert.not.ok(ownerWarning('db', { image_user: true, user: 'root' }, team))
  assert.not.ok(ownerWarning('db', { image_user: true, user: '70:71' }, plain))
  assert.not.ok(ownerWarning('db', { user: 'team-red' }, plain))
})

test.run()
