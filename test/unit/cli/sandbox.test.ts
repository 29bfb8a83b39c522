import { CommandError, commandError } from '../../../src/base/command-error.ts'
import { followFile } from '../../../src/cluster/sandbox.ts'
import { findSandbox } from '../../../src/submit/sandboxes.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('following output')

/** Follows `stdout`. After each piece of output, the sandbox has the next set of files. */
async function follow(...sandboxes) {
  const agent = async (_id, _call, { follow_file: { path, offset, length } }) => {
    const text = sandboxes[0][path]
    if (text === undefined) throw commandError('NOT_FOUND', { kind: 'file', id: path })
    const data = Buffer.from(text).subarray(offset, offset + length)
    return { follow_file: { size: text.length, offset, data, ended: data.length === 0 } }
  }
  const seen = { output: '', warnings: [] }
  await followFile({
    client: { agent },
    agentId: 'a',
    path: 'stdout',
    ended: () => false,
    write(data) {
      seen.output += data
      if (sandboxes.length > 1) sandboxes.shift()
    },
    warn: (text) => seen.warnings.push(text),
  })
  return seen
}

test('a file that only grows is printed without a warning', async () => {
  assert.equal(await follow({ stdout: '12' }, { stdout: '123' }), { output: '123', warnings: [] })
})

test('a host that has returned with a new agent id is told from a slow agent', async () => {
  const agents = [{ agent_info: { id: { value: 'new' }, hostname: 'h' } }]
  const client = {
    scheduler: { send: async () => ({ get_scheduler: { framework_ids: ['f'] } }) },
    master: async () => ({ get_agents: { agents, recovered_agents: [] } }),
    agent: () => Promise.reject(new CommandError('TIMEOUT', 'no answer', '')),
  }
  const problem = (agent_id) =>
    findSandbox(client, { task_id: 't', hostname: 'h', agent_id }).catch(({ message }) => message)
  assert.match(await problem('old'), /has another id.*slaves\/old/)
  assert.is(await problem('new'), 'no answer')
})

test.run()
