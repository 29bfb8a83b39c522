/**
 * Creates the elements for every JSX tag, and makes invisible characters in their text visible.
 * This covers every page, including attributes that users read, so no page can forget it.
 */
import { jsx as element, Fragment } from 'hono/jsx/dom/jsx-runtime'
import { visible } from '../visible-text.ts'

export type { JSX } from 'hono/jsx/dom/jsx-runtime'
export { Fragment }

const readAttributes = ['title', 'aria-label', 'placeholder'] as const

function visibleIn(children: unknown): unknown {
  if (typeof children === 'string') return visible(children)
  return Array.isArray(children) ? children.map(visibleIn) : children
}

export const jsx: typeof element = (tag, props, key) => {
  if (typeof tag !== 'string' && tag !== Fragment) return element(tag, props, key)
  const shown: Record<string, unknown> = { ...props }
  if (shown.children !== undefined) shown.children = visibleIn(shown.children)
  for (const name of readAttributes) {
    if (typeof shown[name] === 'string') shown[name] = visible(shown[name])
  }
  // For these attributes "false" is a value, not the absence of the attribute.
  for (const name in shown) {
    if (name.startsWith('aria-') && typeof shown[name] === 'boolean') shown[name] = `${shown[name]}`
  }
  return element(tag, shown, key)
}

export const jsxs = jsx
