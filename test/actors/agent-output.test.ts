/** FOLLOW_FILE on a virtual clock: what the agent answers at once, and what it waits for. */
import { decode, encode } from '../../protocol/encoding/codec.ts'
import type { FollowFile } from '../../protocol/operator/index.ts'
import type { Payload, Reply } from '../../protocol/schemas/message.ts'
import { AgentLab } from '../support/agent-lab.ts'
import { commandTask } from '../support/scripted-master.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('agent: output of tasks')

type Part = Reply<typeof FollowFile>['follow_file']

/** An agent with one task that runs, and its output. */
async function start() {
  const lab = await AgentLab.start({ output_times_interval_ms: 10_000 })
  await lab.run([commandTask('t', 'sleep infinity; t')])
  const probe = await lab.world.probe(lab.node)
  const { disk } = lab.world.ports('a')
  const path = '/frameworks/F1/executors/t/runs/latest/stdout'
  const write = async (text: string) => {
    const run = async () => {
      const file = await disk.open(`/a/slaves/A1${path}`, 'append')
      await file.append(Buffer.from(text))
      await file.close()
    }
    await lab.world.run(run())
  }
  /** The answers, in the order in which they came. */
  const answers: string[] = []
  const ask = (request: Partial<Payload<typeof FollowFile>['follow_file']>) =>
    probe.turn((cx) => {
      const call = { type: 'FOLLOW_FILE', follow_file: { path, offset: 0, ...request } }
      cx.request('meseta.agent.A1.call', encode(call), { timeoutMs: 60_000 }, (outcome) => {
        const answer = outcome.ok ? decode(outcome.value) : undefined
        const { follow_file: part, error } = (answer?.ok ? answer.value.value : {}) as {
          follow_file?: Part
          error?: { code: string }
        }
        const text = part && `${part.offset} ${Buffer.from(part.data)}${part.ended ? ' end' : ''}`
        answers.push(text ?? error?.code ?? 'nothing')
      })
    })
  return { lab, write, ask, answers }
}

test('a read at the end of the file is answered when more output arrives, or when it times out', async () => {
  const { lab, write, ask, answers } = await start()
  await write('hello')
  await ask({ wait_ms: 5000 })
  await lab.world.settle()
  assert.equal(answers, ['0 hello'])
  await ask({ offset: 5, wait_ms: 5000 })
  await lab.world.advance(3000)
  assert.is(answers.length, 1)
  await write(' world')
  await lab.world.advance(200)
  assert.equal(answers.slice(1), ['5  world'])
  await ask({ offset: 11, wait_ms: 1000 })
  await lab.world.advance(1200)
  assert.equal(answers.slice(2), ['11 '])
  await lab.world.stop()
})

test('the end of the task ends the file, after all of its output', async () => {
  const { lab, write, ask, answers } = await start()
  await ask({ wait_ms: 30_000, task_id: { value: 't' } })
  await lab.world.advance(1000)
  assert.equal(answers, [])
  await write('last words')
  const { processes } = lab.world.ports('a')
  for (const { pid } of processes.running()) processes.kill(pid, 'SIGKILL', true)
  await lab.world.advance(1000)
  await ask({ offset: 10, wait_ms: 30_000 })
  await lab.world.advance(200)
  assert.equal(answers, ['0 last words', '10  end'])
  await lab.world.stop()
})

test("the agent's samples find the output written since a given time", async () => {
  const { lab, write, ask, answers } = await start()
  await write('old ')
  await lab.world.advance(60_000)
  const since = lab.world.ports('a').clock.now() / 1000
  await lab.world.advance(5000)
  await write('new')
  await ask({ since })
  await lab.world.settle()
  assert.equal(answers, ['4 new'])
  await lab.world.stop()
})

test.run()
