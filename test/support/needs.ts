/** What a test may need of its host, for `test.skipIf`. Each function says what is missing, if anything is. */
import { find, isProgram } from '../../src/packages/installers.mjs'

export function rootProblem(): string | undefined {
  return process.getuid?.() === 0 ? undefined : 'this needs root'
}

export function linuxProblem(): string | undefined {
  return process.platform === 'linux' ? undefined : 'this needs Linux'
}

/** Takes names, and absolute paths. */
export function programProblem(...programs: readonly string[]): string | undefined {
  const missing = programs.find((each) => !(each.startsWith('/') ? isProgram(each) : find(each)))
  return missing && `${missing} is missing. As root, type: node src/setup.mjs --all`
}

export function imagesProblem(): string | undefined {
  return rootProblem() ?? programProblem('/usr/bin/crun', '/usr/bin/skopeo')
}
