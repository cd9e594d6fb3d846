import { setTimeout as delay } from "node:timers/promises";
import { Code, ConnectError } from "@connectrpc/connect";
import { AccessRole } from "@mon/proto";
import type { BrokerProcess } from "../../harness/broker-process.ts";
import { nothingHappened } from "../raft/workload.ts";
import type { Brokers } from "./brokers.ts";
import { listed, TokenHistory, type TokenInput, type TokenOutput } from "./token-history.ts";

const clientsPerBroker = 2;
/** How long a client waits for an answer; later the outcome counts as unknown. */
const callTimeoutMs = 3_000;
const retryDelayMs = 100;
/** After this many calls, clients switch to new groups of tokens, which keeps each history short enough to check. */
const callsPerGeneration = 200;
const groupsPerGeneration = 4;
/** A call with an unknown outcome counts as this many calls, because such calls make the linearizability check expensive. */
const unknownWeight = 20;
/** The minimum number of calls with a known outcome for the check to be meaningful. */
const answeredMin = 200;

/** Clients that create, revoke and list tokens, which Raft replicates. Each client stays with one broker, even if that fails. */
export class TokenClients {
  readonly #brokers: Brokers;
  readonly #random: () => number;
  readonly #history = new TokenHistory();
  /** Ids of the tokens that a client has seen, by note. */
  readonly #ids = new Map<string, string>();
  readonly #work: Promise<void>[];
  #started = 0;
  #answered = 0;
  #isStopped = false;

  constructor(brokers: Brokers, nodeIds: readonly string[], random: () => number) {
    this.#brokers = brokers;
    this.#random = random;
    this.#work = nodeIds.flatMap((nodeId) =>
      Array.from({ length: clientsPerBroker }, (_, i) => this.#run(nodeId, `${nodeId}${i}`)),
    );
  }

  /** Stops the clients after their current calls. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#work);
  }

  /** Returns the violations in the history. Call it after `stop`. */
  failures(): string[] {
    const failures = this.#history.failures();
    if (this.#answered < answeredMin)
      failures.push(`only ${this.#answered} of at least ${answeredMin} calls about tokens were answered`);
    return failures;
  }

  async #run(nodeId: string, name: string): Promise<void> {
    for (let at = 0; !this.#isStopped; at++) {
      const broker = this.#brokers.running.get(nodeId);
      const generation = Math.floor(this.#started++ / callsPerGeneration);
      const group = `${generation}-${Math.floor(this.#random() * groupsPerGeneration)}`;
      const isAnswered =
        broker !== undefined && (await this.#operate(broker, group, this.#draw(group, `${name}.${at}`)));
      await delay(isAnswered ? this.#random() * 20 : retryDelayMs);
    }
  }

  #draw(group: string, unique: string): TokenInput {
    const draw = this.#random();
    if (draw < 0.4) return { kind: "list" };
    const known = [...this.#ids.keys()].filter((note) => note.startsWith(`${group}/`));
    const note = known[Math.floor(this.#random() * known.length)];
    return draw < 0.7 || note === undefined
      ? { kind: "create", note: `${group}/${unique}` }
      : { kind: "revoke", note };
  }

  /** @returns whether the outcome of the call is known */
  async #operate(broker: BrokerProcess, group: string, input: TokenInput): Promise<boolean> {
    const calledAt = performance.now();
    let output: TokenOutput | undefined;
    try {
      output = await this.#call(broker, group, input);
      this.#answered++;
    } catch (error) {
      const [raftCode = ""] = ConnectError.from(error).rawMessage.split(":");
      if (input.kind === "list" || nothingHappened.has(raftCode)) return false;
      this.#started += unknownWeight;
    }
    this.#history.add(group, { input, output, calledAt, returnedAt: performance.now() });
    return output !== undefined;
  }

  async #call({ admin }: BrokerProcess, group: string, input: TokenInput): Promise<TokenOutput> {
    const options = { timeoutMs: callTimeoutMs };
    if (input.kind === "create") {
      const { info } = await admin.createToken({ role: AccessRole.READER, note: input.note }, options);
      this.#ids.set(input.note, info!.id);
      return true;
    }
    if (input.kind === "revoke") {
      return await admin.revokeToken({ id: this.#ids.get(input.note)! }, options).then(
        () => true,
        (error: unknown) => {
          if (ConnectError.from(error).code === Code.NotFound) return false;
          throw error;
        },
      );
    }
    const { tokens } = await admin.listTokens({}, options);
    const own = tokens.filter(({ note }) => note.startsWith(`${group}/`));
    for (const { id, note } of own) this.#ids.set(note, id);
    return listed(own.map(({ note }) => note));
  }
}
