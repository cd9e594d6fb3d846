import type { MemoryAccount } from "@mon/store/internal";

/**
 * The account that the members of one read share. A refusal must end the read with its own error. It would otherwise count as the
 * failure of a member, and give a partial result.
 */
export class ReaderMemory implements MemoryAccount {
  readonly #account: Partial<MemoryAccount> | undefined;
  #refusal: unknown;

  constructor(account: Partial<MemoryAccount> | undefined) {
    this.#account = account;
  }

  readonly hold = (bytes: number): void => {
    try {
      this.#account?.hold?.(bytes);
    } catch (error) {
      this.#refusal = error;
      throw error;
    }
  };

  release(bytes: number): void {
    this.#account?.release?.(bytes);
  }

  /** Call it when a member has failed. */
  throwIfRefused(): void {
    if (this.#refusal !== undefined) throw this.#refusal;
  }
}
