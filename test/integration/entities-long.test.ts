/** `meseta entity`, and saving a state, with the modules of the manual on nodes that are started by hand. */
import { execFile } from 'node:child_process'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { connectEntities } from '../../actors/entities/index.ts'
import { copiedExamples, saveFilesOf } from '../support/examples.ts'
import { meseta, Running } from '../support/meseta.ts'
import { natsServerFor } from '../support/nats.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('commands for entities')
const broker = natsServerFor(test)
const slow = { timeoutMs: 300_000 }
const project = copiedExamples()
const file = join(temporaryDirectory('saved'), 'shop.state')
const nodes: Running[] = []
const env = () => ({ MESETA_NATS_URL: broker().url, MESETA_REQUEST_TIMEOUT_MS: '60000' })

const attempt = (line: string) => meseta(line.split(' '), env())

async function done(line: string): Promise<string> {
  const { code, stdout, stderr } = await attempt(line)
  assert.is(code, 0, `${line}\n${stdout}${stderr}`)
  return stdout
}

async function refused(line: string, expected: number, text: RegExp): Promise<void> {
  const { code, stderr } = await attempt(line)
  assert.match(stderr, text)
  assert.is(code, expected, line)
}

/** Returns the path of a module whose state is in the folder of that name. */
function moduleOn(name: string): string {
  const path = join(project, `${name}-node.mjs`)
  writeFileSync(
    path,
    `import { entities, entity } from 'meseta/entities'
    import { message } from 'meseta/protocol'
    import { nodeModule, Type } from 'meseta/runtime'
    import { Order } from '${join(project, 'shop.mjs')}'
    const init = () => ({ at: new Date(0), map: new Map([['a', new Set([1n])]]), pairs: new Map([[1, 2]]), bytes: Uint8Array.of(1) })
    const Note = entity({ label: 'note', messages: [message('WRITE', 'Keeps it.', Type.String())], init,
      handlers: { WRITE: (state, text) => { state.text = text } } })
    export default nodeModule({ name: 'shop', summary: 'Sells.', options: Type.Object({}),
      children: () => [entities([Order, Note], { path: ${JSON.stringify(join(project, name))} })] })`,
  )
  return path
}

/** The state of a lone node has that node's name. */
async function start(name: string): Promise<void> {
  const node = new Running(['start', '--name', name, moduleOn(name)], env())
  nodes.push(node)
  await node.says(/is up/)
}

test.after(async () => {
  for (const { child } of nodes) child.kill('SIGKILL')
  await Promise.all(nodes.map(({ ended }) => ended))
})

test('it asks an entity, once for each key, and shows it with its timer', slow, async () => {
  await refused('entity get order o-1', 1, /no node .* hosts entities/)
  saveFilesOf('develop/entities.md', project)
  await start('shop')
  const place = 'entity create order o-1 {"cents":5} --key first'
  for (const answer of [await done(place), await done(place)])
    assert.equal(JSON.parse(answer), { status: 'unpaid', cents: 5 })
  assert.match(
    await done('entity get order o-1'),
    /node +shop\n[\s\S]*"unpaid"[\s\S]*900000.* at 2/,
  )
  await refused('entity create order o-1 {"cents":5}', 1, /ENTITY_EXISTS/)
  await refused('entity create order o-1 {"cents":"x"}', 2, /cents/)
  await refused('entity create order o-1 {', 2, /not JSON/)
  await refused('entity ask order o-1 SHIP', 1, /only @create, PAY/)
  await refused('entity get order o-2', 3, /order\/o-2 does not exist/)
  await refused('entity get odrer o-1', 3, /note, order/)
})

test('it shows any stored value as JSON, and as harmless text', slow, async () => {
  await done('entity ask note a/b WRITE "\\u001b[2J\\u009b"')
  assert.equal(JSON.parse(await done('entity get note a/b -o json')).state, {
    at: '1970-01-01T00:00:00.000Z',
    map: { a: ['1'] },
    pairs: [[1, 2]],
    bytes: 'AQ==',
    text: '\u001b[2J\u009b',
  })
  assert.match(await done('entity get note a/b'), '"\\u001b[2J\\u009b"')
})

test('it lists the entities that exist, and not a removed one', slow, async () => {
  for (const id of ['o-0', 'o-2', 'p-1']) await done(`entity create order ${id} {"cents":1}`)
  await done('entity rm order o-0')
  await refused('entity rm order o-0', 3, /does not exist/)
  assert.is(await done('entity ls order -o name'), 'o-1\no-2\np-1\n')
  assert.is(await done('entity ls order --prefix p -o name'), 'p-1\n')
  await refused('entity ls order --limit 2', 0, /more than these 2/)
  assert.is(await done('entity ls order --limit 1 -o name'), 'o-1\n')
  const types = JSON.parse(await done('entity ls -o json'))
  assert.equal(
    types.map(({ type, count }) => `${type} ${count}`),
    ['note 1', 'order 3'],
  )
})

