import { Code, ConnectError } from "@connectrpc/connect";
import { type Matcher as MatcherMessage, MatchType as MatchTypeMessage } from "@mon/proto";
import type { Matcher } from "@mon/store";
import type { MatchType } from "@mon/store/internal";

const matchTypes: Record<MatchTypeMessage, MatchType> = {
  [MatchTypeMessage.UNSPECIFIED]: "=",
  [MatchTypeMessage.EQUAL]: "=",
  [MatchTypeMessage.NOT_EQUAL]: "!=",
  [MatchTypeMessage.REGEXP]: "=~",
  [MatchTypeMessage.NOT_REGEXP]: "!~",
};

const typesOnTheWire: Record<MatchType, MatchTypeMessage> = {
  "=": MatchTypeMessage.EQUAL,
  "!=": MatchTypeMessage.NOT_EQUAL,
  "=~": MatchTypeMessage.REGEXP,
  "!~": MatchTypeMessage.NOT_REGEXP,
};

/** Converts matchers from their wire form. @throws {ConnectError} INVALID_ARGUMENT naming a matcher with an unknown type */
export function matchersOf(matchers: readonly Pick<MatcherMessage, "label" | "type" | "value">[]): Matcher[] {
  return matchers.map(({ label, type, value }, index) => {
    const matchType = matchTypes[type as MatchTypeMessage];
    if (matchType === undefined) {
      throw new ConnectError(`matchers[${index}].type: expected 0 to 4, got ${type}`, Code.InvalidArgument);
    }
    return { label, type: matchType, value };
  });
}

/** Converts matchers to their wire form. */
export function matcherMessages(
  matchers: readonly Matcher[] = [],
): { label: string; type: MatchTypeMessage; value: string }[] {
  return matchers.map(({ label, type, value }) => ({ label, type: typesOnTheWire[type], value }));
}
