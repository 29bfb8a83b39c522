/** The aliases of a YAML document. A few lines of them can stand for gigabytes. */
import type { Alias, Document, Node } from 'yaml'
import { mebibyte } from '../base/bytes.ts'

/** What all aliases of a file may stand for together. */
const EXPANDED_BYTES_MAX = 32 * mebibyte
/** What a value takes beside its text. */
const VALUE_BYTES = 64

export const tooManyAliases = `aliases stand for more than ${EXPANDED_BYTES_MAX / mebibyte} MB of values`

/**
 * Links each alias to its anchor, for which the library would search the document at every use.
 * @returns the first alias beyond the limit
 */
export function linkAliases(document: Document, yaml: typeof import('yaml')): Alias | undefined {
  const anchors = new Map<string, Node>()
  const sizes = new Map<Node, number>()
  let expanded = 0
  let excess = undefined as Alias | undefined
  const sizeOf = (node: unknown): number => {
    if (yaml.isPair(node)) return sizeOf(node.key) + sizeOf(node.value)
    if (yaml.isAlias(node)) {
      const target = anchors.get(node.source)
      if (target === undefined) return 0
      node.resolve = () => target as ReturnType<Alias['resolve']>
      // A value that contains itself has no size yet, and is refused for its depth.
      const size = sizes.get(target) ?? 0
      expanded += size
      if (expanded > EXPANDED_BYTES_MAX) excess ??= node
      return size
    }
    if (!yaml.isNode(node)) return 0
    if (node.anchor !== undefined) anchors.set(node.anchor, node)
    const size = yaml.isCollection(node)
      ? (node.items as unknown[]).reduce((sum: number, item) => sum + sizeOf(item), VALUE_BYTES)
      : VALUE_BYTES + ((node as { source?: string }).source?.length ?? 0)
    if (node.anchor !== undefined) sizes.set(node, size)
    return size
  }
  sizeOf(document.contents)
  return excess
}
