/**
 * Refuses a field of `options` that would have no effect, which JavaScript does not check. Fields that are undefined are allowed.
 *
 * @param caller - the class or function that takes the options
 * @throws {TypeError} if a field is not in `names`
 */
export function assertOptionNames(caller: string, options: object, names: readonly string[]): void {
  for (const [name, value] of Object.entries(options))
    if (value !== undefined && !names.includes(name))
      throw new TypeError(`${caller} has no option ${name}: its options are ${names.join(", ")}`);
}
