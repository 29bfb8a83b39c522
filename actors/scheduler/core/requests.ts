/** Reads a list from the leading master, in pages, because in a large cluster it exceeds a message. */
import { decode, encode } from '../../../protocol/codec.ts'
import { type Failure, failure } from '../../../protocol/errors.ts'
import type { Message, Reply } from '../../../protocol/message.ts'
import { joinPages } from '../../../protocol/paging.ts'
import { subjects } from '../../../protocol/subjects.ts'
import type { Context } from '../../../src/runtime/index.ts'

/** For each page. */
const TIMEOUT_MS = 2000
const PAGE_SIZE = 1000

export function readMasterList<M extends Message>(
  cx: Context,
  list: M,
  failed: (error: Failure) => void,
  then: (whole: Reply<M>) => void,
  fields: object = {},
): void {
  const { cluster } = cx
  const pages: object[] = []
  const ask = (paging: object) => {
    const call = encode({ type: list.name, ...fields, page_size: PAGE_SIZE, ...paging })
    cx.request(subjects(cluster).masterCall, call, { timeoutMs: TIMEOUT_MS }, (outcome) => {
      const decoded = outcome.ok ? decode(outcome.value) : undefined
      if (!decoded?.ok) return failed(failure('NO_LEADER', { cluster }))
      const page = decoded.value.value as {
        readonly error?: Failure
        readonly next_page_token?: string
      }
      if (page.error !== undefined) return failed(page.error)
      pages.push(page)
      if (page.next_page_token === undefined) then(joinPages(pages) as Reply<M>)
      else ask({ page_token: page.next_page_token })
    })
  }
  ask({})
}
