/** The consent that the commands for saved files ask for (backup/saved-files.ts). */
import * as option from '../../settings/option.ts'

export const forceSaveSetting = {
  force: option.flag('overwrite a file that is not an earlier save of the same data'),
}

export const otherSourceSetting = {
  other_source: option.flag('accept a file that was saved from another service or storage'),
}
