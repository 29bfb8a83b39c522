/** Shortens a list of services or jobs before their states are worked out, which is the costly part. */

import type { Selection } from '../../../protocol/work/selection.ts'

interface Described {
  readonly document: {
    readonly name: string
    readonly document: { readonly description?: string | undefined }
  }
}

export function select<T extends Described>(
  all: readonly T[],
  { containing = '', limit }: Selection,
): T[] {
  const text = containing.toLowerCase()
  const matches = ({ document: { name, document } }: T) =>
    [name, document.description ?? ''].some((each) => each.toLowerCase().includes(text))
  return (text === '' ? all : all.filter(matches)).slice(0, limit)
}
