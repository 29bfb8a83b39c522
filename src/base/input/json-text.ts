/** JSON with comments and trailing commas, as editors allow in their settings. */
import { getNodeValue, type ParseError, parseTree, printParseErrorCode, visit } from 'jsonc-parser'
import { succeeds } from '../attempt.ts'

/** @throws SyntaxError with the line of the first fault */
export function parseJsonText(text: string): unknown {
  const errors: ParseError[] = []
  // The library's `parse` would take a key `__proto__` for the prototype.
  const tree = parseTree(text, errors, { allowTrailingComma: true })
  const [fault] = errors
  // The copy has ordinary objects, as `JSON.parse` makes them.
  if (fault === undefined) return structuredClone(getNodeValue(tree!))
  const line = text.slice(0, fault.offset).split('\n').length
  const problem = printParseErrorCode(fault.error).replaceAll(/\B[A-Z]/g, ' $&')
  throw new SyntaxError(`line ${line}: ${problem.toLowerCase()}`)
}

/** The text with spaces for its comments, so that its lines stay; undefined if it is not JSON. */
export function jsonWithoutComments(text: string): string | undefined {
  if (!succeeds(() => parseJsonText(text))) return undefined
  let blanked = ''
  let end = 0
  // The library's `stripComments` doubles the line break before a comment.
  visit(text, {
    onComment(offset, length) {
      blanked += text.slice(end, offset)
      end = offset + length
      blanked += text.slice(offset, end).replaceAll(/[^\n]/g, ' ')
    },
  })
  return blanked + text.slice(end)
}
