/** Health checks that ask an entity for something that only the new code can do. */
import Type from 'typebox'
import { createMachine, fromPromise } from 'xstate'
import { message } from '../../protocol/schemas/message.ts'

export const [Add, Ping, Remind, Ring, Call, Echo, Back] = [
  'ADD',
  'PING',
  'REMIND',
  'RING',
  'CALL',
  'ECHO',
  'BACK',
].map((name) =>
  message(name, 'Is part of a check.', Type.Object({ id: Type.Optional(Type.String()) })),
)
const Count = (cents) => message('COUNT', 'Changes with the code.', Type.Object({ cents }))

/** The types before the update, or after it. */
export function checkedTypes(entity, isNew: boolean, version: number) {
  const finish = (state) => {
    state.isDone = true
  }
  const added = {
    PING() {},
    REMIND: (_state, _body, cx) => cx.remind('ring', 500, Ring, {}),
    RING: finish,
    CALL: (_state, { id }, cx) => cx.send({ entity: 'account', id }, Echo, {}),
    ECHO: (_state, _body, cx) => cx.send(cx.from, Back, {}),
    BACK: finish,
  }
  const account = entity({
    label: 'account',
    version,
    messages: isNew
      ? [Add, Count(Type.String()), Ping, Remind, Ring, Call, Echo, Back]
      : [Add, Count(Type.Number())],
    init: () => ({ cents: 0, isDone: false }),
    handlers: { ADD: (state) => void state.cents++, COUNT() {}, ...(isNew && added) },
  })
  const states = {
    idle: { on: { WAIT: 'waiting', FETCH: 'fetching' } },
    waiting: { after: { 500: 'checked' } },
    fetching: { invoke: { src: fromPromise(async () => 1), onDone: 'checked' } },
    checked: {},
  }
  const machine = createMachine({ initial: 'idle', states: isNew ? states : { idle: {} } })
  return [account, entity(machine, { label: 'probe', version, autoCreate: true })]
}

const soon = { timeoutMs: 3_000 }
const until = (handle, request, condition) => request.then(() => handle.waitFor(condition, soon))
const isDone = (state) => state?.isDone

/** Each gets the handles, two ids of accounts and an id of a probe. `untyped` sends no version, like the command. */
export const checks = {
  'sends a new message': ({ accounts }, [id]) => accounts.get(id).ask(Ping, {}, soon),
  'sends a new message without a version': ({ untyped }, [id]) =>
    untyped.get(id).ask('PING', {}, soon),
  'sends a changed message without a version': ({ untyped }, [id]) =>
    untyped.get(id).ask('COUNT', { cents: 'all' }, soon),
  'waits for a reminder': ({ accounts }, [id]) =>
    until(accounts.get(id), accounts.get(id).ask(Remind, {}, soon), isDone),
  'waits for mail': ({ accounts }, [id, other]) =>
    until(accounts.get(id), accounts.get(id).ask(Call, { id: other }, soon), isDone),
  'waits for a timer': ({ probes }, [, , id]) =>
    until(probes.get(id), probes.get(id).send({ type: 'WAIT' }, soon), 'checked'),
  'waits for a promise': ({ probes }, [, , id]) =>
    until(probes.get(id), probes.get(id).send({ type: 'FETCH' }, soon), 'checked'),
}
