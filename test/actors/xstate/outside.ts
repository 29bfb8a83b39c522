/** The world around one machine. It records the calls of promises, callbacks and observables, and the test ends them. */
import { SIGNALS, SYSTEM_IDS, withoutIds } from './machines.ts'
import { oddValues } from './values.ts'

export class Outside {
  /** By the name of the caller: how often it has started, its input, and what it has received. */
  readonly calls = new Map()
  /** What each running call can do next. */
  readonly running = new Map()
  readonly logic

  constructor(x) {
    const observable = (isOfEvents: boolean) => (args) => ({
      subscribe: (observer) => ({
        unsubscribe: this.#begin(args, {
          next: (event) => observer.next(isOfEvents ? event : event.value),
          ends: [() => observer.complete(), (error) => observer.error(error)],
        }),
      }),
    })
    this.logic = {
      promise: x.fromPromise(
        (args) =>
          new Promise((resolve, reject) => {
            args.signal.onabort = this.#begin(args, { ends: [resolve, resolve, resolve, reject] })
          }),
      ),
      callback: x.fromCallback((args) => {
        args.receive(({ type, sender }) =>
          this.calls.get(args.input.name).received.push(withoutIds(`${type} ${sender?.id}`)),
        )
        return this.#begin(args, { next: args.sendBack, ends: [] })
      }),
      observable: x.fromObservable(observable(false)),
      events: x.fromEventObservable(observable(true)),
    }
  }

  /** Makes one of the running calls do something. The same number has the same effect. */
  act(choice: number): void {
    const pick = (items, prime: number) => items[(choice % prime) % items.length]
    const moves = this.running.get(pick([...this.running.keys()].sort(), 101))
    pick(moves, 103)({ type: pick(SIGNALS, 107), value: pick(oddValues, 109)() })
  }

  /** After a crash, each running call must start once more. */
  expectRepeats(): void {
    for (const name of this.running.keys()) this.calls.get(name).starts++
  }

  #begin({ input: { name, parent, peer, value }, self, system }, { next, ends }) {
    const { starts = 0, received = [] } = this.calls.get(name) ?? {}
    this.calls.set(name, { starts: starts + 1, value, received })
    const end = () => void (this.running.get(name) === moves && this.running.delete(name))
    const moves = [
      ({ type }) => parent.send({ type, sender: self, value: parent.getSnapshot().context.count }),
      (event) => (system.get(SYSTEM_IDS[0]) ?? peer)?.send({ ...event, sender: parent }),
      ...(next ? [next, next] : []),
      ...ends.map((settle) => (event) => end() ?? settle(event.value)),
    ]
    this.running.set(name, moves)
    return end
  }
}
