/** Ships ELK, which lays out the statecharts of the web UI, with the notice that its licence requires. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * @param {string} root of the project
 * @param {string} directory of the built pages
 * @returns {string[]} the paths of the files
 */
export function copyElk(root, directory) {
  const read = (path) => readFileSync(join(root, 'node_modules', 'elkjs', path), 'utf8')
  const { version } = JSON.parse(read('package.json'))
  const notice = [
    `elk-worker.js, and its interface in app.js, are elkjs ${version}, unchanged.`,
    'Copyright (c) Kiel University and others. It is used under the Eclipse Public License 2.0.',
    'Its source is at https://github.com/kieler/elkjs and https://github.com/eclipse-elk/elk.',
  ].join('\n')
  const files = {
    'elk-worker.js': `/*! ${notice} See elk.license. */\n${read('lib/elk-worker.min.js')}`,
    'elk.license': `${notice}\n\n${read('LICENSE.md')}`,
  }
  return Object.entries(files).map(([name, text]) => {
    writeFileSync(join(directory, name), text)
    return join(directory, name)
  })
}
