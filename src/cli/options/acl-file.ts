import { usage } from '../../base/command-error.ts'
import { parseJsonText } from '../../base/input/json-text.ts'
import { readText } from '../../base/input/read-text.ts'
import { type AclDocument, type Acls, parseAcls } from '../../security/acl/index.ts'

/**
 * @param path `-` for standard input
 * @throws CommandError USAGE, whose message begins with `prefix`
 */
export function readAcls(path: string, prefix = ''): { document: AclDocument; acls: Acls } {
  const place = `${prefix}${path === '-' ? 'standard input' : path}`
  const text = readText(path === '-' ? 0 : path)
  if (!text.ok) throw usage(`${place}: ${text.error}`)
  let document: AclDocument
  try {
    document = parseJsonText(text.value) as AclDocument
  } catch (error) {
    throw usage(`${place}: ${(error as Error).message}`)
  }
  const acls = parseAcls(document)
  if (!acls.ok) throw usage(`${place}: ${acls.error}`)
  return { document, acls: acls.value }
}
