import type { MemoryAccount } from "./memory-account.ts";

/** Memory that is counted bit by bit, and released all at once. */
export class HeldMemory implements Disposable {
  readonly #account: MemoryAccount | undefined;
  #bytes = 0;

  constructor(account: MemoryAccount | undefined) {
    this.#account = account;
  }

  readonly hold = (bytes: number): void => {
    this.#account?.hold(bytes);
    this.#bytes += bytes;
  };

  release(): void {
    this.#account?.release(this.#bytes);
    this.#bytes = 0;
  }

  [Symbol.dispose](): void {
    this.release();
  }
}
