/** The files of an agent: its sandboxes and its log. */
import type { Reply } from '../../../protocol/message.ts'
import type { ListFiles } from '../../../protocol/operator/index.ts'
import type { GatewayContext } from '../context.ts'
import type { FileChunk, Files } from '../files/handlers.ts'
import { askAgent } from './calls.ts'
import { agentLog, agentLogFiles } from './log.ts'

export function agentFiles(agent: string, context: GatewayContext): Files {
  const log = agentLogFiles(agent, context)
  return {
    log: agentLog,
    async list(path) {
      const call = { type: 'LIST_FILES', list_files: { path } } as const
      const { list_files } = (await askAgent(agent, call, context)) as Reply<typeof ListFiles>
      return list_files.file_infos ?? []
    },
    async read(path, offset, length) {
      if (path === agentLog) return log.read(path, offset, length)
      const call = { type: 'READ_FILE', read_file: { path, offset, length } } as const
      const { read_file } = (await askAgent(agent, call, context)) as { read_file: FileChunk }
      return read_file
    },
  }
}
