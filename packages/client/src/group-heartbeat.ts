import { type CallOptions, type Client, Code, ConnectError } from "@connectrpc/connect";
import type { GroupHeartbeat, ScrapeGroupService, ShareTargetsResponse } from "@mon/proto";

/** The state of an agent in a scrape group. */
export type ShareRequest = Omit<GroupHeartbeat, "$typeName" | "$unknown">;

/** A broker's decisions, the reason why it cannot divide targets, or undefined if no broker has responded. */
export type ShareResponse =
  | Pick<ShareTargetsResponse, "needsTargetIds" | "decisions" | "trials">
  | { readonly refusal: string }
  | undefined;

const refusals = [Code.InvalidArgument, Code.PermissionDenied, Code.Unauthenticated, Code.ResourceExhausted];

/** Sends a heartbeat to a scrape group. It never rejects. */
export async function sendGroupHeartbeat(
  calls: Client<typeof ScrapeGroupService> | undefined,
  heartbeat: ShareRequest,
  options: CallOptions,
): Promise<ShareResponse> {
  try {
    return await calls?.shareTargets({ heartbeat }, options);
  } catch (error) {
    const { code, rawMessage } = ConnectError.from(error);
    if (code === Code.Unimplemented) return { refusal: "it has no scrape groups" };
    return refusals.includes(code) ? { refusal: rawMessage } : undefined;
  }
}
