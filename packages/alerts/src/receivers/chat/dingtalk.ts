import { createHmac } from "node:crypto";
import { resultCodeOf } from "../http-post.ts";
import type { ChatError, ChatService } from "./chat-service.ts";

const throttled: ChatError = {
  advice: "DingTalk blocks the bot for 10 minutes after 20 messages in a minute",
  pauseMs: 600_000,
};
const unknownToken: ChatError = { advice: "check the access token in alerts.dingtalk.url" };
const rejectedContent: ChatError = {
  advice: "DingTalk's content filter rejects a link or a word: check the alert's annotations",
  isAboutContent: true,
};

/** Custom bots of DingTalk: https://open.dingtalk.com/document/orgapp/custom-robots-send-group-messages */
export const dingtalk: ChatService = {
  name: "dingtalk",
  rateLimits: [{ count: 20, windowMs: 60_000 }],
  // The limit is 20,000 bytes for the whole body.
  textBytesMax: 19_000,
  errors: new Map([
    [-1, { advice: "DingTalk is busy" }],
    [130_101, throttled],
    [300_005, unknownToken],
    [
      310_000,
      {
        advice:
          "compare the bot's security settings with alerts.dingtalk.secret, alerts.dingtalk.keyword, and the broker's address and clock",
      },
    ],
    [400_013, { advice: "the group was disbanded: use a bot of another group" }],
    [400_101, unknownToken],
    [400_102, { advice: "the bot is disabled: ask an administrator to enable it" }],
    [400_106, { advice: "the bot is no longer in the group" }],
    [410_100, throttled],
    [430_101, rejectedContent],
    [430_102, rejectedContent],
    [430_104, rejectedContent],
    [660_026, throttled],
  ]),
  // Nothing needs escaping: DingTalk takes mentions from a separate field, so the text has no markup.
  escape: (text) => text,
  request({ url, secret }, text, nowMs) {
    const target = new URL(url);
    if (secret !== undefined) {
      target.searchParams.set("timestamp", String(nowMs));
      target.searchParams.set(
        "sign",
        createHmac("sha256", secret).update(`${nowMs}\n${secret}`).digest("base64"),
      );
    }
    return {
      url: target,
      body: JSON.stringify({ msgtype: "text", text: { content: text } }),
      secrets: [secret],
    };
  },
  codeOf: ({ json }) => resultCodeOf(json.errcode),
};
