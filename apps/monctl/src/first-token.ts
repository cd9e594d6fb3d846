import { Code, ConnectError } from "@connectrpc/connect";
import { HostSource } from "@mon/proto";
import type { Broker } from "./broker.ts";
import { confirmed } from "./confirm.ts";
import type { Context } from "./context.ts";
import { MonctlError } from "./errors.ts";
import { printable } from "./text.ts";

/** A host that has reported within this time counts as sending, in milliseconds. */
const sendingMs = 600_000;
const namedHostsMax = 5;

/**
 * Asks for confirmation before the first token is created, and names the hosts that the broker will refuse from then on. It does
 * nothing if the broker already requires authentication.
 *
 * @throws {MonctlError} MONCTL_CONFLICT if the user declines
 */
export async function confirmFirstToken(context: Context, broker: Broker): Promise<void> {
  const caller = await broker.access.getCaller({}, broker.call);
  if (!caller.isOpen) return;
  const { hosts, nextPageToken } = await broker.query.listHosts({ pageSize: 10_000 }, broker.call);
  const brokerIds = await brokerOnlyIdsOf(broker);
  const sending = hosts.filter(
    ({ hostId, lastSeenMs }) =>
      hostId !== caller.ownAgentHostId &&
      !brokerIds.has(hostId) &&
      context.now() - Number(lastSeenMs) < sendingMs,
  );
  if (sending.length === 0) return;
  const names = sending.slice(0, namedHostsMax).map(({ hostId }) => printable(hostId));
  const count = `${nextPageToken === "" ? "" : "at least "}${sending.length}`;
  const warning =
    `this is the first token: from now on the broker refuses callers without one, also the hosts that are sending (${count}): ` +
    `${names.join(", ")}${sending.length > names.length ? ", …" : ""}. Give them a token of monctl token create agent`;
  if (!(await confirmed(context, warning, "create it?")))
    throw new MonctlError("MONCTL_CONFLICT", "no token was created");
}

/** Returns the ids of the brokers, under which they store the history of hosts, except those that a reporting host also has. */
async function brokerOnlyIdsOf({ admin, hosts, call }: Broker): Promise<ReadonlySet<string>> {
  const cluster = await admin.listMembers({ stale: true }, call).catch((error: unknown) => {
    // A standalone broker has no members.
    if (ConnectError.from(error).code !== Code.FailedPrecondition) throw error;
  });
  const ids = new Set(cluster?.members.map(({ facts }) => facts?.nodeId ?? ""));
  if (ids.size === 0) ids.add((await admin.status({}, call)).brokerId);
  for (const key of ids) {
    const found = await hosts.findHosts({ text: key }, call);
    if (found.hosts.some((host) => host.key === key && host.sources.includes(HostSource.REPORT)))
      ids.delete(key);
  }
  return ids;
}
