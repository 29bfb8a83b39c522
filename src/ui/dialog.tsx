/** A dialog that takes the focus, and closes with Escape or a click outside. */
import type { Child } from 'hono/jsx'
import { useLayoutEffect, useRef } from 'hono/jsx/dom'

interface DialogProps {
  readonly label: string
  readonly close: () => void
  readonly children: Child
}

export function Dialog({ label, close, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  const end = useRef(close)
  end.current = close
  // Before the next key arrives.
  useLayoutEffect(() => {
    const element = dialog.current
    if (element === null) return
    element.showModal()
    // The area outside is its backdrop, which belongs to the element itself.
    const click = ({ target }: Event) => target === element && end.current()
    element.addEventListener('click', click)
    return () => element.removeEventListener('click', click)
  }, [])
  return (
    <dialog ref={dialog} aria-label={label} onClose={close}>
      {children}
    </dialog>
  )
}
