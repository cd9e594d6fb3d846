/**
 * The newest command version that this release knows. Each command is encoded with the version that introduced it, and is proposed only
 * after the cluster has agreed on that version with `raiseCommandVersion`. The leader proposes this as soon as all members support it.
 * The effect of a command may depend on the agreed version, but on nothing that could differ between members.
 */
export const commandVersion = 15;

/** The version of 0.5.0, the oldest release that can run together with this one. A cluster that has agreed on less is raised first. */
export const oldestCommandVersion = 14;

/** The version from which all members have the defaults of 0.6.0, and the commands that these need. */
export const safeDefaultsSince = 15;

/** Returns the command version that the cluster has agreed on. Newer commands may not be proposed yet. */
export function agreedCommandVersion({
  commandVersion: agreed = 1,
}: {
  readonly commandVersion?: number | undefined;
}): number {
  return agreed;
}
