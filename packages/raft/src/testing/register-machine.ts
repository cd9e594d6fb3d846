import type { Entry } from "../entry.ts";
import type { FSM, FsmSnapshot } from "../fsm.ts";
import type { SequentialModel } from "./linearizability.ts";

/** A command that sets a register. With `expected`, it is a compare-and-set. */
export interface RegisterCommand {
  readonly key: string;
  readonly value: string;
  readonly expected?: string | undefined;
}

/** A map of registers with JSON commands. Each command returns the previous value, which reveals the order of commands. */
export class RegisterMachine implements FSM<string | null> {
  #values = new Map<string, string>();

  apply(entries: readonly Entry[]): (string | null)[] {
    return entries.map(({ data }) => {
      const { expected, key, value } = JSON.parse(decoder.decode(data)) as RegisterCommand;
      const before = this.#values.get(key) ?? null;
      if (expected === undefined || expected === before) {
        this.#values.set(key, value);
      }
      return before;
    });
  }

  get(key: string): string | null {
    return this.#values.get(key) ?? null;
  }

  snapshot(): FsmSnapshot {
    const image = encoder.encode(this.hash());
    return { chunks: () => [image] };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const read: Uint8Array[] = [];
    for await (const chunk of chunks) {
      read.push(chunk);
    }
    this.#values = new Map(JSON.parse(decoder.decode(Buffer.concat(read))) as [string, string][]);
  }

  hash(): string {
    return JSON.stringify([...this.#values]);
  }
}

/** An operation on one register, as the linearizability checker sees it. */
export type RegisterInput =
  | { readonly kind: "read" }
  | { readonly kind: "write"; readonly value: string; readonly expected?: string | undefined };

/** The model of one register. A read returns its value, and a write returns the previous value. */
export const registerModel: SequentialModel<string | null, RegisterInput, string | null> = {
  initial: null,
  apply: (state, input) => {
    if (input.kind === "read" || (input.expected !== undefined && input.expected !== state)) {
      return { state, output: state };
    }
    return { state: input.value, output: state };
  },
  fingerprint: (state) => (state === null ? "" : `=${state}`),
};

const encoder = new TextEncoder();
const decoder = new TextDecoder();
