import { textOfHtml } from "../../template/html-escaper.ts";
import type { IntegrationKind } from "../config-entry.ts";
import { type JsonResponse, resultOf } from "../http-post.ts";
import { telegramMarkups } from "../markup.ts";
import { endpointOf, withoutEmpty } from "../payload.ts";
import { truncate } from "../truncate.ts";

/** The limit applies to the text without its markup. */
const lengthMax = 4_096;

/** Telegram's bots: https://core.telegram.org/bots/api#sendmessage */
export const telegram: IntegrationKind = {
  sendResolved: true,
  rateLimits: [
    { count: 1, windowMs: 1_000 },
    { count: 20, windowMs: 60_000 },
  ],
  read(entry) {
    const { section } = entry;
    const apiUrl = entry.url("api_url", "telegram_api_url");
    const token = entry.secret("bot_token", "telegram_bot_token");
    const chat = entry.secret("chat_id");
    if ("text" in chat && !/^-?0*[1-9]\d*$/.test(chat.text))
      throw section.error("chat_id", `expected an integer other than 0, got ${chat.text}`);
    const message = entry.template("message", "telegram.default.message");
    // Telegram refuses an empty message.
    const subject = entry.parse("message", '{{ template "__subject" . }}');
    const mode = section.names.includes("parse_mode")
      ? (section.choice("parse_mode", ["HTML", "Markdown", "MarkdownV2"]) ?? "")
      : "HTML";
    // Alertmanager sends all parameters as strings.
    const options = {
      message_thread_id: String(section.count("message_thread_id") || ""),
      disable_notification: section.boolean("disable_notifications", false) && "true",
      disable_web_page_preview: "true",
    };
    return async (attempt) => {
      const url = endpointOf(apiUrl, `bot${await attempt.secret(token)}/sendMessage`);
      const chatId = await attempt.secret(chat);
      const send = (text: string, parseMode: string): Promise<JsonResponse> =>
        attempt.request(url, withoutEmpty({ chat_id: chatId, text, parse_mode: parseMode, ...options }));
      const formatted = attempt.render(message, telegramMarkups[mode]);
      const plain = mode === "HTML" ? textOfHtml(formatted) : attempt.render(message, telegramMarkups[""]);
      const shortened = truncate(
        plain.trim() === "" ? attempt.render(subject, telegramMarkups[""]) : plain,
        lengthMax,
      );
      // Telegram refuses a message whose markup is invalid or cut off. Such a message is sent as text rather than lost.
      let response = shortened === plain ? await send(formatted, mode) : undefined;
      if (response === undefined || (response.status === 400 && /entities/i.test(response.text)))
        response = await send(shortened, "");
      return resultOf(response, { isAccepted: response.json.ok === true, isRetryable: true });
    };
  },
};
