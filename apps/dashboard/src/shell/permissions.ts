import { useCaller } from "./broker-state.tsx";

/** What the broker allows the user to do. A view shows no control that the user cannot use. */
export interface Permissions {
  readonly mayRead: boolean;
  /** Whether the user may send reports. */
  readonly mayWrite: boolean;
  /** Whether the user may silence and acknowledge alerts, set maintenance, and edit boards and rules. */
  readonly mayOperate: boolean;
  /** Whether the user may change anything else, such as tokens or the configuration. */
  readonly mayAdminister: boolean;
}

const UNKNOWN: Permissions = { mayRead: true, mayWrite: false, mayOperate: false, mayAdminister: false };

/** Returns what the user may do. Until the broker has said so, the user counts as a reader. */
export function usePermissions(): Permissions {
  return useCaller().data ?? UNKNOWN;
}
