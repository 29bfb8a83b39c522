import { convert } from '../../support/compose.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('Compose services that share a network, a base or a file')

test('services on one network start in the order of their dependencies', async () => {
  const joins = 'image: a, network_mode: "service:vpn"'
  const { vpn } = await convert(`services:
  vpn: { image: a, healthcheck: { test: up } }
  web: { ${joins}, depends_on: [store] }
  store: { ${joins}, depends_on: { vpn: { condition: service_healthy } } }
  proxy: { ${joins}, depends_on: [vpn] }`)
  const order = Object.entries(vpn.sidecar).map(([name, each]) => `${name} ${each.after_main}`)
  assert.equal(order, ['store true', 'web true', 'proxy undefined'])
})

test('extra_hosts merge in any two forms', async () => {
  const { web } = await convert(`services:
  base: { image: a, extra_hosts: ["one:192.0.2.1"] }
  web: { extends: base, extra_hosts: { two: 192.0.2.2 } }`)
  assert.equal(web.extra_hosts, { one: '192.0.2.1', two: '192.0.2.2' })
})

const withStep = (network) =>
  convert(`services:
  pg: { image: a }
  migrate: { image: a, network_mode: "service:pg", depends_on: [pg] }
  app:
    image: a
    network_mode: "${network}"
    depends_on: { migrate: { condition: service_completed_successfully } }`)

test('a step runs after the owner of its network if it depends on that', async () => {
  const { pg, errors } = await withStep('service:pg')
  assert.equal([errors, pg.init.migrate.after_main, pg.sidecar.app.after_main], [[], true, true])
})

test('a step never runs in another network than the one that it names', async () => {
  assert.match((await withStep('bridge')).errors.join(), 'would run in the network of app')
})

test('!reset holds for an earlier file, also in a service that extends another', async () => {
  const first = 'services: { web: { image: a, ports: ["8080:80"], environment: { A: a, B: b } } }'
  const second = `services:
  base: { image: a, environment: { A: c } }
  web: { extends: base, ports: !reset [], environment: { A: !reset null } }`
  const { web } = await convert(first, { 'compose.over.yaml': second }, { environment: { A: 'x' } })
  assert.equal([web.route, web.env], [undefined, { B: 'b' }])
})

for (const tag of ['!reset', '!override'])
  test(`a service does not inherit ${tag} from the one that it extends`, async () => {
    const first = 'services: { db: { image: a, volumes: ["data:/data"] } }\nvolumes: { data: }'
    const second = `services: { base: { image: a, volumes: ${tag} [] }, db: { extends: base } }`
    const { db } = await convert(first, { 'compose.over.yaml': second })
    assert.equal(Object.keys(db.storage), ['/data'])
  })

test('an included project passes on the variables of its own .env', async () => {
  const { db } = await convert('include: [db/db.yaml]', {
    'db/db.yaml': 'services: { db: { image: a, environment: [PASS], env_file: more } }',
    'db/.env': 'PASS=word',
    'db/more': 'COPY=$PASS',
  })
  assert.equal(db.env, { PASS: 'word', COPY: 'word' })
})

for (const [text, args] of [
  ['serve > /dev/null', ['serve']],
  ['serve 2>&1', ['serve']],
  ['serve; more', ['serve']],
  ['serve "a && b" \\; a&b', ['serve', 'a && b', ';', 'a&b']],
])
  test(`the command ${text} has ${args.length} words`, async () => {
    const { web } = await convert(`services: { web: { image: a, command: '${text}' } }`)
    assert.equal(web.args, args)
  })

test.run()
