/** A name and its value, as the detail pages list them. */

export interface Fact {
  readonly name: string
  readonly value: string
}
