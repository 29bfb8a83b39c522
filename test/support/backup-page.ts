/** Runs the commands of docs/operate/backup.md on test hosts. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Host } from './hosts/index.ts'

const page = readFileSync(join(import.meta.dirname, '../../docs/operate/backup.md'), 'utf8')

export const lineFor = (role: string, printed: string) =>
  new RegExp(`meseta join \\S+\\.${role}\\..*`).exec(printed)?.[0] ?? printed

/** The first code block in that language below a heading. */
export function block(heading: string, language = 'sh'): string {
  return new RegExp(`# ${heading}\n.*?\`\`\`${language}\n(.*?)\`\`\``, 's').exec(page)?.[1] ?? ''
}

/** The page's schedule, with an interval in place of its time of day. */
export function scheduleEvery(interval: string): string {
  return block('Regular backups', 'toml').replace(
    /^cron .*\nzone .*/m,
    `interval_ms = "${interval}"`,
  )
}

/** Runs each line once, on the hosts that its comment names. */
export async function follow(
  commands: string,
  places: Readonly<Record<string, Host[]>>,
): Promise<void> {
  let printed = ''
  for (const line of commands.trim().split('\n')) {
    const [, place = ''] = /# on ([^,]*)/.exec(line) ?? []
    const command = line.replace(/meseta join (\w+)-TOKEN \S+/, (_, role) =>
      lineFor(role.toLowerCase(), printed),
    )
    for (const host of places[place]!) printed += await host.run(command)
  }
}
