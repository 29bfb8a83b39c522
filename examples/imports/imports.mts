/** A node that hosts the imports. */
import { entities } from 'meseta/entities'
import { nodeModule, Type } from 'meseta/runtime'
import { importType } from './entities.mts'

export default nodeModule({
  name: 'imports',
  summary: 'Imports documents into an archive.',
  options: Type.Object({
    archive: Type.String({ default: '', description: 'the URL of the archive' }),
  }),
  children: ({ archive }) => [entities([importType(archive)])],
})
