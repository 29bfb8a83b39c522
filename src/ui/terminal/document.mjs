/**
 * A replacement for `document`, which the build gives to the terminal emulator. The emulator writes
 * styles as text, which the content security policy forbids, because injected text could do so too.
 * This sets the same styles through objects.
 */
const page = globalThis.document

export const documentWithinPolicy = new Proxy(page, {
  get(target, name) {
    if (name === 'createElement') return createElement
    const value = Reflect.get(target, name, target)
    return typeof value === 'function' ? value.bind(target) : value
  },
  set: (target, name, value) => Reflect.set(target, name, value, target),
})

function createElement(tag) {
  if (tag === 'style') return styleSheet()
  const element = page.createElement(tag)
  element.setAttribute = (name, value) => {
    if (name === 'style') element.style.cssText = value
    else Element.prototype.setAttribute.call(element, name, value)
  }
  return element
}

/** An element whose text is applied as a style sheet while the element is in the page. */
function styleSheet() {
  const sheet = new CSSStyleSheet()
  page.adoptedStyleSheets.push(sheet)
  const element = page.createElement('i')
  element.hidden = true
  Object.defineProperty(element, 'textContent', { set: (text) => sheet.replaceSync(text) })
  element.remove = () => {
    page.adoptedStyleSheets = page.adoptedStyleSheets.filter((each) => each !== sheet)
    Element.prototype.remove.call(element)
  }
  return element
}
