import * as z from "zod";
import { hostChangeSchema, registrationSchema } from "../host-request.ts";
import { errorSchema, hostListSchema, hostSchema, registeredSchema, sources, states } from "./answers.ts";

/**
 * The OpenAPI 3.1 document of `/api/v1`, from the schemas that validate the requests.
 *
 * @param version - the broker's, as semver
 */
export function openApiDocument(version: string): object {
  return {
    openapi: "3.1.0",
    info: {
      title: "mon",
      version,
      description: "The hosts that the brokers watch. In a cluster each broker answers for all hosts.",
      license: { name: "Apache-2.0", identifier: "Apache-2.0" },
    },
    servers: [{ url: "/" }],
    components: { securitySchemes: { token: { type: "http", scheme: "bearer" } } },
    // A broker without tokens needs none.
    security: [{ token: [] }, {}],
    paths: {
      "/api/v1/openapi.json": {
        get: {
          operationId: "getOpenApi",
          summary: "This document.",
          responses: { 200: answer("The document.", z.looseObject({ openapi: z.string() })) },
        },
      },
      "/api/v1/hosts": {
        get: {
          operationId: "listHosts",
          summary:
            "Hosts by id, a page at a time. A page may have fewer hosts than `limit`, even none, and still have a next page.",
          parameters: [
            query("prefix", "Only hosts whose ids begin with this.", z.string()),
            query("after", "`next` of the previous page.", z.string()),
            query(
              "limit",
              "The largest number of hosts on a page.",
              z.int().min(1).max(10_000).default(1_000),
            ),
            query("state", "Only hosts in any of these states.", z.array(z.enum(states))),
            query("source", "Only hosts that any of these sources names.", z.array(z.enum(sources))),
            query("label", "Only hosts with all of these labels, each as `name=value`.", z.array(z.string())),
            query("text", "Only hosts with this text in the id or an address, ignoring case.", z.string()),
          ],
          responses: { 200: answer("A page.", hostListSchema), ...refusals(400, 503) },
        },
        post: {
          operationId: "registerHost",
          summary: "Registers a host, or renews its lease.",
          requestBody: body(registrationSchema),
          responses: {
            200: answer("The host is registered.", registeredSchema),
            ...refusals(400, 403, 413, 415, 429, 503),
          },
        },
      },
      "/api/v1/hosts/{key}": {
        parameters: [
          {
            name: "key",
            in: "path",
            required: true,
            description: "A host's id, or its address in brackets.",
            schema: { type: "string" },
          },
        ],
        get: {
          operationId: "getHost",
          summary: "A host, with its checks and the history of its state.",
          responses: { 200: answer("The host.", hostSchema), ...refusals(404, 503) },
        },
        patch: {
          operationId: "updateHost",
          summary:
            "Changes the labels of a host, or begins or ends its maintenance. Absent fields stay as they are.",
          requestBody: body(hostChangeSchema),
          responses: { 204: { description: "The host is changed." }, ...refusals(400, 404, 413, 415, 503) },
        },
        delete: {
          operationId: "unregisterHost",
          summary: "Unregisters a host. It stays known if other sources name it.",
          responses: { 204: { description: "The host is unregistered." }, ...refusals(403, 404, 503) },
        },
      },
    },
  };
}

const reasons = {
  400: "A field is invalid.",
  403: "The token does not allow this host.",
  404: "There is no such host.",
  413: "The body is too large.",
  415: "The content type is not application/json.",
  429: "The limit of watched hosts is reached.",
  503: "The request cannot be answered now. Retry after the time in `retry-after`.",
} as const;

function refusals(...codes: readonly (keyof typeof reasons)[]): object {
  return Object.fromEntries(codes.map((code) => [code, answer(reasons[code], errorSchema)]));
}

function answer(description: string, schema: z.ZodType): object {
  return { description, content: { "application/json": { schema: schemaOf(schema, "output") } } };
}

function body(schema: z.ZodType): object {
  return { required: true, content: { "application/json": { schema: schemaOf(schema, "input") } } };
}

function query(name: string, description: string, schema: z.ZodType): object {
  return { name, in: "query", description, schema: schemaOf(schema, "input") };
}

/** Converts a schema to JSON Schema without `$schema`, because OpenAPI 3.1 implies JSON Schema 2020-12. */
function schemaOf(schema: z.ZodType, io: "input" | "output"): object {
  const { $schema: _, ...described } = z.toJSONSchema(schema, { io });
  return described;
}
