/**
 * Limits how many helper programs work at the same time. A team that has no slot gets one at once,
 * beyond the limit if need be, because the programs of another team may never end.
 */

export class Slots {
  readonly #count: number
  /** The team of each slot that is taken. */
  readonly #holders: string[] = []
  readonly #waiting = new Map<() => void, string>()

  constructor(count: number) {
    this.#count = count
  }

  /** Waits for a slot, in order within a team. The result frees it, and may be called several times. */
  async take(signal: AbortSignal, team = ''): Promise<() => void> {
    signal.throwIfAborted()
    if (this.#mayTake(team)) this.#holders.push(team)
    else await this.#turn(signal, team)
    let isHeld = true
    return () => {
      if (!isHeld) return
      isHeld = false
      this.#holders.splice(this.#holders.indexOf(team), 1)
      this.#passOn()
    }
  }

  #heldBy(team: string): number {
    return this.#holders.filter((each) => each === team).length
  }

  #mayTake(team: string): boolean {
    return this.#holders.length < this.#count || this.#heldBy(team) === 0
  }

  /** To the team that has the fewest. */
  #passOn(): void {
    const [next] = [...this.#waiting].sort(([, a], [, b]) => this.#heldBy(a) - this.#heldBy(b))
    if (next === undefined) return
    const [wake, team] = next
    if (!this.#mayTake(team)) return
    this.#holders.push(team)
    wake()
  }

  #turn(signal: AbortSignal, team: string): Promise<void> {
    return new Promise((resolve, reject) => {
      const leave = () => {
        this.#waiting.delete(leave)
        signal.removeEventListener('abort', leave)
        if (signal.aborted) reject(signal.reason)
        else resolve()
      }
      this.#waiting.set(leave, team)
      signal.addEventListener('abort', leave)
    })
  }
}
