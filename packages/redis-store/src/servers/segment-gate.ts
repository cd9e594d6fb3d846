import { StoreError } from "@mon/store";
import type { ServerWatch } from "./server-watch.ts";

/**
 * Decides whether segments may be written. Earlier releases cannot read them, so the cluster has to allow it, and no process of
 * an earlier release may be using the servers, whether it is a member or not. Before the first segment is written, the store
 * marks get a version that those releases refuse.
 */
export class SegmentGate {
  readonly #watch: Pick<ServerWatch, "isUpgraded" | "hasOlderProcesses" | "upgrade">;
  readonly #isAllowed: () => boolean;
  #isOpen = false;

  constructor(
    watch: Pick<ServerWatch, "isUpgraded" | "hasOlderProcesses" | "upgrade">,
    isAllowed: () => boolean,
  ) {
    this.#watch = watch;
    this.#isAllowed = isAllowed;
  }

  /** Once it has returned true, it always does. */
  async isOpen(): Promise<boolean> {
    const watch = this.#watch;
    if (this.#isOpen) return true;
    if (!watch.isUpgraded && !this.#isAllowed()) return false;
    try {
      if (await watch.hasOlderProcesses()) return false;
      await watch.upgrade();
      // Check again, because an older process may have started just before the marks changed.
      this.#isOpen = watch.isUpgraded && !(await watch.hasOlderProcesses());
      return this.#isOpen;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      // Some servers are unreachable. Data on the others is packed in the format that their marks specify.
      return watch.isUpgraded;
    }
  }
}
