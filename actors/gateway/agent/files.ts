/** The files of an agent: its sandboxes and its log. */

import { ListFiles, ReadFile } from '../../../protocol/operator/index.ts'
import { agentCaller } from '../cluster/ask-agent.ts'
import type { GatewayContext } from '../context.ts'
import type { Files } from '../files/handlers.ts'
import { agentLog, agentLogFiles } from './log.ts'

export function sandboxFiles(agent: string, context: GatewayContext): Omit<Files, 'log'> {
  const ask = agentCaller(agent, context)
  return {
    list: async (path) =>
      (await ask(ListFiles, { list_files: { path } })).list_files.file_infos ?? [],
    read: async (path, offset, length) =>
      (await ask(ReadFile, { read_file: { path, offset, length } })).read_file,
  }
}

export function agentFiles(agent: string, context: GatewayContext): Files {
  const sandboxes = sandboxFiles(agent, context)
  const log = agentLogFiles(agent, context)
  return {
    log: agentLog,
    list: sandboxes.list,
    read: (path, ...part) => (path === agentLog ? log : sandboxes).read(path, ...part),
  }
}
