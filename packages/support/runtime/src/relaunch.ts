/** What a process has to have from its beginning. */
export interface ProcessSettings {
  /** Those that the user has set stay as they are. */
  readonly variables?: Readonly<Record<string, string>>;
  /** Options of Node; the user's own come after them, and win. */
  readonly flags?: readonly string[];
}

/**
 * Starts this program again with settings that it lacks, as the same process. Returns where it has them, on other systems than
 * Linux, and where a parent has a channel to it, which would be lost: such a parent passes the settings itself.
 */
export function relaunchWith({ variables = {}, flags = [] }: ProcessSettings): void {
  const { env, execPath, execArgv, argv } = process;
  const lacking = flags.filter((flag) => !execArgv.includes(flag));
  if (lacking.length === 0 && Object.keys(variables).every((name) => name in env)) return;
  if (process.platform !== "linux" || process.send !== undefined) return;
  process.execve?.(execPath, [execPath, ...lacking, ...execArgv, ...argv.slice(1)], { ...variables, ...env });
}
