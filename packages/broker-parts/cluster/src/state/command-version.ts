/**
 * The version of commands that a member knows by default. Each kind of command is written as the version that brought it. What is newer
 * than the first is proposed only once the cluster has agreed on its version, by `raiseCommandVersion`; the leader proposes that as
 * soon as all members know it. What a command does may depend on the agreed version too, and on nothing else that members could see
 * differently. Other state machines on the same log may count further, see `ClusterFsm`.
 */
export const commandVersion = 2;

/** The version that brought deletes. The versions between {@link commandVersion} and this one have no commands of the cluster itself. */
export const deletesSince = 7;

/** The version of commands that the cluster has agreed on: what is newer may not be proposed yet. */
export function agreedCommandVersion({
  commandVersion: agreed = 1,
}: {
  readonly commandVersion?: number | undefined;
}): number {
  return agreed;
}
