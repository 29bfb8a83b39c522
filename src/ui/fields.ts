/** The value of a form field at a change event. */

export function valueIn({ currentTarget }: Event): string {
  return (currentTarget as HTMLInputElement).value
}

export function isChecked({ currentTarget }: Event): boolean {
  return (currentTarget as HTMLInputElement).checked
}
