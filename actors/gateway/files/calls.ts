/** LIST_FILES and READ_FILE for files outside of sandboxes. */
import { validator } from '../../../protocol/family.ts'
import { ListFiles, ReadFile, readFileBytesMax } from '../../../protocol/operator/index.ts'
import { CallRefused } from '../http/responses.ts'
import type { Files } from './handlers.ts'

const validate = validator([ListFiles, ReadFile], { noun: 'call' })

/** The answer; undefined for any other call. Rejects with CallRefused. */
export async function fileCall(
  document: unknown,
  files: Files,
): Promise<Record<string, unknown> | undefined> {
  const { type } = (document ?? {}) as { readonly type?: unknown }
  if (type !== 'LIST_FILES' && type !== 'READ_FILE') return undefined
  const call = validate(document)
  if (!call.ok) throw new CallRefused(call.error)
  if (call.value.type === 'LIST_FILES') {
    const file_infos = await files.list(call.value.list_files.path)
    return { type, list_files: { file_infos } }
  }
  const { path, offset, length = readFileBytesMax } = call.value.read_file
  return { type, read_file: await files.read(path, Number(offset), Number(length)) }
}
