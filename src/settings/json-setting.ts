/** A setting that is a JSON document, or the path of a file with one. */
import { MesetaError } from '../../protocol/errors.ts'
import { decodeText } from '../base/input/file-text.ts'
import { parseJsonText } from '../base/input/json-text.ts'
import type { Disk } from '../runtime/ports.ts'

/**
 * The document; undefined if the setting is empty.
 * @throws MesetaError USAGE, which names the setting
 */
export async function readJsonSetting(
  name: string,
  option: string,
  disk: Pick<Disk, 'readFile'>,
): Promise<unknown> {
  const wrong = (problem: string) => new MesetaError('USAGE', { problem: `${name}: ${problem}` })
  const parse = (text: string): unknown => {
    try {
      return parseJsonText(text)
    } catch (error) {
      throw wrong(`not valid JSON: ${(error as Error).message}`)
    }
  }
  const given = option.trim()
  if (given === '') return undefined
  if (given.startsWith('{')) return parse(given)
  const path = given.replace(/^file:\/\//, '')
  const data = await disk.readFile(path).catch((error: Error) => {
    throw wrong(`the file cannot be read: ${error.message}`)
  })
  const text = decodeText(data)
  if (!text.ok) throw wrong(`${path}: ${text.error}`)
  return parse(text.value)
}
