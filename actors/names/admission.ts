/**
 * Tells the firewall of an agent without names which hosts belong to the cluster. It follows the
 * scheduler's table only once a task has a private port. Supervised by the agent's node.
 */
import { type ChildSpec, type Context, child, table } from '../../src/runtime/index.ts'
import type { HostSupport } from '../containers/index.ts'
import { followNames } from './following.ts'

const CHECK_MS = 500

interface State {
  readonly firewall: NonNullable<HostSupport['firewall']>
}

const behaviour = table<State, [], State>({
  label: 'admission',
  messages: [],
  init(state, cx) {
    followWhenNeeded(state, cx)
    return state
  },
  handlers: {},
})

function followWhenNeeded(state: State, cx: Context): void {
  const { firewall } = state
  if (!firewall.hasPrivatePorts) {
    cx.after('check', CHECK_MS, () => followWhenNeeded(state, cx))
    return
  }
  followNames(cx, true, {
    expected() {},
    changed: (newest) => firewall.admit(newest().entries.flatMap(({ host }) => host ?? [])),
    failed() {},
  })
}

export function admissionChildren(firewall: HostSupport['firewall']): ChildSpec[] {
  if (firewall === undefined) return []
  return [child({ id: 'admission', behaviour, args: { firewall }, restart: 'permanent' })]
}
