import type { ConfigEntry, IntegrationKind } from "../config-entry.ts";
import { resultOf } from "../http-post.ts";
import type { SendResult } from "../integration.ts";
import { taggedText } from "../markup.ts";
import type { Render } from "../notification-templates.ts";
import { endpointOf, withoutEmpty } from "../payload.ts";
import { truncate } from "../truncate.ts";

const lengthsMax = { message: 130, description: 15_000, note: 25_000 };
const responderTypes = ["team", "teams", "user", "escalation", "schedule"];

/** Opsgenie's Alert API: https://docs.opsgenie.com/docs/alert-api */
export const opsgenie: IntegrationKind = {
  sendResolved: true,
  read(entry) {
    const apiUrl = entry.url("api_url", "opsgenie_api_url");
    const key = entry.secret("api_key", "opsgenie_api_key");
    const title = entry.template("message", "opsgenie.default.message");
    const text = entry.template("description", "opsgenie.default.description");
    const source = entry.template("source", "opsgenie.default.source");
    const fields = entry.fields("entity", "priority", "note", "tags", "actions");
    const details = entry.nested("details", (map) => map.fields(...map.section.names));
    const responders = entry.list("responders", readResponder);
    const updatesAlerts = entry.section.boolean("update_alerts", false);
    return async (attempt) => {
      const { render, incidentKey: alias } = attempt;
      const headers = { authorization: `GenieKey ${await attempt.secret(key)}` };
      const change = async (method: "POST" | "PUT", path: string, payload: object): Promise<SendResult> => {
        const url = endpointOf(apiUrl, `v2/alerts/${alias}/${path}`, { identifierType: "alias" });
        return resultOf(await attempt.request(url, payload, { method, headers }));
      };
      if (!attempt.isFiring) return await change("POST", "close", { source: render(source) });
      const message = truncate(render(title), lengthsMax.message);
      // Opsgenie displays HTML tags in a description as markup.
      const description = truncate(render(text, taggedText), lengthsMax.description);
      const { entity, priority, note, tags, actions } = fields(render);
      const alert = withoutEmpty({
        alias,
        message,
        description,
        details: { ...attempt.message.commonLabels, ...details?.(render) },
        responders: responders.flatMap((responder) => responder(render)),
        tags: itemsOf(tags),
        actions: itemsOf(actions),
        note: truncate(note, lengthsMax.note),
        priority,
        entity,
      });
      const result = resultOf(
        await attempt.request(
          endpointOf(apiUrl, "v2/alerts"),
          { ...alert, source: render(source) },
          { headers },
        ),
      );
      if (!updatesAlerts) return result;
      await change("PUT", "message", { message });
      return await change("PUT", "description", { description });
    };
  },
};

function readResponder(entry: ConfigEntry): (render: Render) => object[] {
  const { section } = entry;
  const fields = entry.fields("id", "name", "username", "type");
  if (["id", "name", "username"].every((name) => section.string(name) === ""))
    entry.missing("name", "id", "username");
  const written = section.string("type");
  if (!written.includes("{{") && !responderTypes.includes(written.toLowerCase()))
    throw section.error("type", `expected one of ${responderTypes.join(", ")}, got "${written}"`);
  return (render) => {
    const { id, name, username, ...rest } = fields(render);
    const type = rest.type.toLowerCase();
    if (type === "teams") return itemsOf(name).map((team) => ({ name: team, type: "team" }));
    return id || name || username ? [withoutEmpty({ id, name, username, type })] : [];
  };
}

function itemsOf(list: string): string[] {
  return list.trim().split(",").filter(Boolean);
}
