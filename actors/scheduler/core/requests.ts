/** Requests to the masters and the agents, and from others to the scheduler. */

import { onBehalfOf } from '../../../protocol/access/speaker.ts'
import { decode, encode, type Format, formatOf } from '../../../protocol/encoding/codec.ts'
import { errorReply, type Failure, fail, failure } from '../../../protocol/errors.ts'
import type { WorkEvent } from '../../../protocol/network/routes.ts'
import { GetAcls, GetAgent } from '../../../protocol/operator/index.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Message, Payload, Reply } from '../../../protocol/schemas/message.ts'
import { joinPages } from '../../../protocol/schemas/paging.ts'
import { subjects } from '../../../protocol/subjects.ts'
import type { AgentInfo } from '../../../protocol/v1/agent.ts'
import type { ScalingEvent } from '../../../protocol/work/scaling.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { encodeAnswer } from '../../../src/runtime/paging/index.ts'
import { aclsTimeoutMs, MasterAcls } from '../../../src/security/acl/index.ts'
import { invalid } from './reasons.ts'

const TIMEOUT_MS = 5000
const PAGE_TIMEOUT_MS = 2000
const PAGE_SIZE = 1000

export interface Addressee {
  /** Its id. Default: the leading master. */
  readonly agent?: string
  /** In place of the subject of the master or the agent. */
  readonly subject?: string
  /** The login whose rights apply. */
  readonly principal?: string | undefined
  readonly timeoutMs?: number
}

/** Calls `then` with undefined if there is no answer. */
export function ask<M extends Message>(
  cx: Context,
  { agent, subject, principal, timeoutMs = TIMEOUT_MS }: Addressee,
  message: M,
  payload: Omit<Payload<M>, 'type'>,
  then: (answer: Result<Reply<M>, Failure> | undefined) => void,
): void {
  const names = subjects(cx.cluster)
  const usual = agent === undefined ? names.masterCall : names.agentCall(agent)
  const call = encode(onBehalfOf({ type: message.name, ...(payload as object) }, principal))
  cx.request(subject ?? usual, call, { timeoutMs }, (outcome) => {
    const decoded = outcome.ok ? decode(outcome.value) : undefined
    if (!decoded?.ok) return then(undefined)
    const { error } = decoded.value.value as { readonly error?: Failure }
    then(error === undefined ? ok(decoded.value.value as Reply<M>) : err(error))
  })
}

type ListOptions = Addressee & { readonly fields?: object }

/** Reads a list in pages, because in a large cluster it exceeds a message. The time-out is for each. */
export function readPages<M extends Message>(
  cx: Context,
  list: M,
  failed: (error: Failure) => void,
  take: (page: Reply<M>, isLast: boolean) => void,
  { fields, ...to }: ListOptions = {},
): void {
  const next = (paging: object) => {
    const payload = { ...fields, page_size: PAGE_SIZE, ...paging } as Payload<M>
    ask(cx, { timeoutMs: PAGE_TIMEOUT_MS, ...to }, list, payload, (page) => {
      if (!page?.ok) return failed(page?.error ?? failure('NO_LEADER', { cluster: cx.cluster }))
      const { next_page_token } = page.value as { readonly next_page_token?: string }
      take(page.value, next_page_token === undefined)
      if (next_page_token !== undefined) next({ page_token: next_page_token })
    })
  }
  next({})
}

/** Reads all pages of a list, and joins them. */
export function readList<M extends Message>(
  cx: Context,
  list: M,
  failed: (error: Failure) => void,
  then: (whole: Reply<M>) => void,
  options?: ListOptions,
): void {
  const pages: object[] = []
  const take = (page: Reply<M>, isLast: boolean) => {
    pages.push(page as object)
    if (isLast) then(joinPages(pages) as Reply<M>)
  }
  readPages(cx, list, failed, take, options)
}

/** Calls `then` with undefined if the agent does not answer. */
export function askAgent(cx: Context, agent: string, then: (info?: AgentInfo) => void): void {
  ask(cx, { agent }, GetAgent, {}, (answer) =>
    then(answer?.ok ? answer.value.get_agent.agent_info : undefined),
  )
}

export function masterAcls(cx: Context): MasterAcls {
  const noLeader = fail('NO_LEADER', { cluster: cx.cluster })
  return new MasterAcls(
    (then) => ask(cx, { timeoutMs: aclsTimeoutMs }, GetAcls, {}, (acls) => then(acls ?? noLeader)),
    () => cx.monotonic(),
  )
}

export type Respond = (outcome: Result<object, Failure>) => void

export interface Incoming {
  readonly value: unknown
  readonly format: Format
  readonly respond: Respond
  readonly message: Parameters<Parameters<Context['subscribe']>[1]>[0]
}

/** Handles the requests on a subject until the scheduler's actor ends. */
export function serve(cx: Context, subject: string, handle: (request: Incoming) => void): void {
  cx.subscribe(subject, (message) => {
    const { data, reply } = message
    const format = formatOf(data)
    const respond: Respond = (outcome) => {
      const body = outcome.ok ? outcome.value : errorReply(outcome.error)
      if (reply !== undefined) cx.publish(reply, encodeAnswer(body, format, cx))
    }
    const decoded = decode(data)
    if (decoded.ok) handle({ value: decoded.value.value, format, respond, message })
    else respond(err(invalid(decoded.error)))
  })
}

export function publishEvent(
  { cx }: { readonly cx: Context },
  event: WorkEvent | ScalingEvent,
): void {
  cx.publish(subjects(cx.cluster).workEvent, encode(event))
}
