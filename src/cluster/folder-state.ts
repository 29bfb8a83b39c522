/** The state in a folder of `openEntities`, for commands. No code of the user runs, so no timer fires. */
import { existsSync } from 'node:fs'
import { CommandError } from '../base/command-error.ts'
import { importFile } from '../bundled.ts'
import type { Ask } from '../framework/asking.ts'
import { LOCAL_NODE, openLocalNode, statePathIn } from '../framework/local-node.ts'
import { installedFile } from '../installed.ts'
import type { CallError, ChildSpec } from '../runtime/index.ts'
import { RemoteState } from './states.ts'

interface StateComponent {
  replicatedState(options: { path: string; variablesMax: number }): ChildSpec
}

/** @throws CommandError NOT_FOUND, CONFLICT, START_FAILED */
export async function withFolderState<T>(
  folder: string,
  mayCreate: boolean,
  use: (state: RemoteState) => Promise<T>,
): Promise<T> {
  const path = statePathIn(folder)
  if (!mayCreate && !existsSync(path))
    throw new CommandError(
      'NOT_FOUND',
      `${folder} has no state`,
      'Name the folder that the program gives to openEntities.',
    )
  const component = (await importFile(installedFile('actors/state/index'))) as StateComponent
  // Only the program knows its limit.
  const child = component.replicatedState({ path, variablesMax: Number.MAX_SAFE_INTEGER })
  const node = await openLocalNode(folder, child).catch(({ code, message, advice }: CallError) => {
    throw new CommandError(code, message, advice)
  })
  const ask: Ask = (to, message, body, timeoutMs) => node.ask(to, message, body, { timeoutMs })
  return use(new RemoteState(ask, 'state', [LOCAL_NODE])).finally(node.close)
}
