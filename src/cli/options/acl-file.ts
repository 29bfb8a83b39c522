/** Reads the file of ACLs that an option names. */
import { readFileSync } from 'node:fs'
import { usage } from '../../base/command-error.ts'
import { decodeText } from '../../input/file-text.ts'
import { parseJsonText } from '../../input/json-text.ts'
import { type AclDocument, type Acls, parseAcls } from '../../security/acl/index.ts'

/**
 * @param path `-` for standard input
 * @throws CommandError USAGE, whose message begins with `prefix`
 */
export function readAcls(path: string, prefix = ''): { document: AclDocument; acls: Acls } {
  const place = `${prefix}${path === '-' ? 'standard input' : path}`
  let document: AclDocument
  try {
    const text = decodeText(readFileSync(path === '-' ? 0 : path))
    if (!text.ok) throw new Error(text.error)
    document = parseJsonText(text.value) as AclDocument
  } catch (error) {
    throw usage(`${place}: ${(error as Error).message}`)
  }
  const acls = parseAcls(document)
  if (!acls.ok) throw usage(`${place}: ${acls.error}`)
  return { document, acls: acls.value }
}
