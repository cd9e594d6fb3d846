import { setTimeout as delay } from "node:timers/promises";
import { Code, ConnectError } from "@connectrpc/connect";
import { type BrokerConfigStatus, MemberState, PeerHealth } from "@mon/proto";
import type { Command } from "commander";
import { absentNotes, tableOf } from "../config-views.ts";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples } from "../help.ts";
import type { View } from "../view.ts";

/** The brokers that need a restart, in the order in which to restart them. */
interface RestartPlan {
  readonly all: readonly BrokerConfigStatus[];
  readonly waiting: readonly BrokerConfigStatus[];
  /** Why no broker should be restarted now; undefined if it is safe to restart the first one. */
  readonly obstacle: string | undefined;
}

const pollMs = 1_000;
/** `--next` waits up to ten minutes for the cluster to become healthy. */
const pollsMax = 600;

/** Adds `cluster restart-needed`. */
export function addRestartNeeded(cluster: Command, choose: Choose): void {
  cluster
    .command("restart-needed")
    .summary("brokers that need a restart for their configuration")
    .description(
      "Lists the brokers whose changed keys wait for a restart, in the order to restart them: one at a time, the leader last.",
    )
    .option("--next", "wait until all brokers are up, then print the next one's id; exit 3 when none is left")
    .addHelpText(
      "after",
      examples(
        "monctl cluster restart-needed",
        'while id=$(monctl cluster restart-needed --next); do ssh "$id" sudo systemctl restart mon-broker || break; done',
      ),
    )
    .action(({ next }: { next?: boolean }) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => (next ? await nextView(context) : planView(await planOf(context)))),
      ),
    );
}

async function planOf(context: Context): Promise<RestartPlan> {
  const { admin, call } = await context.broker();
  const { brokers: all } = await admin.getConfigStatus({}, call);
  const waiting = all.filter(({ restartKeys }) => restartKeys.length > 0);
  if ((await admin.status({}, call)).clusterId === "") return { all, waiting, obstacle: undefined };
  const { members, leaderId } = await admin.listMembers({ stale: true }, call);
  const { pending } = await admin.getRing({ stale: true }, call);
  const isLeader = ({ brokerId }: BrokerConfigStatus): number => Number(brokerId === leaderId);
  const away = members
    .filter(({ state }) => state !== MemberState.LEFT)
    .filter(
      ({ facts, state, health }) =>
        state !== MemberState.ACTIVE ||
        health === PeerHealth.SUSPECT ||
        health === PeerHealth.DOWN ||
        !all.some(({ brokerId, hasResponded }) => brokerId === facts?.nodeId && hasResponded),
    );
  const obstacles = [
    ...away.map(({ facts }) => `${facts?.nodeId} is not up`),
    ...(leaderId === "" ? ["there is no leader"] : []),
    ...(pending === undefined ? [] : ["data is being handed over"]),
  ];
  return { all, waiting: waiting.sort((a, b) => isLeader(a) - isLeader(b)), obstacle: obstacles[0] };
}

function planView({ all, waiting, obstacle }: RestartPlan): View {
  const rows = waiting.map(({ brokerId, restartKeys }) => ({ brokerId, restartKeys }));
  const advice =
    obstacle === undefined
      ? "restart them one at a time, in this order"
      : `wait before you restart one: ${obstacle}`;
  return {
    document: { brokers: rows, obstacle: obstacle ?? null },
    rows,
    ids: rows.map(({ brokerId }) => brokerId),
    notes: [...absentNotes(all), rows.length === 0 ? "no broker needs a restart" : advice],
    table: tableOf(
      ["BROKER", "KEYS"],
      rows.map(({ brokerId, restartKeys }) => [brokerId, restartKeys.join(", ")]),
    ),
  };
}

async function nextView(context: Context): Promise<View> {
  let said: string | undefined;
  for (let polls = 0; polls < pollsMax; polls++) {
    const { waiting, obstacle } = await planOf(context).catch(whileAway);
    if (obstacle === undefined) {
      const [next] = waiting;
      if (next === undefined) throw new MonctlError("MONCTL_NOT_FOUND", "no broker needs a restart");
      const view = planView({ all: [], waiting: [next], obstacle });
      return { ...view, notes: [], table: () => `${view.ids[0]}\n` };
    }
    if (obstacle !== said) context.output.note(`waiting: ${obstacle}`);
    said = obstacle;
    await delay(pollMs, undefined, { signal: context.stop });
  }
  throw new MonctlError("MONCTL_TIMEOUT", `gave up after ten minutes: ${said}`, {
    hint: "see: monctl status",
  });
}

/** Treats an unreachable broker as a reason to keep waiting, because the queried broker may be the one that just restarted. */
function whileAway(reason: unknown): RestartPlan {
  const isAway =
    MonctlError.from(reason).code === "MONCTL_UNREACHABLE" ||
    ConnectError.from(reason).code === Code.Unavailable;
  if (!isAway) throw reason;
  return { all: [], waiting: [], obstacle: "the broker does not answer" };
}
