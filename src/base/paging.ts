/** The client's side of paging (protocol/schemas/paging.ts). */
import { joinPages } from '../../protocol/schemas/paging.ts'

/** Requested number of entries in one page; the server may send fewer. */
const PAGE_SIZE = 10_000
/** Number of attempts to read a list. */
const ATTEMPTS_MAX = 3

/** The paging fields of a call. */
export interface Paging {
  readonly page_size: number
  readonly page_token?: string
}

/**
 * Reads a list from its first page to its last, as one answer. Starts again if the list is dropped
 * in between, because the leader changed or others read many lists.
 * @param ask sends the call for one page; rejects with an error that has the `code` of a refusal
 */
export async function readList<Answer extends object>(
  ask: (paging: Paging) => Promise<Answer>,
): Promise<Answer> {
  for (let left = ATTEMPTS_MAX; ; left--) {
    try {
      return joinPages(await readPages(ask))
    } catch (error) {
      if ((error as { code?: unknown }).code !== 'PAGE_EXPIRED' || left === 1) throw error
    }
  }
}

async function readPages<Answer extends object>(
  ask: (paging: Paging) => Promise<Answer>,
): Promise<Answer[]> {
  const pages: Answer[] = []
  let page_token: string | undefined
  do {
    const page: Answer & { next_page_token?: string } = await ask({
      page_size: PAGE_SIZE,
      ...(page_token !== undefined && { page_token }),
    })
    page_token = page.next_page_token
    pages.push(page)
  } while (page_token !== undefined)
  return pages
}
