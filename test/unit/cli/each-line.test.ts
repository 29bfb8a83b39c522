/** `--each`: the list, and its lines in commands. */
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readList } from '../../../src/cli/commands/job/each-line.ts'
import { withItem } from '../../../src/workloads/each-line.ts'
import { assert, suite } from '../../support/suite.ts'
import { temporaryDirectory } from '../../support/temp.ts'

const test = suite('a task for each line')
const path = join(temporaryDirectory('each'), 'list')

function listOf(content) {
  writeFileSync(path, content)
  return readList(path)
}

test('a list reads the same from any editor', () => {
  const text = '\uFEFFa b\r\n\r\n  \r\nü'
  for (const encoding of ['utf8', 'utf16le'])
    assert.equal(listOf(Buffer.from(text, encoding)), ['a b', 'ü'])
})

test('a list that cannot be used says why', () => {
  assert.throws(() => listOf('\n'), /the list is empty/)
  assert.throws(() => listOf(`a\n${'b'.repeat(5000)}`), /line 2 has more than 4096/)
  assert.throws(() => listOf('a\n'.repeat(100_001)), /the limit is 100000/)
  assert.throws(() => listOf(Buffer.from([0x61, 0xfc, 0x0a])), /not utf-8 text/)
})

test('a line stays one word of text, wherever {} stands', () => {
  const item = `it's  "$(echo no)" * \\ {}`
  for (const command of [
    ['printf', '<%s>', '{}.out'],
    ['sh', '-c', 'printf "<%s>" {}.out'],
    ['env', 'bash', '-ec', `printf '<%s>' "{}.out"`],
    `printf '<%s>' '{}.out'`,
    `printf "<%s>" "$(printf %s {}).out"`,
    `: \\' "'" '\\'; printf '<%s>' {}.out`,
  ]) {
    const env = { PATH: process.env.PATH, MESETA_ITEM: item }
    assert.is(`${execFileSync('sh', ['-c', withItem(command)], { env })}`, `<${item}.out>`)
  }
})

test('another placeholder, or none, leaves {} to the program', () => {
  const env = { PATH: process.env.PATH, MESETA_ITEM: 'a b' }
  for (const command of [['printf', '%s<%s>', '{}', '[*]'], `printf '%s<%s>' {} [*]`])
    assert.is(`${execFileSync('sh', ['-c', withItem(command, '[*]')], { env })}`, '{}<a b>')
  assert.equal(withItem(['echo', '{}'], ''), ['echo', '{}'])
})

test('a command without {} stays as it is', () => {
  assert.equal(withItem(['./fit', 'a b']), ['./fit', 'a b'])
})

test.run()
