/** The scheduler's refusals name fields of documents. The user wrote lines of a Compose file. */
import type { Finding } from '../../../../../protocol/work/index.ts'
import { qualifyName } from '../../../../../protocol/work/names.ts'
import { CommandError } from '../../../../base/command-error.ts'
import { refusalsOf } from '../../../changes.ts'
import { type Converted, findingText, type Project } from '../index.ts'
import { nameOf } from '../site.ts'

/** Whether the login may not use this field, in any task of any document. */
export function deniesField(error: CommandError, field: string): boolean {
  return error.code === 'DENIED' && refusalsOf(error).some((each) => placeOf(each).field === field)
}

/** Turns `service.shop/db.user: ...` into `compose.yaml:4: services.db.user: ...`. */
export function withFileLines(
  error: CommandError,
  work: readonly Converted[],
  role: string,
  { services }: Project,
): CommandError {
  const refusals = refusalsOf(error)
  const lines = error.message.split('\n').map((line) => {
    const refusal = refusals.find(({ message }) => message === line)
    const main = work.find(
      ({ kind, name }) => kind === refusal?.kind && qualifyName(name, role) === refusal.name,
    )
    if (refusal === undefined || main === undefined) return line
    const prefix = `${refusal.kind}.${refusal.name}.${refusal.field}:`
    if (!line.startsWith(prefix)) return line
    const { part, field } = placeOf(refusal)
    const service = [...services].find(([key]) => nameOf(key) === part)?.[1] ?? main.at
    const { at } = service.get('x-meseta', field) ?? service.get(field) ?? service
    const place = findingText({ ...at, problem: '', isError: true }).trimEnd()
    return `${place}:${line.slice(prefix.length)}`
  })
  return new CommandError(error.code, lines.join('\n'), error.advice, { details: error.details })
}

/** `sidecar.proxy.volumes` is the field `volumes` of the part `proxy`. */
function placeOf({ field = '' }: Finding): { readonly part?: string; readonly field: string } {
  const [, part, own] = /^(?:init|sidecar)\.([\w-]+)\.(.+)/.exec(field) ?? []
  return part && own ? { part, field: own } : { field }
}
