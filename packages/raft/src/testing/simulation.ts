import { type ConfState, isVoter, sameConf } from "../conf-state.ts";
import { bootstrapBatch } from "../core/bootstrap.ts";
import type { Status } from "../core/status.ts";
import type { NodeId } from "../entry.ts";
import type { FSM } from "../fsm.ts";
import { raftNodeDefaults } from "../node/options.ts";
import { decodeSessionCommand, encodeSessionCommand } from "../node/session-command.ts";
import { type SessionResult, withSessions } from "../node/sessions.ts";
import { drawFaults, type Fault } from "./fault.ts";
import { FaultInjector } from "./fault-injector.ts";
import { drawProfile, ELECTION_TIMEOUT_MS, type SimulationProfile } from "./profile.ts";
import { Referee } from "./referee/referee.ts";
import { hold, type InvariantName, Violation } from "./referee/violation.ts";
import { SeededRandom } from "./seeded-random.ts";
import { requestName, SimClient } from "./sim-client.ts";
import { SimCluster } from "./sim-cluster.ts";
import { SimHost, simAddress } from "./sim-host.ts";
import { calmWeather, SimNetwork } from "./sim-network.ts";
import { TraceHash } from "./trace-hash.ts";
import { type SimProcess, VirtualLoop } from "./virtual-loop.ts";
import { RegisterWorkload, type SimulationWorkload, type WorkloadCall } from "./workload.ts";

/** Options of a simulation. Equal options give the same run, step by step. */
export interface SimulationOptions {
  /** The seed of all random numbers: an integer. */
  readonly seed: number;
  /** Events until faults end and recovery is required. Default 20,000. */
  readonly steps?: number;
  /** The number of machines; the number of initial members is random. Default 5. */
  readonly nodes?: number;
  /** Replaces the random faults. */
  readonly faults?: readonly Fault[];
  /** Replaces parts of the random profile. */
  readonly profile?: Partial<SimulationProfile>;
  /** The workload of the clients. Default `RegisterWorkload`. */
  readonly workload?: SimulationWorkload;
  /**
   * Wraps the state machine with its sessions, to inject a bug that the simulation must find.
   */
  readonly wrapFsm?: (fsm: FSM<SessionResult<unknown>>) => FSM<SessionResult<unknown>>;
  /** Receives a log of the run. */
  readonly log?: (line: string) => void;
}

/** The result of a run. */
export interface SimulationResult {
  readonly seed: number;
  /** The number of events, including recovery. */
  readonly steps: number;
  readonly virtualMs: number;
  /** A hash of all events; equal for equal runs. */
  readonly traceHash: string;
  /** The first violated invariant, if any. */
  readonly violation: { readonly invariant: InvariantName; readonly message: string } | undefined;
  /** The profile of the run. */
  readonly profile: SimulationProfile;
  /** The faults of the run, ascending by time, including those after its end. */
  readonly faults: readonly Fault[];
  /** Counters, to check that runs are meaningful. */
  readonly counts: SimulationCounts;
}

/** Counters of a run. */
export interface SimulationCounts {
  faults: number;
  /** Number of terms with a leader, excluding those during recovery. */
  elections: number;
  committed: number;
  commands: number;
  queries: number;
  messages: number;
  /** 1 if the cluster was required to recover, or 0 if lost disks left no quorum. */
  recoveries: number;
}

/**
 * Runs a cluster of `RaftNode`s in virtual time, with clients that read and write, on machines, disks and a network whose faults
 * depend on the seed. Invariants are checked after every step. At the end all faults are removed, and the cluster must elect a
 * leader within 10 election timeouts, or within 100 without pre-votes: first without a minority of the nodes, then with all. Then
 * it must commit within 20 and agree within 100. Nothing is required when lost disks left no quorum.
 *
 * Blocks the event loop until it ends, because nothing waits for real time.
 *
 * @example
 * const workload = { createFsm: () => new Counter(), command: (random) => new Uint8Array([random.below(256)]) };
 * const { violation } = await simulate({ seed: 1, steps: 3000, workload }); // undefined when all went well
 */
