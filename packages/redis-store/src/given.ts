/** Returns the options without those whose value is undefined, so that spreading the result does not overwrite defaults. */
export function given<Options extends object>(options: Options): Options {
  const entries = Object.entries(options).filter(([, value]) => value !== undefined);
  // Object.fromEntries loses the key types. The cast is safe because only optional keys can have been removed.
  return Object.fromEntries(entries) as Options;
}
