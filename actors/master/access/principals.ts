/**
 * The identity of callers, as reported by the broker. It is known only for frameworks and operators
 * that have a separate account, as set up by `meseta security`. Nodes have none; a gateway names
 * the client on whose behalf it calls.
 */
import type { Failure } from '../../../protocol/errors.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Call, CallOf } from '../../../protocol/scheduler/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import type { Framework, MasterState } from '../books/state.ts'
import { denied, refusalOf } from './index.ts'
import { permissionsForOtherPrincipal } from './permissions.ts'

type Subscribe = CallOf<'SUBSCRIBE'>

/**
 * The principal of a framework is the name of its login. A framework that subscribed before logins
 * existed has none, because a principal never changes.
 */
export function withPrincipal(
  { frameworks }: MasterState,
  call: Subscribe,
  caller: string | undefined,
  cx: Context,
): Result<Subscribe, Failure> {
  const { framework_info: info } = call.subscribe
  if (caller === undefined || info.principal === caller) return ok(call)
  if (info.principal !== undefined) return err(denied(caller, 'subscribe as', info.principal, cx))
  const known = frameworks.get(info.id?.value ?? '')
  if (known !== undefined && known.info.principal === undefined) return ok(call)
  const framework_info = { ...info, principal: caller }
  return ok({ ...call, subscribe: { ...call.subscribe, framework_info } })
}

/** Who sent a call: a login of the broker, or a client of a gateway. */
export interface Sender {
  readonly caller: string | undefined
  readonly speaker: string | undefined
}

/**
 * Why a login may not call for this framework. The broker lets operators publish on the subjects of
 * all frameworks, because "meseta run" has a new id each time. They must not gain the rights of
 * another principal that way, or of a framework without one, such as the scheduler of services.
 */
export function validatePrincipal(
  state: MasterState,
  framework: Framework,
  call: Call,
  { caller, speaker }: Sender,
  cx: Context,
): Failure | undefined {
  const { id, info } = framework
  const login = caller ?? speaker
  if (login === undefined || login === info.principal) return undefined
  // The login of a framework that subscribed before there were logins.
  if (caller === id && info.principal === undefined) return undefined
  if (speaker !== undefined && info.principal !== undefined)
    return denied(speaker, 'call for the framework', id, cx)
  const asker = { principal: login, kind: 'operator' } as const
  return refusalOf(state, asker, permissionsForOtherPrincipal(framework, call), cx)
}
