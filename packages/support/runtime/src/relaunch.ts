/** Settings that must be in place when a process starts. */
export interface ProcessSettings {
  /** Environment variables. Those that the user has set keep their values. */
  readonly variables?: Readonly<Record<string, string>>;
  /** Node's command-line flags. The user's own flags come after them and take precedence. */
  readonly flags?: readonly string[];
}

/**
 * Re-executes this program in the same process with the settings that it lacks. It returns without doing so if it has them all,
 * on systems other than Linux, and if it has an IPC channel, which would be lost. A parent with such a channel must pass the
 * settings itself.
 */
export function relaunchWith({ variables = {}, flags = [] }: ProcessSettings): void {
  const { env, execPath, execArgv, argv } = process;
  const lacking = flags.filter((flag) => !execArgv.includes(flag));
  if (lacking.length === 0 && Object.keys(variables).every((name) => name in env)) return;
  if (process.platform !== "linux" || process.send !== undefined) return;
  process.execve?.(execPath, [execPath, ...lacking, ...execArgv, ...argv.slice(1)], { ...variables, ...env });
}
