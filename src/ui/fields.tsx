/** The fields of forms. */
import type { JSX } from 'hono/jsx/dom/jsx-runtime'

type InputProps<Value> = JSX.IntrinsicElements['input'] & { readonly change: (to: Value) => void }
/** `look` is the class of the label. */
type LabelledProps<Value> = InputProps<Value> & { readonly label: string; readonly look?: string }

/** Fields with a `Confirm` button, which checks and sends them. */
export function Form(attributes: JSX.IntrinsicElements['form']) {
  return <form novalidate {...attributes} onSubmit={(event) => event.preventDefault()} />
}

export function Field({ change, ...attributes }: InputProps<string>) {
  return <input class="field" {...attributes} onInput={(event) => change(valueIn(event))} />
}

export function LabelledField({ label, look, change, ...attributes }: LabelledProps<string>) {
  return (
    <label class={look}>
      {label}
      <input class="field" {...attributes} onInput={(event) => change(valueIn(event))} />
    </label>
  )
}

export function Checkbox({ change, ...attributes }: InputProps<boolean>) {
  return <input type="checkbox" {...attributes} onChange={(event) => change(isChecked(event))} />
}

export function Toggle({ label, look = 'state small', change, ...rest }: LabelledProps<boolean>) {
  return (
    <label class={look}>
      <input type="checkbox" {...rest} onChange={(event) => change(isChecked(event))} />
      {label}
    </label>
  )
}

/** The value of a field at a change event. */
export function valueIn({ currentTarget }: Event): string {
  return (currentTarget as HTMLInputElement).value
}

function isChecked({ currentTarget }: Event): boolean {
  return (currentTarget as HTMLInputElement).checked
}
