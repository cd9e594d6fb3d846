import type { Clock } from "@mon/base/internal";
import type { HostSighting, ListedHost } from "@mon/hostmgr/hosts";
import { HostList } from "@mon/hostmgr/internal";
import { type AddressChooser, HostFile } from "@mon/hostmgr-node";
import { type HostFileReading, hostFileProblemText } from "@mon/hostmgr-node/internal";
import type { Logger } from "@mon/runtime";
import type { AgentVerifier } from "./agent-verifier.ts";
import { ListedAgents } from "./listed-agents.ts";

/** Dependencies of {@link ListedHosts}. */
export interface ListedHostsDeps {
  readonly file: string;
  /** Knows which addresses may be connected to. */
  readonly addresses: Pick<AddressChooser, "refusalOf">;
  readonly agents: Pick<AgentVerifier, "verify">;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called for each host that the list names. */
  readonly seen: (sighting: HostSighting) => void;
  /** Called for each host that the list no longer names. */
  readonly gone: (host: ListedHost) => void;
}

/** How long an entry keeps a host known. A host that is removed from the file while no broker reads it expires after this time. */
const leaseMs = 86_400_000;
/** How often the lease is renewed. */
const repeatMs = 3_600_000;
/** Maximum number of a list's problems that are described. The others are only counted. */
const describedMax = 3;

/** The hosts that a file lists. Agents that it names only by address are asked for their host ids. */
export class ListedHosts {
  readonly #deps: ListedHostsDeps;
  readonly #list = new HostList();
  #file: HostFile;
  #restarting: Promise<unknown> = Promise.resolve();
  readonly #agents: ListedAgents;
  #listed: readonly ListedHost[] = [];
  #reading: HostFileReading | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(deps: ListedHostsDeps) {
    this.#deps = deps;
    const { agents, clock, logger, seen } = deps;
    this.#agents = new ListedAgents({
      agents,
      logger,
      identified: ({ address, labels }, { hostId, version: agentVersion }) =>
        seen({ source: "file", address, labels, hostId, agentVersion, leaseMs, atMs: clock.now() }),
    });
    this.#file = this.#createFile();
  }

  /** Readable descriptions of the file's problems: the first few invalid entries, and how many others there are. */
  get problems(): readonly string[] {
    const { file } = this.#deps;
    const { fault } = this.#file;
    if (fault !== "") return [`${file} is invalid, and the last valid list of hosts stays in use: ${fault}`];
    const described = (this.#reading?.problems ?? []).slice(0, describedMax).map(hostFileProblemText);
    const others = this.problemCount - described.length;
    return [
      ...described.map((text) => `${file}, ${text}; the other hosts are watched`),
      ...(others > 0 ? [`${file} has ${others} more invalid entries`] : []),
    ];
  }

  /** The number of invalid entries, or 1 if the whole file is invalid. */
  get problemCount(): number {
    return this.#file.fault === "" ? (this.#reading?.problemCount ?? 0) : 1;
  }

  /** Resolves when the first read of the file has succeeded or failed. */
  async start(): Promise<void> {
    this.#timer = setInterval(() => this.repeat(), repeatMs).unref();
    await this.#file.start();
  }

  /** Announces all listed hosts again, which renews their leases. */
  repeat(): void {
    this.#read(this.#listed, false);
  }

  /** Rereads the unchanged file, for use after the allowed addresses have changed. Does nothing before the start. */
  readAgain(): void {
    if (this.#timer === undefined) return;
    const before = this.#file;
    this.#file = this.#createFile();
    this.#restarting = Promise.all([this.#restarting, before.stop(), this.#file.start()]);
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    this.#timer = undefined;
    await Promise.all([this.#file.stop(), this.#restarting]);
    await this.#agents.stop();
  }

  #createFile(): HostFile {
    const { file, addresses, logger } = this.#deps;
    return new HostFile({
      file,
      refusalOf: (host) => addresses.refusalOf(host),
      onHosts: (hosts, reading) => {
        this.#read(hosts, reading.problemCount === 0);
        this.#agents.replace(hosts);
        this.#reading = reading;
        this.#logProblems(reading);
        logger.info({ file, hosts: hosts.length }, "read the list of hosts");
      },
      onFault: ({ message }) =>
        logger.error(
          { file, reason: message },
          "the list of hosts is invalid: the last valid list stays in use",
        ),
    });
  }

  #logProblems({ problems, problemCount }: HostFileReading): void {
    if (problemCount === 0) return;
    const { file, logger } = this.#deps;
    const reasons = problems.slice(0, describedMax).map(hostFileProblemText);
    logger.error({ file, problems: problemCount, reasons }, "the list of hosts has invalid entries");
  }

  #read(hosts: readonly ListedHost[], isWhole: boolean): void {
    const { seen, gone, clock } = this.#deps;
    this.#listed = hosts;
    const change = this.#list.replace(hosts, clock.now(), isWhole);
    for (const host of change.gone) gone(host);
    for (const sighting of change.seen) seen({ ...sighting, leaseMs });
  }
}
