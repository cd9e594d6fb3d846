import { postJson, refusesContent } from "../http-post.ts";
import { RefusalError, type SendMessage } from "../integration.ts";
import type { IntegrationDeps } from "../transport.ts";
import type { ChatBot, ChatService } from "./chat-service.ts";
import { chatText } from "./chat-text.ts";
import { dingtalk } from "./dingtalk.ts";
import { feishu } from "./feishu.ts";
import { slack } from "./slack.ts";
import { wecom } from "./wecom.ts";

export const chatServices: readonly ChatService[] = [dingtalk, wecom, feishu, slack];

/** Sends messages to a bot. A message counts as delivered only if the response has the service's success code. */
export function createChat(
  service: ChatService,
  bot: ChatBot,
  { transport, externalUrl }: IntegrationDeps,
): SendMessage {
  return async (notification, signal) => {
    const text = chatText(notification, service, { keyword: bot.keyword, externalUrl });
    const response = await postJson(transport, service.request(bot, text, transport.now()), signal);
    const { ok, answer } = response;
    const code = service.codeOf(response);
    if (ok && code === 0) return { answer };
    if (code === undefined)
      throw new RefusalError(`${answer}; the response has no result code: check alerts.${service.name}.url`);
    const error = service.errors.get(code);
    throw new RefusalError(error === undefined ? answer : `${answer}; ${error.advice}`, {
      pauseMs: error?.pauseMs,
      isAboutContent: error === undefined ? refusesContent(response.status) : error.isAboutContent,
    });
  };
}
