import type { IntegrationKind } from "../config-entry.ts";
import { resultOf } from "../http-post.ts";
import { discordMarkdown } from "../markup.ts";
import { withoutEmpty } from "../payload.ts";
import { truncate } from "../truncate.ts";

const lengthsMax = { content: 2_000, title: 256, description: 4_096, username: 80 };
const colors = { firing: 0x99_2d_22, resolved: 0x2e_cc_71 };

/** Discord's webhooks: https://discord.com/developers/docs/resources/webhook#execute-webhook */
export const discord: IntegrationKind = {
  sendResolved: true,
  rateLimits: [
    { count: 5, windowMs: 2_000 },
    { count: 30, windowMs: 60_000 },
  ],
  read(entry) {
    const url = entry.secretUrl("webhook_url");
    const content = entry.template("content", "discord.default.content");
    const title = entry.template("title", "discord.default.title");
    const description = entry.template("message", "discord.default.message");
    const sender = withoutEmpty({
      username: truncate(entry.section.string("username"), lengthsMax.username),
      avatar_url: entry.section.string("avatar_url"),
    });
    return async (attempt) => {
      const { render, message } = attempt;
      const embed = {
        title: truncate(render(title, discordMarkdown), lengthsMax.title),
        description: truncate(render(description, discordMarkdown), lengthsMax.description),
        color: colors[message.status],
      };
      const payload = {
        content: truncate(render(content, discordMarkdown), lengthsMax.content),
        embeds: [embed],
        ...sender,
      };
      const target = await attempt.secretUrl(url);
      // Without this, Discord reports success even if it does not save the message.
      target.searchParams.set("wait", "true");
      return resultOf(await attempt.request(target, payload));
    };
  },
};
