import { type ChildProcess, execFile, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { on } from "node:events";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { type Beacon, beaconKeyOf } from "@mon/hostmgr/hosts";
import { encodeBeacon } from "@mon/hostmgr/internal";
import { describe, expect, it, onTestFinished } from "vitest";
import type { MemberEvent } from "./support/namespace-member.ts";

const secret = "a secret of the group";
const program = fileURLToPath(new URL("support/namespace-member.ts", import.meta.url));
const inNewNetwork = ["unshare", "--net"] as const;
const isPossible = process.platform === "linux" && process.getuid?.() === 0;

/** A beacon, as it is sent. */
function sealed(id: string, by = secret): Buffer {
  const beacon: Beacon = { role: "agent", id, clusterId: "", port: 7410, version: "0.1.0" };
  return Buffer.from(
    encodeBeacon(beacon, { key: beaconKeyOf(by), nonce: randomBytes(12), atMs: Date.now() }),
  );
}

/** A process with a socket, in an anonymous network namespace that ends with the process. */
class Member {
  readonly #process: ChildProcess;
  readonly #events: AsyncIterator<unknown[]>;

  constructor() {
    const [command, ...args] = [
      ...inNewNetwork,
      process.execPath,
      "--conditions=@mon/source",
      program,
      secret,
    ];
    this.#process = spawn(command, args, { stdio: ["ignore", "inherit", "inherit", "ipc"] });
    this.#events = on(this.#process, "message", { close: ["exit"] });
    onTestFinished(() => void this.#process.kill("SIGKILL"));
  }

  get pid(): string {
    return String(this.#process.pid);
  }

  async next(): Promise<MemberEvent> {
    const { value, done } = await this.#events.next();
    if (done === true) throw new Error("expected a member of the network, it has ended");
    // Nothing else is sent by `namespace-member.ts`.
    return value[0] as MemberEvent;
  }

  async open(): Promise<MemberEvent> {
    this.#process.send("");
    return await this.next();
  }

  send(bytes: Buffer): void {
    this.#process.send(bytes.toString("base64"));
  }

  /** Runs a program of iproute2 in its namespace. @throws with what to install when it is not there */
  async run(command: string): Promise<string> {
    try {
      const args = ["--net", "--target", this.pid, ...command.split(" ")];
      return (await promisify(execFile)("nsenter", args)).stdout;
    } catch (error) {
      if (!/No such file/.test(String(error))) throw error;
      throw new Error("install iproute2, for example: sudo apt-get install iproute2", { cause: error });
    }
  }
}

/** Connects two members with their own veth pair, on which they get the first and second address. */
async function join(one: Member, other: Member, subnet: string, name: string): Promise<void> {
  await one.run(`ip link add ${name} type veth peer name ${name} netns ${other.pid}`);
  for (const [i, member] of [one, other].entries()) {
    await member.run(`ip addr add ${subnet}.${i + 1}/24 dev ${name}`);
    await member.run(`ip link set ${name} up`);
  }
  for (const member of [one, other])
    await expect
      .poll(() => member.run(`ip link show dev ${name}`), { timeout: 60_000 })
      .toMatch(/ state UP /);
}

describe.runIf(process.env.MON_TEST === "full" && isPossible)("between network namespaces", () => {
  it("beacons arrive once on each network, and not behind a router", async () => {
    const [agent, near, far] = [new Member(), new Member(), new Member()];
    for (const member of [agent, near, far]) expect(await member.next()).toEqual({ is: "there" });
    // The first that is there is the first that is sent to.
    await join(agent, far, "10.77.2", "far");
    await join(agent, near, "10.77.1", "near");
    // Simulates a router: packets with a TTL of 1 do not arrive.
    const lastHop = "match ip src 10.77.2.1/32 match u8 0 0xfe at 8";
    await far.run("ip link add hole type bridge");
    await far.run("tc qdisc add dev far ingress");
    await far.run(
      `tc filter add dev far parent ffff: protocol ip u32 ${lastHop} action mirred egress redirect dev hole`,
    );
    expect(await agent.open()).toEqual({ is: "open", interfaces: ["10.77.2.1", "10.77.1.1"] });
    expect(await near.open()).toEqual({ is: "open", interfaces: ["10.77.1.2"] });
    expect(await far.open()).toEqual({ is: "open", interfaces: ["10.77.2.2"] });

    const good = sealed("web-1");
    const changed = Buffer.from(good);
    changed[30]! ^= 1;
    const fates: string[] = [];
    for (const bytes of [good, good, changed, sealed("web-1", "the secret of others"), sealed("web-2")]) {
      agent.send(bytes);
      const event = await near.next();
      expect(event).toMatchObject({ is: "heard", from: "10.77.1.1" });
      if (event.is === "heard") fates.push(event.fate);
    }
    expect(fates).toEqual(["web-1", "replayed", "forged", "forged", "web-2"]);
    far.send(sealed("far-1"));
    expect(await far.next()).toEqual({ is: "heard", from: "10.77.2.2", fate: "far-1" });
  });
});
