import { readToken } from "@mon/cluster";
import type { Caller } from "@mon/rpc";

/**
 * The agent that `mon` starts together with this broker. Both get a random token, which only this broker process accepts. Unlike
 * other tokens, it does not make the broker require tokens of other callers.
 */
export class OwnAgent {
  readonly token: string;
  /** The host that the agent has registered; empty until then. */
  hostId = "";
  readonly #callerName: string;

  constructor(token: string) {
    this.token = token;
    this.#callerName = `token:${readToken("mon", token)?.id}`;
  }

  is(caller: Pick<Caller, "name"> | undefined): boolean {
    return caller?.name === this.#callerName;
  }
}
