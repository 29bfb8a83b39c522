/** The file of a backup: whole or refused, and unreadable without its passphrase. */
import { readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { decodeBackup, decodeHeader, encodeBackup } from '../../src/backup/file.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('backup file')

const secret = new TextEncoder().encode('SUAEXAMPLESEED')
const contents = {
  cluster: 'meseta',
  saved: '2030-01-02T03:04:05.000Z',
  parts: [{ name: 'authority', kind: 'authority', content: { value: secret } }],
}

const errorOf = (result) => (result.ok ? 'accepted' : result.error)

test('a backup reads back as it was written', () => {
  const { value } = decodeBackup(encodeBackup(contents))
  assert.equal(value.parts, contents.parts)
  assert.equal([value.cluster, value.saved, value.isEncrypted], ['meseta', contents.saved, false])
})

test('any changed byte and any shorter file are refused', () => {
  const bytes = encodeBackup(contents)
  for (let at = 0; at < bytes.length; at++) {
    const changed = Buffer.from(bytes)
    changed[at] ^= 1
    assert.not.ok(decodeBackup(changed).ok, `byte ${at} changed`)
    assert.not.ok(decodeBackup(bytes.subarray(0, at)).ok, `${at} bytes`)
  }
  assert.match(errorOf(decodeBackup(bytes.subarray(0, -1))), 'damaged or incomplete')
})

test('an encrypted backup needs its passphrase, and only its header can be read without', () => {
  const bytes = encodeBackup(contents, 'caf\u00e9')
  assert.equal(decodeHeader(bytes).value.parts, ['authority'])
  assert.throws(() => gunzipSync(bytes.subarray(bytes.indexOf('\n') + 1, -32)))
  assert.match(errorOf(decodeBackup(bytes)), '--passphrase-file')
  assert.match(errorOf(decodeBackup(bytes, 'cafe')), 'passphrase is wrong')
  assert.equal(decodeBackup(bytes, 'cafe\u0301').value.parts, contents.parts)
})

test('other files, and those of a later format, are named as such', () => {
  assert.match(errorOf(decodeBackup(Buffer.from('{}'))), 'not a file of "meseta backup save"')
  assert.match(
    errorOf(decodeBackup(Buffer.from('{"format":"meseta backup 99"}\n'))),
    'later release',
  )
})

test('a backup with teams has the format that the previous release reads', () => {
  const parts = [{ name: 'registry', kind: 'registry', content: { policy: { teams: [] } } }]
  const bytes = encodeBackup({ ...contents, parts })
  assert.match(bytes.toString('latin1'), /^{"format":"meseta backup 2"/)
  assert.equal(decodeBackup(bytes).value.parts, parts)
})

test('a backup of release 0.3.0 opens', () => {
  const file = new URL('../data/cluster-0.3.0.backup', import.meta.url)
  const { value } = decodeBackup(readFileSync(file), 'example')
  assert.equal(
    value.parts.map(({ name }) => name),
    ['state:state', 'scheduler', 'registry'],
  )
})

test.run()
