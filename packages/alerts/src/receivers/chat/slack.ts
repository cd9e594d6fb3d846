import { slackEntities } from "../markup.ts";
import type { ChatError, ChatService } from "./chat-service.ts";

const invalidUrl: ChatError = {
  advice: "the webhook is disabled, removed or mistyped: check alerts.slack.url",
};
const noChannel: ChatError = { advice: "create a webhook for another channel" };
const restricted: ChatError = {
  advice: "an administrator of the workspace has restricted posting to this channel",
};

/**
 * Incoming webhooks of Slack, which have no signatures. Slack reports its rate limit with HTTP 429 and `Retry-After`.
 * https://docs.slack.dev/messaging/sending-messages-using-incoming-webhooks
 */
export const slack: ChatService = {
  name: "slack",
  rateLimits: [{ count: 1, windowMs: 1_000 }],
  // Slack recommends at most 4,000 characters.
  textBytesMax: 4_000,
  errors: new Map([
    ["invalid_token", invalidUrl],
    ["no_active_hooks", invalidUrl],
    ["no_service", invalidUrl],
    ["no_service_id", invalidUrl],
    ["no_team", invalidUrl],
    ["team_disabled", invalidUrl],
    ["channel_is_archived", noChannel],
    ["channel_not_found", noChannel],
    ["action_prohibited", restricted],
    ["posting_to_general_channel_denied", restricted],
  ]),
  escape: slackEntities,
  request: ({ url }, text) => ({ url: new URL(url), body: JSON.stringify({ text, mrkdwn: false }) }),
  // The body of an error is its code. The Web API responds with HTTP 200 and JSON instead, and a mistyped URL with a web page.
  codeOf({ ok, text, json }) {
    if (json.ok === false) return String(json.error);
    return ok && !text.trimStart().startsWith("<") ? 0 : text.trim();
  },
};
