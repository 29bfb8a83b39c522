/**
 * Marathon's paths know nothing of roles. So a request sees the services of one role, under their
 * short names: the role in `?role=`, else the role of the login's team, else the default role.
 */

import type { Message, Payload, Reply } from '../../../protocol/schemas/message.ts'
import {
  inRole,
  type Namespaces,
  namespaceOf,
  roleOfName,
  shortName,
} from '../../../protocol/work/names.ts'
import { type Dependency, renameDependency } from '../../../src/workloads/lifecycle.ts'
import type { Dependencies } from './dependencies.ts'

interface Named {
  readonly name: string
}

/** The parts of answers that have names. */
interface Answer extends Namespaces {
  readonly get_services?: { readonly services: readonly Named[] }
  readonly get_service?: {
    readonly service: Named
    readonly document: { readonly after: readonly Dependency[] }
  }
  readonly apply_work?: { readonly changes: readonly Named[] }
}

/** @param role undefined: the scheduler chooses it by the login */
export function askInRole(ask: Dependencies['ask'], role: string | undefined): Dependencies['ask'] {
  return async <M extends Message>(call: M, fields: Omit<Payload<M>, 'type'>) => {
    const { type: _, ...qualified } = inRole({ ...fields, type: call.name }, role)
    const answer = await ask(call, qualified as unknown as typeof fields)
    return withShortNames(answer as Answer, role) as Reply<M>
  }
}

function withShortNames(answer: Answer, role: string | undefined): Answer {
  const { get_services, get_service, apply_work } = answer
  const short = (each: Named) => ({ ...each, name: shortName(each.name) })
  if (get_services !== undefined) {
    const namespace = namespaceOf(role, answer)
    const own = get_services.services.filter(({ name }) => roleOfName(name) === namespace)
    return { ...answer, get_services: { services: own.map(short) } }
  }
  if (get_service !== undefined) {
    const after = get_service.document.after.map((entry) => renameDependency(entry, shortName))
    const document = { ...get_service.document, after }
    return {
      ...answer,
      get_service: { ...get_service, service: short(get_service.service), document },
    }
  }
  return apply_work === undefined
    ? answer
    : { ...answer, apply_work: { changes: apply_work.changes.map(short) } }
}
