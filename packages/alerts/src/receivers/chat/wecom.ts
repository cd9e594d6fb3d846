import { resultCodeOf } from "../http-post.ts";
import type { ChatService } from "./chat-service.ts";

/** Group bots of WeCom, which have no signatures: https://developer.work.weixin.qq.com/document/path/91770 */
export const wecom: ChatService = {
  name: "wecom",
  rateLimits: [{ count: 20, windowMs: 60_000 }],
  textBytesMax: 2_048,
  errors: new Map([
    [-1, { advice: "WeCom is busy" }],
    [45_009, { advice: "WeCom accepts 20 messages a minute for each bot", pauseMs: 60_000 }],
    [45_033, { advice: "WeCom limits concurrent requests to a bot", pauseMs: 60_000 }],
    [93_000, { advice: "check the key in alerts.wecom.url, and that the bot is still in the group" }],
  ]),
  // `<@name>` is a mention.
  escape: (text) => text.replaceAll("<@", "< @"),
  request: ({ url }, text) => ({
    url: new URL(url),
    body: JSON.stringify({ msgtype: "text", text: { content: text } }),
  }),
  codeOf: ({ json }) => resultCodeOf(json.errcode),
};
