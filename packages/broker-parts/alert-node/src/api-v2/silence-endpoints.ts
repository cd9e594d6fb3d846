import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type { Silence } from "@mon/alerts/internal";
import { agreedLimits, compileAlertMatchers, matcherText } from "@mon/alerts/internal";
import { Labels } from "@mon/promql";
import type { Caller } from "@mon/rpc";
import type { Matcher } from "@mon/store";
import { matcherFromApi, matcherToApi } from "../alertmanager-silences.ts";
import type { Silences } from "../silences.ts";
import { ApiError, filterOf, type JsonField, timeMsMax } from "./request.ts";

/** One request about silences. */
export interface SilenceCall {
  readonly silences: Silences;
  readonly caller: Pick<Caller, "describe" | "displayName" | "identity">;
  readonly nowMs: number;
}

const states = ["active", "pending", "expired"] as const;

/** Answers `GET /api/v2/silences`. A filter selects the silences that have exactly its matchers among theirs. */
export async function listSilences(
  { silences, nowMs }: SilenceCall,
  parameters: URLSearchParams,
): Promise<object[]> {
  const filter = filterOf(parameters).map(matcherText);
  const rankOf = (silence: Silence): number => states.indexOf(stateOf(silence, nowMs));
  // Within a state, the silence whose start or end is nearest comes first.
  const distanceOf = ({ startsAtMs, endsAtMs }: Silence): number =>
    Math.abs((nowMs < startsAtMs ? startsAtMs : endsAtMs) - nowMs);
  return (await silences.list()).value
    .filter(({ matchers }) => filter.every((text) => matchers.map(matcherText).includes(text)))
    .sort((a, b) => rankOf(a) - rankOf(b) || distanceOf(a) - distanceOf(b))
    .map((silence) => silenceJson(silence, nowMs));
}

/** Answers `GET /api/v2/silence/{id}`. */
export async function getSilence({ silences, nowMs }: SilenceCall, id: string): Promise<object> {
  return silenceJson(await findSilence(silences, id), nowMs);
}

/** Answers `DELETE /api/v2/silence/{id}`. */
export async function deleteSilence({ silences, caller }: SilenceCall, id: string): Promise<void> {
  caller.describe({ id });
  const { problems } = await silences.end(id, caller.identity);
  if (problems.length > 0) throw new ApiError(500, `${problems.join("; ")}: send the request again`);
}

/** Answers `POST /api/v2/silences`. As in Alertmanager, a change that would rewrite a silence's past replaces it with a new one. */
export async function postSilence(
  { silences, caller, nowMs }: SilenceCall,
  body: JsonField,
): Promise<object> {
  const given = readSilence(body, nowMs);
  const previous = given.id === "" ? undefined : await findSilence(silences, given.id);
  const isUpdate = previous !== undefined && canUpdate(previous, given, nowMs);
  const silence = {
    ...given,
    ...(!isUpdate && { id: randomUUID(), startsAtMs: Math.max(given.startsAtMs, nowMs) }),
    createdBy: given.createdBy || caller.displayName,
  };
  const { problems } = await (isUpdate
    ? silences.update(silence, caller.identity)
    : silences.create(silence, caller.identity));
  // The old silence ends last, so that its alerts are muted throughout.
  if (previous !== undefined && !isUpdate)
    problems.push(...(await silences.end(previous.id, caller.identity)).problems);
  const { id, matchers, endsAtMs, comment } = silence;
  caller.describe({
    id,
    previous: previous?.id,
    matchers: matchers.map(matcherText),
    endsAtMs,
    comment,
    problems,
  });
  return { silenceID: id };
}

function readSilence(body: JsonField, nowMs: number): Silence {
  const required = (name: string): JsonField => body.field(name).required();
  const silence = {
    id: body.field("id").string(),
    matchers: required("matchers").list(agreedLimits.matchers).map(readMatcher),
    startsAtMs: required("startsAt").timeMs() ?? 0,
    endsAtMs: required("endsAt").timeMs() ?? 0,
    createdBy: required("createdBy").string(),
    comment: required("comment").string(),
    updatedAtMs: nowMs,
  };
  const { matchers, startsAtMs, endsAtMs } = silence;
  if (matchers.length === 0) throw new ApiError(422, "a silence needs at least one matcher");
  if (endsAtMs <= Math.max(startsAtMs, nowMs))
    throw new ApiError(
      400,
      `expected endsAt to be in the future and after startsAt, got ${new Date(endsAtMs).toISOString()}`,
    );
  if (matchers.every(({ type }) => type.startsWith("=")) && compileAlertMatchers(matchers)(Labels.empty))
    throw new ApiError(
      400,
      'at least one matcher must not match the empty string; alertname=~".+" silences all alerts',
    );
  return silence;
}

function readMatcher(item: JsonField): Matcher {
  const name = item.field("name").required().string();
  const value = item.field("value").required().string();
  if (name === "") throw new ApiError(400, `${item.path}.name is empty`);
  const [length, lengthMax] = [Math.max(name.length, value.length), agreedLimits.textCharacters];
  if (length > lengthMax)
    throw new ApiError(
      400,
      `expected at most ${lengthMax} characters in ${item.path}, got ${length}: create several silences`,
    );
  const isRegex = item.field("isRegex").required().boolean(false);
  return matcherFromApi({ name, value, isRegex, isEqual: item.field("isEqual").boolean(true) });
}

async function findSilence(silences: Silences, id: string): Promise<Silence> {
  const found = (await silences.list()).value.find((silence) => silence.id === id);
  if (found === undefined) throw new ApiError(404, `there is no silence ${id.slice(0, 100)}`);
  return found;
}

function canUpdate(previous: Silence, next: Silence, nowMs: number): boolean {
  if (!isDeepStrictEqual(previous.matchers, next.matchers)) return false;
  const state = stateOf(previous, nowMs);
  if (state === "pending") return next.startsAtMs >= nowMs;
  return (
    state === "active" && Math.floor(previous.startsAtMs / 1_000) === Math.floor(next.startsAtMs / 1_000)
  );
}

function stateOf({ startsAtMs, endsAtMs }: Silence, nowMs: number): (typeof states)[number] {
  return nowMs < startsAtMs ? "pending" : nowMs < endsAtMs ? "active" : "expired";
}

function silenceJson(silence: Silence, nowMs: number): object {
  const { id, matchers, startsAtMs, endsAtMs, createdBy, comment } = silence;
  return {
    id,
    status: { state: stateOf(silence, nowMs) },
    matchers: matchers.map(matcherToApi),
    startsAt: dateOf(startsAtMs),
    endsAt: dateOf(endsAtMs),
    updatedAt: dateOf(silence.changedAtMs ?? silence.updatedAtMs ?? Math.min(startsAtMs, nowMs)),
    createdBy,
    comment,
  };
}

/** mon's own API accepts times that RFC 3339 cannot express, and one of them would make a client refuse the whole list. */
function dateOf(ms: number): Date {
  return new Date(Math.min(Math.max(ms, 0), timeMsMax));
}
