import { Code, ConnectError } from "@connectrpc/connect";
import { clearDrafts } from "../shell/draft-storage.ts";

const TIMEOUT_MS = 10_000;

/**
 * The user's sign-in, which all tabs share. The broker puts the encrypted token into a cookie that scripts cannot read. The page keeps
 * the key in local storage, and sends it with each request.
 */
export class Session {
  /** Resolves when {@link header} has the token that is being adopted, or its creation has failed. */
  adoption?: Promise<unknown>;
  readonly #url: string;
  readonly #storageKey: string;
  /** A token that is sent directly until it has been exchanged for a cookie. */
  #token: string | undefined;

  constructor(baseUrl: string) {
    this.#url = `${baseUrl}/session`;
    // Consoles below different paths of one proxy share their storage.
    this.#storageKey = `mon.session:${new URL(baseUrl).pathname}`;
  }

  /** Whether the browser lets this page store a session. */
  get canKeep(): boolean {
    try {
      localStorage.getItem(this.#storageKey);
      return navigator.cookieEnabled;
    } catch {
      return false;
    }
  }

  /** The header that authenticates a request, or undefined if the user has not signed in. */
  get header(): readonly [name: string, value: string] | undefined {
    if (this.#token !== undefined) return ["authorization", `Bearer ${this.#token}`];
    const key = this.canKeep ? localStorage.getItem(this.#storageKey) : null;
    return key === null ? undefined : ["mon-session", key];
  }

  /** @throws {ConnectError} with the broker's reason if it refuses the token; an existing session then stays */
  async signIn(token: string): Promise<void> {
    // Pasted text may have characters that a header cannot carry. A valid token is not changed by the encoding.
    const response = await this.#send("POST", {
      authorization: `Bearer ${encodeURIComponent(token.trim())}`,
    });
    if (!response.ok) {
      const isText = response.headers.get("content-type")?.startsWith("text/plain");
      const reason = isText ? (await response.text()).trim() : `HTTP ${response.status}`;
      throw new ConnectError(reason, response.status === 403 ? Code.PermissionDenied : Code.Unauthenticated);
    }
    localStorage.setItem(this.#storageKey, (await response.json()).key);
    this.#token = undefined;
  }

  /** Signs in with a token that is being created. Requests wait for it, because the first token closes the broker to anonymous ones. */
  async adopt(creation: Promise<{ readonly token: string }>): Promise<void> {
    const adoption = creation.then(({ token }) => {
      this.#token = token;
      return token;
    });
    this.adoption = Promise.allSettled([adoption]);
    // After a failure this tab keeps working with the token itself, so that the user can still copy it.
    await this.signIn(await adoption).catch(() => {});
  }

  /** Signs out in all tabs, and reloads the page so that none of its data stays in memory. */
  async signOut(): Promise<void> {
    localStorage.removeItem(this.#storageKey);
    clearDrafts();
    // Without its key the cookie is useless, so signing out also works while the broker is down.
    await this.#send("DELETE").catch(() => {});
    location.reload();
  }

  /** Reloads the page whenever another tab signs in or out. */
  followOtherTabs(): void {
    addEventListener("storage", ({ key, newValue }) => {
      if (key !== this.#storageKey) return;
      if (newValue === null) clearDrafts();
      location.reload();
    });
  }

  #send(method: string, headers: HeadersInit = {}): Promise<Response> {
    return fetch(this.#url, { method, headers, signal: AbortSignal.timeout(TIMEOUT_MS) });
  }
}
