/** Continues the tutorial for actors, whose files it needs: as a team's member, with a singleton beside the locks. */
import type { Host } from './hosts/index.ts'
import { assert } from './suite.ts'
import { until } from './wait.ts'

const lock = './lock.mjs'
const module = `
import { entities } from 'meseta/entities'
import { FetchVariable, message } from 'meseta/protocol'
import { child, nodeModule, pid, singleton, table, Type } from 'meseta/runtime'
import { Lock } from '${lock}'

const Greet = message('GREET', 'Reads the greeting.', Type.Object({}), Type.String())
const behaviour = table({ label: 'greeter', messages: [Greet], init: () => ({}), handlers: {
  GREET(_state, _body, cx) {
    const held = cx.hold()
    cx.ask(pid('state', cx.node), FetchVariable, { name: 'greeting' }, {}, (outcome) =>
      outcome.ok ? cx.answer(held, new TextDecoder().decode(outcome.value.value)) : cx.deny(held, outcome.error))
  },
} })
export default nodeModule({ name: 'copy', summary: 'Locks and greets.', options: Type.Object({}),
  children: () => [entities([Lock]), singleton(child({ id: 'greeter', behaviour }))] })`

const document = `[service.copy]
module = "./copy.mjs"
count = 2
storage = "100MB"
state_replicas = 1
update = { healthy_after = "1s" }
`

export async function restoreAsMember([host]: readonly Host[]): Promise<void> {
  assert.ok(host)
  await host.write('/root/lock/copy.mjs', module)
  await host.write('/root/lock/copy.toml', document)
  await host.run('meseta team add eng')
  const login = await host.run('meseta team member add eng ann')
  await host.run(`${login.trim()} --dir /root/ann`)
  const asAnn = (line: string) =>
    host.run(`cd /root/lock; export MESETA_CONFIG=/root/ann/config.toml; exec 2>&1; ${line}`)
  const shows = (line: string, text: string) =>
    until(async () => (await asAnn(line)).includes(text), {
      what: line,
      timeoutMs: 180_000,
      intervalMs: 1000,
    })

  await asAnn('meseta apply -f copy.toml')
  await shows('meseta service ls', '2/2')
  assert.match(await asAnn('meseta entity ls || true'), /DENIED[\s\S]*--service/)
  await asAnn('meseta store restore - --service copy --other-source <locks.state')
  await asAnn('meseta store set greeting hello --service copy')
  assert.match(await asAnn('meseta entity get lock door --service copy'), '"holder": "ann"')
  assert.match(await asAnn('meseta task exec copy-1 -- meseta entity ls'), /eng\/copy +lock +1 +1/)

  await shows('meseta task exec copy-1 -- meseta actor ask greeter GREET', 'hello')
  await asAnn('meseta task kill --grace-ms 0 --yes copy-0')
  await shows('meseta task exec copy-0 -- meseta actor ask greeter GREET', 'hello')
  assert.match(await host.run('meseta audit'), /REMOVE_ENTITY +ok +lock, door in locks/)
  assert.match(await host.run('meseta audit --by ann -o json'), /purpose=\W*SET_VARIABLE greeting/)
  await asAnn('meseta service rm copy')
}
