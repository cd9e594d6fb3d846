import { Code, ConnectError } from "@connectrpc/connect";
import { MemberState, PeerHealth } from "@mon/proto";
import { describe, expect, it } from "vitest";
import { startBroker, type TestBroker } from "./support/broker.ts";
import { runToEnd } from "./support/run.ts";

/** One state of `b3` during its removal, as the cluster reports it. A test lists them in order, and the last one persists. */
interface Look {
  /** Undefined if `b3` is not a member. */
  readonly state?: MemberState;
  readonly isDead?: boolean;
  /** Whether a ring without `b3` is pending. */
  readonly isPending?: boolean;
  readonly isUncleared?: boolean;
}

/** Starts a fake cluster of three with separate stores. A request, or a poll during a slow step, moves `b3` to its next state. */
async function cluster(looks: readonly Look[], { copies = 2, removed = false } = {}): Promise<TestBroker> {
  let at = 0;
  const look = (): Look => looks[Math.min(at, looks.length - 1)]!;
  const advance = () => {
    at++;
    return {};
  };
  // Every connection goes to this broker.
  let address = "";
  const facts = (nodeId: string) => ({ nodeId, version: "0.1.0", weight: 1, agentAddress: address });
  const broker = await startBroker({
    admin: {
      listMembers: () => ({
        members: [
          { facts: facts("b1"), state: MemberState.ACTIVE },
          { facts: facts("b2"), state: MemberState.ACTIVE, health: PeerHealth.ALIVE },
          ...(look().state === undefined
            ? []
            : [
                {
                  facts: facts("b3"),
                  state: look().state!,
                  health: look().isDead ? PeerHealth.DOWN : PeerHealth.ALIVE,
                },
              ]),
        ],
        removed: removed ? [{ nodeId: "b3", removedAtMs: 1n }] : [],
      }),
      getRing: () => {
        const { state, isPending = false, isUncleared = false } = look();
        const answer = {
          ring: { parameters: { replicationFactor: copies } },
          ...(isPending && { pending: { members: [{ nodeId: "b1" }, { nodeId: "b2" }] }, uncopied: ["b1"] }),
          uncleared: isUncleared ? ["b3"] : [],
        };
        // A step that takes time is complete at the next poll.
        if (isPending || state === MemberState.LEAVING || isUncleared) at++;
        return answer;
      },
      leave: advance,
      remove: advance,
    },
  });
  address = new URL(broker.url).host;
  return broker;
}

function requestsOf({ requests }: TestBroker): string[] {
  return requests.map(({ method }) => method).filter((method) => method === "Leave" || method === "Remove");
}

const living: Look[] = [
  { state: MemberState.ACTIVE },
  { state: MemberState.LEAVING, isPending: true },
  { state: MemberState.LEFT, isUncleared: true },
  { state: MemberState.LEFT },
  {},
];
const dead: Look[] = [
  { state: MemberState.DOWN, isDead: true },
  { state: MemberState.DOWN, isDead: true, isPending: true },
  { state: MemberState.LEFT, isDead: true },
  {},
];

describe("cluster remove", () => {
  it.each([
    [
      "a broker that runs, which hands its share over first",
      living,
      ["Leave", "Remove"],
      /stop b3 if it still runs/,
    ],
    ["a dead one, whose copies are made again", dead, ["Remove", "Remove"], /^$/],
  ])("removes %s, by one call", async (_, looks, requests, notes) => {
    await using broker = await cluster(looks);
    const { code, stdout, stderr } = await runToEnd(["cluster", "remove", "b3", "--broker", broker.url]);
    expect([code, stdout, requestsOf(broker)]).toEqual([0, "b3: removed\n", requests]);
    expect(stderr).toMatch(notes);
  });

  it("goes on with one that was begun before, and is done with one that is removed", async () => {
    await using begun = await cluster(dead.slice(1));
    expect((await runToEnd(["cluster", "remove", "b3", "--broker", begun.url])).code).toBe(0);
    expect(requestsOf(begun)).toEqual(["Remove"]);
    await using done = await cluster([{}], { removed: true });
    const again = await runToEnd(["cluster", "remove", "b3", "--broker", done.url]);
    expect(again).toEqual({ code: 0, stdout: "b3: removed\n", stderr: "" });
    await using stranger = await cluster([{}]);
    expect((await runToEnd(["cluster", "remove", "b3", "--broker", stranger.url])).code).toBe(3);
  });

  it("exits 6 when the cluster refuses", async () => {
    const refuse = () => {
      throw new ConnectError("expected another active member besides b1", Code.Aborted);
    };
    await using alone = await startBroker({ admin: { leave: refuse } });
    const { code, stderr } = await runToEnd(["cluster", "remove", "b1", "--broker", alone.url]);
    expect([code, stderr]).toEqual([6, expect.stringContaining("expected another active member besides b1")]);
  });

  it("ends where it would wait when told to, and says what remains to do", async () => {
    await using broker = await cluster(living);
    const { code, stdout, stderr } = await runToEnd([
      ...["cluster", "remove", "b3", "--no-wait", "--json"],
      ...["--broker", broker.url],
    ]);
    expect([code, JSON.parse(stdout)]).toEqual([0, { broker: "b3", state: "leaving" }]);
    expect(stderr).toContain("run monctl cluster remove b3 again");
  });

  it("waits for a broker that still votes, and names the dead one that holds it up", async () => {
    await using broker = await startBroker({
      admin: {
        listMembers: () => ({
          members: [
            { facts: { nodeId: "b1" }, state: MemberState.ACTIVE },
            {
              facts: { nodeId: "b2" },
              state: MemberState.ACTIVE,
              health: PeerHealth.SUSPECT,
              silentMs: 60_000n,
            },
            { facts: { nodeId: "b3" }, state: MemberState.LEFT, health: PeerHealth.ALIVE },
          ],
        }),
        getRing: () => ({}),
        getRaftStatus: () => ({ voters: ["b1", "b2", "b3"] }),
      },
    });
    for (const command of ["remove", "replace"]) {
      const { stdout, stderr } = await runToEnd([
        "cluster",
        command,
        "b3",
        "--no-wait",
        "--broker",
        broker.url,
      ]);
      expect([stdout, requestsOf(broker)]).toEqual(["b3: leaving\n", []]);
      expect(stderr).toContain("b2 does not answer, and may hold up this command: start it, or run");
      expect(stderr).not.toContain("empty data directory");
    }
  });

  it("asks before the only copy of reports is lost; a script is warned", async () => {
    const run = async (options: object, ...more: string[]) => {
      await using broker = await cluster(dead, { copies: 1 });
      const args = ["cluster", "remove", "b3", "--broker", broker.url, ...more];
      return { ...(await runToEnd(args, options)), requests: requestsOf(broker).length };
    };
    const warning = expect.stringContaining("b3 is down and has the only copy of its reports");
    const terminal = { errorTerminal: true, inputTerminal: true };
    expect(await run({ ...terminal, stdin: "n\n" })).toMatchObject({ code: 6, stderr: warning, requests: 0 });
    expect(await run({ ...terminal, stdin: "y\n" })).toMatchObject({ code: 0, stderr: warning, requests: 2 });
    expect(await run({})).toMatchObject({ code: 0, stderr: warning, requests: 2 });
    expect((await run(terminal, "--yes")).stderr).not.toContain("only copy");
  });
});
