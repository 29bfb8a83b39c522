import { readFileSync } from 'node:fs'
import { err, type Result } from '../../../protocol/result.ts'
import { decodeText } from './file-text.ts'

/** The text of a file, by its path or its descriptor, or why it cannot be read. */
export function readText(file: string | number): Result<string> {
  try {
    return decodeText(readFileSync(file))
  } catch (error) {
    return err((error as Error).message)
  }
}
