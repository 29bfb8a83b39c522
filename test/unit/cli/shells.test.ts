import Type from 'typebox'
import Value from 'typebox/value'
import { shellMemory } from '../../../src/cli/commands/run/shell-memory.ts'
import { withIndex } from '../../../src/cli/commands/service/exec.ts'
import { runSettings } from '../../../src/submit/tasks/options.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('shells')
const scalar = (name: string, value: number) => ({ name, type: 'SCALAR', scalar: { value } })

function memoryWith(settings: object, { limitMb = 9000, usedMb = 0 } = {}): Promise<number> {
  const agent = {
    agent_info: { hostname: 'h1', id: { value: 'a1' } },
    active: true,
    total_resources: [scalar('cpus', 4), scalar('mem', 4096)],
    allocated_resources: [],
  }
  const quota = {
    role: 'lab',
    limits: { mem: { value: limitMb } },
    consumed: { mem: { value: usedMb } },
  }
  const answers = {
    get_teams: { teams: [{ name: 'lab', settings }], default_team: 'lab' },
    get_agents: { agents: [agent] },
    get_quota: { status: { configs: [quota] } },
  }
  const options = Value.Default(Type.Object(runSettings), {})
  return shellMemory(
    { master: async () => answers } as never,
    options as never,
    { note() {} } as never,
  )
}

test("a member's shell gets 512 MB, or what her team has set", async () => {
  assert.is(await memoryWith({ memory_limit: true }), 512)
  assert.is(await memoryWith({ memory_limit: true, shell_mem: 2048 }), 2048)
})

test('the default never makes a shell wait that could start with less', async () => {
  assert.is(await memoryWith({ memory_limit: true }, { limitMb: 300, usedMb: 200 }), 64)
  assert.is(await memoryWith({ memory_limit: true }, { limitMb: 300, usedMb: 300 }), 256)
})

test('without a memory limit, a shell reserves no more than other tasks', async () => {
  assert.is(await memoryWith({ memory_limit: false }), 32)
})

test('in "service exec", a number after the name is an instance', () => {
  assert.equal(withIndex(['1', '--', 'true'], undefined), { index: 1, command: ['--', 'true'] })
  assert.equal(withIndex(['7z'], 2), { index: 2, command: ['7z'] })
  assert.throws(() => withIndex(['1', '-it', 'sh'], undefined), /must come before/)
  assert.throws(() => withIndex(['1', 'sh'], 2), /two instances/)
})

test.run()
