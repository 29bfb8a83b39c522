/** The option of every command that reads or writes a backup. */
import Type from 'typebox'

export const passphraseSetting = {
  passphrase_file: Type.String({
    description: 'file with the passphrase of the backup',
    default: '',
    placeholder: 'FILE',
  }),
}
