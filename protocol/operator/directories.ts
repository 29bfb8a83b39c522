/** Whether an agent and a command have the same files. Host names and addresses cannot tell. */
import Type from 'typebox'
import { member } from '../schemas/family.ts'

export const CompareDirectory = member(
  'COMPARE_DIRECTORY',
  'Tells whether the agent runs on the machine of the caller, and sees the same directory at a path.',
  {
    compare_directory: Type.Object({
      directory: Type.String({ pattern: '^/', maxLength: 4096 }),
      /** SHA-256, in hex, of the boot id, a space, and the directory's time of change in whole microseconds. */
      proof: Type.String({ maxLength: 64 }),
    }),
  },
  Type.Object({
    same: Type.Boolean(),
    /** Of the agent. Only if it is the same. */
    work_dir: Type.Optional(Type.String()),
  }),
)
