import { InvalidInputError } from "@mon/base/internal";
import type { RingParameters } from "@mon/hashring";
import * as z from "zod";
import type {
  AccessToken,
  CopyProgress,
  JoinToken,
  RingSettings,
  SampleDeletion,
  StoreScope,
} from "./cluster-state.ts";
import { safeDefaultsSince } from "./command-version.ts";
import type { MemberFacts } from "./member.ts";

interface Commands {
  readonly form: {
    readonly clusterId: string;
    readonly scope: StoreScope;
    readonly member: MemberFacts;
    readonly parameters: RingParameters;
    readonly zoneQuorum?: true | undefined;
  };
  readonly join: { readonly clusterId: string; readonly member: MemberFacts };
  readonly update: { readonly member: MemberFacts };
  readonly activate: OfNode;
  readonly leave: OfNode;
  readonly return: OfNode;
  readonly markDown: OfNode;
  readonly markUp: OfNode & { readonly incarnation: string };
  readonly remove: OfNode;
  readonly setParameters: { readonly parameters: RingParameters };
  readonly drained: OfEpoch & OfNode;
  readonly copied: OfEpoch & OfNode & CopyProgress;
  readonly abort: OfEpoch & { readonly reason: string };
  readonly cleared: OfEpoch & OfNode;
  readonly addJoinToken: { readonly id: string } & JoinToken;
  readonly useJoinToken: OfNode & { readonly id: string };
  readonly addToken: { readonly id: string } & Omit<AccessToken, "createdAtMs">;
  readonly revokeToken: { readonly id: string };
  readonly raiseCommandVersion: { readonly version: number };
  readonly expel: OfNode;
  readonly readmit: OfNode;
  readonly evict: OfNode;
  readonly setRing: RingSettings;
  readonly delete: { readonly id: string; readonly deletion: SampleDeletion };
  readonly deleted: OfEpoch & OfNode;
  readonly confirmed: OfEpoch & OfNode;
  readonly createPeerSecret: { readonly secret: string };
  readonly savedPeerSecret: OfNode;
}

interface OfNode {
  readonly nodeId: string;
}

interface OfEpoch {
  readonly epoch: number;
}

/**
 * A change of what brokers agree on. `atMs` is the proposer's clock.
 *
 * - `form` makes a cluster of one; `join` adds a member without a share; `update` changes what a member reports of itself.
 * - `activate` gives a share, `leave` takes it; in local scope by a hand-over, see {@link RingChange}. `return` cancels a `leave`
 *   that has not begun. `markDown` and `markUp` record what the failure detector found. `remove` removes a member that has no share, or
 *   one that is down and will not return.
 * - `drained`, `copied` and `abort` are steps of a hand-over; `cleared` reports that a member has deleted what it handed over.
 * - `setParameters` changes the parameters of the ring.
 * - `addJoinToken` adds a token with which one broker gets a certificate, and `useJoinToken` uses it: of two that show the token one
 *   gets the certificate. `addToken` adds a token for callers, and `revokeToken` removes one.
 * - `expel` is the `remove` of an operator: it keeps the broker out, until `readmit`.
 * - `raiseCommandVersion` has the cluster agree that all members know the commands of a version.
 * - `evict` takes the share of a member that is down, so that the others copy its data again; it may join again by itself, and
 *   with an empty disk. `setRing` changes the copies, the points, the shard key, and weights and zones of members, in one hand-over.
 * - `delete` deletes samples on all members; `deleted` reports that a member has applied the deletes up to an epoch.
 * - `confirmed` reports that repair has given a member all acknowledged samples that it owns; see `RingState.unconfirmed`.
 * - `createPeerSecret` gives a cluster without certificates its secret; `savedPeerSecret` reports that a member has it on disk.
 */
export type ClusterCommand = {
  readonly [Kind in keyof Commands]: { readonly kind: Kind; readonly atMs: number } & Commands[Kind];
}[keyof Commands];

/** The command of one kind. */
export type CommandOf<Kind extends ClusterCommand["kind"]> = Extract<ClusterCommand, { kind: Kind }>;

const nodeId = z.string().regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/);
const instant = z.number().int();

const member = z.object({
  nodeId,
  agentAddress: z.string().max(300),
  peerAddress: z.string().max(300),
  zone: z.string().max(128),
  weight: z.number().min(0.01).max(100),
  version: z.string().regex(/^\d{1,6}\.\d{1,6}\.\d{1,6}/),
  incarnation: z.string().min(1).max(64),
});

