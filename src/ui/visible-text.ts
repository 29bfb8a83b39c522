/**
 * Names, labels and output are untrusted text, which never becomes HTML. But some invisible
 * characters affect the text around them, such as a right-to-left override. They are replaced by
 * visible ones.
 */
/**
 * Control characters except tab and line feed, direction marks and overrides, and line separators.
 */
const hidden =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what it looks for
  /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u061c\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff]/g

export function visible(text: string): string {
  return text.replace(hidden, (character) => {
    const code = character.charCodeAt(0)
    // Unicode has a block of symbols for control characters.
    if (code < 0x20) return String.fromCharCode(0x2400 + code)
    return `\\u${code.toString(16).padStart(4, '0')}`
  })
}
