/** Paths of requests, in the spellings that clients use. */
import { unescape as unescapeText } from 'node:querystring'

/**
 * The path as servers understand it, without the query. Otherwise `/shop/../admin` would reach a
 * service that is meant to get only `/shop`.
 */
export function normalizedPath(target: string): string {
  const end = target.search(/[?#]/)
  const path = end === -1 ? target : target.slice(0, end)
  if (!/%|\/[./]/.test(path)) return path
  const decoded = unescapeText(path)
  const segments: string[] = []
  for (const segment of decoded.split('/')) {
    if (segment === '..') segments.pop()
    else if (segment !== '.' && segment !== '') segments.push(segment)
  }
  return ['', ...segments, ...(/\/\.{0,2}$/.test(decoded) ? [''] : [])].join('/')
}

/** Each character of a request's target is one byte. */
export function escapeBytes(target: string): string {
  return target.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`)
}

/** `/shop` matches `/shop` and `/shop/cart`, but not `/shopping`. */
export function isBelow(path: string, prefix: string): boolean {
  if (!path.startsWith(prefix)) return false
  return prefix.endsWith('/') || ['', '/'].includes(path.charAt(prefix.length))
}
