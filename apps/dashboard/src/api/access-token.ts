type TokenStorage = Pick<Storage, "getItem" | "setItem" | "removeItem">;

const KEY = "mon.token";

/** The token that the page sends to the broker. It is kept in session storage, so it lasts until the tab is closed. */
export class AccessToken {
  readonly #storage: () => TokenStorage;

  /** @param storage - a function, because merely accessing the storage throws if the browser has disabled it */
  constructor(storage: () => TokenStorage) {
    this.#storage = storage;
  }

  /** The token, or null if there is none. */
  get text(): string | null {
    return this.canKeep ? this.#storage().getItem(KEY) : null;
  }

  /** Whether the browser lets this page use the storage. */
  get canKeep(): boolean {
    try {
      this.#storage().getItem(KEY);
      return true;
    } catch {
      return false;
    }
  }

  forget(): void {
    if (this.canKeep) this.#storage().removeItem(KEY);
  }

  /** @returns whether the token was stored */
  keep(text: string): boolean {
    try {
      this.#storage().setItem(KEY, text.trim());
      return true;
    } catch {
      return false;
    }
  }
}
