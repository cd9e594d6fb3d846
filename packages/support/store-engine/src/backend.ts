import type { StoreError } from "@mon/store";
import type { VerifyResult } from "@mon/store/internal";
import type { Contents } from "./contents.ts";
import type { Reserve, Storage } from "./storage.ts";

/** Where a store keeps its data. */
export interface Backend {
  /** Names the place in messages. */
  readonly location: string;
  /**
   * Takes exclusive use of the data, unless it is shared. It is called again after a failure, when the former storage is closed.
   *
   * @throws {StoreError} STORE_LOCKED, STORE_UNUSABLE, STORE_CORRUPT, STORE_UNAVAILABLE
   */
  open(): Promise<Storage>;
  /** Whether a store whose first opening has just found the data unavailable opens all the same, and keeps trying. */
  readonly canOpenLater?: boolean;
  /** Throws if opening is certain to fail now. The former storage then stays open for reads. */
  assertCanOpen(): Promise<void>;
  /** Returns the size of the data. It never rejects. */
  bytes(): Promise<number>;
  /** Verifies all checksums. */
  verify(deps: VerifyDeps): Promise<VerifyResult>;
  createReserve(deps: ReserveDeps): Reserve | undefined;
}

export interface VerifyDeps {
  readonly contents: Contents;
  /** Called with the number of bytes read. It waits to limit the rate, or rejects to end the verification. */
  readonly pace: (bytes: number) => Promise<void>;
  /** Refuses writes with this reason until the storage has been opened again, and waits for that. */
  readonly reopen: (failure: StoreError) => Promise<void>;
}

export interface ReserveDeps {
  readonly largestSegmentBytes: () => number;
  /** Called when {@link Reserve.refusal} begins or ends. */
  readonly onChange: (refusal: string | undefined) => void;
}
