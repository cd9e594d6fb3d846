import { type AlertPost, bytesOf, postedLimits } from "@mon/alerts/internal";
import { Labels } from "@mon/promql";
import type { JsonField } from "./request.ts";

/** The limit on the labels of one alert, and also on its annotations. */
const pairsMax = 128;
const alertBytesMax = 65_536;

interface PostContext extends Pick<AlertPost, "isForwarded"> {
  readonly nowMs: number;
  /** How long an alert without an end fires. */
  readonly resolveTimeoutMs: number;
}

/**
 * Reads the body of `POST /api/v2/alerts`. As in Alertmanager, an invalid alert does not affect the others.
 *
 * @throws {ApiError} if the body does not have the required fields and types
 */
export function readPosts(body: JsonField, context: PostContext): { posts: AlertPost[]; problems: string[] } {
  const posts: AlertPost[] = [];
  const problems: string[] = [];
  for (const item of body.list(postedLimits.alerts)) {
    const post = readPost(item, context);
    if (typeof post === "string") problems.push(`${item.path}: ${post}`);
    else posts.push(post);
  }
  return { posts, problems };
}

/** Returns the alert, or why it is invalid. */
function readPost(
  item: JsonField,
  { nowMs, resolveTimeoutMs, isForwarded }: PostContext,
): AlertPost | string {
  const labels = new Map(
    [...item.field("labels").required().stringMap()].filter(([, value]) => value !== ""),
  );
  const annotations = item.field("annotations").stringMap();
  if (labels.size === 0) return "the alert needs at least one label with a value";
  const problem = namesProblem("labels", labels) ?? namesProblem("annotations", annotations);
  if (problem !== undefined) return problem;
  const endsAtMs = item.field("endsAt").timeMs();
  const post = {
    labels: Labels.from(labels),
    annotations,
    generatorUrl: item.field("generatorURL").string(),
    startsAtMs: item.field("startsAt").timeMs() ?? endsAtMs ?? nowMs,
    endsAtMs: endsAtMs ?? nowMs + resolveTimeoutMs,
    isTimeout: endsAtMs === undefined,
    isForwarded,
  };
  if (post.endsAtMs < post.startsAtMs)
    return `startsAt must not be after the alert's end, which is ${new Date(post.endsAtMs).toISOString()}`;
  const bytes = bytesOf(post);
  return bytes > alertBytesMax
    ? `expected at most ${alertBytesMax} bytes, got ${bytes}: shorten its labels or annotations`
    : post;
}

function namesProblem(field: string, pairs: ReadonlyMap<string, string>): string | undefined {
  if (pairs.size > pairsMax) return `expected at most ${pairsMax} ${field}, got ${pairs.size}`;
  // The maps of protobuf messages are plain objects, which would lose `__proto__`.
  const invalid = ["", "__proto__"].find((name) => pairs.has(name));
  return invalid === undefined ? undefined : `"${invalid}" is not a valid name in ${field}`;
}
