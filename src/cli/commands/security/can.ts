/** `meseta security can`: shows which rule of an ACL document decides, without asking a cluster. */
import { readFileSync } from 'node:fs'
import Type from 'typebox'
import { decodeText } from '../../../input/file-text.ts'
import { parseJsonText } from '../../../input/json-text.ts'
import { nearest } from '../../../input/suggestions.ts'
import { type Action, actions, decide, mayDo, parseAcls } from '../../../security/acl/index.ts'
import { exitCodes, usage } from '../../errors.ts'
import { command } from '../../options/command.ts'

export const canCommand = command({
  name: 'can',
  operands: '<principal> <action> [object]',
  summary: 'Show whether an ACL file allows an action, and by which rule.',
  about:
    'Exits with 0 if the action is allowed, and with 5 if not. The principal is the name of credentials. Without an object: all ' +
    'objects.',
  examples: [
    ['meseta security can shop run_tasks root --acls acls.json', 'may shop run tasks as root?'],
    ['meseta security can ops drain_agents --acls acls.json', 'may ops drain agents?'],
  ],
  own: {
    acls: Type.String({
      description: 'the file that masters use as --acls',
      placeholder: 'FILE',
    }),
  },
  async run({ options, operands, terminal }) {
    const [principal, action = '', object] = operands
    if (!actions.has(action)) {
      const near = nearest(action, [...actions.keys()])
      const advice =
        near === undefined ? `Actions: ${[...actions.keys()].join(', ')}` : `Did you mean ${near}?`
      throw usage(`${JSON.stringify(action)} is not an action`, advice)
    }
    const acls = readAcls(options.acls)
    const team = acls.teams.get(principal ?? '')
    if (team !== undefined) {
      const caller = { principal, kind: 'operator' } as const
      const allowed = mayDo({ acls, authenticate: true }, caller, [action as Action, object])
      terminal.out(`${allowed ? 'yes' : 'no'}: ${principal} is limited to ${team.join(', ')}\n`)
      return allowed ? exitCodes.ok : exitCodes.denied
    }
    const decision = decide(acls, principal, action as Action, object)
    if (decision !== undefined) {
      const { allowed, rule, of = action } = decision
      terminal.out(`${allowed ? 'yes' : 'no'}: rule ${rule + 1} of ${of}\n`)
      return allowed ? exitCodes.ok : exitCodes.denied
    }
    const { permissive } = acls
    if (action === 'mount_host_paths' && (permissive !== false || !acls.rules.has(action))) {
      terminal.out(
        'no rule matches: tasks may; services and jobs only if the principal may run_tasks root\n',
      )
      return exitCodes.ok
    }
    if (permissive === undefined) {
      terminal.out(
        'no rule matches: operators may, frameworks only for their own roles and not as root\n',
      )
      return exitCodes.ok
    }
    terminal.out(`${permissive ? 'yes' : 'no'}: no rule matches, and permissive is ${permissive}\n`)
    return permissive ? exitCodes.ok : exitCodes.denied
  },
})

function readAcls(path: string) {
  let document: unknown
  try {
    const text = decodeText(readFileSync(path))
    if (!text.ok) throw new Error(text.error)
    document = parseJsonText(text.value)
  } catch (error) {
    throw usage(`--acls: ${path}: ${(error as Error).message}`)
  }
  const acls = parseAcls(document)
  if (!acls.ok) throw usage(`--acls: ${path}: ${acls.error}`)
  return acls.value
}
