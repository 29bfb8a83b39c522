import { CommandError } from '../../src/base/command-error.ts'
import { printStreams } from '../../src/submit/task-output.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('output between two times')

const startMs = 1_774_958_400_000
const stamps = [0, 1, 2].map((n) => `${String(2 * n).padStart(15, '0')} ${startMs + 1000 * n}\n`)
const files = {
  '/s/stdout': 'a\nb\nc\n',
  '/s/.stdout.times': stamps.join(''),
  '/t/stdout': 'rename: Invalid cross-device link\n',
}

const client = {
  async agent(_id, _call, { follow_file: { path, offset, length } }) {
    if (!(path in files)) throw new CommandError('NOT_FOUND', path)
    const all = Buffer.from(files[path])
    const data = all.subarray(offset, offset + length)
    return { follow_file: { offset, data, size: all.length, ended: true } }
  },
}

async function printed(times: object): Promise<string> {
  let text = ''
  const out = (data: Uint8Array) => {
    text += Buffer.from(data)
  }
  const stream = { tail: -1, ended: () => true, ...times }
  await printStreams(client, { agentId: 'a1', path: '/s' }, stream, { out, err: out, note() {} })
  return text
}

test('it ends with what was written at the later one', async () => {
  assert.is(await printed({ untilMs: startMs - 1 }), '')
  assert.is(await printed({ untilMs: startMs + 1000 }), 'a\nb\n')
  assert.is(await printed({ sinceMs: startMs + 500, untilMs: startMs + 1500 }), 'b\n')
  assert.is(await printed({ untilMs: startMs + 9000 }), 'a\nb\nc\n')
})

test('a rename that has failed across mounts is explained', async () => {
  const notes: string[] = []
  const printer = { out() {}, err() {}, note: (text: string) => notes.push(text) }
  for (const path of ['/s', '/t'])
    await printStreams(client, { agentId: 'a1', path }, { tail: -1, ended: () => true }, printer)
  assert.is(notes.length, 1)
  assert.match(notes[0], 'Create the temporary file in the storage')
})

test.run()
