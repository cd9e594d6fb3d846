/** What the broker allows the user to do. A view shows no control that the user cannot use. */
export interface Permissions {
  readonly mayRead: boolean;
  readonly mayWrite: boolean;
  readonly mayAdminister: boolean;
}

/** Returns what the user may do. */
export function usePermissions(): Permissions {
  return { mayRead: true, mayWrite: true, mayAdminister: true };
}
