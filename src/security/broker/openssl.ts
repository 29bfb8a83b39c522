import { CommandError, codeOf } from '../../base/command-error.ts'

/** Makes certificates. @throws CommandError NOT_FOUND without the program that does it */
export async function withOpenssl<T>(make: () => Promise<T>): Promise<T> {
  try {
    return await make()
  } catch (error) {
    if (codeOf(error) !== 'ENOENT' || !String(error).includes('openssl')) throw error
    throw new CommandError(
      'NOT_FOUND',
      'the program openssl is missing; it is needed to create certificates',
      'Install it, as with "apt-get install openssl".',
    )
  }
}
