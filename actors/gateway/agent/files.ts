/** The files of an agent: its sandboxes and its log. */
import type { Reply } from '../../../protocol/message.ts'
import type { ListFiles } from '../../../protocol/operator.ts'
import type { Services } from '../context.ts'
import type { Files, Piece } from '../files/handlers.ts'
import { askAgent } from './calls.ts'
import { agentLog, agentLogFiles } from './log.ts'

export function agentFiles(agent: string, services: Services): Files {
  const log = agentLogFiles(agent, services)
  return {
    log: agentLog,
    async list(path) {
      const call = { type: 'LIST_FILES', list_files: { path } } as const
      const { list_files } = (await askAgent(agent, call, services)) as Reply<typeof ListFiles>
      return list_files.file_infos ?? []
    },
    async read(path, offset, length) {
      if (path === agentLog) return log.read(path, offset, length)
      const call = { type: 'READ_FILE', read_file: { path, offset, length } } as const
      const { read_file } = (await askAgent(agent, call, services)) as { read_file: Piece }
      return read_file
    },
  }
}
