import { createHmac } from "node:crypto";
import { resultCodeOf } from "../http-post.ts";
import type { ChatService } from "./chat-service.ts";

const badRequestCode = 9_499;
const throttledCode = 11_232;

/** Custom bots of Feishu and Lark: https://open.feishu.cn/document/client-docs/bot-v3/add-custom-bot */
export const feishu: ChatService = {
  name: "feishu",
  rateLimits: [
    { count: 5, windowMs: 1_000 },
    { count: 100, windowMs: 60_000 },
  ],
  // The limit is 20 KB for the whole body.
  textBytesMax: 19_000,
  errors: new Map([
    [badRequestCode, { advice: "Feishu could not read the request", isAboutContent: true }],
    [throttledCode, { advice: "Feishu limits the rate of messages", pauseMs: 60_000 }],
    [19_001, { advice: "check the token in alerts.feishu.url" }],
    [19_021, { advice: "check alerts.feishu.secret and the broker's clock" }],
    [19_022, { advice: "add the broker's address to the bot's IP allowlist" }],
    [19_024, { advice: "set alerts.feishu.keyword to one of the bot's keywords" }],
  ]),
  // `<at user_id="all">` is a mention.
  escape: (text) => text.replace(/<(?=\/?at\b)/gi, "< "),
  request({ url, secret }, text, nowMs) {
    const timestamp = String(Math.floor(nowMs / 1_000));
    // Unlike at DingTalk, the timestamp and the secret are the key, and the signed message is empty.
    const sign = secret && createHmac("sha256", `${timestamp}\n${secret}`).digest("base64");
    const body = JSON.stringify({ ...(sign && { timestamp, sign }), msg_type: "text", content: { text } });
    return { url: new URL(url), body, secrets: [secret, sign] };
  },
  codeOf({ json }) {
    // `StatusCode` is the older name of the field.
    const code = resultCodeOf(json.code ?? json.StatusCode);
    // Feishu also throttles with the code for a bad request, and only the message tells the two apart.
    const isThrottled =
      code === badRequestCode && typeof json.msg === "string" && /too many request/i.test(json.msg);
    return isThrottled ? throttledCode : code;
  },
};