const parameters = z.object({
  vnodes: z.number().int().min(1).max(10_000),
  hash: z.string().min(1).max(64),
  seed: z.number().int().min(0).max(0xffff_ffff),
  shardBucketMs: z.number().int().min(1),
  replicationFactor: z.number().int().min(1).max(255),
});

const role = z.enum(["agent", "reader", "admin", "metrics"]);
const hex = (bytes: number) => z.string().regex(new RegExp(`^[0-9a-f]{${2 * bytes}}$`));
const token = {
  id: hex(8),
  secretHash: hex(32),
  role,
  hostPattern: z.string().max(128),
  expiresAtMs: instant.optional(),
  note: z.string().max(200),
};
const epoch = z.number().int().min(1);
const count = z.number().int().min(0);

const formation = {
  clusterId: z.string().min(1).max(64),
  scope: z.enum(["shared", "local"]),
  member,
  parameters,
};
const ringSettings = {
  copies: parameters.shape.replicationFactor.optional(),
  members: z
    .array(z.object({ nodeId, weight: member.shape.weight.optional(), zone: member.shape.zone.optional() }))
    .max(1_000),
};

function command<Kind extends string, Shape extends z.ZodRawShape>(kind: Kind, shape: Shape) {
  return z.object({ kind: z.literal(kind), atMs: instant, ...shape });
}

/** The commands of version 1. They never change, because released brokers apply the same log. Lazy, as standalone brokers need none. */
const version1: z.ZodType<ClusterCommand> = z.lazy(() =>
  z.discriminatedUnion("kind", [
    command("form", formation),
    command("join", { clusterId: z.string(), member }),
    command("update", { member }),
    command("activate", { nodeId }),
    command("leave", { nodeId }),
    command("return", { nodeId }),
    command("markDown", { nodeId }),
    command("markUp", { nodeId, incarnation: z.string() }),
    command("remove", { nodeId }),
    command("setParameters", { parameters }),
    command("drained", { epoch, nodeId }),
    command("copied", { epoch, nodeId, partitions: count, bytes: count }),
    command("abort", { epoch, reason: z.string().max(1_000) }),
    command("cleared", { epoch, nodeId }),
    command("addJoinToken", { id: hex(8), secretHash: hex(32), expiresAtMs: instant, nodeId }),
    command("useJoinToken", { id: hex(8), nodeId }),
    command("addToken", token),
    command("revokeToken", { id: hex(8) }),
  ]),
);

/** What version 2 adds. */
const version2 = z.discriminatedUnion("kind", [
  // Unknown versions must parse too, so that all members decide alike whether to agree on one. Only then does this broker stop.
  command("raiseCommandVersion", { version: z.number().int().min(2).max(999_999) }),
  command("expel", { nodeId }),
  command("readmit", { nodeId }),
  command("evict", { nodeId }),
  command("setRing", ringSettings),
]);

/** The maximum length of a deletion as JSON. It is limited because the state keeps a hundred of them. */
const deletionLengthMax = 16_384;

const matcher = z.object({ label: z.string(), type: z.enum(["=", "!=", "=~", "!~"]), value: z.string() });

/** What version 7 adds. */
const version7 = z.discriminatedUnion("kind", [
  command("delete", {
    id: hex(8),
    deletion: z
      .object({
        selectors: z.array(z.array(matcher)),
        range: z.object({ startMs: instant, endMs: instant }),
        removedHostIds: z.array(z.string()).optional(),
      })
      .refine(
        (deletion) => JSON.stringify(deletion).length <= deletionLengthMax,
        `the selectors take more than ${deletionLengthMax} characters: split them over several deletes`,
      ),
  }),
  command("deleted", { epoch, nodeId }),
]);

/** What version 11 adds. An older member would drop the flag, and its state would differ from the others'. */
const version11 = command("addToken", { ...token, role: z.literal("reader"), isOperator: z.literal(true) });

/** What version 12 adds. An older member would drop the parameter, and place hosts elsewhere. */
const version12: z.ZodType<ClusterCommand> = z.lazy(() =>
  z.discriminatedUnion("kind", [
    command("form", { ...formation, parameters: parameters.extend({ shardByHost: z.literal(true) }) }),
    command("setRing", { ...ringSettings, shardByHost: z.boolean() }),
  ]),
);

/** What version 13 adds. An older member would acknowledge writes that are in one zone. */
const version13: z.ZodType<ClusterCommand> = z.lazy(() =>
  z.discriminatedUnion("kind", [
    command("form", {
      ...formation,
      parameters: parameters.extend({ shardByHost: z.literal(true).exactOptional() }),
      zoneQuorum: z.literal(true),
    }),
    command("setRing", { ...ringSettings, shardByHost: z.boolean().optional(), zoneQuorum: z.boolean() }),
    command("confirmed", { epoch, nodeId }),
  ]),
);