export async function simulate(options: SimulationOptions): Promise<SimulationResult> {
  return await new Simulation(options).run();
}

class Simulation {
  readonly #options: SimulationOptions;
  readonly #seed: number;
  readonly #steps: number;
  readonly #profile: SimulationProfile;
  readonly #faults: readonly Fault[];
  readonly #workload: SimulationWorkload;
  readonly #loop = new VirtualLoop();
  readonly #trace = new TraceHash();
  readonly #network: SimNetwork;
  readonly #referee: Referee;
  readonly #cluster: SimCluster;
  readonly #injector: FaultInjector;
  readonly #clients: readonly SimClient[];
  readonly #counts: SimulationCounts = {
    faults: 0,
    elections: 0,
    committed: 0,
    commands: 0,
    queries: 0,
    messages: 0,
    recoveries: 0,
  };
  #conf: ConfState | undefined;
  /** The proposal that shows that the cluster recovered. */
  readonly #last: WorkloadCall[] = [];
  #step = 0;

  constructor(options: SimulationOptions) {
    this.#options = options;
    this.#seed = options.seed;
    this.#steps = options.steps ?? 20_000;
    this.#workload = options.workload ?? new RegisterWorkload();
    const random = new SeededRandom(options.seed);
    const ids = Array.from({ length: options.nodes ?? 5 }, (_, at) => `n${at + 1}`);
    this.#profile = { ...drawProfile(random.stream("profile"), ids.length), ...options.profile };
    const { clients, queryRate, thinkMsMean, maxSessions } = this.#profile;
    this.#faults =
      options.faults ??
      drawFaults(random.stream("faults"), this.#profile.faultGapMsMean, ids, this.#steps * MAX_STEP_MS);
    const voters = ids.slice(0, this.#profile.voters);
    const learners = ids.slice(voters.length, voters.length + this.#profile.learners);
    const founders = this.#profile.addresses ? [...voters, ...learners] : [];
    const addresses = Object.fromEntries(founders.map((id) => [id, simAddress(id)]));
    this.#referee = new Referee(bootstrapBatch(voters, learners, addresses), {
      ...raftNodeDefaults,
      ...this.#profile.options,
    });
    this.#network = new SimNetwork(this.#loop, random.stream("network"), this.#profile.weather, {
      sent: (from, messages) => {
        this.#counts.messages += messages.length;
        this.#referee.sent(from, messages);
      },
      delivered: (from, to, messages) => {
        this.#referee.changes.delivered(from, to);
        for (const { term, type } of messages) {
          this.#trace.addText(type);
          this.#trace.add(term);
        }
        this.#options.log?.(`${this.#now} ${from} → ${to}: ${messages.map(describe).join(", ")}`);
      },
    });
    const deps = {
      loop: this.#loop,
      network: this.#network,
      referee: this.#referee,
      random,
      requestOf,
      profile: this.#profile,
      createMachine: () => this.#workload.createFsm(),
      withSessions: (machine: FSM) => {
        const fsm = withSessions<unknown>(machine, maxSessions === undefined ? {} : { maxSessions });
        return options.wrapFsm?.(fsm) ?? fsm;
      },
      config: {
        ...this.#profile.options,
        clusterId: "simulation",
        bootstrap: { voters, learners, addresses },
      },
    };
    const hosts = ids.map((id) => new SimHost(id, deps));
    this.#cluster = new SimCluster(hosts, this.#referee.commits);
    this.#injector = new FaultInjector(this.#loop, this.#network, this.#cluster);
    for (const host of hosts) {
      host.disk.latencyMsMean = this.#profile.diskLatencyMsMean;
    }
    const [workload, referee, loop] = [this.#workload, this.#referee, this.#loop];
    const evicts = maxSessions !== undefined;
    this.#clients = Array.from({ length: clients }, (_, at) => {
      const own = random.stream(`client/${at}`);
      const name = `client-${at}`;
      return new SimClient(name, {
        loop,
        random: own,
        referee,
        hosts,
        workload,
        thinkMsMean,
        queryRate,
        evicts,
        onDisk: this.#profile.onDisk,
      });
    });
    for (const host of hosts.slice(0, voters.length + learners.length)) {
      host.boot();
    }
  }

  async run(): Promise<SimulationResult> {
    let violation: SimulationResult["violation"];
    try {
      for (const fault of this.#faults) {
        this.#loop.schedule(fault.atMs, () => this.#inject(fault));
      }
      for (const client of this.#clients) {
        client.start();
      }
      await this.#loop
        .run(Number.POSITIVE_INFINITY, (process) => {
          this.#afterStep(process);
          return this.#step < this.#steps;
        })
        .finally(() => {
          this.#counts.elections = this.#referee.elections.count;
        });
      await this.#recover();
    } catch (error) {
      const found =
        error instanceof Violation
          ? error
          : new Violation(
              "no internal failure",
              error instanceof Error ? (error.stack ?? "") : String(error),
            );
      violation = { invariant: found.invariant, message: found.message };
    }
    const calls = this.#clients.flatMap((client) => client.calls);
    this.#counts.commands = calls.filter(({ kind }) => kind === "command").length;
    this.#counts.queries = calls.length - this.#counts.commands;
    this.#counts.committed = this.#referee.commits.last;
    return {
      seed: this.#seed,
      steps: this.#step,
      virtualMs: this.#loop.now,
      traceHash: this.#trace.text,
      violation,
      profile: this.#profile,
      faults: this.#faults,
      counts: this.#counts,
    };
  }

  get #now(): string {
    return this.#loop.now.toFixed(1).padStart(9);
  }

  /** Checks what a step did. */
  #afterStep(process: SimProcess | null): void {
    this.#step++;
    this.#trace.add(this.#loop.now);
    let status: Status | undefined;
    if (process !== null) {
      const host = this.#cluster.host(process.id);
      if (host?.process === process) {
        status = host.node?.status();
      }
      this.#trace.add(process.fingerprint);
      if (status !== undefined) {
        this.#trace.add(status.term);
        this.#trace.add(status.last.index);
        this.#trace.add(status.committed);
        this.#trace.add(status.applied);
      }
    }
    this.#referee.afterStep(status);
    if (this.#step % SWEEP_STEPS === 0) {
      this.#referee.sweep();
      for (const { id, node } of this.#cluster.hosts) {
        if (node !== undefined) {
          this.#referee.measured(id, node.metrics);
        }
      }
    }
    if (this.#conf !== this.#referee.commits.conf) {
      this.#conf = this.#referee.commits.conf;
      this.#cluster.clearRemovedWipes();
    }
  }

  async #runFor(ms: number): Promise<void> {
    await this.#loop.run(this.#loop.now + ms, (process) => {
      this.#afterStep(process);
      hold(
        this.#step < this.#steps * 20 + 1_000_000,
        "liveness",
        () => "the cluster is not quiet although the faults have ended",
      );
      return true;
    });
  }

  #inject(fault: Fault): void {
    if (this.#injector.inject(fault)) {
      this.#counts.faults++;
      this.#options.log?.(`${this.#now} ${JSON.stringify(fault)}`);
    }
  }

  // ── Recovery ──────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Undoes all faults and requires the cluster to recover: first with a minority of the nodes down, and then with all
   * nodes.
   */
  async #recover(): Promise<void> {
    this.#injector.stop();
    const away = this.#cluster.minority(new SeededRandom(this.#seed, "/minority"));
    this.#options.log?.(`${this.#now} peace without ${[...away].map(({ id }) => id)}`);
    this.#network.weather = calmWeather;
    this.#network.heal();
    for (const host of away) {
      host.crash();
      // Otherwise its in-flight messages would keep the others from campaigning until the slowest one has arrived.
      this.#network.forget(host.id);
    }
    for (const client of this.#clients) {
      client.finish();
    }
    await this.#start(this.#cluster.hosts.filter((host) => !away.has(host)));
    // A message that was still in flight may deliver a membership in which the running nodes are not a quorum.
    await this.#awaitLeader(() => !this.#cluster.hasQuorum());
    this.#options.log?.(`${this.#now} peace`);
    await this.#start(this.#cluster.hosts);
    if (!this.#cluster.hasQuorum()) {
      return;
    }
    this.#counts.recoveries++;
    await this.#awaitLeader();
    // The last command has no index in its session's id, so other clients must not evict that session.
    if (this.#profile.maxSessions !== undefined)
      await this.#await(100, "the clients to finish", () => this.#clients.every(({ busy }) => !busy));
    await this.#await(20, "a proposal to be committed", this.#proposal());
    await this.#await(100, "all members to agree", () => this.#agrees());
    const commits = this.#referee.commits;
    const chains = new Set(
      this.#cluster.members.map(({ state: { chain, revision } }) => `${revision} ${chain}`),
    );
    hold(chains.size === 1, "state machine safety", () => `the machines differ: ${[...chains].join("; ")}`);
    hold(commits.last > 1, "liveness", () => "nothing was committed");
    const wrong = this.#workload.judge?.([...this.#clients.flatMap((client) => client.calls), ...this.#last]);
    hold(wrong === undefined, "reads are linearizable", () => wrong ?? "");
  }

  /** Repairs the hosts and starts their nodes. */
  async #start(hosts: readonly SimHost[]): Promise<void> {
    for (const host of hosts) {
      host.disk.heal(1);
      host.setClock(host.offsetMs, 1);
      host.process?.resume();
      if (host.used && host.node === undefined) {
        host.crash();
        host.boot();
      }
    }
    // Wait for nodes that fail only now, from an earlier disk fault, to restart. Only then are all memberships visible.
    await this.#runFor(ELECTION_TIMEOUT_MS);
    await this.#await(10, "all nodes to run", () =>
      hosts.every(({ node, used }) => node !== undefined || !used),
    );
  }

  async #awaitLeader(isExcused: () => boolean = () => false): Promise<void> {
    const { preVote = raftNodeDefaults.preVote } = this.#profile.options;
    const timeouts = preVote ? 10 : TIMEOUTS_WITHOUT_PRE_VOTE;
    await this.#await(timeouts, "a leader that a quorum follows", () => this.#hasLeader() || isExcused());
  }

  async #await(timeouts: number, what: string, isDone: () => boolean): Promise<void> {
    const until = this.#loop.now + timeouts * ELECTION_TIMEOUT_MS;
    while (!isDone()) {
      hold(this.#loop.now < until, "liveness", () => {
        const states = this.#cluster.hosts.map((host) => summary(host)).join("; ");
        return `waited ${timeouts} election timeouts for ${what}: ${states}`;
      });
      await this.#runFor(50);
    }
  }

  #hasLeader(): boolean {
    const leader = this.#cluster.leader();
    const status = leader?.node?.status();
    if (leader === undefined || status === undefined) {
      return false;
    }
    const follows = (id: NodeId): boolean => {
      const other = this.#cluster.host(id)?.node?.status();
      return other?.term === status.term && other.leaderId === leader.id;
    };
    return [status.conf.voters, status.conf.votersOutgoing].every(
      (half) => half.length === 0 || half.filter(follows).length > half.length / 2,
    );
  }

  /** Returns a function to poll, which proposes a command to the current leader and returns true once it is applied. */
  #proposal(): () => boolean {
    const random = new SeededRandom(this.#seed, "/last");
    const input = this.#workload.command(random);
    const command = encodeSessionCommand(new TextEncoder().encode("last"), 1, input);
    const calledAt = this.#loop.now;
    let done = false;
    let asked: SimProcess | undefined;
    return () => {
      const leader = this.#cluster.leader();
      const process = leader?.process;
      // A leader that has died will never respond, so each new leader process is asked again.
      if (!done && leader !== undefined && asked !== process) {
        asked = process;
        leader.call((node) => {
          node
            .propose(command)
            .then(
              (applied) => {
                this.#referee.answered(applied);
                if (done) {
                  return;
                }
                done = true;
                const { result } = applied;
                const output = result.kind === "applied" ? result.result : undefined;
                this.#referee.later(() => {
                  const revision = this.#referee.machines.indexOf(requestName("last", 1));
                  const returnedAt = this.#loop.now;
                  this.#last.push({ kind: "command", input, output, calledAt, returnedAt, revision });
                });
              },
              () => undefined,
            )
            .finally(() => {
              if (asked === process) {
                asked = undefined;
              }
            });
        });
      }
      return done;
    };
  }

  #agrees(): boolean {
    const leader = this.#cluster.leader()?.node?.status();
    if (leader === undefined || !isVoter(leader.conf, leader.id)) {
      return false;
    }
    // A joint membership ends when its new voters have joined, and one whose disk was lost never does.
    const { voters, votersOutgoing } = leader.conf;
    const isLost = (id: NodeId): boolean => this.#cluster.host(id)?.wiped === true;
    return (
      (votersOutgoing.length === 0 || voters.some((id) => !votersOutgoing.includes(id) && isLost(id))) &&
      this.#clients.every((client) => !client.busy) &&
      leader.committed === leader.last.index &&
      this.#cluster.members.every(({ node }) => {
        const status = node?.status();
        return (
          status !== undefined &&
          status.term === leader.term &&
          status.applied === leader.last.index &&
          sameConf(status.conf, leader.conf)
        );
      })
    );
  }
}