test('it lists them by state in pages, and counts them', slow, async () => {
  const { stdout, stderr } = await attempt('entity ls order --state unpaid --limit 2 -o name')
  assert.is(stdout, 'o-1\no-2\n')
  const [after] = /--after \S+/.exec(stderr)
  assert.match(await done(`entity ls order --state unpaid ${after}`), /^ID +SINCE\np-1 +2\S+\n$/)
  assert.match(await done('entity count order'), /unpaid +3\npaid +0/)
  await refused('entity ls order --state payed', 2, /only: unpaid, paid, expired/)
})

test('a saved state continues in another service, with its keys and timers', slow, async () => {
  writeFileSync(join(project, 'large'), Buffer.alloc(1_500_000, 'x'))
  for (const name of ['a', 'b', 'c']) await done(`store set ${name} @${join(project, 'large')}`)
  await done(`store save ${file}`)
  assert.is(statSync(file).mode & 0o777, 0o600)
  await start('copy')
  await refused('entity get order o-1', 2, /copy, shop[\s\S]*--service/)
  await refused('store ls', 2, /--service: copy, shop/)
  const args = ['store', 'restore', '-', '--service', 'copy', '--other-source']
  assert.match((await new Running(args, env(), readFileSync(file)).ended).stdout, /^restored \d+/)
  const get = async (service: string) => {
    const { state, timers } = JSON.parse(
      await done(`entity get order o-1 -o json --service ${service}`),
    )
    return { state, timers }
  }
  assert.equal(await get('copy'), await get('shop'))
  await done('entity create order o-1 {"cents":5} --key first --service copy')
  assert.is((await done('store get c --service copy')).length, 1_500_000)
  const piped = await new Running(['store', 'save', '-', '--service', 'copy'], env()).ended
  assert.ok(piped.stdout.startsWith('meseta-state 1 ') && piped.stdout.length > 4_500_000)
})

test('a restore refuses a bad file, and replaces variables only by force', slow, async () => {
  await done('store set newer x --service copy')
  const whole = readFileSync(file)
  for (const [bytes, text] of [
    [whole.subarray(0, -1), /cut short/],
    [Buffer.from(whole).fill(0, 3_000_000, 3_000_001), /damaged/],
    [Buffer.from('meseta-state 2 0\n'), /has format 2/],
    [Buffer.from(''), /not a saved state/],
  ] as const) {
    writeFileSync(join(project, 'bad'), bytes)
    await refused(`store restore ${join(project, 'bad')} --service copy --force`, 2, text)
  }
  await refused(`store restore ${file} --service copy --other-source`, 1, /--force/)
  assert.is(await done('store get newer --service copy'), 'x')
  await done(`store restore ${file} --service copy --other-source --force`)
  await refused('store get newer --service copy', 3, /no variable/)
})

test('an interrupted restore stops entities and saves, until it is run again', slow, async () => {
  await done('store set --service copy -- @restoring x')
  const before = readFileSync(file)
  await refused(`store save ${file} --service copy --force`, 1, /restore has not ended/)
  assert.ok(before.equals(readFileSync(file)))
  assert.equal(readdirSync(join(file, '..')), ['shop.state'])
  await refused(
    'entity ask order o-1 PAY {"card":"a"} --service copy --timeout-ms 1000',
    1,
    /in time|no node/,
  )
  await done(`store restore ${file} --service copy --other-source`)
  assert.match(await done('entity ask order o-2 PAY {"card":"a"} --service copy'), '"paid"')
})

test("the manual's program asks an entity", slow, async () => {
  // Without a scheduler, nobody knows services by name, so only one may be left.
  nodes[1]?.child.kill('SIGKILL')
  await nodes[1]?.ended
  const program = readFileSync(join(project, 'pay.mjs'), 'utf8').replace("service: 'shop'", '')
  writeFileSync(join(project, 'pay.mjs'), program)
  const variables = { ...process.env, ...env() }
  const run = promisify(execFile)
  const { stdout } = await run(process.execPath, ['pay.mjs'], { cwd: project, env: variables })
  assert.is(stdout, 'paid\n')
})

test('a watcher in another process follows an entity through a kill', slow, async () => {
  const orders = await connectEntities({ label: 'order' }, { servers: [broker().url] })
  try {
    const updates = orders.get('p-1').watch()
    assert.is((await updates.next()).value.state.status, 'unpaid')
    const next = updates.next()
    nodes[0]?.child.kill('SIGKILL')
    await nodes[0]?.ended
    await start('shop')
    await orders.get('p-1').send({ type: 'PAY', card: 'a' })
    const { state, emitted } = (await next).value
    assert.equal([state, emitted], [{ status: 'paid', cents: 1 }, [{ type: 'receipt' }]])
  } finally {
    await orders.close()
  }
})

test("a node refuses another's folder, and does not say that it is up", slow, async () => {
  for (const { child } of nodes) child.kill('SIGKILL')
  await Promise.all(nodes.map(({ ended }) => ended))
  const { code, stdout, stderr } = await attempt(`start --name other ${moduleOn('shop')}`)
  assert.match(stderr, 'holds the replica of shop, and this node is called other')
  assert.not.match(stdout + stderr, 'is up')
  assert.is.not(code, 0)
})

test.run()