/** What version 14 adds. An older member would accept the token of a proxy without a user. */
const version14: z.ZodType<ClusterCommand> = z.lazy(() =>
  command("addToken", {
    ...token,
    isOperator: z.literal(true).optional(),
    userHeader: z.string().min(1).max(64),
  }),
);

/** What version 15 adds. */
const version15 = z.discriminatedUnion("kind", [
  command("createPeerSecret", { secret: hex(32) }),
  command("savedPeerSecret", { nodeId }),
]);

/** Version 15 also adds the number of points. With the greatest weight, more than 640 would exceed the ring's limit for one member. */
const setPoints = command("setRing", {
  ...ringSettings,
  vnodes: z.number().int().min(1).max(640),
  shardByHost: z.boolean().optional(),
  zoneQuorum: z.boolean().optional(),
});

/** The commands that each version introduced. */
const versions = new Map<number, z.ZodType<ClusterCommand>>([
  [1, version1],
  [2, version2],
  [7, version7],
  [11, version11],
  [12, version12],
  [13, version13],
  [14, version14],
  [safeDefaultsSince, z.discriminatedUnion("kind", [...version15.options, setPoints])],
]);

const versionsOfKinds = new Map<string, number>([
  ...version2.options.map(({ shape }) => [shape.kind.value, 2] as const),
  ...version7.options.map(({ shape }) => [shape.kind.value, 7] as const),
  ["confirmed", 13],
  ...version15.options.map(({ shape }) => [shape.kind.value, safeDefaultsSince] as const),
]);

/** Returns the version that introduced a command. */
export function versionOf(command: ClusterCommand): number {
  if (command.kind === "setRing" && command.vnodes !== undefined) return safeDefaultsSince;
  if (command.kind === "addToken" && command.userHeader !== undefined) return 14;
  if (command.kind === "addToken" && command.isOperator) return 11;
  if ("zoneQuorum" in command && command.zoneQuorum !== undefined) return 13;
  if (command.kind === "form" && command.parameters.shardByHost) return 12;
  if (command.kind === "setRing" && command.shardByHost !== undefined) return 12;
  return versionsOfKinds.get(command.kind) ?? 1;
}

const envelopeSchema = z.object({ version: z.number().int().min(1), command: z.unknown() });

/** Encodes a command as JSON. @throws {RangeError} naming the invalid field */
export function encodeCommand(command: ClusterCommand): Uint8Array {
  const version = versionOf(command);
  const checked = versions.get(version)!.safeParse(command);
  if (!checked.success) throw new InvalidInputError(`the command is malformed: ${issueOf(checked.error)}`);
  return Buffer.from(JSON.stringify({ version, command: checked.data }));
}

/** The result of decoding a log entry. */
export type DecodedCommand =
  | { readonly is: "command"; readonly command: ClusterCommand }
  /** A newer broker wrote it. If this member skipped it, its state would differ from the others'. */
  | { readonly is: "newer"; readonly version: number }
  /** It is invalid, and all members skip it. */
  | { readonly is: "malformed"; readonly reason: string };

/** Reads the bytes of an entry. Never throws. */
export function decodeCommand(bytes: Uint8Array): DecodedCommand {
  let json: unknown;
  try {
    json = JSON.parse(Buffer.from(bytes).toString());
  } catch (error) {
    return { is: "malformed", reason: String(error) };
  }
  const envelope = envelopeSchema.safeParse(json);
  if (!envelope.success) return { is: "malformed", reason: issueOf(envelope.error) };
  const { version, command } = envelope.data;
  const schema = versions.get(version);
  if (schema === undefined) return { is: "newer", version };
  const checked = schema.safeParse(command);
  return checked.success
    ? { is: "command", command: checked.data }
    : { is: "malformed", reason: issueOf(checked.error) };
}

function issueOf(error: z.ZodError): string {
  const [issue] = error.issues;
  return issue === undefined ? "no reason" : `${issue.path.join(".")}: ${issue.message}`;
}

/** Whether brokers of two versions may share a cluster: the major versions are equal, and the minor ones differ by at most one. */
export function isCompatible(a: string, b: string): boolean {
  const [majorA, minorA] = a.split(".").map(Number);
  const [majorB, minorB] = b.split(".").map(Number);
  return majorA === majorB && Math.abs(minorA! - minorB!) <= 1;
}