/** Returns the name of the client request that a session command executed, unless it was rejected or a duplicate. */
function requestOf(data: Uint8Array, result: unknown): string | undefined {
  const { kind, repeated } = result as { kind: string; repeated?: boolean };
  if (kind !== "applied" || repeated === true) {
    return undefined;
  }
  const { id, serial } = decodeSessionCommand(data)!;
  return requestName(id, serial);
}

function summary(host: SimHost): string {
  const status = host.node?.status();
  if (status === undefined) {
    return `${host.id} ${host.used ? "down" : "unused"}`;
  }
  const { applied, committed, conf, last, leaderId, role, term } = status;
  return (
    `${host.id}${host.wiped ? " (wiped)" : ""} ${role} ${term} of ${leaderId} ` +
    `${applied}/${committed}/${last.index} ${conf.voters}|${conf.votersOutgoing}|${conf.learners}`
  );
}

function describe(message: { readonly type: string; readonly term: number }): string {
  const { from, to, type, ...rest } = message as Record<string, unknown> & { type: string };
  const short = JSON.stringify(rest, (key, value) => (key === "data" ? "…" : value));
  return `${type} ${short}`;
}

/**
 * How many election timeouts an election may take without pre-votes. A server that cannot be elected, because a membership
 * change has not reached it, keeps raising the term. While it does not know the server that could win, it may vote for
 * itself in each term before that one asks (thesis §4.2.3). Each round is a matter of chance. With two such servers, an
 * election succeeds within 10 timeouts in 4 of 5 cases, and within 100 in all but 1 of 20,000. Few runs have two. A cluster
 * that is really stuck exceeds any limit.
 */
const TIMEOUTS_WITHOUT_PRE_VOTE = 100;
/** Steps between two full checks of all logs. */
const SWEEP_STEPS = 64;
/** Upper bound on the virtual time per step, which sets how far ahead faults are drawn. */
const MAX_STEP_MS = 10;
