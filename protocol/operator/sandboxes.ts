/** The sandboxes that an agent keeps. They outlast what any node remembers of their tasks. */
import Type from 'typebox'
import { answered } from '../schemas/calls.ts'
import { Double } from '../schemas/schema.ts'

export const sandboxesListedMax = 1000

export const GetSandboxes = answered(
  'GET_SANDBOXES',
  `The newest ${sandboxesListedMax} executors of these frameworks that have a sandbox, and whose ids begin with a prefix.`,
  {
    get_sandboxes: Type.Object({
      framework_ids: Type.Array(Type.String(), { maxItems: 1000 }),
      prefix: Type.String({ maxLength: 1024 }),
    }),
  },
  {
    get_sandboxes: Type.Object({
      sandboxes: Type.Array(
        Type.Object({
          executor_id: Type.String(),
          /** For LIST_FILES. */
          path: Type.String(),
          /** Seconds since the Unix epoch. */
          created: Double,
        }),
      ),
    }),
  },
)
