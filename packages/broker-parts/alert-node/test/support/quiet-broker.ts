import type { AlertNodeDeps } from "../../src/alert-node.ts";

/** The dependencies of an alert node in a broker that has just been created, can always store samples, and keeps no files. */
export const quietBroker: Pick<
  AlertNodeDeps,
  | "notificationsFile"
  | "postedFile"
  | "isRestart"
  | "writes"
  | "lacksHolders"
  | "mutedHosts"
  | "isRestoring"
  | "pageUrl"
  | "keepsNames"
  | "submitHistograms"
> = {
  notificationsFile: undefined,
  postedFile: undefined,
  isRestart: false,
  writes: { canStore: () => true, downtimeMs: () => 0 },
  lacksHolders: () => false,
  mutedHosts: () => [],
  isRestoring: async () => false,
  pageUrl: () => undefined,
  keepsNames: () => false,
  submitHistograms: () => Promise.reject(new Error("this test stores no native histograms")),
};
