/** Anybody may reword a message, so no decision depends on one. Errors and reasons have codes and fields. */
import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { assert, suite } from '../support/suite.ts'

const test = suite('tidy: wording')
const root = resolve(import.meta.dirname, '..', '..')

const text = String.raw`\b(?:message|reason|problem|warning)\b`
/** Words in a literal are looked for in a text, or a pattern is applied to it. */
const matching = new RegExp(
  String.raw`${text}\??\.(?:includes|startsWith|endsWith|match)\([/'\x60][^)]*[a-z]|\.(?:test|exec)\((?:\([^)]*\))?[\w.?]*${text}`,
)

const readers = {
  'actors/scheduler/migration/records.ts': 'stored records without codes',
  'actors/containers/isolators/network.ts': 'iptables',
  'src/adapters/storage/level-store.ts': 'LevelDB',
  'src/cluster/connection.ts': 'nats-server',
  'src/containers/images/files.ts': 'tar',
  'src/containers/images/registry.ts': 'skopeo',
  'src/framework/local-node.ts': 'the loader of a native addon',
  'src/host/doctor/brokers.ts': 'nats-server',
  'src/host/node/modules.ts': 'Node',
  'src/modules/references.ts': '@vercel/nft',
  'src/workloads/files.ts': 'the parsers of TOML and YAML',
  'src/workloads/import/compose/disk.ts': 'the number of a line, to show it after the file',
}

test('only the readers of the texts of other programs search in messages', () => {
  const found = ['actors', 'src', 'protocol']
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((name) =>
        join(folder, name),
      ),
    )
    .filter((path) => /\.tsx?$/.test(path))
    .filter((path) => matching.test(readFileSync(join(root, path), 'utf8')))
  assert.ok(found.includes('actors/scheduler/migration/records.ts'))
  assert.equal(
    found.filter((path) => !(path in readers)),
    [],
  )
})

test.run()
