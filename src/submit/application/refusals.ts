/** The scheduler's refusals name fields of documents. The user wrote lines of a Compose file. */
import { qualifyName } from '../../../protocol/work/names.ts'
import { type Converted, findingText, type Project } from '../../workloads/import/compose/index.ts'
import { nameOf } from '../../workloads/import/compose/site.ts'

/** Turns `service.shop/db.user: ...` into `compose.yaml:4: services.db.user: ...`. */
export function withFileLines(
  message: string,
  converted: readonly Converted[],
  role: string,
  { services }: Project,
): string {
  const place = /^(service|job)\.(\S+\/[\w-]+)\.(?:(?:init|sidecar)\.([\w-]+)\.)?(\w+): /gm
  return message.replace(place, (whole, kind, name, part, field) => {
    const main = converted.find(
      (each) => each.kind === kind && qualifyName(each.name, role) === name,
    )
    if (main === undefined) return whole
    const service = [...services].find(([key]) => nameOf(key) === part)?.[1] ?? main.at
    const { at } = service.get('x-meseta', field) ?? service.get(field) ?? service
    return `${findingText({ ...at, problem: '', isError: true }).trimEnd()}: `
  })
}
