/** LIST_FILES and READ_FILE for files outside of sandboxes. */

import { ListFiles, ReadFile, readFileBytesMax } from '../../../protocol/operator/index.ts'
import { validator } from '../../../protocol/schemas/family.ts'
import { checked } from '../http/responses.ts'
import type { Document } from '../v1/documents.ts'
import type { RawCall } from '../v1/requests.ts'
import type { Files } from './handlers.ts'

const validate = validator([ListFiles, ReadFile], { noun: 'call' })

/** The answer; undefined for any other call. Rejects with CallRefused. */
export async function fileCall(document: RawCall, files: Files): Promise<Document | undefined> {
  const { type } = document
  if (type !== 'LIST_FILES' && type !== 'READ_FILE') return undefined
  const call = checked(validate(document))
  if (call.type === 'LIST_FILES')
    return { type, list_files: { file_infos: await files.list(call.list_files.path) } }
  const { path, offset, length = readFileBytesMax } = call.read_file
  return { type, read_file: await files.read(path, offset, length) }
}
